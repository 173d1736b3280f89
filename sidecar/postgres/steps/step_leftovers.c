/* The end of STEP_CHECK_WAL_PAST_FORK, for a crashed primary whose WAL does not pass the fork: have
 * its files changed ahead of that WAL (W3)? It begins in pg_check_leftovers.
 *
 * 1. start_reading (read_files) lists the files, and builds the queries for the leader.
 * 2. ask_source sends one query at a time, and after_comparison judges each. If the remote refuses
 *    a login, handle_remote_refusal returns to 1 with the next.
 * 3. On a finding, doubt reads the WAL once. If that reserves more OIDs, after_wal_read returns
 *    to 1.
 * 4. conclude records the result. */
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_waldump.h"
#include "sidecar/postgres/storage/leftovers.h"
#include "sidecar/postgres/version.h"

struct leftovers_job {
    struct controldata control;
    uint32_t oid_limit;
    struct leftovers found;
};

struct comparison {
    uint32_t oid_limit; /* the end of the OIDs that flushed WAL is known to have reserved */
    bool wal_read;
    enum { AS_REWIND_ROLE, AS_SUPERUSER, IN_SPARE_DATABASE } login;
    struct err refusal; /* of the first login */
    struct err doubt;
    const char *queries; /* those that have not been sent */
};

static void start_reading(struct pg_op *op);
static void ask_source(struct pg_op *op);

static void conclude(struct pg_op *op, struct fork_check result)
{
    char position[LSN_TEXT_MAX];
    if (result.files_match)
        log_info("WAL: no local record past the leader's fork at %s; pg_rewind is not needed",
                 lsn_format(op->step.lsn, position));
    else
        log_info("WAL: the crash may have left changes that no WAL describes: %s",
                 op_state(op, struct comparison)->doubt.text);
    result.ends_by = op->step.lsn;
    datadir_set_fork_check_result(op->scan, result);
    op_done(op);
}

static void on_record(struct pg_op *op, const struct wal_record *record)
{
    struct comparison *comparison = op_state(op, struct comparison);
    if (record->kind == WAL_NEXT_OID)
        comparison->oid_limit =
            leftovers_advance_oid_limit(comparison->oid_limit, record->next_oid);
}

static void after_wal_read(struct pg_op *op, const struct tool_result *result)
{
    struct comparison *comparison = op_state(op, struct comparison);
    int exit_code = result->code == ERR_OK ? result->exit_code : -1;
    comparison->wal_read = true;
    if (exit_code == 0 && comparison->oid_limit != op->found->control.next_oid)
        start_reading(op);
    else
        conclude(op, (struct fork_check){ .ends_early = exit_code == 1 });
}

/* No finding here proves a divergence: the leader may have dropped a table since. The WAL is read
 * only now, because that can take seconds. */
static void doubt(struct pg_op *op, const char *what, const char *detail)
{
    struct comparison *comparison = op_state(op, struct comparison);
    (void)err_set(&comparison->doubt, ERR_CONFLICT, "%s%s", what, detail);
    if (comparison->wal_read)
        conclude(op, (struct fork_check){ .files_match = false });
    else
        pg_read_wal_up_to(op, op->step.lsn, on_record, after_wal_read);
}

/* Like pg_rewind, tries other logins. If those are refused too, a rewind would fail, but only
 * after its crash recovery has made a sound copy diverge. */
static void handle_remote_refusal(struct pg_op *op, const struct err *err)
{
    struct comparison *comparison = op_state(op, struct comparison);
    if (comparison->login == AS_REWIND_ROLE)
        comparison->refusal = *err;
    if (comparison->login != IN_SPARE_DATABASE) {
        comparison->login++;
        start_reading(op);
        return;
    }
    op_fail(op, ERR_UNREACHABLE,
            "could not compare this crashed primary's files with the remote's: %.240s. Give that "
            "role the access that pg_rewind needs, or run \"pgvigilctl reinit %s\"",
            comparison->refusal.text, op->server->config->name);
}

static void after_comparison(struct pg_op *op, const struct tool_result *result)
{
    enum { PSQL_NO_CONNECTION = 2 };
    struct err err = { .code = ERR_OK };
    const char *newline = strrchr(result->output, '\n'); /* a warning may precede the row */
    bool refused = tool_check_result(result, "psql", &err) == ERR_SYSTEM &&
                   (result->exit_code == PSQL_NO_CONNECTION ||
                    strstr(result->output, "permission denied") != NULL);
    if (refused && op->remote)
        handle_remote_refusal(op, &err);
    else if (err.code != ERR_OK || newline == NULL || newline == result->output)
        doubt(op, "could not compare with the leader: ", err.text);
    else if (newline[-1] != 't')
        doubt(op, "relation files, tablespaces or aborted transactions differ on ", op->step.name);
    else if (op_state(op, struct comparison)->queries[0] != '\0')
        ask_source(op);
    else
        conclude(op, (struct fork_check){ .files_match = true });
}

static void ask_source(struct pg_op *op)
{
    const char *queries = op_state(op, struct comparison)->queries;
    size_t length = strcspn(queries, "\n");
    auto_text struct text sql = text_newf(LIMIT_FILE, "%.*s", (int)length, queries);
    op_state(op, struct comparison)->queries += length + (queries[length] == '\n');
    const struct config_login superuser = pg_server_remote_superuser(op->server);
    struct conf_target target = pg_server_file_reader_target(op->server, "pgvigil_rewind");
    if (op_state(op, struct comparison)->login != AS_REWIND_ROLE) {
        target.login = &superuser;
        target.superuser = true;
    }
    if (op_state(op, struct comparison)->login == IN_SPARE_DATABASE)
        target.database = SESSION_SPARE_DATABASE;
    op_psql(op, target, text_str(&sql), after_comparison);
}

static void after_files_read(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct leftovers *found = &((struct leftovers_job *)op->job)->found;
    op_state(op, struct comparison)->queries = op_keep_text(op, text_str(&found->sql));
    if (found->unreserved[0] != '\0')
        doubt(op, "no WAL has reserved the number of ", found->unreserved);
    else if (code != ERR_OK)
        doubt(op, "", err->text);
    else if (!version_has_known_leftovers(pg_server_version(op->server)))
        doubt(op, "they are not known for this release of PostgreSQL", "");
    else if (op->host[0] == '\0')
        doubt(op, "no address is known for ", op->step.name);
    else
        ask_source(op);
}

static enum err_code read_files(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct leftovers_job *job = arg;
    return leftovers_find(paths->data, &job->control, job->oid_limit, &job->found, err);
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
    job->oid_limit = op_state(op, struct comparison)->oid_limit;
    job->found.sql = text_new(LEFTOVERS_SQL_MAX);
    op_work_with_job(op, job, drop_job, read_files, after_files_read);
}

void pg_check_leftovers(struct pg_op *op)
{
    op_state(op, struct comparison)->oid_limit = op->found->control.next_oid;
    pg_prepare_connection(op, start_reading);
}
