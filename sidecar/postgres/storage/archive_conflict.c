#include "sidecar/postgres/storage/archive_conflict.h"

#include "base/clean.h"
#include "base/mem.h"
#include "sidecar/postgres/storage/archive_fetch.h"

enum { PAUSE_MS = 10000, AFTER_HANG_MS = 60000, PAUSE_MAX_MS = 3600000 };

struct archive_conflict {
    const struct pg_server *server;
    const struct scan_result *found;
    struct session *session;
    struct archive_fetch *fetch;
    char *command;
    struct wal_file next, began; /* the archiver's position now, and when the last check began */
    bool settled;     /* the archiver had advanced before that check, so the archive was there */
    bool hung;        /* that check did not finish */
    char *raised_for; /* the command that has delivered a conflict; NULL: there is no alarm */
    bool erasable;    /* archive_command may overwrite that file, which repairs nothing */
    struct mono checked_at;
    int64_t pause_ms;
    struct wal_file files[3]; /* the first `n` are still to be fetched, from the last one back */
    size_t n;
    char name[WAL_NAME_MAX];
};

void archive_conflict_raise(struct alarms *alarms, const char *name)
{
    alarm_raise(alarms, ALARM_FOREIGN_TIMELINE,
                "the archive has a file %s that this primary has not written, so a restore can "
                "lack its commits. Another server archives there, or the volumes were set back. "
                "Keep that archive, and point the cluster at an unused one: set the chart's "
                "backup.path or repo1-path, or else change archive_command and restore_command "
                "and take a base backup",
                name);
}

static void end_check(struct archive_conflict *conflict)
{
    conflict->fetch = archive_fetch_free(conflict->fetch);
    session_close(conflict->session);
    free(take(conflict->command));
    conflict->n = 0;
    conflict->checked_at = loop_now(conflict->server->loop);
}

static void clear_alarm(struct archive_conflict *conflict)
{
    alarm_clear(conflict->server->alarms, ALARM_FOREIGN_TIMELINE);
    free(take(conflict->raised_for));
}

static void fetch_next(struct archive_conflict *conflict);

static void on_fetched(void *arg, const struct fetch *fetch)
{
    struct archive_conflict *conflict = arg;
    const struct wal_file file = conflict->files[--conflict->n];
    bool later = file.tli > conflict->next.tli;
    bool unwritten = later || (fetch->only_archived && file.segment >= conflict->next.segment);
    bool conflicts = unwritten ? fetch_has_data(fetch) : fetch->contradicts;
    if (conflicts && conflict->raised_for == NULL) {
        archive_conflict_raise(conflict->server->alarms, conflict->name);
        conflict->raised_for = mem_strdup(conflict->command);
        conflict->erasable = !later;
    }
    conflict->hung = fetch->outcome == FETCH_BROKEN;
    if (conflicts || conflict->hung) {
        conflict->settled = false;
        end_check(conflict);
    } else {
        fetch_next(conflict);
    }
}

static void fetch_next(struct archive_conflict *conflict)
{
    if (conflict->n == 0 || conflict->command[0] == '\0') {
        if (conflict->settled && !conflict->erasable)
            clear_alarm(conflict);
        end_check(conflict);
        return;
    }
    archive_fetch_free(conflict->fetch);
    conflict->fetch = archive_fetch_start(&(struct archive_fetch_spec){
        .server = conflict->server,
        .session = conflict->session,
        .purpose = "conflict",
        .command = conflict->command,
        .name = wal_file_name(conflict->files[conflict->n - 1],
                              conflict->found->control.segment_size, conflict->name),
        .done = on_fetched,
        .arg = conflict,
    });
}

static void on_command(void *arg, const struct session_answer *answer)
{
    struct archive_conflict *conflict = arg;
    if (answer->code != ERR_OK || !conflict->found->control_known) {
        conflict->settled = false;
        end_check(conflict);
        return;
    }
    conflict->command = mem_strdup(PQgetvalue(answer->result, 0, 0));
    if (!text_equal(conflict->command, conflict->raised_for))
        clear_alarm(conflict);
    fetch_next(conflict);
}

/* The timeout is short, because the session holds a snapshot while the command runs. */
static void begin_check(struct archive_conflict *conflict, const struct view *view)
{
    const struct wal_file next = conflict->began = conflict->next;
    if (conflict->pause_ms < PAUSE_MAX_MS / 2)
        conflict->pause_ms *= 2;
    if (!view->pg.repository) /* pgvigil-backup lists the later timelines of that */
        conflict->files[conflict->n++] = (struct wal_file){ next.tli + 1, WAL_HISTORY };
    if (next.tli > 1)
        conflict->files[conflict->n++] = (struct wal_file){ next.tli, WAL_HISTORY };
    conflict->files[conflict->n++] = next;
    session_run(
        conflict->session,
        "SELECT current_setting('restore_command'), set_config('statement_timeout', '15s', false)",
        ARCHIVE_QUERY_MS, on_command, conflict);
}

void archive_conflict_update(struct archive_conflict *conflict, const struct view *view,
                             const struct archive_ledger *ledger, bool stuck)
{
    if (ledger == NULL && !view_other_leads(view))
        return;
    conflict->next = ledger != NULL ? (struct wal_file){ ledger->tli, ledger->next }
                                    : (struct wal_file){ .tli = 0 };
    bool changed = conflict->next.tli != conflict->began.tli;
    if (changed) {
        end_check(conflict);
        clear_alarm(conflict);
        conflict->began = conflict->next;
    }
    conflict->erasable &= !view->pg.repository;
    if (conflict->next.tli == 0 || conflict->n > 0)
        return;
    if (changed || stuck || conflict->raised_for != NULL) {
        conflict->settled = false;
        conflict->pause_ms = PAUSE_MS;
    }
    bool advanced = conflict->next.segment > conflict->began.segment;
    int64_t waited_ms = mono_diff(view->now, conflict->checked_at);
    if (conflict->settled || waited_ms < (advanced ? PAUSE_MS : conflict->pause_ms) ||
        (conflict->hung && waited_ms < AFTER_HANG_MS))
        return;
    conflict->settled = advanced;
    begin_check(conflict, view);
}

struct archive_conflict *archive_conflict_new(const struct pg_server *server,
                                              const struct scan_result *found)
{
    struct archive_conflict *conflict = mem_struct(struct archive_conflict);
    *conflict = (struct archive_conflict){ server, found, archive_session_new(server) };
    return conflict;
}

void archive_conflict_free(struct archive_conflict *conflict)
{
    end_check(conflict);
    free(conflict->raised_for);
    session_free(conflict->session);
    free(conflict);
}
