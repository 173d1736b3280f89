#pragma once
/* The state that the REST API reports (api/state.h), collected from the components after each
 * cycle. */
#include "sidecar/act/lease_keeper.h"
#include "sidecar/api/control_local.h"
#include "sidecar/api/state.h"
#include "sidecar/backup/backups.h"
#include "sidecar/core/health/lag.h"
#include "sidecar/core/machine.h"
#include "sidecar/etcd_member/etcd_member.h"
#include "sidecar/observe/cluster.h"
#include "sidecar/observe/etcd_health.h"
#include "sidecar/postgres/postgres.h"
#include "sidecar/replay/view_json.h"
#include "sidecar/report/certificate_meter.h"

struct snapshot;

/* Everything is borrowed. */
struct snapshot_spec {
    struct loop *loop;
    const char *scope;
    const char *name;
    struct config *const *config;
    struct api_operations operations;
    const struct pooler_roster *poolers; /* NULL on a witness */
    const struct machine *machine;
    const struct cluster *cluster;
    const struct lease_keeper *keeper;
    const int64_t *longest_cycle_ms;
    const uint64_t *rule_counts;
    const struct view_ring *views;
    const struct alarms *alarms;
    const struct lag *lag;
    const struct certificate_meter *certificates;
    const struct api_timeline_skip *timeline_skip;
    struct postgres *postgres;             /* NULL on a witness */
    const struct backups *backups;         /* NULL on a witness */
    struct control_local *control_local;   /* NULL on a witness */
    struct etcd_member *etcd_member;       /* NULL: this member manages no etcd */
    const struct etcd_health *etcd_health; /* may be NULL */
};

struct snapshot *snapshot_new(const struct snapshot_spec *spec);
struct snapshot *snapshot_free(struct snapshot *shot);
/* Collects the state from the components. Called after each cycle. */
void snapshot_update(struct snapshot *shot);

/* Returns the last collected state, which is valid until control returns to the loop. */
const struct api_state *snapshot_cached(struct snapshot *shot);
/* Like snapshot_cached, but also starts a probe if the WAL position is not recent, for the benefit
 * of the next request. During a handover the leader polls until it sees its shutdown record
 * here. */
const struct api_state *snapshot_refreshed(struct snapshot *shot);
