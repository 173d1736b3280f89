#pragma once
/*
 * The input of decide(): one observation of the member and the cluster, taken at `now`. It is plain
 * data, without pointers to live objects or access to a clock. Unless noted otherwise, the
 * positions of other members are the last ones read from etcd. base/fields.h explains the lists
 * of fields.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/fields.h"
#include "base/instant.h"
#include "base/limits.h"
#include "cluster/lease.h"
#include "cluster/replay_time.h"
#include "cluster/site.h"
#include "cluster/tags.h"
#include "sidecar/core/view/view_dcs.h"
#include "sidecar/core/view/view_drain.h"
#include "sidecar/core/view/view_pg.h"
#include "sidecar/core/view/view_upgrade.h"

#define GUARD_VIEW_FIELDS(FIELD, TEXT, LIST)                                                       \
    FIELD(bool, connected)                                                                         \
    FIELD(bool, dead) /* the guard process has died, so the sidecar must kill its process tree */  \
    /* A PostgreSQL process runs or may run; false only once the guard reports none (G1). */       \
    FIELD(bool, tree_alive)                                                                        \
    /* all of those processes are exiting and cannot run code any more (G1) */                     \
    FIELD(bool, exiting)                                                                           \
    /* not connected: the guard and all its processes exited with their container */               \
    FIELD(bool, gone)                                                                              \
    FIELD(bool, has_deadline)                                                                      \
    FIELD(struct mono, deadline)                                                                   \
    /* the deadline is suspended until the sidecar sets a new one (L8) */                          \
    FIELD(bool, fencing_suspended)                                                                 \
    /* with create_revision, identifies the leader key that the guard runs under (L7); 0: none */  \
    FIELD(int64_t, lease_id)                                                                       \
    FIELD(int64_t, create_revision)                                                                \
    /* it enforces a short deadline, and no watchdog is armed, which would not (N2) */             \
    FIELD(bool, can_halt)                                                                          \
    FIELD(int64_t, halt_revision) /* of the short lease whose deadline it has; 0: none */          \
    FIELD(bool, halted)           /* that deadline has passed */                                   \
    FIELD(bool, stop_requested)   /* G2, or SIGTERM to a sidecar that started its own guards */    \
    FIELD(struct mono, stop_by)   /* the guard then stops PostgreSQL by itself; 0: not known */    \
    FIELD(bool, log_blocked)      /* nothing reads PostgreSQL's output */                          \
    FIELD(int64_t, log_lines_dropped)                                                              \
    FIELD(bool, watchdog_failed)  /* the watchdog is required and does not work (G4) */            \
    FIELD(bool, watchdog_unarmed) /* the watchdog is required and is not armed now (G4) */
struct guard_view {
    STRUCT_MEMBERS(GUARD_VIEW_FIELDS)
};

