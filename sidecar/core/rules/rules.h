#pragma once
/*
 * The decision rules, implemented in rules_*.c. A rule returns false if it does not apply to the
 * view. Otherwise it fills in the decision and returns true. Only decide.c defines their order.
 */

#include "sidecar/core/decision.h"
#include "sidecar/core/view/view.h"

typedef bool rule_fn(const struct view *view, struct decision *decision);

/* Safety: fencing and ownership of the leader key (rules_safety.c). */
rule_fn rule_guard_dead;
rule_fn rule_adopt_leader_key;
rule_fn rule_reacquire_leader_key;
rule_fn rule_primary_without_key;
rule_fn rule_demote_before_expiry;
rule_fn rule_leader_key_vanished;
rule_fn rule_ownership_expired;

/* A stop that the guard reported (rules_stop.c). */
rule_fn rule_stop_primary;
rule_fn rule_stop_standby;
rule_fn rule_release_key_on_shutdown;
rule_fn rule_shutdown_complete;
rule_fn rule_stop_member;

/* Mostly reasons to wait (rules_wait.c). */
rule_fn rule_time_jump;
rule_fn rule_guard_unreachable;
rule_fn rule_dcs_not_loaded;
rule_fn rule_dcs_unreachable;
rule_fn rule_suspend_fencing;
rule_fn rule_resume_fencing;
rule_fn rule_wrong_system_identifier;
rule_fn rule_stopping;
rule_fn rule_data_unknown;
rule_fn rule_idle;

/* PostgreSQL runs and gives no session (rules_starting.c). */
rule_fn rule_starting;
rule_fn decide_missing_wal; /* a helper for rules that wait, not a rule itself */

/* The last leader was shut down cleanly (rules_resume.c). */
rule_fn rule_resume_as_primary;

/* PostgreSQL is down in a pause (rules_pause.c). */
rule_fn rule_pause;

/* PostgreSQL is down, and this member holds the leader key (rules_down.c). */
rule_fn decide_failover_without_primary; /* a helper that rule_starting shares */
rule_fn rule_release_to_successor;
rule_fn rule_release_without_guard;
rule_fn rule_read_wal;
rule_fn rule_release_without_data;
rule_fn rule_restart_in_place;

/* PostgreSQL is down, and this member does not hold the leader key (rules_down.c). */
rule_fn rule_data_broken;
/* Also applies to a running standby after "pgvigilctl accept". */
rule_fn rule_initialize_from_local_data;
rule_fn rule_bootstrap;
rule_fn rule_clone;
rule_fn rule_wait_with_empty_data_dir;
rule_fn rule_reinit;
rule_fn rule_rewind_stopped_server;
rule_fn rule_wait_for_successor;
rule_fn rule_start_standby;

/* PostgreSQL makes no progress (rules_stall.c). */
rule_fn rule_stalled;

/* A running standby (rules_standby.c). */
rule_fn rule_reload_recovery;
rule_fn rule_restore_stalled;
rule_fn rule_promote;
rule_fn rule_release_if_not_eligible;
rule_fn rule_leader_race;
rule_fn rule_leader_lost;
rule_fn decide_upstream_reload; /* a helper for rules that wait, not a rule itself */
rule_fn rule_stop_uncompared;
rule_fn rule_rewind_running_standby;
rule_fn rule_follow;
rule_fn rule_restart;
rule_fn rule_reload;

/* A standby cluster (rules_remote.c). */
rule_fn rule_demote_cluster;
rule_fn rule_follow_remote;
rule_fn rule_archive_histories;
rule_fn rule_standby_leader;
rule_fn decide_reused_timeline_number; /* a helper for rules that wait, not a rule itself */

/* A running primary that holds the key (rules_primary.c). */
rule_fn rule_finish_bootstrap;
rule_fn rule_switchover;
/* Like rule_switchover, but with `ignores_lag` the candidate need not stream or be caught up. */
bool decide_switchover(const struct view *view, bool ignores_lag, struct decision *decision);
rule_fn rule_failover_request_done;
rule_fn rule_sync_off;
rule_fn rule_sync_remove;
rule_fn rule_sync_wake;
rule_fn rule_sync_add;
rule_fn rule_post_promotion;

/* rules_upgrade.c */
rule_fn rule_upgrade;
rule_fn rule_upgrade_due;
