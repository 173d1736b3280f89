/* What each step compares and writes, and what the replies to a transaction mean. */
#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "base/text.h"
#include "sidecar/core/plan/dcs_step.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/plan/txn_result.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static const struct mono now = { VIEW_NOW_MS };
static struct view view;
static struct keeper keeper;
static struct step step;
static struct plan_memory memory;
static struct dcs_step_input input;
static struct dcs_step op;

/* Every key has a revision of its own, so that a comparison with the wrong one shows. */
static void reset(void (*situation)(struct view *))
{
    situation(&view);
    view.dcs.leader_mod_revision = 101;
    view.dcs.holder.mod_revision = 11;
    view.dcs.sync.mod_revision = 12;
    view.dcs.config_mod_revision = 13;
    view.dcs.failsafe_mod_revision = 14;
    view.dcs.renewed_mod_revision = 15;
    view.dcs.failover.mod_revision = 16;
    view.dcs.upgrade.mod_revision = 17;
    view.lease.id = VIEW_LEASE;
    view.lease.mod_revision = 102;
    keeper = (struct keeper){ .policy.ttl_ms = VIEW_TTL_MS, .lease = view.lease };
    step = (struct step){ .kind = STEP_MAX };
    memory = (struct plan_memory){ .flush = LSN_NONE };
    input = (struct dcs_step_input){ .step = &step,
                                     .view = &view,
                                     .memory = &memory,
                                     .self = "a",
                                     .now = now,
                                     .deadline = MONO_NEVER };
}

static enum err_code begin(enum step_kind kind)
{
    step.kind = kind;
    return dcs_step_begin(&op, &keeper, &input, NULL);
}

/* "leader.create=0 -> leader@700 -sync": comparisons, then puts with their lease, and deletions. */
static const char *words(const struct txn *txn)
{
    static const char *const keys[] = { "leader",     "holder",   "renewed",   "sync",
                                        "initialize", "failover", "data",      "timeline",
                                        "reserved",   "upgrade",  "status",    "ledger",
                                        "config",     "failsafe", "confirmed", "history" };
    static const char *const fields[] = { "create", "mod", "lease" };
    static char buffer[512];
    auto_text struct text text = text_new(sizeof(buffer));
    for (size_t at = 0; at < txn->n_compares; at++) {
        const struct txn_compare *c = &txn->compares[at];
        text_addf(&text, "%s%s.%s%s%d ", keys[c->key],
                  c->key == TXN_DATA_ID ? txn->standbys.name[c->standby] : "", fields[c->field],
                  c->at_most ? "<=" : "=", (int)c->number);
    }
    text_add(&text, "->");
    for (size_t at = 0; at < txn->n_writes; at++) {
        const struct txn_write *w = &txn->writes[at];
        text_addf(&text, " %s%s", w->deletes ? "-" : "", keys[w->key]);
        if (w->lease != 0)
            text_addf(&text, "@%d", (int)w->lease);
    }
    (void)text_copy(buffer, sizeof(buffer), text_str(&text));
    return buffer;
}

#define LEADING "leader.create=100 leader.mod=102 "
#define SENDS(kind, expected)                                                                      \
    do {                                                                                           \
        ck_assert_int_eq(begin(kind), ERR_OK);                                                     \
        ck_assert_str_eq(words(&op.txn), expected);                                                \
    } while (0)
#define SENDS_NOTHING(kind) SENDS(kind, "->")
#define FAILS(kind, code)                                                                          \
    do {                                                                                           \
        ck_assert_int_eq(begin(kind), code);                                                       \
        ck_assert_uint_eq(op.txn.n_writes, 0);                                                     \
    } while (0)
#define REFUSES(kind) FAILS(kind, ERR_REFUSED)

