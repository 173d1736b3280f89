/* Steps that ask the WAL archive what happened after this member's last WAL. All volumes and etcd
 * may have been set back to snapshots, and then only the archive knows (V2, V3). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/text.h"
#include "settings/backup.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/storage/spool.h"

#define FETCHED "pg_wal/pgvigil_check"

enum { FOUND_LATER_WAL = 3, TIMELINE_DIGITS = 8, SEGMENT_DIGITS = 24, RECENT_SEGMENTS = 4 };
enum { TIMELINE_MS = 10000 }; /* for a user's restore_command to tell whether one more exists */

struct listing {
    uint32_t newest;
    char segment[SEGMENT_DIGITS + 1]; /* the last one; "" if none was listed */
};

/* A line names a history file, a directory of segments, or a segment. */
static void on_listed(struct pg_op *op, const char *line)
{
    struct listing *listing = op_state(op, struct listing);
    char digits[TIMELINE_DIGITS + 1];
    size_t length = strspn(line, "0123456789ABCDEF");
    if (length < TIMELINE_DIGITS)
        return;
    if (length == SEGMENT_DIGITS && strcmp(line, listing->segment) > 0)
        (void)text_copy(listing->segment, sizeof(listing->segment), line);
    (void)text_copy(digits, sizeof(digits), line);
    uint32_t tli = (uint32_t)strtoul(digits, NULL, 16);
    listing->newest = tli > listing->newest ? tli : listing->newest;
}

/* The script is passed in the environment, because a user's command may contain a secret. */
static void run_script(struct pg_op *op, const char *script, op_line_fn *line, op_tool_fn *after)
{
    auto_text struct text variable = text_newf(LIMIT_FILE, "PGVIGIL_SCRIPT=%s", script);
    const char *const args[] = { "-c", "cd \"$0\" && eval \"$PGVIGIL_SCRIPT\"",
                                 op->server->paths.data, NULL };
    const char *const env[] = { text_str(&variable), NULL };
    op_run_command(op, "/bin/sh", args, env, line, after);
}

static void fail_for_later_wal(struct pg_op *op)
{
    op_fail(
        op, ERR_CONFLICT,
        "the archive has WAL from after this member's shutdown; recovering as a standby, so that a new timeline begins");
}

/* A shutdown leaves its last segment unarchived, so the timeline went on if the archive has that
 * segment or a later one. That segment itself may have expired. */
static bool lists_later_wal(const struct pg_op *op, const struct listing *listing)
{
    char last[WAL_NAME_MAX];
    controldata_redo_file(&op->found->control, last);
    return listing->newest > op->timeline || strcmp(listing->segment, last) >= 0;
}

/* An empty repository may be a volume that is not mounted. */
static void after_listing(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    uint32_t newest = op_state(op, struct listing)->newest;
    if (tool_check_result(result, "pgbackrest", &err) != ERR_OK || newest == 0) {
        op_fail(op, ERR_UNREACHABLE, "could not list the archive: %s",
                err.code != ERR_OK ? err.text : "it has no WAL of this cluster");
        return;
    }
    op->memory->archived_timeline = newest;
    if (op->step.kind == STEP_CHECK_ARCHIVE && lists_later_wal(op, op_state(op, struct listing)))
        fail_for_later_wal(op);
    else
        op_done(op);
}

static void list_repository(struct pg_op *op)
{
    auto_free char *command =
        backup_list_archive_command(op->server->config, op->step.kind == STEP_CHECK_ARCHIVE);
    run_script(op, command, on_listed, after_listing);
}

/* --- STEP_CHECK_ARCHIVE --- */

static void after_fetch(struct pg_op *op, const struct tool_result *result)
{
    if (result->code == ERR_OK && result->exit_code == FOUND_LATER_WAL)
        fail_for_later_wal(op);
    else if (result->code != ERR_OK || result->exit_code != 0)
        op_fail(op, ERR_UNREACHABLE, "restore_command does not deliver the last archived segment");
    else
        op_done(op);
}

/* Some commands also deliver the partial segments of pg_receivewal, which have zeros from here on. */
static unsigned offset_after_checkpoint(const struct controldata *control)
{
    enum { RECORD = 120, PAGE = 8192, PAGE_HEADER = 24 };
    unsigned offset = (unsigned)(control->checkpoint % control->segment_size);
    return offset + RECORD + (offset % PAGE + RECORD > PAGE ? PAGE_HEADER : 0);
}

static void add_fetch(struct text *script, const char *command, const char *name)
{
    text_add(script, "{ rm -f " FETCHED "; ");
    archive_shell_command(command, FETCHED, name, script);
    text_add(script, " && [ -s " FETCHED " ]; }");
}

/* A user's archive cannot be listed, so it is asked for the shutdown's segment. A command fails
 * alike for a missing file and a missing archive, unless it delivers another file. */
