/* STEP_CHECK_DISK_SPACE and STEP_SET_ASIDE: an automatic reclone keeps the old data. */
#include <stdlib.h>

#include "base/mem.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/storage/aside.h"

enum { CHECK_AGAIN_MS = 20000 };

static enum err_code check_free_space(const struct pg_paths *paths, void *arg, struct err *err)
{
    const uint64_t *bytes = arg;
    return check_space_beside_old_data(paths, *bytes, err);
}

static void after_space_check(struct pg_op *op, enum err_code code, const struct err *err)
{
    op->activity->no_space_until = code == ERR_LIMIT
                                       ? mono_add(loop_now(op->server->loop), CHECK_AGAIN_MS)
                                       : (struct mono){ 0 };
    op_finish(op, code, err);
}

/* Checks the disk space for a clone of the source's size; if unknown, that of the old data. */
static void after_size_query(struct pg_op *op, const struct tool_result *result)
{
    uint64_t *bytes = mem_struct(uint64_t);
    *bytes = result->exit_code == 0 ? strtoull(result->output, NULL, 10) : 0;
    op_work_with_job(op, bytes, free, check_free_space, after_space_check);
}

void pg_check_disk_space(struct pg_op *op)
{
    const struct conf_target source = pg_server_file_reader_target(op->server, "pgvigil_clone");
    if (op->host[0] == '\0') /* an archive */
        after_size_query(op, &(struct tool_result){ .exit_code = 1 });
    else
        op_psql(op, source, "SELECT pg_tablespace_size('pg_default')", after_size_query);
}

void pg_move_data_aside(struct pg_op *op)
{
    if (op_guard(op)->child != GUARD_CHILD_NONE)
        op_fail(op, ERR_CONFLICT, "cannot move the data directory while PostgreSQL is running");
    else
        op_work(op, move_data_dir_aside, op_finish_and_rescan);
}
