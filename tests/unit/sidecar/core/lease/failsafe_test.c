/* L6: who is asked, who answers what, and what an answer binds to. L8: the lift. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/lease/failsafe.h"
#include "sidecar/core/preempt.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct mono in_ms(int64_t ms)
{
    return (struct mono){ VIEW_NOW_MS + ms };
}

static struct failsafe_request ask_of(const char *name)
{
    struct failsafe_request ask = { .ttl_ms = VIEW_TTL_MS };
    (void)text_copy(ask.name, LIMIT_NAME, name);
    return ask;
}

/* b led and is gone, its record is not marked; a stands in /sync and /failsafe. */
static void view_of_lost_leader(struct view *view)
{
    view_of_leaderless(view);
    view->policy.failsafe = true;
    view->dcs.holder = (struct lease_holder){ .exists = true,
                                              .lease_id = VIEW_OTHER_LEASE,
                                              .lease_gone = true,
                                              .mod_revision = 90,
                                              .name = "b" };
    view->dcs.failsafe = view_names("a", "b");
    view->dcs.failsafe_mod_revision = 80;
    view->dcs.failsafe_committed = true;
}

static void view_without_a_quorum(struct view *view)
{
    view_of_standby(view);
    view->policy.failsafe = true;
    view->dcs.reachable = false;
}

/* --- what is answered --- */

START_TEST(accepts_without_a_quorum)
{
    struct view view;
    char why[LIMIT_REASON];
    view_without_a_quorum(&view);
    struct failsafe_request ask = ask_of("b");
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_ACCEPTED);
    view.dcs.loaded = false;
    view.policy.failsafe = false; /* nobody knows: a promise binds only us */
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_ACCEPTED);
    view.dcs.loaded = true;
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_OFF);
}
END_TEST

/* "A member that sees a quorum and no lease of the primary refuses." */
START_TEST(refuses_with_a_quorum)
{
    struct view view;
    char why[LIMIT_REASON];
    view_of_standby(&view);
    view.policy.failsafe = true;
    struct failsafe_request ask = ask_of("b");
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_ACCEPTED);
    ask.create_revision = view.dcs.leader_create_revision + 1;
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_REFUSED);
    ask = ask_of("c");
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_REFUSED);
    ask = ask_of("b");
    view.dcs.leader_exists = false;
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_REFUSED);
    ck_assert_ptr_nonnull(strstr(why, "etcd is reachable"));
}
END_TEST

/* An address changed hands: who answers there has promised for itself only. */
START_TEST(refuses_for_another)
{
    struct view view;
    char why[LIMIT_REASON];
    view_without_a_quorum(&view);
    struct failsafe_request ask = ask_of("b");
    (void)text_copy(ask.member, LIMIT_NAME, "c");
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_REFUSED);
    (void)text_copy(ask.member, LIMIT_NAME, "a");
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_ACCEPTED);
}
END_TEST

/* Whoever leads, or has begun to take the key, gives no promise. */
START_TEST(leading_or_about_to)
{
    static const enum action running[] = { ACT_ACQUIRE, ACT_BOOTSTRAP, ACT_ADOPT, ACT_REACQUIRE };
    struct view view;
    char why[LIMIT_REASON];
    view_of_lost_leader(&view);
    view.dcs.reachable = false;
    struct failsafe_request ask = ask_of("b");
    ck_assert_int_eq(failsafe_check_request(&view, ACT_FOLLOW, &ask, why), FAILSAFE_ACCEPTED);
    for (size_t i = 0; i < sizeof(running) / sizeof(running[0]); i++)
        ck_assert_int_eq(failsafe_check_request(&view, running[i], &ask, why), FAILSAFE_LEADING);
    view_of_leader(&view);
    view.policy.failsafe = true;
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_LEADING);
    ck_assert_str_eq(why, "Running as a leader");
    view.lease.owns_key = false;
    view.lease.keyless = true; /* the key vanished under promises: it is taken anew */
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_LEADING);
    view.lease.keyless = false; /* nothing holds, and Postgres is not stopped yet */
    ck_assert_int_eq(failsafe_check_request(&view, ACT_WAIT, &ask, why), FAILSAFE_LEADING);
}
END_TEST

/* --- what it binds to --- */

