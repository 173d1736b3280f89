#include "sidecar/postgres/steps/step_verify.h"

#include <string.h>

#include "sidecar/postgres/conf/conf_reject.h"
#include "sidecar/postgres/conf/conf_watch.h"

enum { POLL_MS = 2, POLLS_PER_ERROR_CHECK = 10, LAST_POLL_MS = 100, REWRITES_MAX = 6 };
enum { SHOWN_LOADED, SHOWN_SYNC_NAMES, SHOWN_CONNINFO, SHOWN_DELAY, SHOWN_COLUMNS };

#define PG_LOAD_TIME "extract(epoch FROM pg_conf_load_time())"

struct verification {
    op_fn *then, *rewrite;
    unsigned polls, rewrites;
    char loaded_at[LIMIT_NAME]; /* PG_LOAD_TIME before the signal; "": not known */
};

static struct verification *verification_of(struct pg_op *op)
{
    return op_state(op, struct verification);
}

static void poll_settings(struct pg_op *op);

/* In strict synchronous mode, a standby must not be promoted without proof that its commits will
 * wait. */
static bool must_confirm_commit_wait(const struct pg_op *op)
{
    return op->step.kind == STEP_SET_SYNC_NAMES && op->step.sync_names == SYNC_NAMES_PLACEHOLDER &&
           conf_role(op->conf)->standby;
}

/* A failed query is usually not an error: later steps observe the effect, and a reload must also
 * work for a server that refuses the sidecar's sessions. */
static void handle_query_failure(struct pg_op *op, const struct session_answer *answer)
{
    if (must_confirm_commit_wait(op))
        op_fail(op, answer->code,
                "not promoting: cannot confirm that commits will wait for a synchronous standby: "
                "%s. Check that PostgreSQL's checkpointer is running",
                answer->err->text);
    else
        verification_of(op)->then(op);
}

static void after_checkpoint(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code != ERR_OK) {
        handle_query_failure(op, answer);
        return;
    }
    watch_confirm_commits_wait(op->conf);
    verification_of(op)->then(op);
}

static void after_errors_read(struct pg_op *op, const struct session_answer *answer)
{
    struct verification *verification = verification_of(op);
    if (answer->code != ERR_OK)
        handle_query_failure(op, answer);
    else if (!reject_rows(op->conf, answer->result))
        op_run_after(op, POLL_MS, poll_settings);
    else if (verification->rewrite != NULL && verification->rewrites++ < REWRITES_MAX)
        verification->rewrite(op);
    else if (verification->rewrite != NULL)
        op_fail(op, ERR_INVALID,
                "PostgreSQL ignores its configuration files; see the errors in pg_file_settings");
    else {
        conf_compare(op->conf); /* leads to another reload, without what was rejected */
        verification->then(op);
    }
}

static bool shows_wanted_value(const struct pg_op *op, const PGresult *result, int column,
                               const char *name)
{
    const char *wanted = watch_written_value(op->conf, name);
    if (column == SHOWN_DELAY && !text_equal(wanted, "0"))
        return true; /* SHOW may choose another unit */
    return wanted == NULL || strcmp(PQgetvalue(result, 0, column), wanted) == 0;
}

static bool is_in_effect(struct pg_op *op, const PGresult *result)
{
    if (op->step.kind == STEP_RELOAD)
        return strcmp(PQgetvalue(result, 0, SHOWN_LOADED), verification_of(op)->loaded_at) != 0;
    return shows_wanted_value(op, result, SHOWN_SYNC_NAMES, "synchronous_standby_names") &&
           shows_wanted_value(op, result, SHOWN_CONNINFO, "primary_conninfo") &&
           shows_wanted_value(op, result, SHOWN_DELAY, "max_standby_streaming_delay");
}

static void after_settings_polled(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code != ERR_OK) {
        handle_query_failure(op, answer);
        return;
    }
    if (!shows_wanted_value(op, answer->result, SHOWN_SYNC_NAMES, "synchronous_standby_names"))
        watch_reset_commits_wait(op->conf);
    bool in_effect = is_in_effect(op, answer->result);
    if (in_effect && must_confirm_commit_wait(op) && !watch_commits_wait(op->conf))
        op_query(op, WATCH_CHECKPOINT_SQL, SESSION_ANY, after_checkpoint);
    else if (in_effect)
        verification_of(op)->then(op);
    else if (mono_diff(op->deadline, loop_now(op->server->loop)) < LAST_POLL_MS)
        op_fail(op, ERR_TIMEOUT, "PostgreSQL has not applied the reload; see the server log");
    else if (++verification_of(op)->polls % POLLS_PER_ERROR_CHECK == 0)
        op_query(op, REJECT_ROWS_SQL " FROM pg_file_settings WHERE error IS NOT NULL", SESSION_ANY,
                 after_errors_read);
    else
        op_run_after(op, POLL_MS, poll_settings);
}

static void poll_settings(struct pg_op *op)
{
    op_query(op,
             "SELECT " PG_LOAD_TIME ", current_setting('synchronous_standby_names'),"
             " current_setting('primary_conninfo'), current_setting('max_standby_streaming_delay')",
             SHOWN_COLUMNS, after_settings_polled);
}

void pg_verify_reload(struct pg_op *op, op_fn *rewrite, op_fn *then)
{
    struct verification *verification = verification_of(op);
    bool comparable = op->step.kind != STEP_RELOAD || verification->loaded_at[0] != '\0';
    verification->rewrite = rewrite;
    verification->then = then;
    if (must_confirm_commit_wait(op) || (op->server->state == PG_UP && comparable))
        poll_settings(op);
    else
        then(op);
}

static void after_load_time_read(struct pg_op *op, const struct session_answer *answer)
{
    struct verification *verification = verification_of(op);
    if (answer->code == ERR_OK)
        session_copy_column(answer->result, 0, verification->loaded_at, LIMIT_NAME);
    verification->then(op);
}

void pg_note_load_time(struct pg_op *op, op_fn *then)
{
    verification_of(op)->then = then;
    if (op->server->state == PG_UP)
        op_query(op, "SELECT " PG_LOAD_TIME, 1, after_load_time_read);
    else
        then(op);
}
