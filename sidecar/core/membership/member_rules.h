#pragma once
/* The rules of member_decide and their helpers. Only member_core.c defines the order. */
#include "sidecar/core/membership/member_core.h"

typedef bool member_rule_fn(const struct member_view *view, struct member_decision *decision);

/* Sets the action and the reason of a decision. Returns true. */
bool member_set_decision(struct member_decision *decision, enum member_action action,
                         const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Decides MEMBER_WAIT, with a reason that is a warning for the administrator. Returns true. */
bool member_warn(struct member_decision *decision, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Returns this member's own entry among the configured members. */
const struct member_peer *member_own_peer(const struct member_view *view);
/* Returns the entry of etcd's member list with this ID, or NULL. */
const struct member_listed *member_entry_by_id(const struct member_view *view, uint64_t id);
/* Returns the list entry of a configured member, matched by URL or else by name, or NULL. */
const struct member_listed *member_entry_of_peer(const struct member_view *view,
                                                 const struct member_peer *peer);
/* Returns the configured member that a list entry belongs to, or NULL. */
const struct member_peer *member_peer_of_entry(const struct member_view *view,
                                               const struct member_listed *listed);
bool member_has_started(const struct member_listed *listed);
/* Returns a peer that reports a newer generation than ours, preferably a voter, or NULL (E4). */
const struct member_peer *member_with_newer_generation(const struct member_view *view);
/* Our etcd is the raft leader, and the member list was recently read from a quorum. */
bool member_is_raft_leader(const struct member_view *view);

/* While etcd does not run (member_start.c). */
member_rule_fn member_rule_stopping;
member_rule_fn member_rule_guard_unreachable;
member_rule_fn member_rule_check_data_dir;
member_rule_fn member_rule_recover_quorum;
member_rule_fn member_rule_etcd_exiting;
member_rule_fn member_rule_check_etcd_binary;
member_rule_fn member_rule_discard_superseded_data;
member_rule_fn member_rule_discard_removed_data;
member_rule_fn member_rule_corrupt_data;
member_rule_fn member_rule_restart_delay;
member_rule_fn member_rule_interrupted_bootstrap;
member_rule_fn member_rule_restart;
member_rule_fn member_rule_unconfirmed_rebuild;
member_rule_fn member_rule_other_cluster;
member_rule_fn member_rule_join;
member_rule_fn member_rule_bootstrap;
member_rule_fn member_rule_wait_for_peer_status;
member_rule_fn member_rule_all_data_lost;
member_rule_fn member_rule_wait_to_be_added;

/* While etcd runs (member_run.c). */
member_rule_fn member_rule_stop_superseded;
member_rule_fn member_rule_unresponsive;
member_rule_fn member_rule_write_marker;
member_rule_fn member_rule_no_quorum;
member_rule_fn member_rule_wait_as_learner;
member_rule_fn member_rule_promote;
member_rule_fn member_rule_remove_failed_learner;
member_rule_fn member_rule_add_learner;
member_rule_fn member_rule_replace_emptied_member;
member_rule_fn member_rule_update_peer_url;
member_rule_fn member_rule_replacement_blocked;
member_rule_fn member_rule_two_quorums;
member_rule_fn member_rule_idle;

/* Raft leader placement and maintenance (member_upkeep.c). */
member_rule_fn member_rule_compact;
member_rule_fn member_rule_nospace_defrag;
member_rule_fn member_rule_disarm_nospace_alarm;
member_rule_fn member_rule_no_space;
member_rule_fn member_rule_move_raft_leader;
member_rule_fn member_rule_move_leader_if_add_refused;
member_rule_fn member_rule_move_off_slow_disk;
member_rule_fn member_rule_defrag;

/* Turning TLS on (member_tls.c). */
bool member_tls_is_switching(const struct member_view *view);
member_rule_fn member_rule_tls_restart;
member_rule_fn member_rule_switch_peer_url_to_https;
