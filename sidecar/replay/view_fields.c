/*
 * The fields of a recorded view. If a field is added to the view but not here, the test that
 * compares a filled view with its copy fails.
 */
#include "sidecar/replay/view_fields.h"

#include <stddef.h>

/* A row's JSON key is the name of its member. The KEYED forms take the key explicitly, so that
 * existing recordings stay readable when a member is renamed. */
#define KEYED_AT(key, parent, kind, member)                                                        \
    { .name = (key), .type = (kind), .offset = offsetof(parent, member) }
#define KEYED_TEXT_AT(key, parent, member)                                                         \
    { .name = (key),                                                                               \
      .type = FIELD_TEXT,                                                                          \
      .offset = offsetof(parent, member),                                                          \
      .size = sizeof(((parent *)NULL)->member) }
#define KEYED_ENUM_AT(key, parent, member, list)                                                   \
    { .name = (key),                                                                               \
      .type = FIELD_ENUM,                                                                          \
      .offset = offsetof(parent, member),                                                          \
      .enum_names = (list),                                                                        \
      .max = sizeof(list) / sizeof((list)[0]) }
#define KEYED_STRUCT_AT(key, parent, member, table)                                                \
    { .name = (key), .type = FIELD_STRUCT, .offset = offsetof(parent, member), .fields = (table) }
#define KEYED_LIST_AT(key, parent, member, count, table)                                           \
    { .name = (key),                                                                               \
      .type = FIELD_LIST,                                                                          \
      .offset = offsetof(parent, member),                                                          \
      .fields = (table),                                                                           \
      .size = sizeof(((parent *)NULL)->member[0]),                                                 \
      .count_offset = offsetof(parent, count),                                                     \
      .count_size = sizeof(((parent *)NULL)->count),                                               \
      .max = sizeof(((parent *)NULL)->member) / sizeof(((parent *)NULL)->member[0]) }
#define AT(parent, kind, member) KEYED_AT(#member, parent, kind, member)
#define TEXT_AT(parent, member) KEYED_TEXT_AT(#member, parent, member)
#define ENUM_AT(parent, member, list) KEYED_ENUM_AT(#member, parent, member, list)
#define STRUCT_AT(parent, member, table) KEYED_STRUCT_AT(#member, parent, member, table)
#define LIST_AT(parent, member, count, table) KEYED_LIST_AT(#member, parent, member, count, table)
#define END { .name = NULL }

static const char *const facts[] = {
    [FACT_UNKNOWN] = "unknown", [FACT_FALSE] = "false", [FACT_TRUE] = "true"
};
static const char *const data_dirs[] = { [DATA_DIR_UNKNOWN] = "unknown",
                                         [DATA_DIR_EMPTY] = "empty",
                                         [DATA_DIR_STAGED] = "fresh",
                                         [DATA_DIR_VALID] = "valid",
                                         [DATA_DIR_BROKEN] = "broken" };
static const char *const pg_states[] = {
    [PG_DOWN] = "down", [PG_STARTING] = "starting", [PG_UP] = "up", [PG_STOPPING] = "stopping"
};
static const char *const sync_names_kinds[] = { [SYNC_NAMES_EMPTY] = "empty",
                                                [SYNC_NAMES_PLACEHOLDER] = "nobody",
                                                [SYNC_NAMES_LIST] = "names",
                                                [SYNC_NAMES_FOREIGN] = "foreign" };
static const char *const replay_waits[] = {
    [REPLAY_UNKNOWN] = "unknown",     [REPLAY_AWAITS_WAL] = "awaits_wal",
    [REPLAY_RESTORING] = "restoring", [REPLAY_DELAYED] = "delayed",
    [REPLAY_PAUSED] = "paused",       [REPLAY_BLOCKED] = "blocked"
};
static const char *const upstream_checks[] = { [UPSTREAM_UNASKED] = "unasked",
                                               [UPSTREAM_REFUSES] = "refuses",
                                               [UPSTREAM_BEHIND] = "behind",
                                               [UPSTREAM_SERVES] = "serves" };
