/* The end of STEP_CHECK_WAL_PAST_FORK, for a crashed primary whose WAL does not pass the fork: have
 * its files changed ahead of that WAL (W3)? */
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_program.h"
#include "sidecar/postgres/storage/leftovers.h"
#include "sidecar/postgres/version.h"

struct leftovers_job {
    struct controldata control;
    struct leftovers found;
};

struct doubt {
    enum fact leftovers;
};

static void conclude(struct pg_op *op, enum fact leftovers)
{
    char position[LSN_TEXT_MAX];
    if (leftovers == FACT_FALSE)
        log_info("WAL: no local record past the leader's fork at %s; pg_rewind is not needed",
                 lsn_format(op->step.lsn, position));
    datadir_set_fork_check_result(op->scan, op->step.lsn, LSN_NONE, leftovers);
    op_done(op);
}

/* The leader has only WAL that this member had flushed. If less is here, the volume was set back,
 * and replay brings the WAL for its files. Crash recovery would write other WAL in its place. */
static void after_wal_read(struct pg_op *op, const struct tool_result *result)
{
    bool ends_early = result->code == ERR_OK && result->exit_code == 1 &&
                      (strstr(result->output, "error in WAL record at") != NULL ||
                       strstr(result->output, "could not find file") != NULL);
    conclude(op, ends_early ? FACT_FALSE : op_state(op, struct doubt)->leftovers);
}

static void doubt(struct pg_op *op, enum fact leftovers, const char *what, const char *detail)
{
    log_info("WAL: the crash may have left changes that no WAL describes: %s%s", what, detail);
    op_state(op, struct doubt)->leftovers = leftovers;
    pg_read_wal_up_to(op, op->step.lsn, after_wal_read);
}

static void after_comparison(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    const char *newline = strrchr(result->output, '\n'); /* a warning may precede the row */
    if (tool_check_result(result, "psql", &err) != ERR_OK || newline == NULL ||
        newline == result->output)
        doubt(op, FACT_UNKNOWN, "could not compare with the leader: ", err.text);
    else if (newline[-1] != 't')
        doubt(op, FACT_TRUE, "relation files, tablespaces or aborted transactions differ on ",
              op->step.name);
    else
        conclude(op, FACT_FALSE);
}

static void after_files_read(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct leftovers *found = &((struct leftovers_job *)op->job)->found;
    if (found->unreserved[0] != '\0')
        doubt(op, FACT_TRUE, "the latest checkpoint does not cover ", found->unreserved);
    else if (code != ERR_OK)
        doubt(op, FACT_UNKNOWN, "", err->text);
    else if (!version_has_known_leftovers(pg_server_version(op->server)))
        doubt(op, FACT_UNKNOWN, "they are not known for this release of PostgreSQL", "");
    else if (op->host[0] == '\0')
        doubt(op, FACT_UNKNOWN, "no address is known for ", op->step.name);
    else
        op_psql(op, pg_server_file_reader_target(op->server, "pgvigil_rewind"),
                text_str(&found->sql), after_comparison);
}

static enum err_code read_files(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct leftovers_job *job = arg;
    return leftovers_find(paths->data, &job->control, &job->found, err);
}

static void drop_job(void *arg)
{
    struct leftovers_job *job = arg;
    text_done(&job->found.sql);
    free(job);
}

static void start_reading(struct pg_op *op)
{
    struct leftovers_job *job = mem_struct(struct leftovers_job);
    job->control = op->found->control;
    job->found.sql = text_new(LEFTOVERS_SQL_MAX);
    op_work_with_job(op, job, drop_job, read_files, after_files_read);
}

void pg_check_leftovers(struct pg_op *op)
{
    pg_prepare_connection(op, start_reading);
}
