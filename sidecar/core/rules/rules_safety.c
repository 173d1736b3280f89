/*
 * Fencing and ownership of the leader key. These rules come first, and none of them makes a server
 * writable.
 */
#include <string.h>

#include "sidecar/core/rules/rules.h"

/*
 * If the guard has died, the sidecar kills all PostgreSQL processes itself. It neither renews nor
 * releases the leader key until they are gone (G1).
 */
bool rule_guard_dead(const struct view *view, struct decision *decision)
{
    if (!view->guard.dead || !view->guard.tree_alive)
        return false;
    return set_decision(decision, ACT_FENCE,
                        "the guard has exited; its PostgreSQL processes must be killed");
}

/* The leader key matches the guard's cookie, so a previous sidecar of this member acquired it. */
static bool guard_cookie_matches_leader_key(const struct view *view)
{
    return view->guard.lease_id != 0 && view->dcs.leader_exists &&
           strcmp(view->dcs.leader, view->self) == 0 &&
           view->dcs.leader_lease == view->guard.lease_id &&
           view->dcs.leader_create_revision == view->guard.create_revision;
}

static bool guard_deadline_is_ahead(const struct view *view)
{
    return view->guard.has_deadline && mono_before(view->now, view->guard.deadline);
}

/* A restarted sidecar takes over the running postmaster if it adopts the leader key (L7) before the
 * deadline (L5). Otherwise the guard kills the postmaster. */
bool rule_adopt_leader_key(const struct view *view, struct decision *decision)
{
    if (view->lease.owns_key || !view->guard.tree_alive ||
        !(view->guard.fencing_suspended || guard_deadline_is_ahead(view)))
        return false;
    if (!view->dcs.loaded) {
        if (!view_is_primary(view))
            return false;
        return set_decision(
            decision, ACT_WAIT,
            "the primary is still running after a sidecar restart; waiting for the cluster "
            "state from etcd");
    }
    if (!guard_cookie_matches_leader_key(view))
        return false;
    return set_decision(decision, ACT_ADOPT,
                        "the guard is running PostgreSQL under the current leader key");
}

/* The lease, and with it the leader key, may expire during an etcd outage (L6, L8). If no other
 * member may acquire the key, the primary keeps running and reacquires it. */
bool rule_reacquire_leader_key(const struct view *view, struct decision *decision)
{
    if (!view->guard.connected || !view->dcs.loaded || !view->dcs.reachable ||
        !view_may_reacquire_key(view))
        return false;
    if (view->lease.id == 0)
        return set_decision(decision, ACT_WAIT,
                            "the leader key no longer exists; waiting for a lease to reacquire it");
    return set_decision(decision, ACT_REACQUIRE,
                        "the leader key no longer exists and no other member may acquire it: %s",
                        view->guard.fencing_suspended
                            ? "fencing was suspended by a pause"
                            : "every member in /failsafe has acknowledged this primary");
}

/* Is the leader key attached to the lease with which this process last tried to acquire it? The
 * watch may show the key before the reply to that transaction arrives. */
static bool leader_key_is_from_own_attempt(const struct view *view)
{
    return view->dcs.leader_exists && view->lease.acquire_attempt_id != 0 &&
           view->dcs.leader_lease == view->lease.acquire_attempt_id;
}

/* Is this primary's loss of the leader key final? A manual failover can replace a primary
 * whose fencing is suspended, and the suspension must not keep it running then (L8). */
static bool primary_was_replaced(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    if (view->lease.owns_key || !dcs->loaded)
        return false;
    if (!dcs->leader_exists)
        return dcs->reachable && !view_may_reacquire_key(view);
    return view_other_leads(view) || (dcs->reachable && !leader_key_is_from_own_attempt(view));
}

/* Does the guard's state show that a server of unknown role is no primary? A primary is started or
 * promoted only under a deadline, which lasts until it exits or fencing is suspended (L4, L7). */