static const char *const replay_stalls[] = { [REPLAY_STALL_NONE] = "none",
                                             [REPLAY_STALL_HELD] = "held",
                                             [REPLAY_STALL_HUNG] = "hung",
                                             [REPLAY_STALL_NO_WAL] = "no_wal",
                                             [REPLAY_STALL_DIVERGED] = "diverged" };
#define STATE_NAME(name, text) [MEMBER_##name] = (text),
static const char *const member_states[] = { MEMBER_STATES(STATE_NAME)[MEMBER_STATE_UNKNOWN] =
                                                 "unknown" };
static const char *const member_roles[] = { [MEMBER_ROLE_UNINITIALIZED] = "uninitialized",
                                            [MEMBER_ROLE_REPLICA] = "replica",
                                            [MEMBER_ROLE_PRIMARY] = "primary",
                                            [MEMBER_ROLE_DEMOTED] = "demoted",
                                            [MEMBER_ROLE_STANDBY_LEADER] = "standby_leader" };

static const struct field entry_fields[] = {
    AT(struct timeline_entry, FIELD_U32, tli),
    AT(struct timeline_entry, FIELD_LSN, switch_at),
    END,
};

static const struct field timeline_fields[] = {
    AT(struct timeline, FIELD_U32, tli),
    LIST_AT(struct timeline, entries, n, entry_fields),
    AT(struct timeline, FIELD_BOOL, targeted),
    END,
};

static const struct field walsender_fields[] = {
    TEXT_AT(struct walsender, name),
    AT(struct walsender, FIELD_BOOL, streaming),
    AT(struct walsender, FIELD_BOOL, only_one),
    AT(struct walsender, FIELD_BOOL, holds_slot),
    AT(struct walsender, FIELD_BOOL, sync),
    AT(struct walsender, FIELD_INT, sync_priority),
    AT(struct walsender, FIELD_LSN, flush),
    AT(struct walsender, FIELD_LSN, replay),
    END,
};

static const struct field stall_fields[] = {
    AT(struct stall_facts, FIELD_MONO, wal_since),
    AT(struct stall_facts, FIELD_MONO, connect_since),
    AT(struct stall_facts, FIELD_MONO, disk_since),
    AT(struct stall_facts, FIELD_MONO, fsync_since),
    AT(struct stall_facts, FIELD_MONO, clients_since),
    AT(struct stall_facts, FIELD_MONO, stream_since),
    AT(struct stall_facts, FIELD_MONO, killed_since),
    AT(struct stall_facts, FIELD_MONO, checkpoint_ignored_since),
    AT(struct stall_facts, FIELD_MONO, shutdown_since),
    AT(struct stall_facts, FIELD_MONO, sampled_at),
    AT(struct stall_facts, FIELD_MONO, verified_at),
    AT(struct stall_facts, FIELD_MONO, stalled_at),
    END,
};