START_TEST(bootstrap)
{
    reset(view_of_nothing);
    SENDS(STEP_CREATE_INITIALIZE, "initialize.create=0 -> initialize@700");
    REFUSES(STEP_WRITE_INITIALIZE);
    view.pg.system_id = 42;
    SENDS(STEP_WRITE_INITIALIZE, "initialize.create=0 -> initialize");
    ck_assert_uint_eq(op.txn.system_id, 42);
    SENDS(STEP_CLAIM, "initialize.create=0 sync.mod=12 -> initialize sync");
    view.dcs.sync = (struct sync_state){ .exists = true, .leader = "b" };
    SENDS(STEP_CLAIM, "initialize.create=0 -> initialize");

    input.initialize.value = "";
    input.initialize.create_revision = 5;
    input.initialize.lease = VIEW_LEASE;
    SENDS_NOTHING(STEP_CREATE_INITIALIZE);
    SENDS(STEP_WRITE_INITIALIZE, "initialize.create=5 initialize.mod=5 -> initialize");
    input.initialize.lease = VIEW_OTHER_LEASE;
    FAILS(STEP_WRITE_INITIALIZE, ERR_CONFLICT);
    input.initialize.value = "43";
    FAILS(STEP_CLAIM, ERR_CONFLICT);
    input.initialize.value = "42";
    SENDS_NOTHING(STEP_CLAIM);

    REFUSES(STEP_WRITE_CONFIG);
    input.has_value = true;
    SENDS(STEP_WRITE_CONFIG, "config.create=0 -> config");
    input.config_exists = true;
    SENDS_NOTHING(STEP_WRITE_CONFIG);
}
END_TEST

START_TEST(steps_need_a_lease_or_the_key)
{
    static const enum step_kind with_key[] = { STEP_RECORD_SUSPENSION, STEP_RELEASE_KEY,
                                               STEP_WRITE_SYNC,        STEP_DELETE_SYNC,
                                               STEP_DROP_CONFIRMED,    STEP_WRITE_HISTORY };
    reset(view_of_leaderless);
    for (size_t at = 0; at < sizeof(with_key) / sizeof(with_key[0]); at++)
        REFUSES(with_key[at]);
    keeper.lease.id = 0;
    REFUSES(STEP_CREATE_INITIALIZE);
    REFUSES(STEP_ACQUIRE_KEY);
    REFUSES(STEP_REVOKE_LEASE);
    ck_assert(dcs_step_handles_kind(STEP_ACQUIRE_KEY) && !dcs_step_handles_kind(STEP_PROMOTE));
}
END_TEST

START_TEST(take_compares_what_was_decided_on)
{
    reset(view_of_leaderless);
    SENDS(STEP_ACQUIRE_KEY,
          "leader.create=0 holder.mod=11 sync.mod=12 config.mod=13 failsafe.mod=14 upgrade.mod=17 "
          "renewed.mod=15 -> leader@700 holder renewed");
    ck_assert_int_eq(keeper.lease.acquire_attempt_id, VIEW_LEASE);
    ck_assert_int_eq(op.deadline.ms, now.ms + 3000);
    ck_assert_str_eq(op.txn.holder.name, "a");
    ck_assert(op.txn.holder.lease_id == VIEW_LEASE && !op.txn.holder.released);
    memory.config_mod_revision = 3;
    memory.sync_mod_revision = 4;
    SENDS(STEP_ACQUIRE_KEY,
          "leader.create=0 holder.mod=11 sync.mod=4 config.mod=3 failsafe.mod=14 upgrade.mod=17 "
          "renewed.mod=15 -> leader@700 holder renewed");
    view.dcs.holder = (struct lease_holder){ .exists = true, .lease_id = VIEW_OTHER_LEASE };
    REFUSES(STEP_ACQUIRE_KEY);
    reset(view_of_leader);
    REFUSES(STEP_ACQUIRE_KEY);
}
END_TEST

START_TEST(retake_ignores_our_own_trace)
{
    reset(view_of_leader);
    view.dcs.leader_exists = false;
    view.policy.failsafe = true;
    view.dcs.failsafe = view_names("a", "b");
    view.dcs.failsafe_committed = true;
    view.lease.failsafe_until = view.lease.held_until;
    for (int owns = 0; owns < 2; owns++) {
        view.lease.owns_key = owns;
        view.lease.keyless = !owns;
        keeper.lease = view.lease;
        SENDS(STEP_ACQUIRE_KEY, "leader.create=0 holder.mod=11 sync.mod=12 config.mod=13 "
                                "failsafe.mod=14 upgrade.mod=17 -> leader@700 holder renewed");
    }
}
END_TEST