void pg_check_archive(struct pg_op *op)
{
    if (op->repository) {
        list_repository(op);
        return;
    }
    const struct controldata *control = &op->found->control;
    auto_free char *command = conf_parameter(op->conf, false, "restore_command");
    auto_text struct text script = text_newf(LIMIT_FILE, "trap 'rm -f " FETCHED "' EXIT\n");
    uint64_t size = control->segment_size;
    char name[WAL_NAME_MAX];
    if (command == NULL || command[0] == '\0') {
        op_done(op);
        return;
    }
    controldata_redo_file(control, name);
    add_fetch(&script, command, name);
    text_addf(&script,
              " && [ $(tail -c +%u " FETCHED " | tr -d '\\000' | wc -c) != 0 ] && exit %d\n",
              offset_after_checkpoint(control) + 1, FOUND_LATER_WAL);
    add_fetch(&script, command,
              wal_file_name((struct wal_file){ op->timeline + 1, WAL_HISTORY }, size, name));
    wal_file_name((struct wal_file){ op->timeline, control->redo / size - 1 }, size, name);
    text_addf(&script, " && exit %d\n[ ! -e pg_wal/archive_status/%s.done ] || ", FOUND_LATER_WAL,
              name);
    add_fetch(&script, command, name);
    text_add(&script, " || exit 1\nexit 0");
    run_script(op, text_str(&script), NULL, after_fetch);
}

/* --- STEP_LIST_TIMELINES --- */

static void fetch_next_history(struct pg_op *op);

static void after_history_fetch(struct pg_op *op, const struct tool_result *result)
{
    struct listing *listing = op_state(op, struct listing);
    if (result->code == ERR_OK && result->exit_code == FOUND_LATER_WAL) {
        op->memory->fetched_timeline = ++listing->newest;
        fetch_next_history(op);
    } else if (result->code == ERR_OK && result->exit_code == 0) {
        op->memory->archived_timeline = listing->newest;
        op_done(op);
    } else {
        op_fail(op, ERR_UNREACHABLE, "restore_command delivers no recent file of this cluster");
    }
}

/* The history file of a skipped timeline is empty. */
static void add_history_fetch(struct text *script, const char *command, uint32_t tli, int status)
{
    char name[WAL_NAME_MAX];
    (void)snprintf(name, sizeof(name), "%08X.history", tli);
    text_add(script, "rm -f " FETCHED "; ");
    archive_shell_command(command, FETCHED, name, script);
    text_addf(script, " && [ -e " FETCHED " ] && exit %d\n", status);
}

/* Also finds a value from the user's own configuration files. The caller frees the result. */
static char *effective_value(const struct pg_conf *conf, const char *name)
{
    char *ours = conf_parameter(conf, true, name);
    return ours != NULL ? ours : mem_strdup(conf_configured_value(conf, name));
}

static bool writes_archive(const struct pg_conf *conf)
{
    static const char *const placeholders[] = { "", ":", "true", "/bin/true", "/usr/bin/true" };
    auto_free char *library = effective_value(conf, "archive_library");
    auto_free char *command = effective_value(conf, "archive_command");
    bool writes = command != NULL;
    for (size_t i = 0; writes && i < sizeof(placeholders) / sizeof(placeholders[0]); i++)
        writes = strcmp(command, placeholders[i]) != 0;
    return writes || (library != NULL && library[0] != '\0');
}

/* PostgreSQL takes any failure for a free number. Here it counts only if another file arrives.
 * Without both commands, skipped numbers would leave a gap in the archive that ends a restore. */
static void fetch_next_history(struct pg_op *op)
{
    uint32_t newest = op_state(op, struct listing)->newest;
    uint64_t size = op->found->control.segment_size;
    auto_free char *command = conf_parameter(op->conf, true, "restore_command");
    if (command == NULL || command[0] == '\0' || !writes_archive(op->conf)) {
        op->memory->archived_timeline = newest;
        op_done(op);
        return;
    }
    auto_text struct text script = text_newf(LIMIT_FILE, "trap 'rm -f " FETCHED "' EXIT\n");
    add_history_fetch(&script, command, newest + 1, FOUND_LATER_WAL);
    if (newest > 1)
        add_history_fetch(&script, command, newest, 0);
    uint64_t current = size != 0 ? op->position / size : 0;
    for (uint64_t back = 1; back <= RECENT_SEGMENTS && back < current; back++) {
        char name[WAL_NAME_MAX];
        add_fetch(&script, command,
                  wal_file_name((struct wal_file){ op->timeline, current - back }, size, name));
        text_add(&script, " && exit 0\n");
    }
    text_add(&script, "exit 1");
    op->deadline = mono_add(loop_now(op->server->loop), TIMELINE_MS);
    run_script(op, text_str(&script), NULL, after_history_fetch);
}

void pg_list_timelines(struct pg_op *op)
{
    if (op->repository) {
        list_repository(op);
        return;
    }
    op_state(op, struct listing)->newest = op->timeline;
    fetch_next_history(op);
}
