#include "backup/agent.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>

#include "backup/commands.h"
#include "backup/core/due.h"
#include "backup/expiry.h"
#include "backup/gap.h"
#include "backup/request_mark.h"
#include "backup/shared.h"
#include "base/clean.h"
#include "base/log.h"
#include "json/json.h"

enum { READ_S = 60, READ_RETRY_S = 10 };

static bool is_primary(const struct agent *agent)
{
    return json_true_at_path(agent->instructions, "role.primary");
}

static void set_number(json_t *object, const char *key, int64_t value)
{
    json_object_set_new(object, key, json_integer(value));
}

/* True if `time_s` is at least `age_s` ago, or as far ahead because the clock was set back. */
static bool is_older(int64_t time_s, int64_t age_s)
{
    return llabs(agent_now_s() - time_s) >= age_s;
}

/* After a role change, discards the status that may be outdated. The catalog is kept until it has
 * been read again. */
static void apply_role_change(struct agent *agent)
{
    static const char *const stale[] = { "read",           "repository_error",
                                         "failure",        "interrupted",
                                         "next",           "foreign_timeline",
                                         "timeline_clash", "expiry_held",
                                         "tries",          "gap",
                                         "gap_search",     "gap_progress" };
    json_t *role = json_at_path(agent->instructions, "role");
    json_object_del(agent->status, "running");
    if (json_equal(role, json_at_path(agent->status, "role")))
        return;
    for (size_t i = 0; i < sizeof(stale) / sizeof(stale[0]); i++)
        json_object_del(agent->status, stale[i]);
    json_object_set(agent->status, "role", role);
}

static enum err_code refresh_catalog(struct agent *agent, struct err *err)
{
    enum err_code code = agent_read_repository(agent, err);
    if (code == ERR_OK && is_primary(agent) && expiry_remove_tries(agent))
        code = agent_read_repository(agent, err);
    const char *before = json_text_at_path(agent->status, "repository_error");
    if (code == ERR_CANCELLED)
        return code;
    set_number(agent->status, "read", agent_now_s());
    if (code != ERR_OK) {
        agent_report_repository(agent, err);
    } else if (before[0] != '\0') {
        log_info("backup: the repository is usable");
        json_object_del(agent->status, "repository_error");
        json_object_del(json_at_path(agent->status, "failure"), "attempts"); /* retry at once */
    }
    shared_update(agent, code, err);
    if (code == ERR_OK)
        gap_search(agent);
    return code;
}

static bool refresh_is_due(const struct agent *agent)
{
    bool failing = json_at_path(agent->status, "repository_error") != NULL ||
                   json_true_at_path(agent->instructions, "archive_stuck");
    bool expires = json_array_size(json_object_get(agent->status, "tries")) > 0 &&
                   !json_true_at_path(agent->instructions, "restore.unfinished");
    bool missing = json_object_get(agent->status, "missing_backup") != NULL;
    bool soon = is_primary(agent)
                    ? failing || expires || (missing && json_true_at(agent->instructions, "shared"))
                    : missing;
    return shared_has_new_backup(agent) ||
           is_older(json_int_at_path(agent->status, "read"), soon ? READ_RETRY_S : READ_S);
}

/* Parses the cron schedules. An invalid one is reported in the status and never fires. */
static void read_schedules(struct agent *agent, struct due_input *input)
{
    static const char *const keys[BACKUP_TYPES] = { "", "incremental", "differential", "full" };
    const struct config_backup *config = &agent->config->backup;
    const char *texts[BACKUP_TYPES] = { "", config->incremental, config->differential,
                                        config->full };
    json_object_del(agent->status, "schedule_error");
    for (enum backup_type type = BACKUP_INCR; type < BACKUP_TYPES; type++)
        if (!cron_parse(texts[type], &input->schedule[type]))
            json_object_set_new(
                agent->status, "schedule_error",
                json_sprintf("backup.schedule.%s is not valid, so these backups are "
                             "not taken; use cron syntax, such as \"0 2 * * *\"",
                             keys[type]));
}

