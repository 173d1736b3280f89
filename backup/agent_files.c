/* The files that pgvigil-backup exchanges with the sidecar. */
#include <stdio.h>

#include "backup/agent.h"
#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "cluster/backup.h"
#include "json/json.h"

enum { ALIVE_S = 10 };

int64_t agent_now_s(void)
{
    return clock_wall().ms / 1000;
}

json_t *agent_read_state_file(const struct agent *agent, const char *name)
{
    char path[2 * LIMIT_PATH];
    auto_text struct text text = text_new(BACKUP_STATUS_MAX);
    auto_json json_t *json = NULL;
    (void)snprintf(path, sizeof(path), "%s/%s", agent->config->backup.state_dir, name);
    if (file_read(path, &text, NULL) != ERR_OK ||
        json_parse(text_str(&text), text.len, name, &json, NULL) != ERR_OK || !json_is_object(json))
        return NULL;
    return take(json);
}

/* Writes the status file without fsync, since it can be rebuilt from the repository. */
static enum err_code write_status(const struct agent *agent, struct err *err)
{
    auto_text struct text text = json_to_text(agent->status, BACKUP_STATUS_MAX);
    return file_replace_in_directory(agent->config->backup.state_dir, BACKUP_STATUS_FILE, &text,
                                     err);
}

void agent_publish_status(struct agent *agent)
{
    struct err err;
    int64_t now_s = agent_now_s();
    if (json_equal(agent->status, agent->written) &&
        llabs(now_s - json_int_at_path(agent->status, "updated")) < ALIVE_S)
        return;
    json_object_set_new(agent->status, "updated", json_integer(now_s));
    bool failed = write_status(agent, &err) != ERR_OK;
    if (failed && !agent->write_failed)
        log_error("backup: %s; backups continue, but the sidecar cannot report them", err.text);
    agent->write_failed = failed;
    json_decref(agent->written);
    agent->written = json_deep_copy(agent->status);
}

void agent_report_repository(struct agent *agent, struct err *err)
{
    err_wrap(err, "cannot use the backup repository");
    text_make_printable(err->text);
    if (json_true_at_path(agent->instructions, "role.primary") &&
        !text_equal_ignoring_numbers(json_text_at_path(agent->status, "repository_error"),
                                     err->text))
        log_error("backup: %s", err->text);
    json_object_set_new(agent->status, "repository_error", json_string(err->text));
}

bool agent_primary_is_damaged(struct agent *agent)
{
    auto_json json_t *latest = agent_read_state_file(agent, BACKUP_INSTRUCTIONS_FILE);
    return json_true_at(agent->instructions, "damaged") || json_true_at(latest, "damaged");
}
