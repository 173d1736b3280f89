/* Postgres is down and nothing of its tree is left (G1). */
#include <string.h>

#include "sidecar/core/cascade.h"
#include "sidecar/core/history.h"
#include "sidecar/core/pause.h"
#include "sidecar/core/remote.h"
#include "sidecar/core/rules.h"
#include "sidecar/core/vote.h"

enum {
    START_FAILURES_MAX = 3,
    SUCCESSOR_MS = 2000, /* a takeover that takes longer may not come */
    RESTART_MS = 10000,  /* a start that has not begun by then may not, either */
    HISTORY_MS = 5000,   /* a new leader writes its history as soon as it is primary */
};

static bool down(const struct view *view)
{
    return !view->guard.tree_alive;
}

static bool down_with_key(const struct view *view)
{
    return down(view) && view->lease.owns_key;
}

static bool down_without_key(const struct view *view)
{
    return down(view) && !view->lease.owns_key;
}

/* patroni-compat 1.4: a standby that is not synchronous may lack what was acknowledged; the crashed primary has
 * it, and gets a chance to come back. One: not where its start fails, or does not begin. */
static bool restart_keeps_more(const struct view *view)
{
    bool preferred = !sync_in_force(&view->store.sync) && view->policy.primary_start_timeout_ms > 0;
    /* R1: a demoted primary stays the leader. */
    return (preferred || remote_demotes(view)) && view->pg.start_failures == 0 &&
           mono_diff(view->now, view->pg.state_since) < RESTART_MS;
}

/* Part 6: "postmaster of the primary dies, a sync standby is ready: key released at once". */
bool rule_release_to_successor(const struct view *view, struct decision *decision)
{
    bool ended = down(view) || view_is_inert(view);
    if (!ended || !view->lease.owns_key)
        return false;
    if (view->policy.pause)
        return pause_answer_failover(view, decision);
    if (restart_keeps_more(view) ||
        (mono_before(view->now, view->memory.pause.restart_until) && view->pg.start_failures == 0))
        return false;
    const struct peer *successor = view_ready_successor(view);
    if (successor == NULL || !vote_can_elect(view))
        return false;
    return say(decision, ACT_RELEASE, "PostgreSQL is down and %s is ready to take over",
               successor->member.name);
}

/* The container of Postgres ended as a whole, by want of memory for one. Its guard comes back with it, for
 * which Kubernetes may take minutes. */
bool rule_release_without_guard(const struct view *view, struct decision *decision)
{
    return view->guard.gone && view->clear_head && view->store.loaded && view->store.reachable &&
           rule_release_to_successor(view, decision);
}

static bool may_start(const struct view *view)
{
    return view->pg.dir == DATA_DIR_VALID && !view->pg.rewinding &&
           view->pg.start_failures < START_FAILURES_MAX;
}

/* S7 before a restart in place: pg_control of a crashed primary tells its checkpoint, not where its WAL
 * ends. That is read, not believed: a disk may have lost what it said to be on it. */
bool rule_read_wal(const struct view *view, struct decision *decision)
{
    if (!down_with_key(view) || !may_start(view) || !view_may_have_confirmed(view))
        return false;
    return say(decision, ACT_READ_WAL,
               "checking that the local WAL reaches the cluster's confirmed position before a "
               "restart in place");
}

bool rule_release_without_data(const struct view *view, struct decision *decision)
{
    if (!down_with_key(view) || view->pg.dir == DATA_DIR_UNKNOWN)
        return false;
    if (may_start(view) && view_has_confirmed(view))
        return false;
    if (view->pg.dir != DATA_DIR_VALID || view->pg.rewinding)
        return say(decision, ACT_RELEASE,
                   "this member holds the leader key but has no usable data directory");
    if (!view_has_confirmed(view))
        return say(decision, ACT_RELEASE, "this member lacks WAL that the cluster has confirmed");
    return say(decision, ACT_RELEASE, "PostgreSQL did not start in %u consecutive attempts",
               view->pg.start_failures);
}