/* The settings that decisions depend on. */
#define POLICY_FIELDS(FIELD, TEXT, LIST)                                                               \
    FIELD(int64_t, ttl_ms)                                                                             \
    FIELD(int64_t, short_lease_ms) /* 0: off */                                                        \
    FIELD(bool, cpu_limited)                                                                           \
    FIELD(bool, sync_on)     /* synchronous_mode: on or quorum */                                      \
    FIELD(bool, sync_quorum) /* synchronous_mode: quorum */                                            \
    FIELD(bool, sync_strict)                                                                           \
    FIELD(int, sync_count) /* synchronous_node_count */                                                \
    FIELD(enum cross_site, cross_site)                                                                 \
    FIELD(int64_t, max_lag_on_failover)                                                                \
    FIELD(bool, check_timeline)                                                                        \
    FIELD(int64_t, max_lag_on_syncnode) /* <= 0: off */                                                \
    FIELD(bool, remote_apply)           /* synchronous_commit is configured as remote_apply */         \
    FIELD(bool, pause)                                                                                 \
    FIELD(bool, any_stopped)                                                                           \
    FIELD(bool, stopped) /* stopped_members names this member */                                       \
    FIELD(bool, failsafe)                                                                              \
    FIELD(bool, bootstrap_by_command) /* the user's command creates the first data directory */        \
    FIELD(bool, use_rewind)                                                                            \
    FIELD(bool, clone_on_divergence) /* remove_data_directory_on_diverged_timelines */                 \
    FIELD(bool, clone_on_rewind_failure)                                                               \
    FIELD(bool, auto_reclone) /* otherwise, move unusable data aside and clone */                      \
    FIELD(int64_t, primary_start_timeout_ms)                                                           \
    FIELD(int64_t, primary_stop_timeout_ms) /* 0: not set */                                           \
    /* primary_stall_timeout; 0: a stalled leader is not replaced */                                   \
    FIELD(int64_t, stall_timeout_ms)                                                                   \
    FIELD(bool, pre_promote)        /* the script is configured */                                     \
    FIELD(bool, callbacks)          /* one is configured for a start, a stop or a new role */          \
    FIELD(bool, before_stop)        /* the script is configured */                                     \
    FIELD(int64_t, pooler_pause_ms) /* 0: this member accepts no poolers */                            \
    FIELD(bool, standby_cluster)    /* set in /config; rules use core/view/cluster_kind.h */           \
    FIELD(bool, remote_streams)     /* standby_cluster has a host to stream from */                    \
    FIELD(bool, remote_archive)     /* standby_cluster has a restore_command */                        \
    FIELD(bool, remote_restores)    /* standby_cluster has a replica method with no_leader */          \
    /* This member's file defines none of standby_cluster's replica methods. */                        \
    FIELD(bool, remote_methods_unknown)                                                                \
    /* standby_cluster was removed, and applies only until the promotion (core/remote/promotion.h). */ \
    FIELD(bool, promoting)                                                                             \
    FIELD(bool, may_bootstrap) /* the configuration has a bootstrap section, or default initdb */      \
    FIELD(bool, clone_without_leader) /* a replica method has no_leader */
struct policy {
    STRUCT_MEMBERS(POLICY_FIELDS)
};

/* The response of a standby cluster's remote primary; all zero if there is none. */
#define REMOTE_VIEW_FIELDS(FIELD, TEXT, LIST)                                                          \
    FIELD(uint64_t, system_id)                                                                         \
    FIELD(struct timeline, timeline)                                                                   \
    /* Its WAL on this member's timeline number is not this member's. A standby can state that too. */ \
    FIELD(bool, foreign)                                                                               \
    FIELD(bool, awaited) /* see remote_is_awaited_after_demotion() */
struct remote_view {
    STRUCT_MEMBERS(REMOTE_VIEW_FIELDS)
};

/* What a standby cluster's archive has shown (core/remote/archive_survey.h). */
#define ARCHIVE_VIEW_FIELDS(FIELD, TEXT, LIST)                                                     \
    /* the newest history that is later than this member's and not dismissed; tli 0: none */       \
    FIELD(struct timeline, timeline)                                                               \
    FIELD(bool, restored)     /* a restore in place has begun it */                                \
    FIELD(uint32_t, newest)   /* the highest number in use there, dismissed or not */              \
    FIELD(uint32_t, gap)      /* a number below that timeline without a history file; 0: none */   \
    FIELD(bool, stands_still) /* replay has not advanced for most of a minute */                   \
    /* recovery has read a history that is now dismissed, and may aim at it until a restart */     \
    FIELD(bool, misled)                                                                            \
    FIELD(uint32_t,                                                                                \
          aim) /* recovery may aim at this timeline, which has not begun here; 0: none */          \
    FIELD(struct branch_mark, finding) /* to be added to pgvigil/branches; tli 0: none */
struct archive_view {
    STRUCT_MEMBERS(ARCHIVE_VIEW_FIELDS)
};

