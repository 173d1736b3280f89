#pragma once
/* The rules of member_decide and their helpers. Only member_core.c defines the order. */
#include "sidecar/core/membership/member_core.h"

typedef bool member_rule_fn(const struct member_view *view, struct member_decision *decision);

/* Sets the action and the reason of a decision. Returns true. */
bool member_say(struct member_decision *decision, enum member_action action, const char *format,
                ...) __attribute__((format(printf, 3, 4)));
/* Decides MEMBER_WAIT, with a reason that is a warning for the administrator. Returns true. */
bool member_warn(struct member_decision *decision, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Returns this member's own entry among the configured members. */
const struct member_peer *member_us(const struct member_view *view);
/* Returns the entry of etcd's member list with this ID, or NULL. */
const struct member_listed *member_listed_id(const struct member_view *view, uint64_t id);
/* Returns the list entry of a configured member, matched by URL or else by name, or NULL. */
const struct member_listed *member_listed_peer(const struct member_view *view,
                                               const struct member_peer *peer);
/* Returns the configured member that a list entry belongs to, or NULL. */
const struct member_peer *member_peer_listed(const struct member_view *view,
                                             const struct member_listed *listed);
bool member_started(const struct member_listed *listed);
/* E4: returns a peer that reports a newer generation than ours, preferably a voter, or NULL. */
const struct member_peer *member_newer(const struct member_view *view);
/* Our etcd is the raft leader, and the member list was recently read from a quorum. */
bool member_leads(const struct member_view *view);

/* While etcd does not run (member_start.c). */
member_rule_fn member_rule_stopping;
member_rule_fn member_rule_guard_away;
member_rule_fn member_rule_disk;
member_rule_fn member_rule_recover;
member_rule_fn member_rule_ending;
member_rule_fn member_rule_program;
member_rule_fn member_rule_superseded;
member_rule_fn member_rule_removed;
member_rule_fn member_rule_spoilt;
member_rule_fn member_rule_pause;
member_rule_fn member_rule_half_founded;
member_rule_fn member_rule_restart;
member_rule_fn member_rule_disputed;
member_rule_fn member_rule_other_cluster;
member_rule_fn member_rule_join;
member_rule_fn member_rule_found;
member_rule_fn member_rule_formation;
member_rule_fn member_rule_nothing_left;
member_rule_fn member_rule_ask;

/* While etcd runs (member_run.c). */
member_rule_fn member_rule_outlived;
member_rule_fn member_rule_silent;
member_rule_fn member_rule_remember;
member_rule_fn member_rule_no_quorum;
member_rule_fn member_rule_learner;
member_rule_fn member_rule_promote;
member_rule_fn member_rule_again;
member_rule_fn member_rule_add;
member_rule_fn member_rule_replace;
member_rule_fn member_rule_url;
member_rule_fn member_rule_replace_waits;
member_rule_fn member_rule_beside;
member_rule_fn member_rule_calm;

/* Raft leader placement and maintenance, on the raft leader's node (member_upkeep.c). */
member_rule_fn member_rule_compact;
member_rule_fn member_rule_shrink;
member_rule_fn member_rule_disarm;
member_rule_fn member_rule_no_space;
member_rule_fn member_rule_move;
member_rule_fn member_rule_defrag;

/* Turning TLS on (member_tls.c). */
bool member_tls_is_switching(const struct member_view *view);
member_rule_fn member_rule_tls_restart;
member_rule_fn member_rule_tls_url;