START_TEST(adoption)
{
    static const char sent[] =
        "leader.create=100 leader.lease=700 leader.mod=101 -> leader@700 holder";
    reset(view_of_leader);
    REFUSES(STEP_ADOPT_KEY);
    view.guard.tree_alive = false;
    SENDS(STEP_ADOPT_KEY, sent);
    ck_assert_int_eq(op.adoption.guard_deadline.ms, MONO_NEVER.ms);

    reset(view_of_leader);
    keeper.lease = (struct lease){ .id = 900 };
    SENDS(STEP_ADOPT_KEY, sent);
    ck_assert_int_eq(op.adoption.guard_deadline.ms, view.guard.deadline.ms);
    view.guard.has_deadline = false;
    REFUSES(STEP_ADOPT_KEY);
    view.guard.fencing_suspended = true;
    SENDS(STEP_ADOPT_KEY, sent);
    ck_assert(op.txn.holder.fencing_suspended);
    ck_assert_int_eq(op.adoption.guard_deadline.ms, MONO_NEVER.ms);
    view.guard.lease_id = 0;
    REFUSES(STEP_ADOPT_KEY);
}
END_TEST

START_TEST(no_fencing_suspension_while_another_member_leads)
{
    reset(view_of_stopped);
    REFUSES(STEP_RECORD_SUSPENSION);
    view.dcs.leader_exists = false;
    view.dcs.leader_create_revision = 0;
    SENDS(STEP_RECORD_SUSPENSION, "leader.create=0 holder.mod=11 config.mod=13 -> holder");
}
END_TEST

START_TEST(fencing_suspension)
{
    reset(view_of_leader);
    SENDS(STEP_RECORD_SUSPENSION, LEADING "holder.mod=11 config.mod=13 -> holder");
    ck_assert(op.txn.holder.fencing_suspended);
    SENDS_NOTHING(STEP_CLEAR_SUSPENSION);
    view.dcs.holder.fencing_suspended = true;
    SENDS(STEP_CLEAR_SUSPENSION, LEADING "holder.mod=11 -> holder");
    ck_assert(!op.txn.holder.fencing_suspended);
    keeper.lease.owns_key = false;
    REFUSES(STEP_CLEAR_SUSPENSION);
    view.guard.tree_alive = false;
    SENDS(STEP_CLEAR_SUSPENSION, "holder.mod=11 -> holder");
    view.guard.fencing_suspended = true;
    REFUSES(STEP_CLEAR_SUSPENSION);
    view.dcs.holder.exists = false;
    SENDS_NOTHING(STEP_CLEAR_SUSPENSION);
}
END_TEST

START_TEST(release_ends_the_holding_before_it_is_sent)
{
    reset(view_of_leader);
    SENDS(STEP_RELEASE_KEY, LEADING "-> -leader holder");
    ck_assert(op.txn.holder.released && !lease_is_held(&keeper.lease, now));
    reset(view_of_leader);
    (void)text_copy(step.name, sizeof(step.name), "b");
    SENDS(STEP_RELEASE_KEY, LEADING "-> -leader holder failover");
    ck_assert_str_eq(op.txn.candidate, "b");
    dcs_step_failed(&op, &keeper, ERR_TIMEOUT, now);
    ck_assert(keeper.lease.id == 0 && keeper.effects.revoke == 0);
}
END_TEST

START_TEST(a_handover_without_a_clean_stop_names_no_successor)
{
    reset(view_of_leader);
    (void)text_copy(step.name, sizeof(step.name), "b");
    step.needs_clean_stop = true;
    view.pg.down.clean_stop = _i == 1;
    struct peer *b = view_edit_peer(&view, "b");
    b->answered = true;
    b->timeline = view.pg.timeline;
    b->position = view.pg.position + 120;
    SENDS(STEP_RELEASE_KEY,
          _i == 1 ? LEADING "-> -leader holder failover" : LEADING "-> -leader holder");
}
END_TEST

START_TEST(revocation_marks_our_own_record)
{
    reset(view_of_leader);
    SENDS_NOTHING(STEP_REVOKE_LEASE);
    ck_assert(op.revokes);
    view.dcs.leader_exists = false;
    SENDS(STEP_REVOKE_LEASE, "leader.create=0 holder.mod=11 -> holder");
    ck_assert(op.revokes && op.txn.holder.released && !keeper.lease.owns_key);
    view.dcs.holder.released = true;
    SENDS_NOTHING(STEP_REVOKE_LEASE);
    view.dcs.holder = (struct lease_holder){ .exists = true, .lease_id = VIEW_OTHER_LEASE };
    SENDS_NOTHING(STEP_REVOKE_LEASE);
    view.dcs.holder.exists = false;
    SENDS_NOTHING(STEP_REVOKE_LEASE);
    dcs_step_revoke_sent(&op, &keeper, now);
    ck_assert_int_eq(keeper.lease.id, 0);
    keeper.lease.id = 900;
    dcs_step_revoke_sent(&op, &keeper, now);
    ck_assert_int_eq(keeper.lease.id, 900);
}
END_TEST