/* Part 6: "postmaster dies, nobody can take over: restart in place, keep the key". */
bool rule_restart_in_place(const struct view *view, struct decision *decision)
{
    if (!down_with_key(view) || view->pg.dir != DATA_DIR_VALID)
        return false;
    if (view->policy.standby_cluster) {
        text_into(decision->peer, REMOTE_NAME);
        return say(decision, ACT_START_STANDBY,
                   "PostgreSQL is down, and this member leads a standby cluster");
    }
    /* With standby.signal, the last WAL segment of a demoted primary may be in the archive already. */
    if ((!view->pg.was_primary && !view->pg.restoring) || view->pg.in_recovery)
        return say(decision, ACT_START_STANDBY,
                   "this member holds the leader key but has not been promoted yet");
    const struct peer *other = view_ready_successor(view);
    if (other != NULL)
        return say(decision, ACT_START_PRIMARY,
                   "PostgreSQL is down, and %s may lack acknowledged commits", other->member.name);
    return say(decision, ACT_START_PRIMARY, "PostgreSQL is down and no other member can take over");
}

bool rule_data_broken(const struct view *view, struct decision *decision)
{
    if (!down_without_key(view) || view->pg.dir != DATA_DIR_BROKEN)
        return false;
    if (view->pg.wrong_version)
        return say(decision, ACT_WAIT,
                   "the data directory is of another major version than the PostgreSQL programs, "
                   "so PostgreSQL is not started; restore the previous image or packages");
    decision->needs_reinit = true;
    return say(decision, ACT_WAIT,
               "the data directory is not usable, so PostgreSQL is not started; fix the cause "
               "shown in the log or, if the data is damaged, run \"pgvigilctl reinit %s\" to "
               "replace it",
               view->self);
}

/* Another member whose data ended as a primary's, too; NULL: none that has said so. */
static const char *another_primary(const struct store_view *store)
{
    for (size_t i = 0; i < store->n_peers; i++)
        if (store->peers[i].has_key && store->peers[i].member.role == MEMBER_ROLE_DEMOTED)
            return store->peers[i].member.name;
    return NULL;
}

/* patroni-compat 1.2: where the store knows no cluster, data that ended as a primary's are the cluster's: their
 * system id is written before anything is started here, which would take that trace away. Who leads is left to
 * the race. What was a standby's may lack commits: only a person can say that it counts. */
bool rule_claim(const struct view *view, struct decision *decision)
{
    const struct store_view *store = &view->store;
    bool usable = view->pg.dir == DATA_DIR_VALID && !view->pg.rewinding && view->pg.system_id != 0;
    /* Prepared as a standby: a copy of a running primary's disk looks like one (in production). */
    bool was_primary = down_without_key(view) && view->pg.was_primary && !view->pg.in_recovery;
    if (store->initialize != 0 || store->leader_exists || view->lease.owns_key || !usable ||
        !(was_primary || view->orders.claim || view->policy.standby_cluster))
        return false;
    if (store->recording)
        return say(decision, ACT_WAIT,
                   "the cluster is not initialized in etcd; waiting for the etcd cluster ID to be "
                   "saved to the state file");
    if (view_distrusts_store(view))
        return false; /* S6 */
    if (store->initialize_exists && store->initialize_lease != view->lease.id)
        return say(decision, ACT_WAIT, "another member is bootstrapping the cluster");
    const char *other = view->orders.claim ? NULL : another_primary(store);
    if (other != NULL)
        return say(decision, ACT_WAIT,
                   "the cluster is not initialized in etcd, and both this member and %s last ran "
                   "as primary; run \"pgvigilctl accept MEMBER\" for the member whose data should "
                   "be kept",
                   other);
    if (view->policy.standby_cluster)
        return say(decision, ACT_CLAIM,
                   "the standby cluster is not initialized in etcd, and this member has data");
    return say(decision, ACT_CLAIM, "the cluster is not initialized in etcd, and %s",
               was_primary ? "this member last ran as primary"
                           : "an administrator ran pgvigilctl accept for this member");
}

static bool empty(const struct view *view)
{
    return down_without_key(view) &&
           (view->pg.dir == DATA_DIR_EMPTY || view->pg.dir == DATA_DIR_FRESH);
}

