#include "backup/commands.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest.h"
#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "cluster/backup.h"
#include "pgbackrest/command.h"
#include "pgbackrest/messages.h"
#include "json/json.h"

enum {
    SLOW_MS = 3000, /* a command that lasts longer is accompanied by probes */
    PROBE_PAUSE_MS = 20000,
    PROBE_MS = 120000, /* pgBackRest has no timeout for a mounted repository */
    COMMAND_MS = 3600000,
};
/* With its retries, pgBackRest waits nine times as long for a connection, and three times for a response. */
#define CONNECT_TIMEOUT "--io-timeout=3"
#define RESPONSE_TIMEOUT "--io-timeout=10"

bool agent_may_continue(void *arg)
{
    struct agent *agent = arg;
    auto_json json_t *instructions = agent_read_state_file(agent, BACKUP_INSTRUCTIONS_FILE);
    agent_publish_status(agent);
    return !agent->stopping &&
           (instructions == NULL || json_equal(json_at_path(instructions, "role"),
                                               json_at_path(agent->instructions, "role")));
}

bool agent_has_request(const struct agent *agent, json_t *instructions)
{
    json_t *request = json_at_path(instructions, "request");
    return json_true_at_path(instructions, "role.primary") && request != NULL &&
           !json_equal(json_at_path(request, "id"), json_at_path(agent->status, "request.id"));
}

struct watch {
    struct agent *agent;
    struct mono slow_at, probe_at;
    bool writes; /* only pgBackRest itself may give up such a command */
    bool ended;
    bool reported; /* the status has the probe's error */
    struct err dead;
};

static bool is_needed(void *arg)
{
    const struct watch *watch = arg;
    struct agent *agent = watch->agent;
    if (watch->ended || !agent_may_continue(agent))
        return false;
    if (!agent->yields || watch->writes || mono_before(clock_mono(), watch->slow_at))
        return true;
    auto_json json_t *latest = agent_read_state_file(agent, BACKUP_INSTRUCTIONS_FILE);
    return !agent_has_request(agent, latest);
}

static enum err_code probe_repository(struct watch *watch, const char *timeout, struct err *err)
{
    const struct config_backup *config = &watch->agent->config->backup;
    auto_text struct text name = text_newf(LIMIT_PATH, "%s.verify.json", config->stanza);
    auto_text struct text output = text_new(LIMIT_FILE);
    const char *const args[] = { "repo-get", "--raw",         "--ignore-missing",
                                 timeout,    text_str(&name), NULL };
    enum err_code code = pgbackrest_run(&(struct pgbackrest_call){ .loop = watch->agent->loop,
                                                                   .config = config,
                                                                   .args = args,
                                                                   .timeout_ms = PROBE_MS,
                                                                   .result = &output,
                                                                   .proceed = is_needed,
                                                                   .arg = watch },
                                        err);
    return code == ERR_NOT_FOUND ? ERR_OK : code;
}

static void report(struct watch *watch, struct err err)
{
    if (json_object_get(watch->agent->status, "repository_error") != NULL)
        return;
    watch->reported = true;
    agent_report_repository(watch->agent, &err);
}

/* A repository that accepts connections may only be slow, so it is reported, and the command goes on. */
static bool probe_if_due(void *arg)
{
    struct watch *watch = arg;
    struct err err;
    if (!is_needed(watch))
        return false;
    if (mono_before(clock_mono(), watch->probe_at))
        return true;
    enum err_code code = probe_repository(watch, CONNECT_TIMEOUT, &err);
    if (code == ERR_REFUSED && pgbackrest_is_unreachable(err.text))
        report(watch, err);
    if (code == ERR_REFUSED &&
        (!pgbackrest_is_unreachable(err.text) || strstr(err.text, "timeout") != NULL))
        code = probe_repository(watch, RESPONSE_TIMEOUT, &err);
    watch->probe_at = mono_add(clock_mono(), PROBE_PAUSE_MS);
    if (code == ERR_OK || code == ERR_CANCELLED)
        return code == ERR_OK;
    if (!watch->writes && (code == ERR_TIMEOUT || pgbackrest_is_unreachable(err.text))) {
        watch->dead = err;
        return false;
    }
    report(watch, err);
    return true;
}

static enum err_code run_watched(struct agent *agent, struct pgbackrest_call call, struct err *err)
{
    struct mono slow_at = mono_add(clock_mono(), SLOW_MS);
    struct watch watch = { .agent = agent,
                           .writes = text_starts_with(call.args[0], "stanza-") ||
                                     text_equal(call.args[0], "annotate"),
                           .slow_at = slow_at,
                           .probe_at = slow_at };
    call.timeout_ms = COMMAND_MS;
    call.proceed = probe_if_due;
    call.arg = &watch;
    call.ended = &watch.ended;
    enum err_code code = pgbackrest_run(&call, err);
    if (code == ERR_OK && watch.reported)
        json_object_del(agent->status, "repository_error");
    if (code != ERR_CANCELLED || watch.dead.code == ERR_OK)
        return code;
    *err = watch.dead;
    return err->code;
}

