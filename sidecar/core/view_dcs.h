#pragma once
/* Part of the view (core/view.h): the cluster's keys in etcd, and the peers' responses. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "base/limits.h"
#include "cluster/lease.h"
#include "cluster/member.h"
#include "cluster/sync_state.h"
#include "cluster/timeline.h"

/*
 * S9: a voter has confirmed nothing beyond `position`, and will not in the race that `revision`
 * identifies.
 */
struct vote {
    int64_t revision;
    lsn_t position; /* LSN_NONE: no vote */
};
/* Value of vote.revision for Patroni, which reports only a position. */
enum { VOTE_OF_PATRONI = -1 };

/* Another member of the cluster. */
struct peer {
    struct member member;     /* from its member key */
    bool has_key;             /* its member key exists, so its lease is alive */
    int64_t data_id_revision; /* mod_revision of pgvigil/data/<name> (S2); 0: none */
    /* On the primary: when its WAL sender disappeared; MONO_NEVER while there is one. */
    struct mono walsender_gone;
    /* On the primary: the last time that it advanced, was caught up, or no commit waited. */
    struct mono progress_at;
    /* On the primary: it has not replayed a remote_apply commit that waited for it. */
    bool replay_owed;

    bool asked;    /* its REST API was queried for this leader race */
    bool answered; /* it responded, so the fields below are current */
    bool in_recovery;
    lsn_t position;           /* max(received, replayed), or the primary's location */
    struct timeline timeline; /* the timeline ID, and the history entries if they are known */
    struct vote vote;
};

/* A switchover or failover request: the key /failover. */
struct failover_request {
    bool exists;
    char leader[LIMIT_NAME];    /* "" when not named */
    char candidate[LIMIT_NAME]; /* "" when not named */
    bool scheduled;
    bool due;   /* not scheduled, or its time has come */
    bool stale; /* its scheduled time was missed, so it must be cleared */
    int64_t mod_revision;
    int64_t age_ms;         /* time since this process first saw it */
    bool after_leader_loss; /* written after the leader key disappeared */
};

struct dcs_view {
    bool reachable;    /* a linearizable answer came within ttl/2 */
    bool loaded;       /* the keys below were read at least once */
    bool same_cluster; /* S6: etcd's cluster ID and the revision of /sync match the state file */
    /*
     * S6: etcd is trusted, but the newest revision of /sync is still being saved to the state file.
     */
    bool recording;
    int64_t age_ms; /* time since the last response to a watch or read */

    bool leader_exists;
    char leader[LIMIT_NAME];
    int64_t leader_lease;
    int64_t leader_create_revision;
    int64_t leader_mod_revision;

    struct lease_holder holder; /* pgvigil/release (L7) */
    struct sync_state sync;

    bool initialize_exists;
    int64_t initialize_create_revision;
    int64_t initialize_lease; /* 0: none */
    uint64_t initialize;      /* system identifier; 0 during a bootstrap */

    bool config_exists;
    int64_t config_mod_revision;

    struct names failsafe; /* L6: members in /failsafe; empty if the key is absent */
    int64_t failsafe_mod_revision;
    bool failsafe_committed; /* this process has no write of /failsafe with an unknown outcome */
    int64_t renewed_ttl_ms;  /* the ttl in the renewal record (L7); 0: no record */
    int64_t renewed_mod_revision; /* of the renewal record */
    bool self_paused;             /* this member's own key shows `pause` (L8) */

    struct failover_request failover;

    lsn_t optime; /* /status: the last flush position that the leader published */

    struct timeline_entry history_end; /* the last entry of /history; tli 0: none */

    bool confirmed_exists; /* S7 */
    struct timeline confirmed;
    lsn_t confirmed_lsn;

    /*
     * With managed etcd, from the reports of the configured members' sidecars: a member that has a
     * data directory, and a member that has not reported. "" if there is none.
     */
    char with_data[LIMIT_NAME];
    char unreported[LIMIT_NAME];

    size_t n_peers; /* all members except this one */
    struct peer peers[LIMIT_MEMBERS];
};