/* E4: no second cluster beside data that a person has, or may have, put into this one. */
static bool somebody_has_data(const struct view *view, struct decision *decision)
{
    const struct store_view *store = &view->store;
    const char *who = store->with_data;
    for (size_t i = 0; i < store->n_peers && who[0] == '\0'; i++)
        if (store->peers[i].has_key && store->peers[i].member.role != MEMBER_ROLE_UNINITIALIZED)
            who = store->peers[i].member.name;
    if (who[0] != '\0')
        return say(decision, ACT_WAIT,
                   "the cluster is not initialized in etcd, but %s has a data directory; waiting "
                   "for it to become leader",
                   who);
    if (store->unsaid[0] == '\0' || view->orders.claim)
        return false;
    return say(decision, ACT_WAIT,
               "the cluster is not initialized in etcd; waiting for %s to report whether it "
               "has data",
               store->unsaid);
}

/* The data that the new cluster is to have were made here, and are not in place or not at their end yet. */
static bool half_made(const struct view *view)
{
    const struct store_view *store = &view->store;
    bool begun =
        view->pg.dir == DATA_DIR_FRESH || (view->pg.dir == DATA_DIR_VALID && view->pg.restoring);
    return begun && view->pg.system_id == store->initialize &&
           lease_may_take(&store->holder, view->lease.id) && !store->holder.lifted;
}

/* Part 6: "empty cluster: one node wins `initialize` (held under its lease while empty, replaced by
 * the system id)". Complete data whose id stands there already are ours to finish. */
bool rule_bootstrap(const struct view *view, struct decision *decision)
{
    const struct store_view *store = &view->store;
    if (!down_without_key(view) || store->leader_exists || !view->policy.may_bootstrap ||
        view->policy.pause)
        return false;
    bool chosen = store->initialize_exists && store->initialize != 0;
    if (chosen && half_made(view))
        return say(decision, ACT_BOOTSTRAP,
                   "resuming an interrupted bootstrap: the new data directory is not in place yet");
    if (chosen || !empty(view))
        return false;
    if (store->initialize_exists && store->initialize_lease != view->lease.id)
        return say(decision, ACT_WAIT, "another member is bootstrapping the cluster");
    /* A standby cluster writes /config before /initialize. */
    bool existed = store->sync.exists || (store->config_exists && !view->policy.standby_cluster);
    if (existed || view->lease.id == 0 || (!store->same_cluster && !view->accept_restored))
        return false;
    if (!store->initialize_exists && somebody_has_data(view, decision))
        return true;
    return say(decision, ACT_BOOTSTRAP, "the cluster is empty");
}

/* S2: "A member clones only while /sync does not name it". */
static bool wait_for_sync_to_drop_us(const struct view *view, struct decision *decision)
{
    if (!sync_names(&view->store.sync, view->self))
        return false;
    return say(decision, ACT_WAIT,
               "/sync still names this member; waiting for the leader to remove it before cloning");
}

/* Not beside a bootstrap, whose last write is /config. The result is a standby like any other. */
static bool clone_without_leader(const struct view *view, struct decision *decision)
{
    const struct store_view *store = &view->store;
    bool bootstraps = store->initialize_exists ? store->initialize == 0 || !store->config_exists
                                               : view->policy.may_bootstrap;
    if (!view->policy.clone_without_leader || !empty(view) || view->policy.pause || bootstraps)
        return false;
    if (sync_names(&store->sync, view->self)) /* S2 */
        return say(decision, ACT_WAIT,
                   "/sync names this member, so a backup must not take its place; start another "
                   "member of /sync or, if all are lost, restore under a new member name");
    return say(decision, ACT_CLONE,
               "the data directory is empty and there is no leader; using a replica method "
               "with no_leader");
}

bool rule_clone(const struct view *view, struct decision *decision)
{
    if (!view->store.leader_exists)
        return clone_without_leader(view, decision);
    if (!empty(view) || !view_leader_is_primary(view) || view->policy.pause ||
        !view->store.config_exists) /* written last by the bootstrap: roles are there */
        return false;
    if (wait_for_sync_to_drop_us(view, decision))
        return true;
    text_into(decision->peer, view->store.leader);
    return say(decision, ACT_CLONE, "the data directory is empty and %s is the leader",
               view->store.leader);
}

bool rule_empty_waits(const struct view *view, struct decision *decision)
{
    if (!empty(view))
        return false;
    if (view->store.leader_exists)
        return say(decision, ACT_WAIT,
                   "the data directory is empty; waiting until %s accepts "
                   "connections",
                   view->store.leader);
    return say(decision, ACT_WAIT,
               "the data directory is empty and there is no leader; waiting for a member that "
               "has the cluster's data");
}