#define POOLERS_VIEW_FIELDS(FIELD, TEXT, LIST)                                                     \
    FIELD(unsigned, registered)                                                                    \
    FIELD(int64_t, paused) /* ID of the pause that all poolers have acknowledged; 0: none */
struct poolers_view {
    STRUCT_MEMBERS(POOLERS_VIEW_FIELDS)
};

/* Requests that an administrator made through the REST API. Each is kept until it is done. */
#define ADMIN_REQUESTS_FIELDS(FIELD, TEXT, LIST)                                                   \
    FIELD(bool, restart) /* also starts PostgreSQL if it is down */                                \
    /* Time allowed for that start before a failover; 0: use primary_start_timeout. */             \
    FIELD(int64_t, start_timeout_ms)                                                               \
    FIELD(bool, reload)                                                                            \
    FIELD(bool, reinit)                                                                            \
    FIELD(bool, from_leader) /* the reinit ignores members tagged clonefrom */                     \
    FIELD(bool, from_remote) /* the reinit was requested to copy a standby cluster's remote */     \
    FIELD(bool, reinit_keeps_data) /* it was requested for a timeline conflict */                  \
    FIELD(bool, reinit_trusted)    /* etcd was trusted when the reinit was requested (S6) */       \
    /* the leader key's revision, if the reinit was requested during search_stuck (H2); else 0 */  \
    FIELD(int64_t, reinit_unsearched)                                                              \
    FIELD(bool, reinit_emptied) /* the data that it was meant to replace is gone */                \
    TEXT(reinit_canceled, 128)  /* why the last reinit was dropped; "": it was not */              \
    FIELD(bool, accept_loss)    /* promote this member without waiting for further WAL */          \
    /* "pgvigilctl accept" was run on an empty etcd: initialize it from this member's data. */     \
    FIELD(bool, claim)
struct admin_requests {
    STRUCT_MEMBERS(ADMIN_REQUESTS_FIELDS)
};

/*
 * Retry backoff for a standby that did not confirm WAL in time while it was joining /sync, or that
 * failed as a member of /sync. Commits wait during each attempt to add it.
 */
#define SYNC_BACKOFF_FIELDS(FIELD, TEXT, LIST)                                                     \
    TEXT(name, LIMIT_NAME)                                                                         \
    FIELD(unsigned, times)       /* consecutive failures */                                        \
    FIELD(lsn_t, goal)           /* retry at once when the standby has flushed this position */    \
    FIELD(struct mono, retry_at) /* otherwise retry no earlier than this */
struct sync_backoff {
    STRUCT_MEMBERS(SYNC_BACKOFF_FIELDS)
};

/* State of cascading replication from the member named by `replicatefrom` (core/rejoin/cascade.h). */
#define CASCADE_MEMORY_FIELDS(FIELD, TEXT, LIST)                                                   \
    /* Keep streaming from that member until this time, even if it receives no WAL itself. */      \
    FIELD(struct mono, grace_until)                                                                \
    /* The replicatefrom member did not supply WAL; follow the leader until this time. */          \
    FIELD(struct mono, detour_until)
struct cascade_memory {
    STRUCT_MEMBERS(CASCADE_MEMORY_FIELDS)
};

/* State of manual operations while the cluster is paused (core/operations/pause.h). */
#define PAUSE_MEMORY_FIELDS(FIELD, TEXT, LIST)                                                     \
    /* PostgreSQL was not up during a pause, so an unmanaged server may be running */              \
    FIELD(bool, exposed)                                                                           \
    /* An unmanaged server was stopped or ruled out at a time when no new one could start. */      \
    FIELD(bool, checked)                                                                           \
    FIELD(bool, leaderless) /* no member has held the leader key since the cluster was paused */   \
    FIELD(bool, stays_down) /* the key was released for a server that was already down */          \
    /* the last leader was asked to restart, and may acquire the key in pause */                   \
    FIELD(bool, reclaims)                                                                          \
    /* An unmanaged primary is not replaced by a standby before this time. */                      \
    FIELD(struct mono, restart_until)