START_TEST(sync_compares_the_data_of_its_members)
{
    reset(view_of_leader);
    step.names = view_names("b", "c");
    view_edit_peer(&view, "b")->data_id_revision = 7;
    SENDS(STEP_WRITE_SYNC, LEADING "sync.mod=12 datab.mod=7 datac.mod=0 -> sync");
    input.plan_revision = 50;
    SENDS(STEP_WRITE_SYNC, LEADING "sync.mod=12 datab.mod<=50 datac.mod<=50 -> sync");
    SENDS(STEP_DELETE_SYNC, LEADING "sync.mod=12 -> -sync");
    REFUSES(STEP_WRITE_DATA_ID);
    view.dcs.sync = (struct sync_state){ .exists = false };
    SENDS_NOTHING(STEP_DELETE_SYNC);
    input.data_id = 9;
    SENDS(STEP_WRITE_DATA_ID, "sync.mod=0 -> data");
    ck_assert_uint_eq(op.txn.data_id, 9);
    SENDS_NOTHING(STEP_REQUEST_SYNC_REMOVAL);
    ck_assert(op.requests_sync_removal);
}
END_TEST

START_TEST(other_keys)
{
    reset(view_of_leader);
    view.dcs.confirmed_exists = false;
    SENDS_NOTHING(STEP_DROP_CONFIRMED);
    SENDS_NOTHING(STEP_CLEAR_FAILOVER);
    SENDS_NOTHING(STEP_WRITE_HISTORY);
    view.dcs.confirmed_exists = view.dcs.failover.exists = input.has_value = true;
    SENDS(STEP_DROP_CONFIRMED, LEADING "-> -confirmed");
    SENDS(STEP_CLEAR_FAILOVER, "failover.mod=16 -> failover");
    SENDS(STEP_WRITE_HISTORY, "leader.create=100 -> history");
    SENDS_NOTHING(STEP_GUARD_DEADLINE);
    ck_assert(keeper.effects.send_deadline);
}
END_TEST

START_TEST(transactions_beside_the_steps)
{
    struct txn txn;
    reset(view_of_leader);
    txn_init(&txn, "a");
    txn_add_renewal(&txn, &keeper.lease, now);
    txn_put_confirmed_position(&txn, 12, 17);
    ck_assert_str_eq(words(&txn), "leader.create=100 leader.lease=700 sync.mod=12 "
                                  "confirmed.mod=17 -> renewed confirmed");
    txn_init(&txn, "a");
    txn_put_failsafe(&txn, &keeper.lease, 14);
    ck_assert_str_eq(words(&txn), "leader.create=100 failsafe.mod=14 leader.mod=102 -> failsafe");
    txn_init(&txn, "a");
    lease_move_txn(&(struct lease_move){ .lease_id = 900, .holder_revision = 11 }, &keeper.lease,
                   &txn);
    ck_assert_str_eq(words(&txn), LEADING "leader.lease=700 holder.mod=11 -> leader@900 holder");
}
END_TEST

static enum err_code applied(enum step_kind kind, int64_t revision)
{
    op.kind = kind;
    return dcs_step_applied(&op, &keeper, &memory,
                            &(struct lease_acquisition){ .revision = revision, .now = now }, NULL);
}

START_TEST(results_update_the_lease_and_the_plan)
{
    reset(view_of_leaderless);
    ck_assert_int_eq(begin(STEP_ACQUIRE_KEY), ERR_OK);
    ck_assert_int_eq(applied(STEP_ACQUIRE_KEY, 200), ERR_OK);
    ck_assert(keeper.lease.owns_key && keeper.lease.create_revision == 200);
    ck_assert(applied(STEP_WRITE_SYNC, 201) == ERR_OK && memory.sync_mod_revision == 201);
    ck_assert(applied(STEP_WRITE_CONFIG, 202) == ERR_OK && memory.config_mod_revision == 202);
    op.adoption.lease_id = 900;
    ck_assert(applied(STEP_ADOPT_KEY, 203) == ERR_OK && keeper.lease.mod_revision == 203);
    ck_assert_int_eq(applied(STEP_ACQUIRE_KEY, 204), ERR_CONFLICT);
    dcs_step_failed(&op, &keeper, ERR_TIMEOUT, now);
    ck_assert_int_eq(keeper.lease.id, 900);
}
END_TEST

