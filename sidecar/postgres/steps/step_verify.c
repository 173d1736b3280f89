/* Verifies after a reload that the written settings are in effect. The signal alone proves nothing,
 * because PostgreSQL ignores all of its files if one has an error. */
#include <string.h>

#include "sidecar/postgres/steps/op.h"

enum { POLL_MS = 2, POLLS_PER_ERROR_CHECK = 10, LAST_POLL_MS = 100, REWRITES_MAX = 6 };
enum { SHOWN_LOADED, SHOWN_SYNC_NAMES, SHOWN_CONNINFO, SHOWN_DELAY, SHOWN_COLUMNS };

static void poll_settings(struct pg_op *op);

/* In strict synchronous mode, a standby must not be promoted without proof that its commits will
 * wait. */
static bool must_confirm_commit_wait(const struct pg_op *op)
{
    return op->step.kind == STEP_SET_SYNC_NAMES && op->step.sync_names == SYNC_NAMES_PLACEHOLDER &&
           op->pg->role.standby;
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
        op->verified(op);
}

static void after_checkpoint(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code != ERR_OK) {
        handle_query_failure(op, answer);
        return;
    }
    op->pg->watch.commits_wait = true;
    op->verified(op);
}

static void after_errors_read(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code != ERR_OK)
        handle_query_failure(op, answer);
    else if (!reject_rows(op->pg, answer->result))
        op_run_after(op, POLL_MS, poll_settings);
    else if (op->rewrite != NULL && op->rewrites++ < REWRITES_MAX)
        op->rewrite(op);
    else if (op->rewrite != NULL)
        op_fail(op, ERR_INVALID,
                "PostgreSQL ignores its configuration files; see the errors in pg_file_settings");
    else {
        conf_compare(op->pg); /* leads to another reload, without what was rejected */
        op->verified(op);
    }
}

static bool shows_wanted_value(const struct pg_op *op, const PGresult *result, int column,
                               const char *name)
{
    const struct conf_survey *survey = op->pg->watch.survey;
    const char *wanted = survey != NULL ? conf_survey_value(survey, name) : NULL;
    if (column == SHOWN_DELAY && !text_equal(wanted, "0"))
        return true; /* SHOW may choose another unit */
    return wanted == NULL || strcmp(PQgetvalue(result, 0, column), wanted) == 0;
}

static bool is_in_effect(const struct pg_op *op, const PGresult *result)
{
    if (op->step.kind == STEP_RELOAD)
        return strcmp(PQgetvalue(result, 0, SHOWN_LOADED), op->loaded_at) != 0;
    return shows_wanted_value(op, result, SHOWN_SYNC_NAMES, "synchronous_standby_names") &&
           shows_wanted_value(op, result, SHOWN_CONNINFO, "primary_conninfo") &&
           shows_wanted_value(op, result, SHOWN_DELAY, "max_standby_streaming_delay");
}

static void after_settings_polled(struct pg_op *op, const struct session_answer *answer)
{
    struct conf_watch *watch = &op->pg->watch;
    if (answer->code != ERR_OK) {
        handle_query_failure(op, answer);
        return;
    }
    if (!shows_wanted_value(op, answer->result, SHOWN_SYNC_NAMES, "synchronous_standby_names"))
        watch->commits_wait = watch->confirming = false;
    bool in_effect = is_in_effect(op, answer->result);
    if (in_effect && must_confirm_commit_wait(op) && !watch->commits_wait)
        op_query(op, WATCH_CHECKPOINT_SQL, SESSION_ANY, 0, after_checkpoint);
    else if (in_effect)
        op->verified(op);
    else if (mono_diff(op->deadline, loop_now(op->pg->parts.loop)) < LAST_POLL_MS)
        op_fail(op, ERR_TIMEOUT, "PostgreSQL has not applied the reload; see the server log");
    else if (++op->index % POLLS_PER_ERROR_CHECK == 0)
        op_query(op, REJECT_ROWS_SQL " FROM pg_file_settings WHERE error IS NOT NULL", SESSION_ANY,
                 0, after_errors_read);
    else
        op_run_after(op, POLL_MS, poll_settings);
}

static void poll_settings(struct pg_op *op)
{
    op_query(op,
             "SELECT " PG_LOAD_TIME ", current_setting('synchronous_standby_names'),"
             " current_setting('primary_conninfo'), current_setting('max_standby_streaming_delay')",
             SESSION_ROW, SHOWN_COLUMNS, after_settings_polled);
}

void pg_verify_reload(struct pg_op *op, op_fn *rewrite, op_fn *then)
{
    bool comparable = op->step.kind != STEP_RELOAD || op->loaded_at[0] != '\0';
    op->rewrite = rewrite;
    op->verified = then;
    if (must_confirm_commit_wait(op) || (op->pg->state == PG_UP && comparable))
        poll_settings(op);
    else
        then(op);
}