struct pause_memory {
    STRUCT_MEMBERS(PAUSE_MEMORY_FIELDS)
};

enum replay_stall {
    REPLAY_STALL_NONE,
    REPLAY_STALL_HELD,   /* paused, or blocked by a query; a promotion would resume it */
    REPLAY_STALL_HUNG,   /* the next record has arrived but is not replayed */
    REPLAY_STALL_NO_WAL, /* the next record does not arrive although the leader is alive */
    REPLAY_STALL_DIVERGED,
};

/* Tracks the progress of WAL replay (core/health/replay_stall.h). */
#define REPLAY_MEMORY_FIELDS(FIELD, TEXT, LIST)                                                    \
    FIELD(enum replay_stall, stall)                                                                \
    FIELD(lsn_t, stalled_at)                                                                       \
    FIELD(bool, left_behind) /* REPLAY_STALL_NO_WAL, although WAL is available to replay */        \
    FIELD(bool, disputed)    /* REPLAY_STALL_DIVERGED from an unconfirmed standby leader */        \
    FIELD(lsn_t, seen)       /* the last observed replay position */                               \
    FIELD(struct mono, since)                                                                      \
    FIELD(bool, has_record) /* a complete record follows the replay position */                    \
    /* WAL is overdue; `renewal` and `optime` hold the leader's progress at that moment. */        \
    FIELD(bool, overdue)                                                                           \
    FIELD(int64_t, renewal)                                                                        \
    FIELD(lsn_t, optime)
struct replay_memory {
    STRUCT_MEMBERS(REPLAY_MEMORY_FIELDS)
};

/* When a successor asks for the other standbys' positions (core/election/catch_up.h). */
#define CATCH_UP_MEMORY_FIELDS(FIELD, TEXT, LIST)                                                  \
    FIELD(int64_t, renewal) /* the revision of the leader's last renewal */                        \
    FIELD(struct mono, renewed_at)                                                                 \
    FIELD(struct mono, vacant_since) /* the leader key can be acquired; 0: it cannot */
struct catch_up_memory {
    STRUCT_MEMBERS(CATCH_UP_MEMORY_FIELDS)
};

enum replay_wait_stage {
    REPLAY_WAIT_NONE,
    REPLAY_WAIT_RUNNING,
    REPLAY_WAIT_GIVEN_UP, /* replay does not catch up, so a switchover may be refused */
    REPLAY_WAIT_PASSED,
};

/* A handover's wait for its successor's replay (core/plan/await_replay.h). */
#define REPLAY_WAIT_MEMORY_FIELDS(FIELD, TEXT, LIST)                                               \
    FIELD(enum replay_wait_stage, stage)                                                           \
    FIELD(struct mono, since)                                                                      \
    FIELD(int64_t, request_revision) /* of /failover; 0 for a stop */
struct replay_wait_memory {
    STRUCT_MEMBERS(REPLAY_WAIT_MEMORY_FIELDS)
};

/* The last short lease that this standby has granted (core/lease/short_grant.h). */
#define SHORT_GRANT_FIELDS(FIELD, TEXT, LIST)                                                      \
    FIELD(int64_t, generation)        /* how often a grant was forgotten */                        \
    FIELD(int64_t, revision)          /* of the holder record; 0: none was granted */              \
    FIELD(int64_t, lease_id)          /* in that record */                                         \
    FIELD(int64_t, length_ms)         /* the longest that was granted */                           \
    FIELD(struct mono, began_at)      /* when its first request arrived */                         \
    FIELD(struct mono, heard_at)      /* when the last granted request arrived */                  \
    TEXT(address, LIMIT_NAME)         /* from which it came */                                     \
    FIELD(bool, returned)             /* the leader has returned it, so it is never released */    \
    FIELD(bool, closed)               /* it is never granted again, so it may be released */       \
    FIELD(struct mono, silent_since)  /* the first of the probes that went unanswered; 0: none */  \
    FIELD(unsigned, probes_at_reload) /* their number once etcd was read again; 0: not yet */