START_TEST(promise_bars_the_race)
{
    struct view view;
    view_of_lost_leader(&view);
    DECIDES(&view, "race", ACT_ACQUIRE);
    struct failsafe_request ask = ask_of("b");
    failsafe_record_ack(&view.memory, view.now, &ask, VIEW_TTL_MS);
    ck_assert_int_eq(view.memory.failsafe_ack_until.ms, VIEW_NOW_MS + VIEW_TTL_MS);
    view.now = in_ms(VIEW_TTL_MS - 1);
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "not joining the leader race");
    view.now = in_ms(VIEW_TTL_MS);
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

/* The longer of both sides' ttl; a later promise never shortens an earlier one. */
START_TEST(promise_is_the_longer_one)
{
    struct memory memory = { .handed_over = false };
    struct failsafe_request ask = ask_of("b");
    ask.ttl_ms = 30000;
    failsafe_record_ack(&memory, in_ms(0), &ask, 10000);
    ck_assert_int_eq(memory.failsafe_ack_until.ms, VIEW_NOW_MS + 30000);
    ask.ttl_ms = 0; /* Patroni tells none */
    failsafe_record_ack(&memory, in_ms(1000), &ask, 10000);
    ck_assert_int_eq(memory.failsafe_ack_until.ms, VIEW_NOW_MS + 30000);
    failsafe_record_ack(&memory, in_ms(25000), &ask, 10000);
    ck_assert_int_eq(memory.failsafe_ack_until.ms, VIEW_NOW_MS + 35000);
}
END_TEST

/* "With failsafe on, a restarted sidecar does not race for one ttl": of the longest that was told. */
START_TEST(restarted_is_quiet)
{
    struct view view;
    view_of_lost_leader(&view);
    view.memory.started_at = in_ms(-VIEW_TTL_MS + 1);
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "just started");
    view.memory.started_at = in_ms(-VIEW_TTL_MS);
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.renewed_ttl_ms = 30000;
    DECIDES(&view, "race", ACT_WAIT);
    view.memory.started_at = in_ms(-30000);
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.memory.started_at = in_ms(-1);
    view.dcs.failsafe.n = 0; /* nobody can have asked */
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

/* Who is not in /failsafe was not asked, whatever `config` says by now. */
START_TEST(not_named_does_not_race)
{
    struct view view;
    view_of_lost_leader(&view);
    view.policy.failsafe = false;
    names_remove(&view.dcs.failsafe, "a");
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "/failsafe does not name");
    /* The holder has not written it since it leads: it cannot go on without etcd either. */
    view.dcs.failsafe = view_names("c", NULL);
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.holder.name[0] = '\0'; /* who held is not told: it may have been c */
    DECIDES(&view, "race", ACT_WAIT);
}
END_TEST

/* Who must not race is waited for by nobody: else the last leader, back as a standby, and a better one that
 * it had not named would wait for each other. */