static const struct field pg_fields[] = {
    ENUM_AT(struct pg_view, state, pg_states),
    ENUM_AT(struct pg_view, dir, data_dirs),
    AT(struct pg_view, FIELD_BOOL, wrong_version),
    AT(struct pg_view, FIELD_ID, system_id),
    AT(struct pg_view, FIELD_BOOL, in_recovery),
    STRUCT_AT(struct pg_view, timeline, timeline_fields),
    AT(struct pg_view, FIELD_LSN, position),
    AT(struct pg_view, FIELD_BOOL, clean_stop),
    AT(struct pg_view, FIELD_BOOL, was_primary),
    ENUM_AT(struct pg_view, unmanaged, facts),
    ENUM_AT(struct pg_view, unmanaged_primary, facts),
    AT(struct pg_view, FIELD_BOOL, wal_read),
    KEYED_AT("wal_whole", struct pg_view, FIELD_LSN, wal_verified_to),
    KEYED_AT("end_sought", struct pg_view, FIELD_BOOL, fork_checked),
    AT(struct pg_view, FIELD_LSN, ends_by),
    AT(struct pg_view, FIELD_LSN, continues_at),
    AT(struct pg_view, FIELD_BOOL, in_backup),
    AT(struct pg_view, FIELD_LSN, shutdown_at),
    AT(struct pg_view, FIELD_BOOL, rewinding),
    AT(struct pg_view, FIELD_BOOL, restoring),
    AT(struct pg_view, FIELD_UNSIGNED, start_failures),
    AT(struct pg_view, FIELD_BOOL, fallback_due),
    AT(struct pg_view, FIELD_MONO, state_since),
    TEXT_AT(struct pg_view, upstream),
    AT(struct pg_view, FIELD_BOOL, streaming),
    AT(struct pg_view, FIELD_BOOL, replay_held),
    AT(struct pg_view, FIELD_BOOL, follow_stuck),
    AT(struct pg_view, FIELD_LSN, replayed),
    ENUM_AT(struct pg_view, replay_wait, replay_waits),
    AT(struct pg_view, FIELD_BOOL, wal_exhausted),
    AT(struct pg_view, FIELD_BOOL, starved),
    ENUM_AT(struct pg_view, upstream_check, upstream_checks),
    TEXT_AT(struct pg_view, upstream_fault),
    AT(struct pg_view, FIELD_BOOL, wal_missing),
    AT(struct pg_view, FIELD_BOOL, archive),
    AT(struct pg_view, FIELD_BOOL, archive_skipped),
    AT(struct pg_view, FIELD_I64, restore_stalled_ms),
    AT(struct pg_view, FIELD_BOOL, crashed),
    AT(struct pg_view, FIELD_BOOL, unobserved),
    KEYED_AT("no_room", struct pg_view, FIELD_BOOL, no_space),
    KEYED_ENUM_AT("ssn", struct pg_view, sync_names, sync_names_kinds),
    KEYED_AT("ssn_names", struct pg_view, FIELD_NAMES, sync_names_list),
    KEYED_ENUM_AT("ssn_disk", struct pg_view, sync_names_disk, sync_names_kinds),
    KEYED_AT("ssn_disk_names", struct pg_view, FIELD_NAMES, sync_names_disk_list),
    KEYED_AT("ssn_any", struct pg_view, FIELD_INT, sync_names_any),
    KEYED_AT("ssn_disk_any", struct pg_view, FIELD_INT, sync_names_disk_any),
    AT(struct pg_view, FIELD_LSN, final_position),
    AT(struct pg_view, FIELD_UNSIGNED, waiters),
    AT(struct pg_view, FIELD_I64, stalled_ms),
    AT(struct pg_view, FIELD_LSN, waiting_for),
    LIST_AT(struct pg_view, walsenders, n_walsenders, walsender_fields),
    STRUCT_AT(struct pg_view, stall, stall_fields),
    AT(struct pg_view, FIELD_BOOL, checkpointed),
    AT(struct pg_view, FIELD_BOOL, pending_reload),
    AT(struct pg_view, FIELD_BOOL, slot_files_due),
    AT(struct pg_view, FIELD_BOOL, slots_differ),
    END,
};

static const struct field guard_fields[] = {
    AT(struct guard_view, FIELD_BOOL, connected),
    AT(struct guard_view, FIELD_BOOL, dead),
    AT(struct guard_view, FIELD_BOOL, tree_alive),
    AT(struct guard_view, FIELD_BOOL, exiting),
    AT(struct guard_view, FIELD_BOOL, gone),
    AT(struct guard_view, FIELD_BOOL, has_deadline),
    AT(struct guard_view, FIELD_MONO, deadline),
    KEYED_AT("lifted", struct guard_view, FIELD_BOOL, fencing_suspended),
    AT(struct guard_view, FIELD_I64, lease_id),
    AT(struct guard_view, FIELD_I64, create_revision),
    AT(struct guard_view, FIELD_BOOL, stop_requested),
    AT(struct guard_view, FIELD_BOOL, watchdog_failed),
    AT(struct guard_view, FIELD_BOOL, watchdog_unarmed),
    END,
};

