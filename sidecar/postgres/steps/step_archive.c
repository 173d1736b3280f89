/* STEP_ARCHIVE_WAL: before a rewind or clone replaces pg_wal, archives the files that are still
 * marked .ready. What cannot be archived quickly goes to the spool, so a broken archive does not
 * keep the member from rejoining.
 *
 * 1. archive_own_files waits for a scan, and checks that the files are this cluster's.
 * 2. archive_next_file marks the previous file as done, and finds the next.
 * 3. run_archive_command archives it, and a success returns to 2.
 * 4. spool_remaining_files follows the last file, a failure, the fork or START_WITHIN_MS. */
#include <stdlib.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/datadir/manual_restore.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/storage/aside.h"
#include "sidecar/postgres/storage/spool.h"

enum { START_WITHIN_MS = 5000, COMMAND_MS = 10000 };

struct archiving {
    struct archiver *archiver;
    char name[WAL_NAME_MAX]; /* the file that is being archived; "": none */
};

struct spooling {
    char redo_file[WAL_NAME_MAX];
    bool keeps_slots;
};

static void archive_next_file(struct pg_op *op);

static const char *current_file(struct pg_op *op)
{
    return op_state(op, struct archiving)->name;
}

static enum err_code save_to_spool(const struct pg_paths *paths, void *arg, struct err *err)
{
    const struct spooling *job = arg;
    char wal[LIMIT_PATH];
    return spool_save(paths, path_join(wal, paths->data, "pg_wal"), NULL, job->redo_file,
                      job->keeps_slots, err);
}

static void after_spooling(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code == ERR_OK)
        archiver_note_backlog_saved(op_state(op, struct archiving)->archiver);
    op_finish(op, code, err);
}

static void spool_remaining_files(struct pg_op *op)
{
    struct spooling *job = mem_struct(struct spooling);
    job->keeps_slots = op->step.keeps_slots;
    if (op->found->control_known)
        controldata_redo_file(&op->found->control, job->redo_file);
    op_work_with_job(op, job, free, save_to_spool, after_spooling);
}

static void after_archive_command(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    op->deadline = MONO_NEVER;
    if (tool_check_result(result, "archive_command", &err) != ERR_OK) {
        log_warn("archive: could not archive %s: %s; keeping the unarchived files for a retry",
                 current_file(op), err.text);
        spool_remaining_files(op);
        return;
    }
    log_info("archive: archived %s", current_file(op));
    archive_next_file(op);
}

static void run_archive_command(struct pg_op *op, const char *command)
{
    char path[LIMIT_PATH];
    auto_text struct text script = text_new(LIMIT_FILE);
    text_add(&script, "cd \"$0\" && ");
    archive_shell_command(command, path_join(path, "pg_wal", current_file(op)), current_file(op),
                          &script);
    const char *const args[] = { "-c", text_str(&script), op->server->paths.data, NULL };
    op->deadline = mono_add(loop_now(op->server->loop), COMMAND_MS);
    op_run_command(op, "/bin/sh", args, NULL, NULL, after_archive_command);
}

/* True if the current segment starts past the timeline fork. It is not in the cluster's history,
 * and in the archive it would make the old timeline appear to continue. */
static bool is_past_fork(struct pg_op *op)
{
    uint64_t size = op->found->control.segment_size;
    struct wal_file file;
    return wal_file_parse(current_file(op), size, &file) &&
           ((op->step.lsn != LSN_NONE && file.segment * size >= op->step.lsn) ||
            (op->step.timeline != 0 && file.tli > op->step.timeline));
}

static void after_next_file_found(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (op_fail_if_error(op, code, err))
        return;
    *op_state(op, struct archiving) = *(struct archiving *)op->job;
    if (current_file(op)[0] == '\0') {
        /* No file is left, or archive_status is unreadable, in which case spooling fails too. */
        spool_remaining_files(op);
        return;
    }
    auto_free char *command = conf_parameter(op->conf, true, "archive_command");
    if (command != NULL && command[0] != '\0' && op_elapsed_ms(op) < START_WITHIN_MS &&
        !is_past_fork(op))
        run_archive_command(op, command);
    else
        spool_remaining_files(op);
}

/* Marks job->name as archived and replaces it with the next file. */
static enum err_code mark_done_and_find_next(const struct pg_paths *paths, void *arg,
                                             struct err *err)
{
    struct archiving *job = arg;
    char wal[LIMIT_PATH];
    struct spool_scan scan;
    enum err_code code = wal_mark_done(path_join(wal, paths->data, "pg_wal"), job->name, err);
    spool_scan(paths, &(struct spool_query){ .tli = 0 }, &scan);
    (void)text_copy(job->name, sizeof(job->name), scan.oldest_ready);
    return code;
}

static void archive_next_file(struct pg_op *op)
{
    struct archiving *job = mem_struct(struct archiving);
    *job = *op_state(op, struct archiving);
    op_work_with_job(op, job, free, mark_done_and_find_next, after_next_file_found);
}

/* Archives the .ready files, unless they are another cluster's or may be half copied by a
 * rewind. */
static void archive_own_files(struct pg_op *op)
{
    const struct scan_state *scan = datadir_scan_state(op->scan);
    uint64_t system_id =
        scan->result.control_known ? scan->result.control.system_id : scan->result.dir.system_id;
    if (!scan->dir_known && op_elapsed_ms(op) < COMMAND_MS)
        op_run_after(op, 10, archive_own_files);
    else if (!scan->dir_known)
        op_fail(op, ERR_TIMEOUT,
                "the data directory could not be inspected, and may have unarchived WAL");
    else if (scan->result.control_known && scan->result.control.system_id == op->system_id &&
             !scan->result.dir.rewinding)
        archive_next_file(op);
    else if (op->predecessor != 0 && system_id == op->predecessor)
        op_work(op, move_spool_aside, op_finish);
    else
        op_done(op);
}

void pg_archive_wal(struct pg_op *op, struct archiver *archiver)
{
    op_state(op, struct archiving)->archiver = archiver;
    archive_own_files(op);
}

/* STEP_SEAL_WAL. PostgreSQL writes the shutdown checkpoint into a new segment, which it does not
 * archive. A site that reads only the archive would fork before that record, and this member could
 * not follow it. */

/* Writes standby.signal, so that the segment can never be appended to, and marks it .ready. */
static enum err_code mark_last_segment_ready(const struct pg_paths *paths, void *arg,
                                             struct err *err)
{
    const char *name = arg;
    char path[LIMIT_PATH];
    enum err_code code = manual_restore_reset_to_standby(paths->data, err);
    return code == ERR_OK ? wal_mark_ready(path_join(path, paths->data, "pg_wal"), name, err)
                          : code;
}

static bool is_archiving_enabled(const struct pg_conf *conf)
{
    bool on = false;
    auto_free char *mode = conf_parameter(conf, true, "archive_mode");
    if (mode != NULL && !option_parse_bool(mode, &on))
        on = true; /* "always" */
    return on;
}

void pg_mark_last_segment_ready(struct pg_op *op)
{
    const struct scan_result *found = op->found;
    if (op_guard(op)->child != GUARD_CHILD_NONE || !found->control_known ||
        found->control.state != CONTROL_SHUT_DOWN || !is_archiving_enabled(op->conf)) {
        op_done(op);
        return;
    }
    char *name = mem_new(WAL_NAME_MAX);
    controldata_redo_file(&found->control, name);
    op_work_with_job(op, name, free, mark_last_segment_ready, op_finish_and_rescan);
}
