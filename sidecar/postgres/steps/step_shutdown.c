/* Detects that a primary in fast shutdown has finished its shutdown checkpoint (G1). Nothing
 * commits after that, but with large shared buffers the server takes several hundred milliseconds
 * more to exit.
 *
 * The checkpoint that ends crash recovery also writes "shut down". This check therefore runs only
 * after the shutdown signal, when the postmaster no longer accepts clients. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/storage/spool.h"

/* ControlFileData.state and DB_SHUTDOWNED. Only a hint for when to run pg_controldata. */
enum { STATE_OFFSET = 16, STATE_SHUT_DOWN = 1 };

struct shutdown_watch {
    struct postmaster *postmaster;
};

/* The archiver must also have finished, or the next primary would archive the same files
 * concurrently. */
static enum err_code peek_control_state(const struct pg_paths *paths, void *arg, struct err *err)
{
    bool *finished = arg;
    char path[LIMIT_PATH];
    struct spool_scan scan;
    uint32_t state = 0;
    (void)err;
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
    postmaster_note_shutdown(op_state(op, struct shutdown_watch)->postmaster, control.checkpoint);
    op_done(op);
}

static void after_peek(struct pg_op *op, enum err_code code, const struct err *err)
{
    const char *const args[] = { op->server->paths.data, NULL };
    const bool *finished = op->job;
    (void)err;
    if (code == ERR_OK && *finished && op->tool == NULL &&
        op_guard(op)->child == GUARD_CHILD_RUNNING)
        op_tool(op, "pg_controldata", args, NULL, NULL, after_controldata);
}

void pg_watch_shutdown(struct pg_op *op, struct postmaster *postmaster)
{
    op_state(op, struct shutdown_watch)->postmaster = postmaster;
    if (op->work == NULL && op->tool == NULL)
        op_work_on(op, mem_struct(bool), free, peek_control_state, after_peek);
}
