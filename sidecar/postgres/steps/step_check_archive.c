/* Steps that ask the WAL archive what happened after this member's last WAL. All volumes and etcd
 * may have been set back to snapshots, and then only the archive knows (V2, V3). An archive that
 * does not respond changes nothing, and one that does gets the time of the whole step. */
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/text.h"
#include "settings/backup.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/storage/archive_fetch.h"
#include "sidecar/postgres/storage/spool.h"

enum { TIMELINE_DIGITS = 8, SEGMENT_DIGITS = 24, PATIENCE_MS = 9000 };
enum {
    REPORT_MS = 1000
}; /* lets the step end with what it has found, before its deadline fails it */

struct survey {
    struct archive_fetch *fetch;
    uint64_t checkpoint_offset; /* of the shutdown, in its segment */
    bool responds;
    bool continued; /* the archive has WAL of this timeline from after the shutdown */
};

/* `silence` says why the archive could not be read to its end, or is NULL. */
static void finish(struct pg_op *op, const char *silence)
{
    if (op->step.kind == STEP_CHECK_ARCHIVE &&
        (op_state(op, struct survey)->continued || op->memory->archived_timeline > op->timeline)) {
        op_fail(op, ERR_CONFLICT,
                "the archive has WAL from after this member's shutdown; recovering as a standby, "
                "so that a new timeline begins");
        return;
    }
    if (silence != NULL)
        log_warn("could not look for later WAL in the archive (%s); continuing without it",
                 silence);
    op_done(op);
}

/* --- the built-in repository --- */

/* A line names a history file, a directory of segments, or a segment. A shutdown leaves its last
 * segment unarchived, so the timeline went on if the archive has that one or a later one. */
static void on_listed(struct pg_op *op, const char *line)
{
    char digits[TIMELINE_DIGITS + 1], last[WAL_NAME_MAX];
    size_t length = strspn(line, "0123456789ABCDEF");
    (void)text_copy(digits, sizeof(digits), line);
    uint32_t tli = (uint32_t)strtoul(digits, NULL, 16);
    op_state(op, struct survey)->responds |= text_equal(line, ARCHIVE_LIST_RESPONDS);
    if (length >= TIMELINE_DIGITS && tli > op->memory->archived_timeline)
        op->memory->archived_timeline = tli;
    if (length == SEGMENT_DIGITS && op->step.kind == STEP_CHECK_ARCHIVE) {
        controldata_redo_file(&op->found->control, last);
        op_state(op, struct survey)->continued |= strcmp(line, last) >= 0;
    }
}

static void after_listing(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    if (op->step.kind == STEP_CHECK_ARCHIVE && result->code == ERR_TIMEOUT &&
        op_state(op, struct survey)->responds) {
        op_fail(op, ERR_CONFLICT,
                "the archive could not be listed in time, and may have later WAL; recovering as a "
                "standby, so that a new timeline begins");
        return;
    }
    finish(op, tool_check_result(result, "pgbackrest", &err) != ERR_OK ? err.text : NULL);
}

static void give_up_if_silent(struct pg_op *op)
{
    if (!op_state(op, struct survey)->responds)
        finish(op, "the repository does not respond");
}

static void list_repository(struct pg_op *op, int64_t patience_ms)
{
    auto_free char *command = backup_list_archive_command(op->server->config);
    auto_text struct text expanded = text_new(LIMIT_FILE);
    archive_shell_command(command, "", "", &expanded);
    const char *const args[] = { "-c", text_str(&expanded), NULL };
    op_run_after(op, patience_ms, give_up_if_silent);
    op_run_command(op, "/bin/sh", args, NULL, on_listed, after_listing);
}

/* --- a user's archive, which cannot be listed --- */

static void cancel_fetch(struct pg_op *op)
{
    archive_fetch_free(take(op_state(op, struct survey)->fetch));
}

static void fetch_file(struct pg_op *op, struct wal_file file,
                       void (*done)(void *arg, const struct fetch *fetch))
{
    char name[WAL_NAME_MAX];
    auto_free char *command =
        conf_parameter(op->conf, op->step.kind == STEP_LIST_TIMELINES, "restore_command");
    cancel_fetch(op);
    if (command == NULL || command[0] == '\0' || !op->found->control_known) {
        finish(op, NULL);
        return;
    }
    op->cleanup = cancel_fetch;
    op_state(op, struct survey)->fetch = archive_fetch_start(&(struct archive_fetch_spec){
        .server = op->server,
        .purpose = "start",
        .command = command,
        .name = wal_file_name(file, op->found->control.segment_size, name),
        .deadline = op->deadline,
        .done = done,
        .arg = op,
    });
}

static void finish_after(struct pg_op *op, const struct fetch *fetch)
{
    finish(op, fetch->outcome == FETCH_BROKEN ? "restore_command did not finish" : NULL);
}

static void on_last_segment(void *arg, const struct fetch *fetch)
{
    struct pg_op *op = arg;
    struct survey *survey = op_state(op, struct survey);
    survey->continued = fetch_passes_checkpoint(fetch, survey->checkpoint_offset);
    finish_after(op, fetch);
}

static void on_history(void *arg, const struct fetch *fetch)
{
    struct pg_op *op = arg;
    const struct controldata *control = &op->found->control;
    bool found = fetch_has_data(fetch), promotes = op->step.kind == STEP_LIST_TIMELINES;
    op->memory->archived_timeline += found;
    if (found && promotes) {
        op->deadline = mono_add(loop_now(op->server->loop), PATIENCE_MS);
        fetch_file(op, (struct wal_file){ op->memory->archived_timeline + 1, WAL_HISTORY },
                   on_history);
    } else if (found || promotes || !op->found->control_known) {
        finish_after(op, fetch);
    } else {
        op_state(op, struct survey)->checkpoint_offset =
            control->checkpoint % control->segment_size;
        fetch_file(op, (struct wal_file){ op->timeline, control->redo / control->segment_size },
                   on_last_segment);
    }
}

/* The cluster has no primary meanwhile, so a silent archive costs less than one ttl. */
void pg_check_archive(struct pg_op *op)
{
    int64_t limit_ms = op->server->settings->ttl_s * 1000 * 3 / 4;
    int64_t patience_ms = limit_ms < PATIENCE_MS ? limit_ms : PATIENCE_MS;
    op->deadline =
        op->repository ? mono_add(op->deadline, -REPORT_MS) : mono_add(op->began, patience_ms);
    op->memory->archived_timeline = op->timeline;
    if (op->repository)
        list_repository(op, patience_ms);
    else
        fetch_file(op, (struct wal_file){ op->timeline + 1, WAL_HISTORY }, on_history);
}

void pg_list_timelines(struct pg_op *op)
{
    pg_check_archive(op);
}