/* A person's order; the data goes only after /sync has let go of this member. */
bool rule_reinit(const struct view *view, struct decision *decision)
{
    if (!view->orders.reinit || view->lease.owns_key || !view_leader_is_primary(view))
        return false;
    text_into(decision->peer, view->store.leader);
    return say(decision, ACT_RECLONE, "reinitialization was requested");
}

/* I2: a failed start is no evidence of divergence. pg_rewind may compare the histories once, if the standby was
 * shut down cleanly: it would run crash recovery on any other, as on a primary. */
static bool finds_out_by_starting(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    return !pg->was_primary && (pg->start_failures < START_FAILURES_MAX || !pg->clean_stop ||
                                !view->policy.use_rewind || view->memory.rewind_failed);
}

/* Part 6: "compare the content of timeline histories and switch LSNs, not numbers; follow, or
 * pg_rewind, or (if allowed) clone again; never guess". */
bool rule_rewind_stopped(const struct view *view, struct decision *decision)
{
    if (!down_without_key(view) || view->pg.dir != DATA_DIR_VALID || !view_other_leads(view))
        return false;
    if (view->pg.was_primary && !view_leader_is_primary(view))
        return say(
            decision, ACT_WAIT,
            "this member was primary; waiting for %s to be promoted before comparing timelines",
            view->store.leader);
    if (history_needs_search(view))
        return say(decision, ACT_READ_WAL, "checking whether this member has WAL that %s lacks",
                   view->store.leader);
    enum history_verdict verdict = history_against_leader(view);
    if (verdict == HISTORY_SAME || (verdict == HISTORY_UNKNOWN && finds_out_by_starting(view)))
        return false;
    if (verdict == HISTORY_UNKNOWN && !history_is_told(view) &&
        mono_diff(view->now, view->pg.state_since) < HISTORY_MS)
        return say(decision, ACT_WAIT, "waiting for the timeline history of %s",
                   view->store.leader);
    return history_mend(view, decision, verdict);
}

/* The key was left to a successor, which is primary in a moment: histories are compared then, before
 * the start, which would only get in its way. */
bool rule_successor_comes(const struct view *view, struct decision *decision)
{
    if (!down_without_key(view) || view->pg.dir != DATA_DIR_VALID || !view->pg.was_primary ||
        view->store.leader_exists || mono_diff(view->now, view->pg.state_since) >= SUCCESSOR_MS)
        return false;
    const struct peer *successor = view_ready_successor(view);
    if (successor == NULL)
        return false;
    return say(decision, ACT_WAIT, "this member was primary; %s is about to take over",
               successor->member.name);
}

/* As a standby it would lose its target: rule_bootstrap goes on with it as soon as it may. */
static bool restore_waits(const struct view *view, struct decision *decision)
{
    if (!view->pg.restoring || view_other_leads(view))
        return false;
    if (view->store.initialize == 0)
        return say(decision, ACT_WAIT,
                   "a restore was interrupted and the cluster is not initialized in etcd; run "
                   "\"pgvigilctl accept %s\" to resume it",
                   view->self);
    return say(decision, ACT_WAIT,
               "a restore was interrupted; it resumes when the previous leader lease has expired");
}

bool rule_start_standby(const struct view *view, struct decision *decision)
{
    if (!down_without_key(view) || view->pg.dir != DATA_DIR_VALID)
        return false;
    if (restore_waits(view, decision))
        return true;
    if (view->pg.rewinding)
        return say(decision, ACT_WAIT,
                   "pg_rewind was interrupted, so PostgreSQL cannot start from this data "
                   "directory; waiting for a leader to clone from");
    if (view->pg.start_failures >= START_FAILURES_MAX &&
        mono_diff(view->now, view->pg.state_since) < view->policy.ttl_ms)
        return say(decision, ACT_WAIT,
                   "PostgreSQL did not start in %u consecutive attempts; waiting before the next "
                   "one. See the server log for the cause",
                   view->pg.start_failures);
    text_into(decision->peer, cascade_own_upstream(view));
    if (view_other_leads(view) && decision->peer[0] == '\0')
        return say(decision, ACT_START_STANDBY,
                   "PostgreSQL is down; recovering from the archive (nostream)");
    return say(decision, ACT_START_STANDBY, "PostgreSQL is down; %s%s",
               decision->peer[0] != '\0' ? "following " : "there is no leader", decision->peer);
}
