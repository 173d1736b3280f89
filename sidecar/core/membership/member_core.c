/* The ordered list of rules for the etcd member. */
#include "sidecar/core/membership/member_core.h"

#include "sidecar/core/membership/member_rules.h"

enum when { ALWAYS, DOWN, RUNNING };

/* The first rule that applies wins. Administrators' requests and data safety come first. */
static const struct {
    const char *name;
    member_rule_fn *applies;
    enum when when;
} rules[] = {
    { "stopping", member_rule_stopping, ALWAYS },
    { "guard-away", member_rule_guard_unreachable, ALWAYS },
    { "disk", member_rule_check_data_dir, ALWAYS },
    { "recover", member_rule_recover_quorum, ALWAYS },
    { "ending", member_rule_etcd_exiting, ALWAYS },

    { "program", member_rule_check_etcd_binary, DOWN },
    { "superseded", member_rule_discard_superseded_data, DOWN },
    { "disputed", member_rule_unconfirmed_rebuild, DOWN },
    { "removed", member_rule_discard_removed_data, DOWN },
    { "spoilt", member_rule_corrupt_data, DOWN },
    { "pause", member_rule_restart_delay, DOWN },
    { "half-founded", member_rule_interrupted_bootstrap, DOWN },
    { "other-cluster", member_rule_other_cluster, DOWN },
    { "restart", member_rule_restart, DOWN },
    { "join", member_rule_join, DOWN },
    { "found", member_rule_bootstrap, DOWN },
    { "formation", member_rule_wait_for_peer_status, DOWN },
    { "nothing-left", member_rule_all_data_lost, DOWN },
    { "ask", member_rule_wait_to_be_added, DOWN },

    { "outlived", member_rule_stop_superseded, RUNNING },
    { "slow-disk", member_rule_move_off_slow_disk, RUNNING },
    { "silent", member_rule_unresponsive, RUNNING },
    { "remember", member_rule_write_marker, RUNNING },
    { "no-quorum", member_rule_no_quorum, RUNNING },
    { "learner", member_rule_wait_as_learner, RUNNING },
    { "promote", member_rule_promote, RUNNING },
    { "again", member_rule_remove_failed_learner, RUNNING },
    { "add-refused", member_rule_move_leader_if_add_refused, RUNNING },
    { "add", member_rule_add_learner, RUNNING },
    { "replace", member_rule_replace_emptied_member, RUNNING },
    { "url", member_rule_update_peer_url, RUNNING },
    { "tls-restart", member_rule_tls_restart, RUNNING },
    { "tls-url", member_rule_switch_peer_url_to_https, RUNNING },
    { "compact", member_rule_compact, RUNNING },
    { "shrink", member_rule_nospace_defrag, RUNNING },
    { "disarm", member_rule_disarm_nospace_alarm, RUNNING },
    { "no-space", member_rule_no_space, RUNNING },
    { "move", member_rule_move_raft_leader, RUNNING },
    { "defragment", member_rule_defrag, RUNNING },
    { "beside", member_rule_two_quorums, RUNNING },
    { "replace-waits", member_rule_replacement_blocked, RUNNING },
    { "calm", member_rule_idle, RUNNING }, /* always applies while etcd runs */
};

enum { N_RULES = sizeof(rules) / sizeof(rules[0]) };

struct member_decision member_decide(const struct member_view *view)
{
    struct member_decision decision = { .action = MEMBER_WAIT, .rule = "none" };
    for (size_t rule = 0; rule < N_RULES; rule++) {
        bool fits =
            rules[rule].when == ALWAYS || (rules[rule].when == RUNNING) == view->guard.alive;
        if (!fits || !rules[rule].applies(view, &decision))
            continue;
        decision.rule = rules[rule].name;
        return decision;
    }
    return decision;
}

const char *member_action_name(enum member_action action)
{
#define MEMBER_ACTION_TEXT(name, text) [MEMBER_##name] = (text),
    static const char *const names[] = { MEMBER_ACTIONS(MEMBER_ACTION_TEXT) };
#undef MEMBER_ACTION_TEXT
    return action < MEMBER_ACTION_MAX ? names[action] : "?";
}