static bool guard_rules_out_primary(const struct view *view)
{
    const struct guard_view *guard = &view->guard;
    return view->pg.state != PG_UP && !guard->has_deadline && !guard->fencing_suspended;
}

/* Kills a primary that has no valid lease (I1). This is a second line of defense and needs a
 * connection to the guard, which kills PostgreSQL at the deadline by itself (L3). */
bool rule_primary_without_key(const struct view *view, struct decision *decision)
{
    if (!view->guard.connected || !view_is_primary(view) || guard_rules_out_primary(view))
        return false;
    if (view_holds_lease(view) && !primary_was_replaced(view))
        return false;
    if (view->guard.lease_id == 0)
        return set_decision(
            decision, ACT_FENCE,
            "PostgreSQL was promoted by hand, without the leader key; promote a member with "
            "\"pgvigilctl failover --candidate MEMBER\" instead");
    return set_decision(decision, ACT_FENCE, "running as primary without a valid leader lease");
}

/* A primary that cannot renew its lease begins a fast shutdown when less than margin + max(1 s,
 * ttl/10) is left, so that it accepts no writes once the lease ends (L2). */
bool rule_demote_before_expiry(const struct view *view, struct decision *decision)
{
    if (!view->guard.connected || !view_is_primary(view) || guard_rules_out_primary(view))
        return false;
    int64_t left_ms = lease_left_ms(&view->lease, view->now);
    if (left_ms >= lease_demote_threshold_ms(&view->lease, view->policy.cpu_limited))
        return false;
    return set_decision(decision, ACT_DEMOTE,
                        "could not renew the leader lease, which expires in %d ms", (int)left_ms);
}

/*
 * Our lease keeps all other members from acquiring the leader key. Either the key is absent and the
 * holder record names the lease, or the key is attached to the lease although we do not own it, as
 * after a restore of etcd.
 */
static bool lease_blocks_other_members(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    if (view->lease.id == 0)
        return false;
    if (dcs->leader_exists)
        return dcs->leader_lease == view->lease.id;
    return dcs->holder.exists && !dcs->holder.released && dcs->holder.lease_id == view->lease.id;
}

/* A leader whose key has disappeared revokes its lease as soon as PostgreSQL is down (L7). A
 * standby that has a deadline may be in the middle of a promotion, so it is stopped first. A key
 * that is being reacquired (L6, L8) is kept while the reply may still arrive (action_interrupts),
 * and is given up after that. */
bool rule_leader_key_vanished(const struct view *view, struct decision *decision)
{
    bool lost = view->lease.owns_key ? !view_self_leads(view) : lease_blocks_other_members(view);
    if (!lost || view_may_reacquire_key(view) || !view->dcs.loaded || !view->dcs.reachable)
        return false;
    if ((view->lease.keyless || view->lease.fencing_suspended) &&
        leader_key_is_from_own_attempt(view))
        return set_decision(
            decision, ACT_ABANDON,
            "the leader key was reacquired, but etcd's confirmation did not arrive");
    bool runs = view->guard.tree_alive && !view_cannot_commit(view);
    bool may_write = view_is_primary(view) || (runs && view->guard.has_deadline);
    if (may_write && !view->guard.connected)
        return false; /* A demotion needs the guard; its deadline fences the server anyway. */
    if (may_write)
        return set_decision(decision, ACT_DEMOTE, "this member no longer holds the leader key");
    return set_decision(decision, ACT_ABANDON,
                        "this member no longer holds the leader key and PostgreSQL %s",
                        runs ? "is a standby" : "is down");
}

/* Releases the leader key if its lease was not renewed in time, because a late renewal cannot
 * restore ownership (L1). Any eligible member may then acquire the key. */
bool rule_ownership_expired(const struct view *view, struct decision *decision)
{
    if (!view->lease.owns_key || !view->lease.held_once || view_holds_lease(view))
        return false;
    if (view_is_primary(view) || !view->dcs.reachable)
        return false;
    return set_decision(decision, ACT_RELEASE, "the leader lease was not renewed in time");
}
