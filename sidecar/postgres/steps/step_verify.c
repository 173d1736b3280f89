/* After a reload: is what we wrote in effect? The signal alone proves nothing, because PostgreSQL ignores all of
 * its files if one has an error. */
#include <string.h>

#include "sidecar/postgres/steps/op.h"

enum { POLL_MS = 2, POLLS_PER_ERROR_CHECK = 10, LAST_POLL_MS = 100, REWRITES_MAX = 6 };
enum { SHOWN_LOADED, SHOWN_SSN, SHOWN_CONNINFO, SHOWN_DELAY, SHOWN_COLUMNS };

static void look(struct pg_op *op);

/* A strict standby must not be promoted on the assumption that its commits will wait. */
static bool needs_proof(const struct pg_op *op)
{
    return op->step.kind == STEP_SET_SSN && op->step.ssn == SSN_NOBODY && op->pg->role.standby;
}

/* Later steps observe the effect, and a reload must also work for a server that refuses our sessions. */
static void unanswered(struct pg_op *op, const struct session_answer *answer)
{
    if (needs_proof(op))
        op_fail(op, answer->code,
                "not promoting: cannot confirm that commits will wait for a synchronous standby: "
                "%s. Check that PostgreSQL's checkpointer is running",
                answer->err->text);
    else
        op->verified(op);
}

static void when_checkpointed(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code != ERR_OK) {
        unanswered(op, answer);
        return;
    }
    op->pg->watch.commits_wait = true;
    op->verified(op);
}

static void when_errors_read(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code != ERR_OK)
        unanswered(op, answer);
    else if (!reject_rows(op->pg, answer->result))
        op_later(op, POLL_MS, look);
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

static bool shows(const struct pg_op *op, const PGresult *result, int column, const char *name)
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
    return shows(op, result, SHOWN_SSN, "synchronous_standby_names") &&
           shows(op, result, SHOWN_CONNINFO, "primary_conninfo") &&
           shows(op, result, SHOWN_DELAY, "max_standby_streaming_delay");
}

static void when_shown(struct pg_op *op, const struct session_answer *answer)
{
    struct conf_watch *watch = &op->pg->watch;
    if (answer->code != ERR_OK) {
        unanswered(op, answer);
        return;
    }
    if (!shows(op, answer->result, SHOWN_SSN, "synchronous_standby_names"))
        watch->commits_wait = watch->confirming = false;
    bool in_effect = is_in_effect(op, answer->result);
    if (in_effect && needs_proof(op) && !watch->commits_wait)
        op_query(op, WATCH_CHECKPOINT_SQL, SESSION_ANY, 0, when_checkpointed);
    else if (in_effect)
        op->verified(op);
    else if (mono_diff(op->deadline, loop_now(op->pg->parts.loop)) < LAST_POLL_MS)
        op_fail(op, ERR_TIMEOUT, "PostgreSQL has not applied the reload; see the server log");
    else if (++op->index % POLLS_PER_ERROR_CHECK == 0)
        op_query(op, REJECT_ROWS_SQL " FROM pg_file_settings WHERE error IS NOT NULL", SESSION_ANY,
                 0, when_errors_read);
    else
        op_later(op, POLL_MS, look);
}

static void look(struct pg_op *op)
{
    op_query(op,
             "SELECT " PG_LOAD_TIME ", current_setting('synchronous_standby_names'),"
             " current_setting('primary_conninfo'), current_setting('max_standby_streaming_delay')",
             SESSION_ROW, SHOWN_COLUMNS, when_shown);
}

void pg_verify_reload(struct pg_op *op, op_fn *rewrite, op_fn *then)
{
    bool comparable = op->step.kind != STEP_RELOAD || op->loaded_at[0] != '\0';
    op->rewrite = rewrite;
    op->verified = then;
    if (needs_proof(op) || (op->pg->state == PG_UP && comparable))
        look(op);
    else
        then(op);
}
