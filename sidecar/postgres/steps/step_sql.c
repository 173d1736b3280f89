/* Steps that are queries to the local server. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/plan/checkpoint.h"
#include "sidecar/postgres/slots/slot_sql.h"
#include "sidecar/postgres/steps/step_list.h"

enum { PROBE_POLL_MS = 10 };

struct checkpoints {
    unsigned n;
    int64_t last_ms, total_ms;
};

static void after_checkpoint(struct pg_op *op, const struct session_answer *answer)
{
    struct checkpoints *done = op_state(op, struct checkpoints);
    int64_t previous_ms = done->last_ms;
    done->last_ms = op_elapsed_ms(op) - done->total_ms;
    done->total_ms += done->last_ms;
    if (!op->step.urgent)
        probe_run_now(op->server->probe);
    if (answer->code == ERR_OK && op->step.urgent &&
        checkpoint_should_repeat(++done->n, previous_ms, done->last_ms))
        pg_checkpoint(op);
    else
        op_finish_query(op, answer);
}

void pg_checkpoint(struct pg_op *op)
{
    op_query(op, "CHECKPOINT", SESSION_ANY, after_checkpoint);
}

/* Verifies that a test commit completes, and is not left waiting for a standby (S2). */
void pg_verify_commit_completes(struct pg_op *op)
{
    op_probe_commit(op, op_finish_query);
}

/* ---- verifying that a commit waits for a synchronous standby (S2) ---- */

struct commit_wait {
    bool terminated; /* the test commit's backend was told to terminate */
};

static void after_probe_commit_returned(struct pg_op *op, const struct session_answer *answer);

static void after_probe_terminated(struct pg_op *op, const struct session_answer *answer)
{
    (void)answer; /* the wait was observed; the session is closed with the operation */
    op_done(op);
}

/* Terminates the backend of the waiting probe commit, so that the commit is never acknowledged. */
static void terminate_probe(struct pg_op *op)
{
    char sql[80];
    op_state(op, struct commit_wait)->terminated = true;
    snprintf(sql, sizeof(sql), "SELECT pg_terminate_backend(%d)", session_backend_pid(op->commit));
    op_query(op, sql, SESSION_ANY, after_probe_terminated);
}

static void after_commit_wait_polled(struct pg_op *op, const struct session_answer *answer)
{
    if (op_fail_if_error(op, answer->code, answer->err))
        return;
    bool waits = strcmp(PQgetvalue(answer->result, 0, 0), "t") == 0;
    bool no_sync_standby = strcmp(PQgetvalue(answer->result, 0, 1), "0") == 0;
    if (waits && no_sync_standby)
        terminate_probe(op);
    else
        op_run_after(op, PROBE_POLL_MS, pg_verify_commit_waits);
}

/* Polls until the probe commit waits in SyncRep and every WAL sender has sync_priority 0. */
void pg_verify_commit_waits(struct pg_op *op)
{
    char sql[256];
    int pid = session_backend_pid(op->commit);
    bool asked = session_busy(op->commit);
    if (!asked)
        op_probe_commit(op, after_probe_commit_returned);
    if (!asked || pid == 0) {
        op_run_after(op, PROBE_POLL_MS, pg_verify_commit_waits);
        return;
    }
    snprintf(
        sql, sizeof(sql),
        "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE pid = %d AND wait_event = 'SyncRep'),"
        " (SELECT count(*) FROM pg_stat_replication WHERE sync_priority > 0)",
        pid);
    op_query(op, sql, 2, after_commit_wait_polled);
}

/* The probe commit returned, so its backend or the checkpointer has not applied the new
 * synchronous_standby_names yet. */
static void after_probe_commit_returned(struct pg_op *op, const struct session_answer *answer)
{
    /* An error is expected after terminate_probe. After a success, the next poll commits again. */
    if (!op_state(op, struct commit_wait)->terminated && answer->code != ERR_OK)
        op_fail_with(op, answer->code, answer->err);
}

