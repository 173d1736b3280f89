#pragma once
/* Part of the view (core/view/view.h): the cluster's keys in etcd, and the peers' responses. */
#include <stddef.h>
#include <stdint.h>

#include "base/fields.h"
#include "base/instant.h"
#include "base/limits.h"
#include "cluster/branches.h"
#include "cluster/lease.h"
#include "cluster/member.h"
#include "cluster/sync_state.h"
#include "cluster/timeline.h"
#include "cluster/upgrade.h"
#include "sidecar/core/view/fact.h"

/* A quorum standby's final WAL position in a failover. It has confirmed nothing beyond `position`,
 * and will not during the leader race that `revision` identifies (S9). */
#define VOTE_FIELDS(FIELD, TEXT, LIST)                                                             \
    FIELD(int64_t, revision)                                                                       \
    FIELD(lsn_t, position) /* LSN_NONE: no vote */
struct vote {
    STRUCT_MEMBERS(VOTE_FIELDS)
};
/* Value of vote.revision for Patroni, which reports only a position. */
enum { VOTE_OF_PATRONI = -1 };

/* Another member of the cluster. */
#define PEER_FIELDS(FIELD, TEXT, LIST)                                                             \
    FIELD(struct member, member)     /* from its key, or only its last site */                     \
    FIELD(bool, has_key)             /* its member key exists, so its lease is alive */            \
    FIELD(int64_t, data_id_revision) /* mod_revision of pgvigil/data/<name> (S2); 0: none */       \
    /* On the primary: when its WAL sender disappeared; MONO_NEVER while there is one. */          \
    FIELD(struct mono, walsender_gone)                                                             \
    /* On the primary: the last time that it advanced, was caught up, or no commit waited. */      \
    FIELD(struct mono, progress_at)                                                                \
    /* Successive probes that its node has not answered (N4, N6). */                               \
    FIELD(unsigned, unanswered_probes)                                                             \
    /* On the primary: it has not replayed a remote_apply commit that waited for it. */            \
    FIELD(bool, replay_owed)                                                                       \
    /* On the primary: its replay has advanced during its current stream (S10). */                 \
    FIELD(bool, replays_stream)                                                                    \
    /* On the primary: since when another client has its name (S11); 0: none has. */               \
    FIELD(struct mono, stranger_since)                                                             \
    /* On the primary: its last progress, if it may lack what a restart has shown (S13). */        \
    FIELD(struct mono, lacks_shown_since) /* 0: it does not */                                     \
    /* --- the leader race --- */                                                                  \
    FIELD(bool, asked)    /* its REST API was queried for this leader race */                      \
    FIELD(bool, answered) /* it responded, so the fields below are current */                      \
    FIELD(bool, in_recovery)                                                                       \
    FIELD(bool, streaming)                                                                         \
    FIELD(lsn_t, position) /* max(received, replayed), or the primary's location */                \
    FIELD(lsn_t, replayed)                                                                         \
    FIELD(bool, awaits_wal) /* its replay has no complete record left */                           \
    /* the timeline ID, and the history entries if they are known */                               \
    FIELD(struct timeline, timeline)                                                               \
    FIELD(struct vote, vote)
struct peer {
    STRUCT_MEMBERS(PEER_FIELDS)
};

/* A switchover or failover request: the key /failover. */
#define FAILOVER_REQUEST_FIELDS(FIELD, TEXT, LIST)                                                 \
    FIELD(bool, exists)                                                                            \
    TEXT(leader, LIMIT_NAME)    /* "" when not named */                                            \
    TEXT(candidate, LIMIT_NAME) /* "" when not named */                                            \
    FIELD(bool, accepts_slot_loss)                                                                 \
    FIELD(bool, accepts_delay)                                                                     \
    FIELD(int64_t, scheduled_at_ms) /* wall-clock time; 0: not scheduled */                        \
    FIELD(bool, due)                /* not scheduled, or its time has come */                      \
    FIELD(bool, stale)              /* its scheduled time was missed, so it must be cleared */     \
    FIELD(int64_t, mod_revision)                                                                   \
    FIELD(int64_t, age_ms)         /* time since this process first saw it */                      \
    FIELD(bool, after_leader_loss) /* written after the leader key disappeared */
struct failover_request {
    STRUCT_MEMBERS(FAILOVER_REQUEST_FIELDS)
};