START_TEST(a_take_in_doubt_revokes_the_lease)
{
    reset(view_of_leaderless);
    ck_assert_int_eq(begin(STEP_CLEAR_FAILOVER), ERR_OK);
    dcs_step_failed(&op, &keeper, ERR_TIMEOUT, now);
    ck_assert_int_eq(begin(STEP_ACQUIRE_KEY), ERR_OK);
    dcs_step_failed(&op, &keeper, ERR_CONFLICT, now);
    ck_assert_int_eq(keeper.lease.id, VIEW_LEASE);
    dcs_step_failed(&op, &keeper, ERR_TIMEOUT, now);
    ck_assert(keeper.lease.id == 0 && keeper.effects.revoke == VIEW_LEASE);
    keeper.lease.id = VIEW_LEASE;
    dcs_step_failed(&op, &keeper, ERR_NOT_FOUND, now);
    ck_assert_int_eq(keeper.effects.expired, VIEW_LEASE);
}
END_TEST

START_TEST(attempts_end_at_the_deadline)
{
    struct txn_attempts attempts = { .deadline = { 3000 } };
    ck_assert_int_eq(txn_attempt_timeout_ms(&attempts, (struct mono){ 0 }), 1000);
    ck_assert_int_eq(txn_attempt_timeout_ms(&attempts, (struct mono){ 2500 }), 500);
    ck_assert_int_eq(txn_attempt_timeout_ms(&attempts, (struct mono){ 2990 }), 100);
    ck_assert_int_eq(txn_attempt_failed(&attempts, ERR_UNREACHABLE, (struct mono){ 0 }).ms, 50);
    ck_assert_int_eq(txn_attempt_failed(&attempts, ERR_REFUSED, (struct mono){ 0 }).ms, INT64_MAX);
    ck_assert_int_eq(txn_final_error(&attempts, ERR_REFUSED), ERR_REFUSED);
    ck_assert_int_eq(txn_attempt_failed(&attempts, ERR_TIMEOUT, (struct mono){ 2950 }).ms,
                     INT64_MAX);
    ck_assert_int_eq(txn_final_error(&attempts, ERR_REFUSED), ERR_TIMEOUT);
}
END_TEST

START_TEST(an_earlier_attempt_is_recognised_by_all_its_writes)
{
    const struct txn_found put = { .exists = true, .same = true, .mod_revision = 7 };
    struct txn_found found[] = { put, { .deletes = true }, put };
    struct txn_attempts attempts = { .in_doubt = false };
    ck_assert_int_eq(txn_earlier_attempt_revision(&attempts, found, 3), 0);
    attempts.in_doubt = true;
    ck_assert_int_eq(txn_earlier_attempt_revision(&attempts, found, 3), 7);
    const struct txn_found others[] = { { .exists = true, .same = true, .mod_revision = 8 },
                                        { .exists = true, .mod_revision = 7 },
                                        { .exists = false },
                                        { .deletes = true, .exists = true } };
    for (size_t at = 0; at < 4; at++) {
        found[2] = others[at];
        ck_assert_int_eq(txn_earlier_attempt_revision(&attempts, found, 3), 0);
    }
}
END_TEST

START_TEST(a_response_or_another_revision_ends_the_doubt)
{
    struct write_doubt doubt = { 0 };
    ck_assert(!write_outcome_is_unknown(&doubt, 0));
    write_doubt_note_sent(&doubt, 0);
    ck_assert(write_outcome_is_unknown(&doubt, 0));
    ck_assert(!write_outcome_is_unknown(&doubt, 7));
    write_doubt_note_sent(&doubt, 7);
    ck_assert(write_outcome_is_unknown(&doubt, 7));
    write_doubt_note_applied(&doubt);
    ck_assert(!write_outcome_is_unknown(&doubt, 7));
}
END_TEST

