#include "sidecar/core/decide.h"

#include <assert.h>
#include <string.h>

#include "sidecar/core/lease/watchdog.h"
#include "sidecar/core/operations/unmanaged.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/rejoin/divergence.h"
#include "sidecar/core/rejoin/repair.h"
#include "sidecar/core/rules/restart_causes.h"
#include "sidecar/core/rules/rules.h"

/* First match wins; safety rules come before liveness rules. */
static const struct {
    const char *name;
    rule_fn *applies;
} rules[] = {
    { "guard-dead", rule_guard_dead },
    { "adopt", rule_adopt_leader_key },
    { "retake", rule_reacquire_leader_key },
    { "primary-without-key", rule_primary_without_key },
    { "demote-before-expiry", rule_demote_before_expiry },
    { "stop-unmanaged", rule_stop_unmanaged },
    { "key-vanished", rule_leader_key_vanished },
    { "holding-ran-out", rule_ownership_expired },
    { "release-without-guard", rule_release_without_guard },
    { "guard-away", rule_guard_unreachable },
    { "stalled", rule_stalled },
    { "stop-primary", rule_stop_primary },
    { "stop-standby", rule_stop_standby },
    { "stop-release", rule_release_key_on_shutdown },
    { "stopped", rule_shutdown_complete },
    { "stop-member", rule_stop_member },
    { "dizzy", rule_time_jump },
    { "sync-wake", rule_sync_wake },
    { "store-unread", rule_dcs_not_loaded },
    { "store-away", rule_dcs_unreachable },
    { "upgrade", rule_upgrade },
    { "release-to-successor", rule_release_to_successor },
    { "stopping", rule_stopping },
    { "follow-remote", rule_follow_remote },
    { "reinit", rule_reinit },
    { "stop-uncompared", rule_stop_uncompared },
    { "reload-recovery", rule_reload_recovery },
    { "restore-stalled", rule_restore_stalled },
    { "starting", rule_starting },
    { "lift", rule_suspend_fencing },
    { "lift-over", rule_resume_fencing },
    { "pause", rule_pause },
    { "data-unknown", rule_data_unknown },
    { "watchdog-failed", rule_watchdog_failed },
    { "archive-histories", rule_archive_histories },
    { "read-wal", rule_read_wal },
    { "release-without-data", rule_release_without_data },
    { "restart-in-place", rule_restart_in_place },
    { "foreign-system", rule_wrong_system_identifier },
    { "data-broken", rule_data_broken },
    { "claim", rule_initialize_from_local_data },
    { "bootstrap", rule_bootstrap },
    { "clone", rule_clone },
    { "empty-waits", rule_wait_with_empty_data_dir },
    { "rewind-stopped", rule_rewind_stopped_server },
    { "successor-comes", rule_wait_for_successor },
    { "resume-primary", rule_resume_as_primary },
    { "start-standby", rule_start_standby },
    { "promote", rule_promote },
    { "not-fit-to-lead", rule_release_if_not_eligible },
    { "race", rule_leader_race },
    { "leader-lost", rule_leader_lost },
    { "rewind-running", rule_rewind_running_standby },
    { "follow", rule_follow },
    { "failover-request-done", rule_failover_request_done },
    { "finish-bootstrap", rule_finish_bootstrap },
    { "sync-off", rule_sync_off },
    { "sync-shrink", rule_sync_remove },
    { "demote-cluster", rule_demote_cluster },
    { "switchover", rule_switchover },
    { "reload", rule_reload },
    { "sync-grow", rule_sync_add },
    { "restart", rule_restart },
    { "settle", rule_post_promotion },
    { "standby-leader", rule_standby_leader },
    { "upgrade-due", rule_upgrade_due },
    { "idle", rule_idle },
};

enum { N_RULES = sizeof(rules) / sizeof(rules[0]) };
static_assert((int)N_RULES <= (int)DECIDE_RULES_MAX, "raise DECIDE_RULES_MAX");

const char *decide_rule_name(size_t index)
{
    return index < N_RULES ? rules[index].name : NULL;
}

/* Makes a paused member's wait name the command that repairs it, which may be "pgvigilctl reinit". */
static void review_pause(const struct view *view, struct decision *decision)
{
    if (!view->policy.pause || decision->action != ACT_WAIT || decision->needs_reinit ||
        !view->dcs.reachable || !view->guard.connected || !view_leader_is_primary(view))
        return;
    struct decision resumed = *decision;
    if (!view->guard.tree_alive)
        (void)(rule_wrong_system_identifier(view, &resumed) || rule_data_broken(view, &resumed) ||
               rule_rewind_stopped_server(view, &resumed));
    else if (view->pg.in_recovery && divergence_in_pause(view) != HISTORY_SAME)
        (void)repair_decide(view, &resumed, divergence_in_pause(view));
    decision->disputes = resumed.disputes;
    decision->needs_reinit = resumed.needs_reinit;
    if (resumed.needs_reinit)
        (void)set_decision(decision, ACT_WAIT, "%s", resumed.reason);
    else if (resumed.action != ACT_WAIT && view->guard.tree_alive && !view->pg.held)
        (void)
            set_decision(/* the first restart only holds it on its timeline (W3) */
                         decision, ACT_WAIT,
                         "the cluster is paused, so this diverged standby is not repaired; run \"pgvigilctl restart %s\" twice, or \"pgvigilctl resume\"",
                         view->self);
}

struct decision decide(const struct view *view)
{
    struct decision decision = { .action = ACT_WAIT };
    for (size_t i = 0;; i++) { /* the last rule always applies */
        assert(i < N_RULES);
        decision.rule = rules[i].name;
        if (rules[i].applies(view, &decision))
            break;
    }
    gate_review(view, &decision);
    review_pause(view, &decision);
    restart_cause_explain_wait(view, &decision);
    return decision;
}

void decision_defer(struct decision *decision, enum action running)
{
    if (running != ACT_REWIND && running != ACT_CLONE && running != ACT_RECLONE)
        return;
    decision->needs_restart = decision->refuses_restart = false;
    decision->needs_reinit = decision->source_damaged = decision->disputes = false;
    (void)set_decision(decision, decision->action, "%s is in progress",
                       running == ACT_REWIND ? "pg_rewind" : "a base backup");
}