struct short_grant {
    STRUCT_MEMBERS(SHORT_GRANT_FIELDS)
};

/* State that this process keeps between cycles, mostly the results of its own actions. */
#define MEMORY_FIELDS(FIELD, TEXT, LIST)                                                           \
    FIELD(struct replay_memory, replay)                                                            \
    FIELD(struct replay_wait_memory, replay_wait)                                                  \
    FIELD(unsigned, rewinds) /* rewinds since the leader changed or this member last streamed */   \
    FIELD(struct pause_memory, pause)                                                              \
    FIELD(struct promotion_memory, promotion)                                                      \
    FIELD(struct upgrade_memory, upgrade)                                                          \
    FIELD(struct cascade_memory, cascade)                                                          \
    FIELD(struct catch_up_memory, catch_up)                                                        \
    FIELD(struct short_grant, grant)                                                               \
    FIELD(struct mono, halted_at)  /* the guard last reported a halt in this term (N2) */          \
    FIELD(bool, awaits_search)     /* a plan waits for the leader's search for damage (H2) */      \
    FIELD(bool, search_stuck)      /* and that search does not advance */                          \
    FIELD(unsigned, rewind_errors) /* consecutive errors of pg_rewind */                           \
    FIELD(bool, rewind_failed)     /* pg_rewind has failed since the leader changed */             \
    /* pg_rewind succeeded or found nothing to do, with the current leader */                      \
    FIELD(bool, rewind_checked)                                                                    \
    /* the verdict on a held server before its start, and the fork that it was for */              \
    FIELD(enum admission, admission)                                                               \
    FIELD(lsn_t, admission_fork)                                                                   \
    FIELD(bool, record_past_fork) /* the search before this start has found one */                 \
    /* where a search has found one at a history that was then rejected, until the server opens */ \
    FIELD(lsn_t, record_at)                                                                        \
    FIELD(bool, clone_unproven)        /* this member was cloned and has not streamed since */     \
    FIELD(unsigned, clones)            /* since replay last advanced on a stream */                \
    FIELD(struct mono, disputes_since) /* see struct decision; 0: it does not */                   \
    FIELD(lsn_t, streams_from)         /* the replay position when the stream was first seen */    \
    FIELD(bool, handed_over)           /* the guard was told that the requested stop may go on */  \
    FIELD(struct mono, started_at)     /* start time of this process */                            \
    /* after a failsafe acknowledgement, do not acquire the leader key until then (L6) */          \
    FIELD(struct mono, failsafe_ack_until)                                                         \
    TEXT(failsafe_ack_to, LIMIT_NAME)                                                              \
    /* V2, until the next start. True: the archive has no later WAL. False: it has, or the */      \
    /* start as primary has failed. */                                                             \
    FIELD(enum fact, may_resume)                                                                   \
    FIELD(uint32_t, restarted_for) /* the timeline whose one restart has begun; 0: none */         \
    FIELD(bool, owes_start) /* this process has stopped the standby in order to start it again */  \
    FIELD(bool, archive_asked) /* for its later histories, since the server last ran */            \
    /* since when a peer has been starting while this standby races; 0: none is */                 \
    FIELD(struct mono, rival_starts_since)                                                         \
    FIELD(struct mono, dcs_away_at) /* etcd was last unreachable; 0: never */                      \
    /* V3: a primary has written to etcd since this process first read it, at that revision */     \
    FIELD(bool, saw_primary)                                                                       \
    FIELD(int64_t, primary_revision)                                                               \
    TEXT(former_stall, MEMBER_STALL_MAX) /* the cause of the last stall of another leader (H1) */  \
    FIELD(struct mono, former_stall_at)  /* when it was last reported */                           \
    FIELD(struct mono, own_stall_at)     /* this member last was a stalled leader; 0: never */     \
    FIELD(bool, stalled_in_turn)         /* the other leader's stall came soon after that */       \
    FIELD(struct mono, no_primary_since) /* 0: the cluster has a primary */                        \
    FIELD(struct mono, promoted_at)      /* this member's last promotion; 0: none */               \
    TEXT(rewinder, LIMIT_NAME)           /* the former primary, while it may need a rewind (W2) */ \
    FIELD(struct mono, wal_searched_at)  /* the end of the last ACT_READ_WAL; 0: none */           \
    FIELD(struct mono, pre_promote_failed_at) /* 0: never */                                       \
    FIELD(struct mono, failed_to_lead_at)     /* V5; 0: never */                                   \
    /* when adding a synchronous standby last failed */                                            \
    FIELD(struct mono, sync_add_failed_at)                                                         \
    LIST(struct sync_backoff, backoffs, LIMIT_MEMBERS, n_backoffs)                                 \
    /* standbys that failed in /sync, and replace no other until retry_at */                       \
    LIST(struct sync_backoff, failed, LIMIT_MEMBERS, n_failed)