#define DCS_VIEW_FIELDS(FIELD, TEXT, LIST)                                                         \
    FIELD(bool, reachable) /* a linearizable answer came within ttl/2 */                           \
    FIELD(bool, loaded)    /* the keys below were read at least once */                            \
    /* etcd's cluster ID and the revision of /sync match the state file (S6) */                    \
    FIELD(bool, same_cluster)                                                                      \
    /* etcd is trusted, but the state file still lacks the newest revision of /sync (S6). */       \
    FIELD(bool, recording)                                                                         \
    FIELD(int64_t, age_ms) /* time since the last response to a watch or read */                   \
    FIELD(struct mono,                                                                             \
          read_at) /* a read that was sent then has shown that the keys are current */             \
    /* --- the keys --- */                                                                         \
    FIELD(bool, leader_exists)                                                                     \
    TEXT(leader, LIMIT_NAME)                                                                       \
    FIELD(int64_t, leader_lease)                                                                   \
    FIELD(int64_t, leader_create_revision)                                                         \
    FIELD(int64_t, leader_mod_revision)                                                            \
    FIELD(struct lease_holder, holder) /* the last leader and its lease: pgvigil/release (L7) */   \
    FIELD(struct sync_state, sync)                                                                 \
    FIELD(int64_t, initialize_create_revision)                                                     \
    FIELD(int64_t, initialize_lease) /* 0: none */                                                 \
    FIELD(uint64_t, initialize)      /* system identifier; 0 during a bootstrap */                 \
    FIELD(int64_t, config_mod_revision)                                                            \
    FIELD(struct names, failsafe) /* members in /failsafe; empty if the key is absent (L6) */      \
    FIELD(int64_t, failsafe_mod_revision)                                                          \
    /* this process has no write of /failsafe with an unknown outcome */                           \
    FIELD(bool, failsafe_committed)                                                                \
    FIELD(int64_t, renewed_ttl_ms)       /* the ttl in the renewal record (L7); 0: no record */    \
    FIELD(int64_t, renewed_mod_revision) /* of the key that the leader rewrites at each renewal */ \
    TEXT(self_api_url, LIMIT_URL)        /* in the key with this member's name */                  \
    FIELD(bool, self_paused)             /* this member's own key shows `pause` (L8) */            \
    FIELD(struct failover_request, failover)                                                       \
    FIELD(lsn_t, optime)         /* /status: the last flush position that the leader published */  \
    FIELD(enum fact, own_status) /* /status names this member as the primary that wrote it */      \
    FIELD(int64_t, status_revision)                                                                \
    FIELD(struct timeline_entry, history_end) /* the last entry of /history; tli 0: none */        \
    FIELD(struct timeline, history) /* all of /history, and the timeline that follows it */        \
    FIELD(uint32_t, timeline) /* pgvigil/timeline: the one that follows that entry; 0: absent */   \
    FIELD(uint32_t, reserved_timeline) /* pgvigil/reserved (V3); 0: absent */                      \
    TEXT(reserved_by, LIMIT_NAME)                                                                  \
    /* of the promotion that reserved it; unknown once a leader has written /status */             \
    FIELD(enum race_basis, reserved_basis)                                                         \
    FIELD(bool, confirmed_exists) /* pgvigil/confirmed exists (S7) */                              \
    FIELD(struct timeline, confirmed)                                                              \
    FIELD(lsn_t, confirmed_lsn)                                                                    \
    FIELD(struct branch_marks, branches)                                                           \
    FIELD(struct names,                                                                            \
          dismissed) /* members that a standby cluster's promotion does not wait for */            \
    FIELD(struct upgrade, upgrade)                                                                 \
    FIELD(int64_t, survey_revision) /* of pgvigil/upgrade-survey; 0: absent */                     \
    FIELD(int, survey_major)                                                                       \
    FIELD(struct restore_request, survey_restore)                                                  \
    TEXT(survey_member, LIMIT_NAME) /* the one that would run that restore */                      \
    /* --- the other members --- */                                                                \
    /* With managed etcd, from the reports of the configured members' sidecars: a member that */   \
    /* has a data directory, and a member that has not reported. "" if there is none. */           \
    TEXT(with_data, LIMIT_NAME)                                                                    \
    TEXT(unreported, LIMIT_NAME)                                                                   \
    LIST(struct peer, peers, LIMIT_MEMBERS, n_peers) /* all members except this one */
struct dcs_view {
    STRUCT_MEMBERS(DCS_VIEW_FIELDS)
};

static inline bool dcs_has_initialize(const struct dcs_view *dcs)
{
    return dcs->initialize_create_revision != 0;
}

static inline bool dcs_has_config(const struct dcs_view *dcs)
{
    return dcs->config_mod_revision != 0;
}
