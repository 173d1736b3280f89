#include "sidecar/postgres/upgrade/warnings.h"

#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/alarm_summary.h"
#include "postgres/warnings.h"

enum { QUERY_MS = 30000, POLL_MS = 3000 };

static void publish(struct upgrade_warnings *warnings, char *lines)
{
    auto_text struct text message = text_new(ALARM_TEXT_MAX - 1);
    size_t logged = json_array_size(warnings->list);
    alarm_summarize(&message, lines, WARNINGS_REMEDY);
    alarm_raise(warnings->upkeep.server->alarms, ALARM_LEFT_BEHIND, "%s", text_str(&message));
    json_array_clear(warnings->list);
    warnings->known = true;
    while (lines != NULL && *lines != '\0') {
        char *line = strsep(&lines, "\n");
        text_make_printable(line);
        if (json_array_size(warnings->list) >= logged)
            log_warn("left behind: %s", line);
        json_array_append_new(warnings->list, json_string(line));
    }
}

static void on_read(void *arg, const struct session_answer *answer)
{
    struct upgrade_warnings *warnings = arg;
    size_t len = 0;
    if (answer->code != ERR_OK) {
        log_debug("could not read the stored warnings: %s", answer->err->text);
        return;
    }
    unsigned char *bytes =
        PQunescapeBytea((const unsigned char *)PQgetvalue(answer->result, 0, 0), &len);
    auto_free char *lines = mem_strndup(bytes != NULL ? (const char *)bytes : "", len);
    PQfreemem(bytes);
    publish(warnings, lines);
    text_clear(&warnings->saving);
    if (len == 0 && warnings->unsaved.len == 0) {
        warnings->upkeep.due = MONO_NEVER;
        session_close(warnings->upkeep.session);
    }
    pg_server_changed(warnings->upkeep.server);
}

static void save_and_read(struct upgrade_warnings *warnings)
{
    auto_text struct text sql = text_new(3 * (size_t)LIMIT_FILE);
    text_add(&warnings->saving, text_str(&warnings->unsaved));
    text_clear(&warnings->unsaved);
    if (warnings->saving.len > 0)
        warnings_add_sql(&sql, text_str(&warnings->saving));
    text_add(&sql, WARNINGS_READ_SQL);
    upkeep_schedule_in(&warnings->upkeep, POLL_MS);
    session_run(warnings->upkeep.session, text_str(&sql), QUERY_MS, on_read, warnings);
}

bool upgrade_warnings_update(struct upgrade_warnings *warnings, const struct view *view)
{
    struct upkeep *upkeep = &warnings->upkeep;
    if (declared_objects_task_role(view) != TASK_ROLE_LEAD) {
        upkeep_cancel(upkeep);
        upkeep->due = view->now;
        json_array_clear(warnings->list);
        warnings->known = false;
        alarm_clear(upkeep->server->alarms, ALARM_LEFT_BEHIND);
    } else if (upkeep_is_due(upkeep, view->now)) {
        save_and_read(warnings);
    }
    return warnings->known && warnings->unsaved.len + warnings->saving.len == 0;
}

void upgrade_warnings_add(struct upgrade_warnings *warnings, const char *lines)
{
    text_add(&warnings->unsaved, lines);
    upkeep_schedule_in(&warnings->upkeep, 0);
}

void upgrade_warnings_read_again(struct upgrade_warnings *warnings)
{
    upkeep_cancel(&warnings->upkeep);
    upkeep_schedule_in(&warnings->upkeep, 0);
}

void upgrade_warnings_init(struct upgrade_warnings *warnings, const struct pg_server *server)
{
    *warnings = (struct upgrade_warnings){
        .upkeep = { .server = server, .session = pg_server_session(server, NULL) },
        .unsaved = text_new(LIMIT_FILE),
        .saving = text_new(LIMIT_FILE),
        .list = json_array(),
    };
}

void upgrade_warnings_done(struct upgrade_warnings *warnings)
{
    json_decref(warnings->list);
    text_done(&warnings->unsaved);
    text_done(&warnings->saving);
    upkeep_done(&warnings->upkeep);
}