static const struct field tag_fields[] = {
    TEXT_AT(struct tag, name),
    TEXT_AT(struct tag, value),
    END,
};

static const struct field tags_fields[] = {
    AT(struct tags, FIELD_BOOL, nofailover),       AT(struct tags, FIELD_BOOL, nosync),
    AT(struct tags, FIELD_BOOL, clonefrom),        AT(struct tags, FIELD_BOOL, noloadbalance),
    AT(struct tags, FIELD_INT, failover_priority), AT(struct tags, FIELD_INT, sync_priority),
    AT(struct tags, FIELD_BOOL, nostream),         TEXT_AT(struct tags, replicatefrom),
    LIST_AT(struct tags, all, n, tag_fields),      END,
};

static const struct field member_fields[] = {
    TEXT_AT(struct member, name),
    TEXT_AT(struct member, conn_url),
    TEXT_AT(struct member, api_url),
    ENUM_AT(struct member, state, member_states),
    ENUM_AT(struct member, role, member_roles),
    TEXT_AT(struct member, version),
    AT(struct member, FIELD_BOOL, checkpoint_pending),
    AT(struct member, FIELD_BOOL, pending_restart),
    AT(struct member, FIELD_BOOL, pause),
    AT(struct member, FIELD_BOOL, votes),
    AT(struct member, FIELD_BOOL, stalled),
    AT(struct member, FIELD_BOOL, verified),
    AT(struct member, FIELD_BOOL, streaming),
    AT(struct member, FIELD_BOOL, has_receive_lsn),
    AT(struct member, FIELD_LSN, xlog_location),
    AT(struct member, FIELD_LSN, receive_lsn),
    AT(struct member, FIELD_LSN, replay_lsn),
    AT(struct member, FIELD_U32, timeline),
    STRUCT_AT(struct member, tags, tags_fields),
    END,
};

static const struct field vote_fields[] = {
    AT(struct vote, FIELD_I64, revision),
    AT(struct vote, FIELD_LSN, position),
    END,
};

static const struct field peer_fields[] = {
    STRUCT_AT(struct peer, member, member_fields),
    AT(struct peer, FIELD_BOOL, has_key),
    AT(struct peer, FIELD_I64, data_id_revision),
    AT(struct peer, FIELD_MONO, walsender_gone),
    AT(struct peer, FIELD_MONO, progress_at),
    AT(struct peer, FIELD_BOOL, replay_owed),
    AT(struct peer, FIELD_BOOL, asked),
    AT(struct peer, FIELD_BOOL, answered),
    AT(struct peer, FIELD_BOOL, in_recovery),
    AT(struct peer, FIELD_LSN, position),
    STRUCT_AT(struct peer, timeline, timeline_fields),
    STRUCT_AT(struct peer, vote, vote_fields),
    END,
};

static const struct field failover_fields[] = {
    AT(struct failover_request, FIELD_BOOL, exists),
    TEXT_AT(struct failover_request, leader),
    TEXT_AT(struct failover_request, candidate),
    AT(struct failover_request, FIELD_BOOL, scheduled),
    AT(struct failover_request, FIELD_BOOL, due),
    AT(struct failover_request, FIELD_BOOL, stale),
    AT(struct failover_request, FIELD_I64, mod_revision),
    AT(struct failover_request, FIELD_I64, age_ms),
    AT(struct failover_request, FIELD_BOOL, after_leader_loss),
    END,
};

static const struct field holder_fields[] = {
    AT(struct lease_holder, FIELD_BOOL, exists),
    AT(struct lease_holder, FIELD_I64, lease_id),
    AT(struct lease_holder, FIELD_BOOL, released),
    AT(struct lease_holder, FIELD_BOOL, lease_gone),
    KEYED_AT("lifted", struct lease_holder, FIELD_BOOL, fencing_suspended),
    TEXT_AT(struct lease_holder, name),
    AT(struct lease_holder, FIELD_I64, mod_revision),
    END,
};