/* Computes the next backup and records it in the status. A backup that stays due keeps its original
 * time, which shows how long it is overdue. */
static struct due update_next_backup(struct agent *agent)
{
    struct due_input input = {
        .now_s = agent_now_s(),
        .continuous = json_at_path(agent->status, "catalog.recoverable_from") != NULL &&
                      !gap_follows_last_backup(agent),
        .interrupted = backup_type_parse(json_text_at_path(agent->status, "interrupted")),
    };
    json_t *newest = json_at_path(agent->status, "catalog.newest");
    for (enum backup_type type = BACKUP_INCR; type < BACKUP_TYPES; type++)
        input.started_s[type] =
            json_int_at_path(json_at_path(newest, backup_type_name(type)), "start");
    read_schedules(agent, &input);
    struct due due = due_next_backup(&input);
    int64_t before_s = json_int_at_path(agent->status, "next.time");
    if (due.at_s == input.now_s && before_s != 0 && before_s < due.at_s)
        due.at_s = before_s;
    if (due.type == BACKUP_NONE)
        json_object_del(agent->status, "next");
    else
        json_object_set_new(agent->status, "next",
                            json_pack("{s:s,s:I}", "type", backup_type_name(due.type), "time",
                                      (json_int_t)due.at_s));
    return due;
}

static enum err_code run_backup(struct agent *agent, enum backup_type type, const char *reason,
                                struct err *err)
{
    const char *name = backup_type_name(type);
    log_info("backup: starting a backup of type %s because %s", name, reason);
    json_object_set_new(
        agent->status, "running",
        json_pack("{s:s,s:I,s:i}", "type", name, "start", (json_int_t)agent_now_s(), "percent", 0));
    enum err_code code = agent_take_backup(agent, name, err);
    json_object_del(agent->status, "read");
    if (code == ERR_OK) {
        json_object_del(agent->status, "failure");
        json_object_del(agent->status, "next");
        json_object_set_new(agent->status, "interrupted", json_string("none"));
        code = refresh_catalog(agent, err);
    } else if (code == ERR_CANCELLED) {
        log_warn("backup: interrupted; the primary will take it again");
        json_object_del(agent->status, "interrupted");
    } else {
        err_wrap(err, "the %s backup failed", name);
        text_make_printable(err->text);
        log_error("backup: %s", err->text);
        json_object_set_new(
            agent->status, "failure",
            json_pack("{s:I,s:I,s:s}", "time", (json_int_t)agent_now_s(), "attempts",
                      (json_int_t)json_int_at_path(agent->status, "failure.attempts") + 1,
                      "message", err->text));
    }
    json_object_del(agent->status, "running");
    return code;
}

static enum err_code run_requested_backup(struct agent *agent, enum backup_type type,
                                          struct err *err)
{
    char mark[REQUEST_MARK_MAX];
    request_mark_write(agent, type, mark);
    enum err_code code = run_backup(agent, type, "it was requested", err);
    if (code != ERR_CANCELLED)
        request_mark_remove(agent, mark);
    return code;
}

/* The newest backup of at least this type that began at `since_s` or later; NULL: none. */
static json_t *find_backup(const struct agent *agent, enum backup_type type, int64_t since_s)
{
    json_t *newest = json_at_path(agent->status, "catalog.newest"), *found = NULL;
    for (; type < BACKUP_TYPES; type++) {
        json_t *entry = json_at_path(newest, backup_type_name(type));
        if (entry != NULL && json_int_at_path(entry, "start") >= since_s) {
            found = entry;
            since_s = json_int_at_path(entry, "start");
        }
    }
    return found;
}

/* Takes the requested backup unless it already exists, and puts the result in the status. After a
 * failover, the retry of the interrupted backup may have satisfied the request. */