struct memory {
    STRUCT_MEMBERS(MEMORY_FIELDS)
};

/* Why an empty cluster may not be meant to stay empty. The values are stored in etcd. */
enum { ORIGIN_SOURCE = 1, ORIGIN_HAD_DATA = 2, ORIGIN_UNREAD = 4 };

#define VIEW_FIELDS(FIELD, TEXT, LIST)                                                             \
    FIELD(struct mono, now)                                                                        \
    FIELD(bool, no_time_jump) /* the event loop ran on time and no clock jumped */                 \
    TEXT(self, LIMIT_NAME)                                                                         \
    TEXT(site, LIMIT_NAME) /* "": none */                                                          \
    FIELD(struct tags, tags)                                                                       \
    FIELD(bool, accept_restored) /* an administrator accepted a replaced or restored etcd (S6) */  \
    FIELD(uint32_t, origin)      /* the ORIGIN_ facts that bar a bootstrap */                      \
    FIELD(struct pg_view, pg)                                                                      \
    FIELD(struct guard_view, guard)                                                                \
    FIELD(struct lease, lease)                                                                     \
    FIELD(struct dcs_view, dcs)                                                                    \
    FIELD(struct poolers_view, poolers)                                                            \
    FIELD(struct remote_view, remote)                                                              \
    FIELD(struct archive_view, archive)                                                            \
    FIELD(struct drain_view, drain)                                                                \
    FIELD(struct upgrade_view, upgrade)                                                            \
    FIELD(struct policy, policy)                                                                   \
    FIELD(struct admin_requests, requests)                                                         \
    FIELD(struct memory, memory)
struct view {
    STRUCT_MEMBERS(VIEW_FIELDS)
};

/* Discards the state that applies only to the previous leader. */
void memory_forget_leader(struct memory *memory);

/* This process owns the leader key, and its lease is valid now. */
bool view_holds_lease(const struct view *view);
/* This process owns the leader key, or has lost it while no other member may acquire it (L6, L8). */
bool view_is_in_term(const struct view *view);
bool view_is_primary(const struct view *view); /* PostgreSQL may accept writes */
/* The server is a standby that gives no session, but whose WAL is known from its files (V1). */
bool view_standby_is_closed(const struct view *view);
/* The server is a running standby whose WAL is known, with or without a session. */
bool view_standby_is_running(const struct view *view);
/* The server is a standby, and this cluster's leader must be a primary. */
bool view_needs_promotion(const struct view *view);
/* The leader key exists in etcd, and this process owns it. */
bool view_self_leads(const struct view *view);
/* The leader key exists and names another member. */
bool view_other_leads(const struct view *view);
/* Processes remain, but none can ever commit again: all are exiting, or the shutdown checkpoint is
 * written (G1). That is enough to release the key, and not enough to touch the data directory. */