static const struct field sync_fields[] = {
    AT(struct sync_state, FIELD_BOOL, exists),      TEXT_AT(struct sync_state, leader),
    AT(struct sync_state, FIELD_NAMES, standbys),   AT(struct sync_state, FIELD_INT, quorum),
    AT(struct sync_state, FIELD_I64, mod_revision), END,
};

static const struct field dcs_fields[] = {
    AT(struct dcs_view, FIELD_BOOL, reachable),
    AT(struct dcs_view, FIELD_BOOL, loaded),
    AT(struct dcs_view, FIELD_BOOL, same_cluster),
    AT(struct dcs_view, FIELD_BOOL, recording),
    AT(struct dcs_view, FIELD_I64, age_ms),
    AT(struct dcs_view, FIELD_BOOL, leader_exists),
    TEXT_AT(struct dcs_view, leader),
    AT(struct dcs_view, FIELD_I64, leader_lease),
    AT(struct dcs_view, FIELD_I64, leader_create_revision),
    AT(struct dcs_view, FIELD_I64, leader_mod_revision),
    STRUCT_AT(struct dcs_view, holder, holder_fields),
    STRUCT_AT(struct dcs_view, sync, sync_fields),
    AT(struct dcs_view, FIELD_BOOL, initialize_exists),
    AT(struct dcs_view, FIELD_I64, initialize_create_revision),
    AT(struct dcs_view, FIELD_I64, initialize_lease),
    AT(struct dcs_view, FIELD_ID, initialize),
    AT(struct dcs_view, FIELD_BOOL, config_exists),
    AT(struct dcs_view, FIELD_I64, config_mod_revision),
    AT(struct dcs_view, FIELD_NAMES, failsafe),
    AT(struct dcs_view, FIELD_I64, failsafe_mod_revision),
    AT(struct dcs_view, FIELD_BOOL, failsafe_committed),
    AT(struct dcs_view, FIELD_I64, renewed_ttl_ms),
    AT(struct dcs_view, FIELD_I64, renewed_mod_revision),
    AT(struct dcs_view, FIELD_BOOL, self_paused),
    STRUCT_AT(struct dcs_view, failover, failover_fields),
    AT(struct dcs_view, FIELD_LSN, optime),
    STRUCT_AT(struct dcs_view, history_end, entry_fields),
    AT(struct dcs_view, FIELD_BOOL, confirmed_exists),
    STRUCT_AT(struct dcs_view, confirmed, timeline_fields),
    AT(struct dcs_view, FIELD_LSN, confirmed_lsn),
    TEXT_AT(struct dcs_view, with_data),
    KEYED_TEXT_AT("unsaid", struct dcs_view, unreported),
    LIST_AT(struct dcs_view, peers, n_peers, peer_fields),
    END,
};

static const struct field lease_fields[] = {
    AT(struct lease, FIELD_I64, id),
    AT(struct lease, FIELD_I64, ttl_ms),
    AT(struct lease, FIELD_BOOL, owns_key),
    AT(struct lease, FIELD_I64, create_revision),
    AT(struct lease, FIELD_I64, mod_revision),
    AT(struct lease, FIELD_BOOL, held_once),
    AT(struct lease, FIELD_MONO, held_until),
    AT(struct lease, FIELD_I64, held_ms),
    KEYED_AT("promised_until", struct lease, FIELD_MONO, failsafe_until),
    AT(struct lease, FIELD_BOOL, keyless),
    KEYED_AT("lifted", struct lease, FIELD_BOOL, fencing_suspended),
    KEYED_AT("tried", struct lease, FIELD_I64, acquire_attempt_id),
    AT(struct lease, FIELD_BOOL, inherited),
    END,
};