START_TEST(not_named_is_no_rival)
{
    struct view view;
    view_of_lost_leader(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view_edit_peer(&view, "b")->asked = true; /* in vain */
    struct peer *other = view_add_peer(&view, "c");
    other->asked = other->answered = other->in_recovery = true;
    other->timeline = view.pg.timeline;
    other->position = view.pg.position + 100;
    names_add(&view.dcs.failsafe, "c");
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "better candidate");
    names_remove(&view.dcs.failsafe, "c");
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

/* A holder that has released goes on with nothing: neither promise nor list hold anybody up. */
START_TEST(release_frees)
{
    struct view view;
    view_of_lost_leader(&view);
    struct failsafe_request ask = ask_of("b");
    failsafe_record_ack(&view.memory, view.now, &ask, VIEW_TTL_MS);
    names_remove(&view.dcs.failsafe, "a");
    view.memory.started_at = view.now;
    view.dcs.holder.released = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

/* /failsafe lists b and c. `expected` is in the refusal, or NULL if the list may be emptied. */
static const struct {
    struct accept_answer b, c;
    const char *dead[2], *expected;
} surveys[] = {
    { { .name = "b" }, { .name = "c" }, { NULL }, "add --dead b --dead c" },
    { { .name = "b" }, { .name = "c" }, { "b" }, "add --dead c" },
    { { .name = "b" }, { .name = "c" }, { "b", "c" }, NULL },
    { { .name = "b" }, { .name = "c", .leading.by = LEADING_NO }, { "b" }, NULL },
    { { .name = "b", .leading.by = LEADING_FAILSAFE },
      { .name = "c" },
      { "b", "c" },
      "b is still the leader" },
    { { .name = "b", .leading.by = LEADING_ENDING },
      { .name = "c" },
      { "b", "c" },
      "b is still the leader" },
    { { .name = "x", .leading.by = LEADING_NO }, { .name = "c" }, { "c" }, "add --dead b" },
    { { .name = "x", .leading.by = LEADING_LEASE }, { .name = "c" }, { "b", "c" }, NULL },
};

START_TEST(a_failover_accounts_for_each_listed_member)
{
    const struct names listed = view_names("b", "c");
    const struct names dead = view_names(surveys[_i].dead[0], surveys[_i].dead[1]);
    const struct accept_answer answers[] = { surveys[_i].b, surveys[_i].c };
    const char *expected = surveys[_i].expected;
    char why[LIMIT_REASON];
    ck_assert_int_eq(failsafe_may_empty_list(&listed, answers, 2, &dead, why), expected == NULL);
    ck_assert_msg(expected == NULL || strstr(why, expected) != NULL, "%s", why);
}
END_TEST

/* --- whom a leader names and asks --- */

/* a leads, and lists b, which is in /sync. */
static struct peer *view_of_listing_leader(struct view *view)
{
    view_of_leader(view);
    view->policy.failsafe = view->dcs.failsafe_committed = true;
    view->dcs.failsafe = view_names("a", "b");
    struct peer *b = view_edit_peer(view, "b");
    (void)text_copy(b->member.api_url, LIMIT_URL, "http://b:8008/patroni");
    return b;
}

/* The members to list, as one word. */
static const char *to_list(const struct view *view, bool only_voter)
{
    static char word[LIMIT_MEMBERS + 1];
    struct names names = failsafe_members_to_list(view, only_voter);
    for (size_t i = 0; i < names.n; i++)
        word[i] = names.name[i][0];
    word[names.n] = '\0';
    return word;
}

START_TEST(members_of_failsafe)
{
    struct view view;
    struct peer *b = view_of_listing_leader(&view);
    (void)text_copy(view_add_peer(&view, "c")->member.api_url, LIMIT_URL, "http://c:8008/patroni");
    (void)view_add_peer(&view, "d"); /* no round could reach it without an address */
    ck_assert_str_eq(to_list(&view, false), "abc");
    b->has_key = false; /* as long as /sync names it, it may race, and must be asked */
    ck_assert_str_eq(to_list(&view, false), "abc");
    view.dcs.sync.standbys.n = 0;
    ck_assert_str_eq(to_list(&view, false), "ac");
    view.policy.failsafe = false;
    ck_assert_str_eq(to_list(&view, true), "");
}
END_TEST

/* The lease may stand on a round of this process, or of the previous one. */
START_TEST(promises_limit_the_changes)
{
    struct view view;
    struct peer *b = view_of_listing_leader(&view);
    view.lease.failsafe_until = in_ms(_i == 0);
    view.lease.inherited = _i == 1;
    struct peer *c = view_add_peer(&view, "c");
    (void)text_copy(c->member.api_url, LIMIT_URL, "http://c:8008/patroni");
    ck_assert_str_eq(to_list(&view, false), "ab"); /* c has promised nothing */
    view.policy.failsafe = false;
    ck_assert_str_eq(to_list(&view, false), "ab"); /* an empty list lets everybody race */
    view.policy.failsafe = true;
    b->has_key = c->has_key = false;
    view.dcs.sync.standbys.n = 0;
    ck_assert_str_eq(to_list(&view, false), "ab");
    b->has_key = c->has_key = true;
    view.dcs.failsafe.n = 0;
    ck_assert_str_eq(to_list(&view, false), "");
    ck_assert_int_eq(mono_is_never(failsafe_round_due_at(&view.lease)), _i == 1);
    view.lease.failsafe_until = view.now;
    view.lease.inherited = false;
    ck_assert_str_eq(to_list(&view, false), "abc");
}
END_TEST

START_TEST(a_lone_leader_needs_etcd_unless_it_is_the_only_voter)
{
    struct view view;
    struct names others;
    view_of_listing_leader(&view)->has_key = false;
    view.dcs.sync.standbys.n = 0;
    ck_assert_str_eq(to_list(&view, false), "");
    ck_assert_str_eq(to_list(&view, true), "a");
    view.dcs.failsafe = view_names("a", NULL); /* as release 1.2.0 has left it */
    ck_assert(!failsafe_members_to_ask(&view, false, &others));
    ck_assert(failsafe_members_to_ask(&view, true, &others) && others.n == 0);
    view.lease.inherited = true;
    ck_assert_str_eq(to_list(&view, false), "a");
    view.lease.inherited = false;
    ck_assert_str_eq(to_list(&view, false), "");
}
END_TEST

START_TEST(others_are_asked)
{
    struct view view;
    struct names others;
    view_of_leader(&view);
    view.policy.failsafe = true;
    view.dcs.failsafe = view_names("a", "b");
    ck_assert(!failsafe_members_to_ask(&view, false, &others)); /* a write of it is in doubt */
    view.dcs.failsafe_committed = true;
    ck_assert(failsafe_members_to_ask(&view, false, &others));
    ck_assert(others.n == 1 && names_has(&others, "b"));
    view.dcs.failsafe = view_names("b", NULL);
    ck_assert(!failsafe_members_to_ask(&view, false, &others));
    view.dcs.failsafe = view_names("a", "b");
    view.policy.failsafe = false;
    ck_assert(!failsafe_members_to_ask(&view, false, &others));
}
END_TEST

/* Whoever joins /sync may race, so that it stands in /failsafe before. */
START_TEST(failsafe_before_sync)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.sync.standbys.n = 0;
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    DECIDES(&view, "sync-grow", ACT_SYNC_ADD);
    view.policy.failsafe = true;
    DECIDES(&view, "idle", ACT_WAIT);
    view.dcs.failsafe = view_names("a", "b");
    DECIDES(&view, "sync-grow", ACT_SYNC_ADD);
}
END_TEST

START_TEST(due)
{
    struct lease lease = { .ttl_ms = 10000, .owns_key = true };
    ck_assert_int_eq(failsafe_round_due_at(&lease).ms, INT64_MAX);
    lease.held_once = true;
    lease.held_until = (struct mono){ 20000 };
    ck_assert_int_eq(failsafe_round_due_at(&lease).ms, 13750);
    lease.held_ms = 4000; /* the ttl was raised since */
    ck_assert_int_eq(failsafe_round_due_at(&lease).ms, 17500);
    lease.fencing_suspended = true;
    ck_assert_int_eq(failsafe_round_due_at(&lease).ms, INT64_MAX);
    lease = (struct lease){ .ttl_ms = 10000, .held_once = true, .held_until = { 20000 } };
    ck_assert_int_eq(failsafe_round_due_at(&lease).ms, INT64_MAX);
    lease.keyless = true;
    ck_assert_int_eq(failsafe_round_due_at(&lease).ms, 13750);
}
END_TEST

/* --- the key is gone, and nobody else's --- */

/* By the record that a's own taking of the key has written (L7). */
static void a_holds(struct view *view)
{
    view->dcs.holder =
        (struct lease_holder){ .exists = true, .lease_id = VIEW_LEASE, .mod_revision = 90 };
}

static void view_of_promised(struct view *view)
{
    view_of_leader(view);
    view->dcs.leader_exists = false;
    view->dcs.leader[0] = '\0';
    a_holds(view);
    view->lease.failsafe_until = view->lease.held_until;
}

START_TEST(retakes_under_promises)
{
    struct view view;
    view_of_promised(&view);
    PLANS(&view, ACT_REACQUIRE, "acquire key, guard deadline");
    view.lease.owns_key = false;
    view.lease.keyless = true;
    DECIDES(&view, "retake", ACT_REACQUIRE);
    view.lease.id = 0;
    DECIDES(&view, "retake", ACT_WAIT);
    view.dcs.reachable = false;
    struct decision decision = DECIDES(&view, "store-away", ACT_WAIT);
    SAYS(decision, "/failsafe");
    view.now = view.lease.held_until;
    DECIDES(&view, "primary-without-key", ACT_FENCE);
}
END_TEST

START_TEST(no_retake_without_promises)
{
    struct view view;
    view_of_promised(&view);
    view.lease.failsafe_until = (struct mono){ 0 };
    DECIDES(&view, "key-vanished", ACT_DEMOTE);
    view_of_promised(&view);
    view.dcs.holder.exists = false; /* without the record anybody may take the key (L7) */
    DECIDES(&view, "key-vanished", ACT_DEMOTE);
    view_of_promised(&view);
    view.lease.owns_key = false; /* somebody else's key was seen */
    DECIDES(&view, "primary-without-key", ACT_FENCE);
    view_of_promised(&view);
    view.lease.owns_key = false;
    view.lease.keyless = true;
    view.dcs.leader_exists = true;
    (void)text_copy(view.dcs.leader, LIMIT_NAME, "b");
    DECIDES(&view, "primary-without-key", ACT_FENCE);
}
END_TEST

/* --- L8 --- */

static void view_of_pause(struct view *view)
{
    view_of_leader(view);
    view->policy.pause = true;
    view->dcs.self_paused = true;
    a_holds(view);
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        view->dcs.peers[i].member.pause = true;
}

static void view_of_lift(struct view *view)
{
    view_of_pause(view);
    view->guard.fencing_suspended = view->lease.fencing_suspended =
        view->dcs.holder.fencing_suspended = true;
    view->guard.has_deadline = false;
}

START_TEST(lifts_when_all_show_pause)
{
    struct view view;
    view_of_pause(&view);
    PLANS(&view, ACT_SUSPEND_FENCING, "record fencing suspension, suspend guard deadline");
    view.dcs.self_paused = false;
    DECIDES(&view, "idle", ACT_WAIT);
    view.dcs.self_paused = true;
    view_edit_peer(&view, "b")->member.pause = false;
    DECIDES(&view, "idle", ACT_WAIT);
    view_edit_peer(&view, "b")->has_key = false;
    DECIDES(&view, "lift", ACT_SUSPEND_FENCING);
    view.guard.fencing_suspended = true;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

/* "A lift survives the loss of etcd", whatever has become of the lease. */
START_TEST(lift_survives)
{
    struct view view;
    view_of_lift(&view);
    view.dcs.reachable = false;
    view.lease.held_until = in_ms(-60000);
    struct decision decision = DECIDES(&view, "store-away", ACT_WAIT);
    SAYS(decision, "fencing");
    view.lease = (struct lease){ .fencing_suspended = true }; /* a new process */
    view.dcs.loaded = false;
    DECIDES(&view, "adopt", ACT_WAIT);
    view.dcs.loaded = view.dcs.reachable = true;
    DECIDES(&view, "adopt", ACT_ADOPT);
}
END_TEST

START_TEST(lifted_retakes)
{
    struct view view;
    view_of_lift(&view);
    view.dcs.leader_exists = false;
    view.lease = (struct lease){ .id = 701, .ttl_ms = VIEW_TTL_MS, .fencing_suspended = true };
    PLANS(&view, ACT_REACQUIRE, "acquire key, suspend guard deadline");
    view.dcs.holder.lease_id = 999; /* another has led since */
    DECIDES(&view, "primary-without-key", ACT_FENCE);
    view.lease.acquire_attempt_id = 701; /* … whatever this process has tried */
    DECIDES(&view, "primary-without-key", ACT_FENCE);
    view.lease.acquire_attempt_id = 999; /* … which was this process, whose answer was lost */
    DECIDES(&view, "retake", ACT_REACQUIRE);
    view.dcs.holder.fencing_suspended = false;
    DECIDES(&view, "primary-without-key", ACT_FENCE);
}
END_TEST

/* A person's failover put another one in our place. */
START_TEST(lifted_and_replaced)
{
    struct view view;
    view_of_lift(&view);
    view.dcs.reachable = false;
    view.lease.owns_key = false;
    (void)text_copy(view.dcs.leader, LIMIT_NAME, "b");
    view.dcs.leader_create_revision = 120;
    DECIDES(&view, "primary-without-key", ACT_FENCE);
    /* The watch may be ahead of the answer to our own taking. */
    (void)text_copy(view.dcs.leader, LIMIT_NAME, "a");
    view.dcs.reachable = true;
    view.dcs.leader_lease = view.lease.acquire_attempt_id = 701;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

/* Our own key is seen before the reply to its taking: the primary under it goes on. */
START_TEST(a_retake_is_seen_before_its_reply)
{
    struct view view;
    view_of_lift(&view);
    view.lease = (struct lease){
        .id = 701, .ttl_ms = VIEW_TTL_MS, .fencing_suspended = true, .acquire_attempt_id = 701
    };
    view.dcs.leader_lease = 701;
    view.dcs.leader_create_revision = 300;
    struct decision decision = DECIDES(&view, "key-vanished", ACT_ABANDON);
    SAYS(decision, "confirmation did not arrive");
    ck_assert(!action_interrupts(ACT_REACQUIRE, ACT_ABANDON));
    view.lease.keyless = true; /* the same in failsafe mode */
    decision = DECIDES(&view, "key-vanished", ACT_ABANDON);
    SAYS(decision, "confirmation did not arrive");
    view.lease.keyless = false;
    view.lease.acquire_attempt_id = 0;
    ck_assert(decide(&view).action != ACT_ABANDON);
}
END_TEST

START_TEST(lift_is_taken_back)
{
    struct view view;
    view_of_lift(&view);
    view.policy.pause = false;
    PLANS(&view, ACT_RESUME_FENCING, "guard deadline, clear fencing suspension");
    view.guard.fencing_suspended = view.lease.fencing_suspended = false;
    view.guard.has_deadline = true;
    PLANS(&view, ACT_RESUME_FENCING, "clear fencing suspension");
    view.dcs.holder.fencing_suspended = false;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

/* "Until the last leader itself has seen the pause end, nobody takes the key except on a person's
 * `failover`": written after the loss, and naming nobody as leader. */
START_TEST(nobody_takes_from_a_lifted_leader)
{
    struct view view;
    view_of_lost_leader(&view);
    view.dcs.holder.fencing_suspended = true;
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "has not seen the pause end");
    ck_assert(decision.race_blocked);
    view_ask_failover(&view, "b", "a");
    view.dcs.failover.after_leader_loss = true;
    DECIDES(&view, "race", ACT_WAIT);
    view_ask_failover(&view, "", "a");
    view.dcs.failover.after_leader_loss = false;
    DECIDES(&view, "race", ACT_WAIT);
    view.dcs.failover.after_leader_loss = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.failover.exists = false;
    view.dcs.holder.released = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

/* Its node was lost with Postgres: the data directory that was primary ends the lift, no other. */
START_TEST(last_leader_comes_back_down)
{
    struct view view;
    view_of_stopped(&view);
    view.dcs.leader_exists = false;
    view.pg.down.was_primary = true;
    view.dcs.holder = (struct lease_holder){
        .exists = true, .lease_id = 555, .fencing_suspended = true, .mod_revision = 90, .name = "a"
    };
    PLANS(&view, ACT_RESUME_FENCING, "clear fencing suspension");
    view.pg.down.was_primary = false;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.lease.acquire_attempt_id = 555;
    DECIDES(&view, "lift-over", ACT_RESUME_FENCING);
    view.policy.pause = true;
    DECIDES(&view, "pause", ACT_WAIT);
    view.requests.restart = true; /* before it starts as a standby */
    DECIDES(&view, "lift-over", ACT_RESUME_FENCING);
    view.dcs.holder.fencing_suspended = view.requests.restart = false;
    DECIDES(&view, "pause", ACT_WAIT);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/failsafe");
    TCase *tcase = tcase_create("failsafe");
    tcase_add_test(tcase, accepts_without_a_quorum);
    tcase_add_test(tcase, refuses_with_a_quorum);
    tcase_add_test(tcase, refuses_for_another);
    tcase_add_test(tcase, leading_or_about_to);
    tcase_add_test(tcase, promise_bars_the_race);
    tcase_add_test(tcase, promise_is_the_longer_one);
    tcase_add_test(tcase, restarted_is_quiet);
    tcase_add_test(tcase, not_named_does_not_race);
    tcase_add_test(tcase, not_named_is_no_rival);
    tcase_add_test(tcase, release_frees);
    tcase_add_loop_test(tcase, a_failover_accounts_for_each_listed_member, 0,
                        sizeof(surveys) / sizeof(surveys[0]));
    tcase_add_test(tcase, members_of_failsafe);
    tcase_add_loop_test(tcase, promises_limit_the_changes, 0, 2);
    tcase_add_test(tcase, a_lone_leader_needs_etcd_unless_it_is_the_only_voter);
    tcase_add_test(tcase, others_are_asked);
    tcase_add_test(tcase, failsafe_before_sync);
    tcase_add_test(tcase, due);
    tcase_add_test(tcase, retakes_under_promises);
    tcase_add_test(tcase, no_retake_without_promises);
    tcase_add_test(tcase, lifts_when_all_show_pause);
    tcase_add_test(tcase, lift_survives);
    tcase_add_test(tcase, lifted_retakes);
    tcase_add_test(tcase, lifted_and_replaced);
    tcase_add_test(tcase, a_retake_is_seen_before_its_reply);
    tcase_add_test(tcase, lift_is_taken_back);
    tcase_add_test(tcase, nobody_takes_from_a_lifted_leader);
    tcase_add_test(tcase, last_leader_comes_back_down);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