bool view_cannot_commit(const struct view *view);
/* A server that is not the guard's child runs on this data directory (L8). */
bool view_has_unmanaged_server(const struct view *view);
/* The guard has halted a server that could otherwise commit (N2). */
bool view_is_halted(const struct view *view);
/*
 * A /failover request exists and is due. As in Patroni, a scheduled request is not carried out
 * while the cluster is paused.
 */
bool view_failover_due(const struct view *view);
/*
 * This primary's leader key is gone, but no other member may acquire it. Either every member of
 * /failsafe has acknowledged this primary (L6), or fencing is suspended and the holder record
 * belongs to that suspension (L8).
 */
bool view_may_reacquire_key(const struct view *view);
const struct peer *view_peer(const struct view *view, const char *name); /* NULL when unknown */
/* Another member holds the leader key and runs as primary or standby leader. */
bool view_leader_is_primary(const struct view *view);
/* A Patroni member runs as primary, and the last pgvigil leader's records are still in etcd. */
bool view_has_stale_leader_records(const struct view *view);
/*
 * Returns the member to take a base backup from. Members tagged `clonefrom` that stream on the
 * leader's timeline are preferred: the one named by `replicatefrom`, or else the most advanced. If
 * there is none, the source is the leader.
 */
const char *view_clone_source(const struct view *view);
const struct walsender *view_walsender(const struct view *view, const char *name);
/* etcd does not match the state file, or that file cannot be read (S6). This member must not lead
 * until an administrator has accepted the etcd cluster. */
bool view_distrusts_dcs(const struct view *view);
/* The position that another history must contain for this member to follow it. */
lsn_t view_position_to_contain(const struct view *view);
/* The local timeline history contains the confirmed position, and local WAL reaches it (S7). */
bool view_has_confirmed_wal(const struct view *view);
/* By a shutdown of the member, or by "pgvigilctl stop". */
bool view_is_told_to_stop(const struct view *view);
/* pg_resetwal imitates a shutdown beyond all WAL, but another copy has the commits that it lost.
 * A server that is adopted with wal_level=minimal looks the same, but has published no position. */
bool view_wal_was_reset_beside_peer(const struct view *view);
/*
 * The local history contains the confirmed position, but the last checkpoint of this stopped
 * primary lies before it. The WAL after the checkpoint has not been read yet, and may reach the
 * position.
 */
bool view_may_have_confirmed_wal(const struct view *view);
/* pre_promote failed within the last ttl. Meanwhile the leader key is left to the other
 * candidates. */
bool view_pre_promote_failed(const struct view *view);
/*
 * This member was just promoted. Work that is not urgent must not compete with the first commits
 * for the disk.
 */
bool view_just_promoted(const struct view *view);
/* Milliseconds until view_just_promoted() turns false; 0 if it is false already. */
int64_t view_just_promoted_left_ms(const struct view *view);
/* The peer's server accepts sessions, or is a standby that has published its WAL without (V1). */
bool view_peer_is_running(const struct peer *peer);
/* Is the peer a running, eligible standby that is in /sync or, without /sync, has little lag? */
bool view_peer_can_take_over(const struct view *view, const struct peer *peer);
const struct peer *view_ready_successor(const struct view *view);
/* A restart in place would start this stopped leader's data as a standby. */
bool view_restarts_as_standby(const struct view *view);
/* Replay waits for a delay, an administrator or a query. */
bool view_replay_is_held_up(const struct view *view);
/* Makes a position on timeline `tli` comparable with the leader's: WAL past that timeline's end in
 * /history does not count. */
lsn_t view_position_in_history(const struct view *view, uint32_t tli, lsn_t position);
lsn_t view_own_position_in_history(const struct view *view);

/* Copies a member name into a field of a decision. */
void copy_member_name(char to[LIMIT_NAME], const char *from);