static const struct field policy_fields[] = {
    AT(struct policy, FIELD_I64, ttl_ms),
    AT(struct policy, FIELD_BOOL, cpu_limited),
    AT(struct policy, FIELD_BOOL, sync_on),
    AT(struct policy, FIELD_BOOL, sync_quorum),
    AT(struct policy, FIELD_BOOL, sync_strict),
    AT(struct policy, FIELD_INT, sync_count),
    AT(struct policy, FIELD_I64, max_lag_on_failover),
    AT(struct policy, FIELD_I64, max_lag_on_syncnode),
    AT(struct policy, FIELD_BOOL, remote_apply),
    AT(struct policy, FIELD_BOOL, pause),
    AT(struct policy, FIELD_BOOL, failsafe),
    AT(struct policy, FIELD_BOOL, use_rewind),
    AT(struct policy, FIELD_BOOL, clone_on_divergence),
    AT(struct policy, FIELD_BOOL, clone_on_rewind_failure),
    AT(struct policy, FIELD_BOOL, auto_reclone),
    AT(struct policy, FIELD_I64, primary_start_timeout_ms),
    AT(struct policy, FIELD_I64, primary_stop_timeout_ms),
    AT(struct policy, FIELD_I64, stall_timeout_ms),
    AT(struct policy, FIELD_BOOL, pre_promote),
    AT(struct policy, FIELD_BOOL, before_stop),
    AT(struct policy, FIELD_I64, pooler_pause_ms),
    AT(struct policy, FIELD_BOOL, standby_cluster),
    AT(struct policy, FIELD_BOOL, remote_streams),
    AT(struct policy, FIELD_BOOL, remote_archive),
    AT(struct policy, FIELD_BOOL, promoting),
    AT(struct policy, FIELD_BOOL, may_bootstrap),
    AT(struct policy, FIELD_BOOL, clone_without_leader),
    END,
};

static const struct field poolers_fields[] = {
    AT(struct poolers_view, FIELD_UNSIGNED, registered),
    AT(struct poolers_view, FIELD_I64, paused),
    END,
};

static const struct field remote_fields[] = {
    AT(struct remote_view, FIELD_ID, system_id),
    STRUCT_AT(struct remote_view, timeline, timeline_fields),
    END,
};

static const char *const remote_answers[] = { [REMOTE_UNASKED] = "unasked",
                                              [REMOTE_UNREACHABLE] = "unreachable",
                                              [REMOTE_IS_STANDBY] = "standby",
                                              [REMOTE_REFUSES] = "refuses",
                                              [REMOTE_IS_PRIMARY] = "primary" };
static const char *const archive_verdicts[] = {
    [ARCHIVE_UNCHECKED] = "unchecked", [ARCHIVE_HAS_MORE] = "more",     [ARCHIVE_HAS_GAP] = "gap",
    [ARCHIVE_FAILS] = "fails",         [ARCHIVE_UNPROVEN] = "unproven", [ARCHIVE_ENDS] = "ends"
};

static const struct field drain_fields[] = {
    ENUM_AT(struct drain_view, remote, remote_answers),
    AT(struct drain_view, FIELD_LSN, remote_end),
    ENUM_AT(struct drain_view, archive, archive_verdicts),
    AT(struct drain_view, FIELD_I64, idle_ms),
    AT(struct drain_view, FIELD_I64, stalled_ms),
    END,
};

static const struct field promotion_fields[] = {
    AT(struct promotion_memory, FIELD_I64, cleared_for),
    AT(struct promotion_memory, FIELD_BOOL, complete),
    AT(struct promotion_memory, FIELD_BOOL, outside_sync),
    AT(struct promotion_memory, FIELD_BOOL, no_handover),
    END,
};

static const struct field requests_fields[] = {
    AT(struct admin_requests, FIELD_BOOL, restart),
    AT(struct admin_requests, FIELD_I64, start_timeout_ms),
    AT(struct admin_requests, FIELD_BOOL, reload),
    AT(struct admin_requests, FIELD_BOOL, reinit),
    AT(struct admin_requests, FIELD_BOOL, from_leader),
    AT(struct admin_requests, FIELD_BOOL, accept_loss),
    AT(struct admin_requests, FIELD_BOOL, claim),
    END,
};

