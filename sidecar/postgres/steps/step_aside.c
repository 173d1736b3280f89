/* STEP_CHECK_DISK_SPACE and STEP_SET_ASIDE: an automatic reclone keeps the old data. */
#include <stdlib.h>

#include "base/clean.h"
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/steps/options.h"
#include "sidecar/postgres/storage/aside.h"

enum { CHECK_AGAIN_MS = 20000 };

static enum err_code check_free_space(struct op_job *job, struct err *err)
{
    return aside_check_space(&job->paths, job->number, err);
}

static void after_space_check(struct pg_op *op, enum err_code code, const struct err *err)
{
    op->pg->no_space_until = code == ERR_LIMIT
                                 ? mono_add(loop_now(op->pg->parts.loop), CHECK_AGAIN_MS)
                                 : (struct mono){ 0 };
    op_finish(op, code, err);
}

/* If the source did not report its size, the size of the old data is used as the estimate. */
static void after_size_query(struct pg_op *op, const struct tool_result *result)
{
    struct op_job *job = op_job_new(op);
    job->number = result->exit_code == 0 ? strtoull(result->output, NULL, 10) : 0;
    op_work(op, job, check_free_space, after_space_check);
}

void pg_check_disk_space(struct pg_op *op)
{
    const struct config_postgresql *pg = &op->pg->parts.config->postgresql;
    struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    const struct conf_target source = {
        .login = pg->rewind.username != NULL ? &pg->rewind : &pg->superuser,
        .superuser = pg->rewind.username == NULL,
        .host = op->host,
        .port = op->port,
        .database = pg->database,
        .application_name = "pgvigil_clone",
        .version = postgres_version(op->pg),
    };
    postgres_conninfo(op->pg, op->step.name, &source, &conninfo);
    arguments_add_psql_query(&arguments, text_str(&conninfo),
                             "SELECT pg_tablespace_size('pg_default')");
    op_tool(op, "psql", (const char *const *)arguments.item, NULL, NULL, after_size_query);
    arguments_done(&arguments);
}

static enum err_code move_data_aside(struct op_job *job, struct err *err)
{
    return aside_move(&job->paths, err);
}

static void after_move(struct pg_op *op, enum err_code code, const struct err *err)
{
    postgres_data_changed(op->pg);
    op_finish(op, code, err);
}

void pg_set_aside(struct pg_op *op)
{
    if (op_guard(op)->child != GUARD_CHILD_NONE)
        op_fail(op, ERR_CONFLICT, "cannot move the data directory while PostgreSQL is running");
    else
        op_work(op, op_job_new(op), move_data_aside, after_move);
}
