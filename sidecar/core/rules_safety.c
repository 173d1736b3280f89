/*
 * Fencing and ownership of the leader key. These rules come first, and none of them makes a server
 * writable.
 */
#include <string.h>

#include "sidecar/core/rules.h"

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
static bool cookie_matches_key(const struct view *view)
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

/*
 * L5: a restarted sidecar takes over the running postmaster if it adopts the leader key (L7) before
 * the deadline. Otherwise the guard kills the postmaster.
 */
bool rule_adopt(const struct view *view, struct decision *decision)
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
    if (!cookie_matches_key(view))
        return false;
    return set_decision(decision, ACT_ADOPT,
                        "the guard is running PostgreSQL under the current leader key");
}

/*
 * L6, L8: the lease, and with it the leader key, may expire during an etcd outage. If no other
 * member may acquire the key, the primary keeps running and reacquires it.
 */
bool rule_reacquire(const struct view *view, struct decision *decision)
{
    if (!view->guard.connected || !view->dcs.loaded || !view->dcs.reachable ||
        !view_may_reacquire(view))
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

/* The watch may show our key before the reply to the acquiring transaction arrives. */
static bool key_has_attempted_lease(const struct view *view)
{
    return view->dcs.leader_exists && view->lease.acquire_attempt_id != 0 &&
           view->dcs.leader_lease == view->lease.acquire_attempt_id;
}

/*
 * L8: an administrator's failover can replace a primary whose fencing is suspended. The suspension
 * must not keep the former primary running then.
 */
static bool was_replaced(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    if (view->lease.owns_key || !dcs->loaded)
        return false;
    if (!dcs->leader_exists)
        return dcs->reachable && !view_may_reacquire(view);
    return view_other_leads(view) || (dcs->reachable && !key_has_attempted_lease(view));
}

/*
 * A new sidecar does not know the role of PostgreSQL yet, but the guard's state can rule out a
 * primary. A primary is started or promoted only under a deadline, which lasts until the server
 * exits or fencing is suspended (L4, L7).
 */
static bool never_had_a_deadline(const struct view *view)
{
    const struct guard_view *guard = &view->guard;
    return view->pg.state != PG_UP && !guard->has_deadline && !guard->fencing_suspended;
}

/*
 * I1. The guard kills PostgreSQL at the deadline by itself (L3). This rule is a second line of
 * defense, and needs a connection to the guard.
 */
bool rule_primary_without_key(const struct view *view, struct decision *decision)
{
    if (!view->guard.connected || !view_is_primary(view) || never_had_a_deadline(view))
        return false;
    if (view_holds_lease(view) && !was_replaced(view))
        return false;
    if (view->guard.lease_id == 0)
        return set_decision(
            decision, ACT_FENCE,
            "PostgreSQL was promoted by hand, without the leader key; promote a member with "
            "\"pgvigilctl failover --candidate MEMBER\" instead");
    return set_decision(decision, ACT_FENCE, "running as primary without a valid leader lease");
}

/*
 * L2: a primary that cannot renew its lease begins a fast shutdown when less than margin + max(1 s,
 * ttl/10) is left, so that it accepts no writes once the lease ends.
 */
bool rule_demote_before_expiry(const struct view *view, struct decision *decision)
{
    if (!view->guard.connected || !view_is_primary(view) || never_had_a_deadline(view))
        return false;
    int64_t left_ms = lease_left_ms(&view->lease, view->now);
    if (left_ms >= lease_demote_ms(&view->lease, view->policy.cpu_limited))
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

/*
 * L7: a leader whose key has disappeared revokes its lease as soon as PostgreSQL is down. A standby
 * that has a deadline may be in the middle of a promotion, so it is stopped first. A key that is
 * being reacquired (L6, L8) is kept while the reply may still arrive (action_interrupts), and is
 * given up after that.
 */
bool rule_key_vanished(const struct view *view, struct decision *decision)
{
    bool lost = view->lease.owns_key ? !view_self_leads(view) : lease_blocks_other_members(view);
    if (!lost || view_may_reacquire(view) || !view->dcs.loaded || !view->dcs.reachable)
        return false;
    if ((view->lease.keyless || view->lease.fencing_suspended) && key_has_attempted_lease(view))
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

/*
 * L1: a renewal is confirmed only if the previous one was still valid, so an expired ownership
 * cannot be renewed. The key is released, and any eligible member may acquire it.
 */
bool rule_ownership_expired(const struct view *view, struct decision *decision)
{
    if (!view->lease.owns_key || !view->lease.held_once || view_holds_lease(view))
        return false;
    if (view_is_primary(view) || !view->dcs.reachable)
        return false;
    return set_decision(decision, ACT_RELEASE, "the leader lease was not renewed in time");
}