START_TEST(a_skipped_timeline_number_is_recorded_even_if_history_is_current)
{
    reset(view_of_leader);
    view.pg.timeline = (struct timeline){ .tli = 3, .n = 1, .entries = { { 1, VIEW_LSN } } };
    SENDS(STEP_WRITE_HISTORY, "leader.create=100 -> timeline");
    ck_assert_uint_eq(op.txn.timeline, 3);
    view.dcs.timeline = 3;
    SENDS_NOTHING(STEP_WRITE_HISTORY);
}
END_TEST

START_TEST(a_promotion_reserves_a_timeline_that_no_other_member_has_reserved)
{
    reset(view_of_leader);
    uint32_t next = view.pg.timeline.tli + 1;
    SENDS(STEP_RESERVE_TIMELINE, LEADING "-> reserved");
    ck_assert_uint_eq(op.txn.timeline, next);

    view.dcs.reserved_timeline = next + 1;
    text_copy(view.dcs.reserved_by, LIMIT_NAME, view.self);
    SENDS(STEP_RESERVE_TIMELINE, LEADING "-> reserved");
    ck_assert_uint_eq(op.txn.timeline, next + 1);
    const struct lease_acquisition applied = { .revision = 200, .now = now };
    ck_assert_int_eq(dcs_step_applied(&op, &keeper, &memory, &applied, NULL), ERR_OK);
    ck_assert_uint_eq(memory.reserved_timeline, next + 1);

    memory.reserved_timeline = 0;
    view.pg.newest_history = next + 1; /* that attempt crashed after it wrote the history file */
    ck_assert_uint_eq(gate_used_timeline(&view, &memory), next + 1);
    view.pg.newest_history = 0;
    text_copy(view.dcs.reserved_by, LIMIT_NAME, "another");
    step.reserves_timeline = true;
    SENDS(STEP_WRITE_SYNC, LEADING "sync.mod=12 -> sync reserved");
    ck_assert_int_eq(dcs_step_applied(&op, &keeper, &memory, &applied, NULL), ERR_OK);
    view.dcs.reserved_timeline = 0;
    ck_assert_uint_eq(gate_used_timeline(&view, &memory), next + 1);
}
END_TEST

START_TEST(an_upgrade_begins_only_under_the_leader_key)
{
    struct keeper keyless = { 0 };
    struct err err;
    view_of_standby(&view);
    const struct dcs_step_input begin = { .step = &(struct step){ .kind = STEP_BEGIN_UPGRADE },
                                          .view = &view,
                                          .self = "a" };
    ck_assert_int_eq(dcs_step_begin(&op, &keyless, &begin, &err), ERR_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.text, "leader key"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("txn");
    TCase *tcase = tcase_create("txn");
    tcase_add_test(tcase, bootstrap);
    tcase_add_test(tcase, steps_need_a_lease_or_the_key);
    tcase_add_test(tcase, take_compares_what_was_decided_on);
    tcase_add_test(tcase, retake_ignores_our_own_trace);
    tcase_add_test(tcase, adoption);
    tcase_add_test(tcase, no_fencing_suspension_while_another_member_leads);
    tcase_add_test(tcase, fencing_suspension);
    tcase_add_test(tcase, release_ends_the_holding_before_it_is_sent);
    tcase_add_loop_test(tcase, a_handover_without_a_clean_stop_names_no_successor, 0, 2);
    tcase_add_test(tcase, revocation_marks_our_own_record);
    tcase_add_test(tcase, sync_compares_the_data_of_its_members);
    tcase_add_test(tcase, other_keys);
    tcase_add_test(tcase, transactions_beside_the_steps);
    tcase_add_test(tcase, results_update_the_lease_and_the_plan);
    tcase_add_test(tcase, a_take_in_doubt_revokes_the_lease);
    tcase_add_test(tcase, attempts_end_at_the_deadline);
    tcase_add_test(tcase, an_earlier_attempt_is_recognised_by_all_its_writes);
    tcase_add_test(tcase, a_response_or_another_revision_ends_the_doubt);
    tcase_add_test(tcase, a_skipped_timeline_number_is_recorded_even_if_history_is_current);
    tcase_add_test(tcase, a_promotion_reserves_a_timeline_that_no_other_member_has_reserved);
    tcase_add_test(tcase, an_upgrade_begins_only_under_the_leader_key);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
