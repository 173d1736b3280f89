#include "sidecar/core/lease/watchdog.h"

enum { TIMEOUT_MIN_S = 2, RESET_MS = 50 };

int watchdog_timeout_s(const struct policy *policy, int64_t safety_margin_s)
{
    int64_t ttl_s = policy->ttl_ms / 1000;
    bool halves = safety_margin_s < 0 || ttl_s - safety_margin_s < TIMEOUT_MIN_S;
    return (int)(halves ? ttl_s / 2 : ttl_s - safety_margin_s);
}

int watchdog_slack_ms(const struct policy *policy)
{
    return (int)lease_fence_margin_ms(policy->ttl_ms, policy->cpu_limited) - RESET_MS;
}

/* Hands over to a ready standby. Without one the primary keeps running, because the guard still
 * fences it (L3). candidate_is_eligible keeps standbys with a failed watchdog from leading. */
static bool decide_handover_if_possible(const struct view *view, struct decision *decision)
{
    const struct peer *successor = view_ready_successor(view);
    if (view->policy.pause || successor == NULL)
        return false;
    return set_decision(decision, ACT_HANDOVER,
                        "the required watchdog does not work, and %s is ready",
                        successor->member.name);
}

bool rule_watchdog_failed(const struct view *view, struct decision *decision)
{
    if (!view->guard.watchdog_failed)
        return false;
    if (view->guard.tree_alive)
        return view_is_primary(view) && decide_handover_if_possible(view, decision);
    if (view->lease.owns_key)
        return set_decision(decision, ACT_RELEASE,
                            "PostgreSQL is down and the required watchdog does not work");
    if (view->pg.dir == DATA_DIR_VALID || view->dcs.initialize != 0)
        return false;
    return set_decision(
        decision, ACT_WAIT,
        "the required watchdog does not work, so this member does not bootstrap the cluster");
}