enum err_code agent_query_text(struct agent *agent, const char *const *args, struct text *result,
                               struct err *err)
{
    return run_watched(
        agent,
        (struct pgbackrest_call){
            .loop = agent->loop, .config = &agent->config->backup, .args = args, .result = result },
        err);
}

enum err_code agent_query_json(struct agent *agent, const char *const *args, json_t **ret_json,
                               struct err *err)
{
    auto_text struct text result = text_new(PGBACKREST_RESULT_MAX);
    enum err_code code = agent_query_text(agent, args, &result, err);
    return code == ERR_OK ? json_parse(text_str(&result), result.len, args[0], ret_json, err)
                          : code;
}

static void on_log_line(void *arg, const char *line)
{
    struct agent *agent = arg;
    int percent = pgbackrest_parse_percent(line);
    const char *warning = strstr(line, "WARN: "), *info = strstr(line, "INFO: ");
    if (percent >= 0)
        json_object_set_new(json_at_path(agent->status, "running"), "percent",
                            json_integer(percent));
    else if (warning != NULL)
        log_warn("pgbackrest: %s", warning + strlen("WARN: "));
    else if (info != NULL && strstr(info, " command begin ") == NULL)
        log_info("pgbackrest: %s", info + strlen("INFO: "));
}

static void on_watched_line(void *arg, const char *line)
{
    on_log_line(((struct watch *)arg)->agent, line);
}

static void setenv_unless_null(const char *name, const char *value)
{
    if (value != NULL)
        (void)setenv(name, value, 1);
}

enum err_code agent_run_connected(struct agent *agent, const char *const words[AGENT_WORDS_MAX],
                                  struct err *err)
{
    const struct config_login *login = &agent->config->postgresql.superuser;
    char path[2 * LIMIT_PATH], port[LIMIT_NAME], user[2 * LIMIT_NAME];
    (void)snprintf(path, sizeof(path), "--pg1-path=%s",
                   json_text_at_path(agent->instructions, "data_dir"));
    (void)snprintf(port, sizeof(port), "--pg1-port=%d",
                   (int)json_int_at_path(agent->instructions, "port"));
    (void)snprintf(user, sizeof(user), "--pg1-user=%s",
                   json_text_at_path(agent->instructions, "user"));
    setenv_unless_null("PGHOST", json_text_at_path(agent->instructions, "host"));
    setenv_unless_null("PGPASSFILE", json_text_at_path(agent->instructions, "pgpass"));
    setenv_unless_null("PGSSLCERT", login->sslcert);
    setenv_unless_null("PGSSLKEY", login->sslkey);
    const char *const args[] = { words[0], path,     port,     user,     words[1], words[2],
                                 words[3], words[4], words[5], words[6], NULL };
    struct pgbackrest_call call = { .loop = agent->loop,
                                    .config = &agent->config->backup,
                                    .args = args };
    if (!text_equal(words[0], "backup")) {
        call.line = on_watched_line;
        return run_watched(agent, call, err);
    }
    call.line = on_log_line;
    call.proceed = agent_may_continue;
    call.arg = agent;
    return pgbackrest_run(&call, err);
}

enum err_code agent_read_info(struct agent *agent, json_t **ret_info, struct err *err)
{
    static const char *const args[] = { "info", "--output=json", NULL };
    return agent_query_json(agent, args, ret_info, err);
}

enum err_code agent_annotate(struct agent *agent, int number, const char *label,
                             const char *annotation, struct err *err)
{
    auto_text struct text set = text_newf(LIMIT_PATH, "--set=%s", label);
    auto_text struct text output = text_new(LIMIT_FILE);
    /* Without --repo, pgBackRest saves the backup.info of each repository that has this label over
     * the first one's. */
    auto_text struct text repo = text_newf(LIMIT_NAME, "--repo=%d", number);
    const char *const args[] = { "annotate", text_str(&repo), text_str(&set), annotation, NULL };
    return agent_query_text(agent, args, &output, err);
}

enum err_code agent_run(struct agent *agent, const struct command_line *command, struct err *err)
{
    const char *const *args = (const char *const *)command->args;
    return pgbackrest_run(&(struct pgbackrest_call){ .loop = agent->loop,
                                                     .config = &agent->config->backup,
                                                     .args = args,
                                                     .line = on_log_line,
                                                     .proceed = agent_may_continue,
                                                     .arg = agent },
                          err);
}
