#pragma once
/* The parts that advance a world, each by one tick. */
#include "controller/core/members.h"
#include "tests/controller_sim/world.h"

/* kubernetes.c: the workload controllers, the scheduler and the kubelets */
void kubernetes_tick(struct world *world);
void kubernetes_delete_pod(struct world *world, int slot);
void kubernetes_create_claim(struct world *world, struct sim_claim *claim, int size_gb);
bool kubernetes_allows_eviction(const struct world *world, int slot);

/* database.c: etcd, PostgreSQL and the sidecars */
void database_tick(struct world *world);
void database_switch_over(struct world *world, int leader, int candidate);
void database_request_upgrade(struct world *world, int id);

/* faults.c: failures and administrators. `kinds` has a bit for each kind that the seed uses. */
void faults_inject(struct world *world, uint64_t kinds);
void faults_change_major(struct world *world, int slot);
/* Does what the manual asks of an administrator, and nothing that is the controller's job. */
void faults_repair(struct world *world);

struct sim_controller { /* lost in a restart */
    bool started;
    const char *reason; /* of the last decision */
    struct sim_api api; /* as its watches have delivered it */
    struct sim_keys keys;
    int64_t delivered_at[WATCHES], voters_at, reports_at, busy_until;
    struct pods pods;
    struct cluster_view cluster;
    struct storage_view storage;
    struct rollout_view view;
};

/* observe.c: builds the core's input */
void observe(struct world *world, struct sim_controller *controller);
const char *observe_member_name(int slot);
int observe_slot_of(const struct pod *pod);

/* controller.c: runs the core and carries out its decisions, as members/rollout_runner.c does */
void controller_tick(struct world *world, struct sim_controller *controller);

/* check.c: each sets world->broken. Those about an action are called before it takes effect. */
void check_pod_deletion(struct world *world, int slot);
void check_release(struct world *world, int slot);
void check_claim_deletion(struct world *world, int slot, enum sim_volume volume);
void check_volume_loss(struct world *world, int slot);
void check_member_removal(struct world *world, int slot);
void check_upgrade_request(struct world *world, int id);
void check_switchover(struct world *world, int slot);
void check_completion(struct world *world);
void check_progress(struct world *world);
/* Returns what the release still lacks, or NULL. */
const char *check_unfinished(const struct world *world);