static const struct field backoff_fields[] = {
    TEXT_AT(struct sync_backoff, name),
    AT(struct sync_backoff, FIELD_UNSIGNED, times),
    AT(struct sync_backoff, FIELD_LSN, goal),
    AT(struct sync_backoff, FIELD_MONO, retry_at),
    END,
};

static const struct field cascade_fields[] = {
    AT(struct cascade_memory, FIELD_MONO, grace_until),
    AT(struct cascade_memory, FIELD_MONO, detour_until),
    END,
};

static const struct field pause_fields[] = {
    AT(struct pause_memory, FIELD_BOOL, exposed),
    AT(struct pause_memory, FIELD_BOOL, checked),
    AT(struct pause_memory, FIELD_BOOL, leaderless),
    AT(struct pause_memory, FIELD_BOOL, stays_down),
    AT(struct pause_memory, FIELD_BOOL, reclaims),
    AT(struct pause_memory, FIELD_MONO, restart_until),
    END,
};

static const struct field replay_fields[] = {
    ENUM_AT(struct replay_memory, stall, replay_stalls),
    AT(struct replay_memory, FIELD_LSN, stalled_at),
    AT(struct replay_memory, FIELD_BOOL, left_behind),
    AT(struct replay_memory, FIELD_LSN, seen),
    AT(struct replay_memory, FIELD_MONO, since),
    AT(struct replay_memory, FIELD_BOOL, has_record),
    AT(struct replay_memory, FIELD_BOOL, overdue),
    AT(struct replay_memory, FIELD_I64, renewal),
    AT(struct replay_memory, FIELD_LSN, optime),
    END,
};

static const struct field memory_fields[] = {
    STRUCT_AT(struct memory, replay, replay_fields),
    AT(struct memory, FIELD_UNSIGNED, rewinds),
    STRUCT_AT(struct memory, pause, pause_fields),
    STRUCT_AT(struct memory, promotion, promotion_fields),
    STRUCT_AT(struct memory, cascade, cascade_fields),
    AT(struct memory, FIELD_BOOL, rewind_failed),
    AT(struct memory, FIELD_BOOL, rewind_checked),
    AT(struct memory, FIELD_BOOL, clone_unproven),
    AT(struct memory, FIELD_BOOL, handed_over),
    AT(struct memory, FIELD_MONO, started_at),
    KEYED_AT("promised_until", struct memory, FIELD_MONO, failsafe_ack_until),
    KEYED_TEXT_AT("promised_to", struct memory, failsafe_ack_to),
    AT(struct memory, FIELD_MONO, promoted_at),
    AT(struct memory, FIELD_MONO, wal_searched_at),
    AT(struct memory, FIELD_MONO, pre_promote_failed_at),
    KEYED_AT("grow_failed_at", struct memory, FIELD_MONO, sync_add_failed_at),
    KEYED_LIST_AT("late", struct memory, backoffs, n_backoffs, backoff_fields),
    LIST_AT(struct memory, failed, n_failed, backoff_fields),
    END,
};

const struct field view_fields[] = {
    AT(struct view, FIELD_MONO, now),
    KEYED_AT("clear_head", struct view, FIELD_BOOL, no_time_jump),
    TEXT_AT(struct view, self),
    STRUCT_AT(struct view, tags, tags_fields),
    AT(struct view, FIELD_BOOL, accept_restored),
    STRUCT_AT(struct view, pg, pg_fields),
    STRUCT_AT(struct view, guard, guard_fields),
    STRUCT_AT(struct view, lease, lease_fields),
    KEYED_STRUCT_AT("store", struct view, dcs, dcs_fields),
    STRUCT_AT(struct view, poolers, poolers_fields),
    STRUCT_AT(struct view, remote, remote_fields),
    STRUCT_AT(struct view, drain, drain_fields),
    STRUCT_AT(struct view, policy, policy_fields),
    KEYED_STRUCT_AT("orders", struct view, requests, requests_fields),
    STRUCT_AT(struct view, memory, memory_fields),
    END,
};
