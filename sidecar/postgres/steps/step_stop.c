/* Steps that stop the postmaster through the guard.
 *
 * 1. pg_stop_fast sends SIGINT, or pg_kill_tree has every process killed.
 * 2. wait_until_stopped polls until the server is gone or, if that is enough, cannot commit.
 *    Depending on the step, each poll can also start:
 *    - expedite_stop, which terminates WAL senders, and then stop_archiver_if_due;
 *    - watch_shutdown, which looks for the shutdown checkpoint with peek_control_state.
 *      after_controldata confirms it and ends the step.
 *
 * pg_stop_unmanaged runs a single program. */
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/storage/spool.h"

enum { POLL_MS = 10, INERT_POLL_MS = 4 };

struct stop {
    struct postmaster *postmaster;
    int64_t round_after_ms; /* expedite_stop's next round is due this long after SENDERS_MS */
    unsigned rounds;        /* rounds of expedite_stop that have seen the shutdown checkpoint */
};

/* Keeps WAL senders and the archiver from delaying a fast shutdown while clients wait for the next
 * primary. A standby has both if it cascades and has archive_mode = always.
 *
 * PostgreSQL waits for logical WAL senders before the shutdown checkpoint, and for physical ones
 * and the archiver after it. Only the standbys in step.names need the shutdown record. The other
 * senders are terminated; their slots keep their positions. Once the checkpoint is written and
 * those standbys have it, only the archiver is left, and storage/archiver.c takes over its
 * files. */

enum {
    SENDERS_MS = 400,  /* delay before WAL senders are terminated; healthy ones finish sooner */
    ARCHIVER_MS = 800, /* delay before the archiver is killed; a healthy one finishes sooner */
    ROUND_MS = 100,
    ARCHIVER_ROUNDS = 3, /* rounds that the archiver still gets after a long checkpoint */
};

static void after_archiver_killed(struct pg_op *, enum err_code code, const struct err *err)
{
    if (code != ERR_OK)
        log_debug("could not stop the archiver: %s", err->text);
}

static void stop_archiver_if_due(struct pg_op *op, const struct tool_result *result)
{
    struct controldata control;
    if (result->exit_code != 0 || controldata_parse(result->output, &control, NULL) != ERR_OK ||
        !controldata_is_shut_down(&control) ||
        ++op_state(op, struct stop)->rounds < ARCHIVER_ROUNDS || op_elapsed_ms(op) < ARCHIVER_MS ||
        op->ticket != NULL)
        return;
    log_warn(
        "the shutdown checkpoint is complete; stopping the archiver, whose files will be archived later");
    op_kill(op, after_archiver_killed);
}

static void after_senders_terminated(struct pg_op *op, const struct tool_result *result)
{
    const char *const args[] = { op->server->paths.data, NULL };
    bool standbys_done = result->exit_code == 0 && result->output[0] == '\0';
    if (standbys_done && op->step.urgent)
        op_run_tool(op, "pg_controldata", args, NULL, NULL, stop_archiver_if_due);
}

/* Terminates the WAL senders, and later the archiver, that delay a fast shutdown. Called
 * repeatedly. */
static void expedite_stop(struct pg_op *op)
{
    const struct pg_facts *facts = &probe_state(op->server->probe)->facts;
    auto_text struct text spare = text_new(LIMIT_LOG_LINE);
    struct stop *stop = op_state(op, struct stop);
    int64_t elapsed_ms = op_elapsed_ms(op);
    if (op->tool != NULL || op_guard(op)->child != GUARD_CHILD_RUNNING ||
        elapsed_ms < SENDERS_MS + stop->round_after_ms)
        return;
    stop->round_after_ms = elapsed_ms - SENDERS_MS + ROUND_MS;
    text_add(&spare, " ");
    for (size_t i = 0; i < facts->n_walsenders; i++)
        if (names_has(&op->step.names, facts->walsenders[i].application_name))
            text_addf(&spare, "%d ", facts->walsenders[i].pid);
    const char *const args[] = { GUARD_STOP_WALSENDERS, op->server->paths.data, text_str(&spare),
                                 NULL };
    op_run_tool(op, GUARD_PROGRAM, args, NULL, NULL, after_senders_terminated);
}

/* Detects that a primary in fast shutdown has finished its shutdown checkpoint (G1). Nothing
 * commits after that, but with large shared buffers the server takes several hundred milliseconds
 * more to exit.
 *
 * The checkpoint that ends crash recovery also writes "shut down". This check therefore runs only
 * after the shutdown signal, when the postmaster no longer accepts clients. */

/* ControlFileData.state and DB_SHUTDOWNED. Only a hint for when to run pg_controldata. */
enum { STATE_OFFSET = 16, STATE_SHUT_DOWN = 1 };

/* Sets *arg if pg_control shows "shut down" and no WAL is left to archive, which the next primary
 * would otherwise archive concurrently. */
static enum err_code peek_control_state(const struct pg_paths *paths, void *arg, struct err *)
{
    bool *finished = arg;
    char path[LIMIT_PATH];
    struct spool_scan scan;
    uint32_t state = 0;
    auto_close int fd =
        open(path_join(path, paths->data, "global/pg_control"), O_RDONLY | O_CLOEXEC);
    if (fd < 0 || pread(fd, &state, sizeof(state), STATE_OFFSET) != sizeof(state) ||
        state != STATE_SHUT_DOWN)
        return ERR_OK;
    spool_scan(paths, &(struct spool_query){ .tli = 0 }, &scan);
    *finished = scan.readable && scan.ready == 0;
    return ERR_OK;
}

