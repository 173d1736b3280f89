#pragma once
/* Major upgrades: the directories beside a member's data, an administrator who requests and reverts
 * upgrades in one run of ten, and U1 to U6. restore.h adds restores in place. */
#include "sidecar/core/plan/plan.h"

struct sim;
struct kv;
struct request;

/* On a member's volume. */
struct upgrade_disk {
    struct upgrade_files files;
    bool complete; /* pg_upgrade has finished */
    int branch;    /* of the kept or the restored data, like the next two */
    lsn_t flush, control;
    bool committed; /* the restored data is the cluster's */
};

/* pgvigil/upgrade, kept small because every revision has a copy. */
struct kv_upgrade {
    int64_t mod;
    enum upgrade_phase phase;
    uint64_t old_id, new_id;
    int leader, quorum;
    bool sync;
    uint8_t standbys;
    char reason[96];
    int64_t restore; /* its ID; 0: the record is an upgrade's */
    bool leaderless;
    struct last_restore restored;
};

void upgrade_put(struct kv *kv, const struct upgrade *record);
void upgrade_get(const struct kv *kv, struct upgrade *ret_record);
void upgrade_observe(struct sim *sim, int node); /* after the rest of the view is filled */
void upgrade_after_cycle(struct sim *sim, int node);
/* Does a part of the step's work. Returns ERR_TIMEOUT while there is more. */
enum err_code upgrade_step(struct sim *sim, int node, enum step_kind kind);
void upgrade_check_txn(struct sim *sim, const struct request *request, const struct kv *before);
void upgrade_check_start(struct sim *sim, int node, bool writable);