static void after_flush_lsn_read(struct pg_op *op, const struct session_answer *answer)
{
    lsn_t flush = LSN_NONE;
    if (op_fail_if_error(op, answer->code, answer->err))
        return;
    if (!lsn_parse(PQgetvalue(answer->result, 0, 0), &flush)) {
        op_fail(op, ERR_PROTOCOL, "no flush position");
        return;
    }
    op->memory->flush = flush;
    probe_run_now(op->server->probe); /* the next step compares the standbys with it */
    op_done(op);
}

void pg_query_flush_lsn(struct pg_op *op)
{
    op_query(op, "SELECT pg_current_wal_flush_lsn()", 1, after_flush_lsn_read);
}

/* ---- waking commits after a change of synchronous_standby_names ---- */

static void after_sync_standbys_polled(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code != ERR_OK)
        op_fail_with(op, answer->code, answer->err);
    else if (strtol(PQgetvalue(answer->result, 0, 0), NULL, 10) >=
             sync_names_commit_rule(&op->step.names, op->step.any).needed)
        op_query(op, "SELECT pg_logical_emit_message(true, 'pgvigil', 'wake')", SESSION_ANY,
                 op_finish_query);
    else
        op_run_after(op, PROBE_POLL_MS, pg_wake_waiting_commits);
}

/* Wakes waiting commits with a new one. First waits for the WAL senders, because each releases
 * commits only after it has itself reloaded synchronous_standby_names. */
void pg_wake_waiting_commits(struct pg_op *op)
{
    op_query(op, "SELECT count(*) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')",
             1, after_sync_standbys_polled);
}

/* ---- member slots ---- */

struct slot_change {
    struct slots *slots;
    struct slot_plan plan;
};

static void after_slots_changed(struct pg_op *op, const struct session_answer *answer)
{
    const struct slot_change *change = op_state(op, struct slot_change);
    if (answer->code == ERR_OK)
        for (size_t i = 0; i < change->plan.n_drop; i++)
            slots_stop_managing(change->slots, change->plan.drop[i]);
    probe_run_now(op->server->probe);
    op_finish_query(op, answer);
}

static void add_create_slot_sql(struct text *sql, const char *slot, const struct pg_facts *facts)
{
    auto_free char *name = session_quote_literal(slot);
    text_addf(sql,
              "SELECT pg_create_physical_replication_slot(%s, %s) WHERE NOT EXISTS"
              " (SELECT FROM pg_replication_slots WHERE slot_name = %s);",
              name, slot_may_reserve_wal(slot, facts) ? "true" : "false", name);
}

static void add_drop_slot_sql(struct text *sql, const char *slot)
{
    auto_free char *name = session_quote_literal(slot);
    text_addf(sql,
              "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
              " WHERE slot_name = %s AND NOT active;",
              name);
}

static void after_slot_list_saved(void *arg, enum err_code code, const struct err *err)
{
    struct pg_op *op = arg;
    const struct slot_change *change = op_state(op, struct slot_change);
    auto_text struct text sql = text_new(1 << 14);
    op->cleanup = NULL;
    if (op_fail_if_error(op, code, err))
        return;
    text_add(&sql, "SELECT 1;");
    for (size_t i = 0; i < change->plan.n_create; i++)
        add_create_slot_sql(&sql, change->plan.create[i], &probe_state(op->server->probe)->facts);
    for (size_t i = 0; i < change->plan.n_drop; i++)
        add_drop_slot_sql(&sql, change->plan.drop[i]);
    op_query(op, text_str(&sql), SESSION_ANY, after_slots_changed);
}

static void cancel_slot_list_save(struct pg_op *op)
{
    const struct slot_change *change = op_state(op, struct slot_change);
    slots_cancel_save_callback(change->slots);
}

void pg_plan_slots(struct pg_op *op, struct slots *slots, struct mono now)
{
    struct slot_change *change = op_state(op, struct slot_change);
    change->slots = slots;
    slots_plan(slots, now, &probe_state(op->server->probe)->facts,
               op->server->settings->member_slots_ttl_s, &change->plan);
}

/* Creates and drops member slots. Each is first saved as pgvigil's, or it could retain WAL
 * forever. */
void pg_apply_slot_plan(struct pg_op *op)
{
    const struct slot_change *change = op_state(op, struct slot_change);
    op->cleanup = cancel_slot_list_save;
    slots_save_plan(change->slots, &change->plan, after_slot_list_saved, op);
}
