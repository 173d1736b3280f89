#pragma once
/* Detects a replaced or restored etcd by comparing it with the cluster ID and /sync revision in the
 * state file (S6). A member does not try to acquire the leader key until the newest revision of
 * /sync is in that file. Part of core/machine.h. */
#include <stdint.h>

#include "sidecar/core/operations/accept.h"
#include "sidecar/core/view/view.h"

struct dcs_memory {
    bool exists;                  /* false: no file yet (first start, or a new volume) */
    uint64_t etcd_cluster_id;     /* from etcd's response header */
    int64_t sync_revision;        /* highest mod_revision at which /sync was seen */
    struct known_members members; /* the other members; empty in a file of an older version */
    /* Where replay has diverged or rejects its WAL, which only a leader shows (I4); or LSN_NONE. */
    lsn_t stalled_at;
    bool leaderless; /* no member has held the leader key since a pause (L8) */
};

struct dcs_identity {
    uint64_t cluster_id;
    /* The mod_revision of /sync or, if it is absent, the revision at which it was seen absent. */
    int64_t sync_revision;
};

struct record {
    bool read;
    bool broken;               /* the file cannot be read: no etcd is trusted */
    struct dcs_memory known;   /* the contents on disk */
    struct dcs_memory writing; /* the contents being written, while busy */
    bool busy;
    struct mono retry_at; /* after a failed write; 0: the last write succeeded */
};

/* Stores the contents of the state file. `file` is NULL if it could not be read. */
void state_record_loaded(struct record *record, const struct dcs_memory *file);
/* Gives a new sidecar the reasons not to lead that it could not find again without a leader.
 * It recalls no divergence as such, because that would also permit a repair. */
void state_record_recall_refusals(const struct record *record, struct view *view);
/* Compares etcd's cluster ID and /sync revision with the state file. Sets view->dcs.same_cluster if
 * etcd is trusted, or view->dcs.recording if the file must be updated first. Clears accept_restored
 * once the file matches. Returns true if the caller must save record->writing. */
bool state_record_check_etcd_identity(struct record *record, struct view *view,
                                      struct dcs_identity dcs);
void state_record_write_ended(struct record *record, struct mono now, bool succeeded);
bool state_record_write_is_failing(const struct record *record);

/* Adds the peers that have a member key with a REST URL. */
void known_members_add_live_peers(const struct dcs_view *dcs, struct known_members *list);