static enum err_code serve_backup_request(struct agent *agent, json_t *request, struct err *err)
{
    enum backup_type type = backup_type_parse(json_text_at_path(request, "type"));
    int64_t since_s = json_int_at_path(request, "since");
    enum err_code code = refresh_catalog(agent, err);
    if (code == ERR_OK && find_backup(agent, type, since_s) == NULL) {
        since_s = 0;
        if (json_object_get(agent->instructions, "restore") != NULL &&
            find_backup(agent, BACKUP_FULL, 0) == NULL)
            type = BACKUP_FULL;
        code = run_requested_backup(agent, type, err);
    }
    if (code == ERR_CANCELLED)
        return code;
    if (code == ERR_OK)
        shared_accept(agent);
    json_t *answer = json_pack("{s:s}", "id", json_text_at_path(request, "id"));
    if (code == ERR_OK)
        json_object_set_new(
            answer, "label",
            json_string(json_text_at_path(find_backup(agent, type, since_s), "label")));
    else
        json_object_set_new(answer, "error", json_string(err->text));
    json_object_set_new(agent->status, "request", answer);
    return code;
}

static bool may_start_backup(const struct agent *agent, struct due due)
{
    int64_t attempts = json_int_at_path(agent->status, "failure.attempts");
    return due.at_s <= agent_now_s() && json_at_path(agent->status, "repository_error") == NULL &&
           (attempts == 0 || is_older(json_int_at_path(agent->status, "failure.time"),
                                      backup_retry_delay_s(attempts)));
}

static enum err_code do_due_work(struct agent *agent, struct err *err)
{
    if (agent_has_request(agent, agent->instructions))
        return serve_backup_request(agent, json_at_path(agent->instructions, "request"), err);
    bool refreshes = refresh_is_due(agent);
    agent->yields = true;
    enum err_code code = refreshes ? refresh_catalog(agent, err) : ERR_OK;
    agent->yields = false;
    if (!is_primary(agent))
        return ERR_OK;
    if (code == ERR_CANCELLED)
        return code;
    struct due due = update_next_backup(agent);
    /* The configuration may name other repositories by now. */
    if (!refreshes && may_start_backup(agent, due)) {
        if ((code = refresh_catalog(agent, err)) != ERR_OK)
            return code;
        due = update_next_backup(agent);
    }
    return may_start_backup(agent, due) ? run_backup(agent, due.type, due.reason, err) : code;
}

enum err_code agent_run_pass(struct agent *agent, struct err *err)
{
    json_decref(agent->instructions);
    agent->instructions = agent_read_state_file(agent, BACKUP_INSTRUCTIONS_FILE);
    if (json_at_path(agent->instructions, "role") == NULL)
        return err_set(err, ERR_NOT_FOUND,
                       "waiting for the sidecar to write %s/" BACKUP_INSTRUCTIONS_FILE,
                       agent->config->backup.state_dir);
    auto_close int lock = open(agent->config->backup.state_dir, O_RDONLY | O_CLOEXEC);
    if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) != 0)
        return err_set(err, ERR_NOT_FOUND, "waiting for another pgvigil-backup on this member");
    json_t *on_disk = agent->write_failed ? NULL : agent_read_state_file(agent, BACKUP_STATUS_FILE);
    if (on_disk != NULL || agent->status == NULL) {
        json_decref(agent->status);
        agent->status = on_disk != NULL ? on_disk : json_object();
    }
    apply_role_change(agent);
    auto_json json_t *before = json_incref(json_at_path(agent->status, "catalog"));
    enum err_code code = do_due_work(agent, err);
    if (is_primary(agent))
        (void)update_next_backup(agent);
    agent_publish_status(agent);
    /* Read the verification result after each read of the repository. Do it last, so that a request
     * does not wait for it. */
    if (code != ERR_CANCELLED && json_at_path(agent->status, "repository_error") == NULL &&
        json_at_path(agent->status, "catalog") != before) {
        if (agent_read_verification(agent, json_at_path(agent->status, "catalog")))
            expiry_resume(agent);
        agent->yields = true;
        gap_hasten_first_sweep(agent);
        agent->yields = false;
        agent_publish_status(agent);
    }
    return code == ERR_CANCELLED ? ERR_OK : code == ERR_OK ? code : ERR_REFUSED;
}

void agent_done(struct agent *agent)
{
    json_decref(agent->instructions);
    json_decref(agent->status);
    json_decref(agent->written);
}