static void after_controldata(struct pg_op *op, const struct tool_result *result)
{
    struct controldata control;
    /* pg_controldata only warns about a wrong checksum, which a concurrent write can cause. */
    if (result->code != ERR_OK || result->exit_code != 0 ||
        strstr(result->output, "CRC checksum does not match") != NULL ||
        controldata_parse(result->output, &control, NULL) != ERR_OK ||
        control.state != CONTROL_SHUT_DOWN || op->server->state != PG_STOPPING)
        return;
    postmaster_note_shutdown(op_state(op, struct stop)->postmaster, control.checkpoint);
    op_done(op);
}

static void after_control_state_read(struct pg_op *op, enum err_code code, const struct err *)
{
    const char *const args[] = { op->server->paths.data, NULL };
    const bool *finished = op->job;
    if (code == ERR_OK && *finished && op->tool == NULL &&
        op_guard(op)->child == GUARD_CHILD_RUNNING)
        op_run_tool(op, "pg_controldata", args, NULL, NULL, after_controldata);
}

/* Called repeatedly. Ends the operation once the shutdown checkpoint is complete. */
static void watch_shutdown(struct pg_op *op)
{
    if (op->work == NULL && op->tool == NULL)
        op_work_with_job(op, mem_struct(bool), free, peek_control_state, after_control_state_read);
}

static bool is_shut_down(struct pg_op *op)
{
    const struct postmaster *postmaster = op_state(op, struct stop)->postmaster;
    return op->step.until_no_commits &&
           postmaster_start_history(postmaster)->shutdown_at != LSN_NONE;
}

/* Polls until the guard reports that the server is gone or, if the step only needs commits to have
 * ended, until the shutdown checkpoint is complete or all processes are exiting (G1). */
static void wait_until_stopped(struct pg_op *op)
{
    const struct guard_status *guard = op_guard(op);
    if (guard->child == GUARD_CHILD_NONE || is_shut_down(op) ||
        (op->step.until_no_commits && guard->exiting)) {
        op_done(op);
        return;
    }
    if (op->step.urgent || (op->step.ends_consumers && op_elapsed_ms(op) >= UPGRADE_CONSUMERS_MS))
        expedite_stop(op);
    if (op->step.until_no_commits && op->step.kind == STEP_STOP_FAST)
        watch_shutdown(op);
    op_run_after(op, op->step.until_no_commits ? INERT_POLL_MS : POLL_MS, wait_until_stopped);
}

static void after_stop(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK && op_guard(op)->child != GUARD_CHILD_NONE)
        op_fail_with(op, code, err);
    else
        wait_until_stopped(op);
}

static bool finish_if_nothing_to_stop(struct pg_op *op)
{
    const struct guard_status *guard = op_guard(op);
    if (!guard->connected)
        op_fail(op, ERR_UNREACHABLE, "the guard is not connected");
    else if (guard->child == GUARD_CHILD_NONE)
        op_done(op);
    else
        return false;
    return true;
}

void pg_stop_fast(struct pg_op *op, struct postmaster *postmaster)
{
    op_state(op, struct stop)->postmaster = postmaster;
    if (finish_if_nothing_to_stop(op))
        return;
    postmaster_note_stop_requested(postmaster);
    op_signal(op, SIGINT, after_stop);
}

static void after_kill(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (!op_fail_if_error(op, code, err))
        wait_until_stopped(op);
}

/* Has the guard kill all server processes, even if none seems to run. It handles requests in order,
 * so its response also covers an earlier start request that is still unanswered (I1, G1). */
void pg_kill_tree(struct pg_op *op, struct postmaster *postmaster)
{
    op_state(op, struct stop)->postmaster = postmaster;
    if (!op_guard(op)->connected) {
        op_fail(op, ERR_UNREACHABLE, "the guard is not connected");
        return;
    }
    if (is_shut_down(op)) { /* the shutdown checkpoint is done; the server exits by itself */
        op_done(op);
        return;
    }
    if (op_guard(op)->child != GUARD_CHILD_NONE)
        postmaster_note_stop_requested(postmaster);
    op_kill(op, after_kill);
}

struct unmanaged_stop {
    struct unmanaged *unmanaged;
};

static void after_unmanaged_stop(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    if (tool_check_result(result, "stopping the server that was started by hand", &err) != ERR_OK) {
        op_fail_with(op, err.code, &err);
        return;
    }
    datadir_changed(op->scan); /* even without a server, the files may have been replaced (V4) */
    unmanaged_set_running(op_state(op, struct unmanaged_stop)->unmanaged, false);
    op_done(op);
}

void pg_stop_unmanaged(struct pg_op *op, struct unmanaged *unmanaged)
{
    const char *const args[] = { GUARD_STOP_SERVER, op->server->paths.data, NULL };
    op_state(op, struct unmanaged_stop)->unmanaged = unmanaged;
    if (op_guard(op)->child != GUARD_CHILD_NONE)
        op_fail(op, ERR_CONFLICT, "PostgreSQL is running under the guard");
    else
        op_run_tool(op, GUARD_PROGRAM, args, NULL, NULL, after_unmanaged_stop);
}
