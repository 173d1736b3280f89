/* Keeps WAL senders and the archiver from delaying the fast shutdown of a primary while clients
 * wait for the next primary.
 *
 * PostgreSQL waits for logical WAL senders before the shutdown checkpoint, and for physical ones
 * and the archiver after it. Only the standbys in step.names need the shutdown record. The other
 * senders are terminated; their slots keep their positions. Once the checkpoint is written and
 * those standbys have it, only the archiver is left, and storage/archiver.c takes over its
 * files. */
#include "base/clean.h"
#include "base/log.h"
#include "sidecar/postgres/processes.h"
#include "sidecar/postgres/steps/step_list.h"

enum {
    SENDERS_MS = 400,  /* a healthy consumer has confirmed everything by then */
    ARCHIVER_MS = 800, /* a healthy archiver has finished by then */
    ROUND_MS = 100,
    ARCHIVER_ROUNDS = 3, /* rounds that the archiver still gets after a long checkpoint */
};

struct expedite {
    int64_t round_after_ms; /* the next round is due this long after SENDERS_MS */
    unsigned rounds;        /* those that have seen the shutdown checkpoint */
};

static void after_kill(struct pg_op *op, enum err_code code, const struct err *err)
{
    (void)op;
    if (code != ERR_OK)
        log_debug("could not stop the archiver: %s", err->text);
}

static void after_controldata(struct pg_op *op, const struct tool_result *result)
{
    struct controldata control;
    if (result->exit_code != 0 || controldata_parse(result->output, &control, NULL) != ERR_OK ||
        control.state != CONTROL_SHUT_DOWN ||
        ++op_state(op, struct expedite)->rounds < ARCHIVER_ROUNDS ||
        op_elapsed_ms(op) < ARCHIVER_MS || op->ticket != NULL)
        return;
    log_warn(
        "the shutdown checkpoint is complete; stopping the archiver, whose files will be archived later");
    op_kill(op, after_kill);
}

static void after_senders_terminated(struct pg_op *op, const struct tool_result *result)
{
    const char *const args[] = { op->server->paths.data, NULL };
    bool standbys_done = result->exit_code == 0 && result->output[0] == '\0';
    if (standbys_done)
        op_tool(op, "pg_controldata", args, NULL, NULL, after_controldata);
}

void pg_expedite_stop(struct pg_op *op)
{
    const struct pg_facts *facts = &probe_state(op->server->probe)->facts;
    auto_text struct text spare = text_new(LIMIT_LOG_LINE);
    struct expedite *expedite = op_state(op, struct expedite);
    int64_t elapsed_ms = op_elapsed_ms(op);
    if (op->tool != NULL || op_guard(op)->child != GUARD_CHILD_RUNNING ||
        elapsed_ms < SENDERS_MS + expedite->round_after_ms)
        return;
    expedite->round_after_ms = elapsed_ms - SENDERS_MS + ROUND_MS;
    text_add(&spare, "SPARE= ");
    for (size_t i = 0; i < facts->n_walsenders; i++)
        if (names_has(&op->step.names, facts->walsenders[i].application_name))
            text_addf(&spare, "%d ", facts->walsenders[i].pid);
    const char *const args[] = { "-c", TERMINATE_WALSENDERS, op->server->paths.data, NULL };
    const char *const env[] = { text_str(&spare), NULL };
    op_tool(op, "/bin/sh", args, env, NULL, after_senders_terminated);
}
