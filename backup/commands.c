#include "backup/commands.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest.h"
#include "base/clean.h"
#include "base/log.h"
#include "cluster/backup.h"
#include "pgbackrest/command.h"
#include "pgbackrest/messages.h"
#include "json/json.h"

bool agent_may_continue(void *arg)
{
    struct agent *agent = arg;
    auto_json json_t *instructions = agent_read_state_file(agent, BACKUP_INSTRUCTIONS_FILE);
    agent_publish_status(agent);
    return !agent->stopping &&
           (instructions == NULL || json_equal(json_at_path(instructions, "role"),
                                               json_at_path(agent->instructions, "role")));
}

enum err_code agent_query_text(struct agent *agent, const char *const *args, struct text *result,
                               struct err *err)
{
    return pgbackrest_run(&(struct pgbackrest_call){ .loop = agent->loop,
                                                     .config = &agent->config->backup,
                                                     .args = args,
                                                     .timeout_ms = AGENT_READ_MS,
                                                     .result = result,
                                                     .proceed = agent_may_continue,
                                                     .arg = agent },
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

static void setenv_unless_null(const char *name, const char *value)
{
    if (value != NULL)
        (void)setenv(name, value, 1);
}

enum err_code agent_run_connected(struct agent *agent, const char *const words[AGENT_WORDS_MAX],
                                  int64_t timeout_ms, struct err *err)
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
    const char *const args[] = { words[0], path,     port,     user,     words[1],
                                 words[2], words[3], words[4], words[5], NULL };
    return pgbackrest_run(&(struct pgbackrest_call){ .loop = agent->loop,
                                                     .config = &agent->config->backup,
                                                     .args = args,
                                                     .timeout_ms = timeout_ms,
                                                     .line = on_log_line,
                                                     .proceed = agent_may_continue,
                                                     .arg = agent },
                          err);
}

enum err_code agent_read_info(struct agent *agent, json_t **ret_info, struct err *err)
{
    static const char *const args[] = { "info", "--output=json", IO_TIMEOUT, NULL };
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
    const char *const args[] = { "annotate",     IO_TIMEOUT, text_str(&repo),
                                 text_str(&set), annotation, NULL };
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
