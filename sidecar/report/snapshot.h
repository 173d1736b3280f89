#pragma once
/* What the REST API shows (api/state.h), collected from the parts after each cycle. */
#include "sidecar/act/lease_keeper.h"
#include "sidecar/api/control_local.h"
#include "sidecar/api/state.h"
#include "sidecar/backup/backups.h"
#include "sidecar/core/machine.h"
#include "sidecar/etcd_member/etcd_member.h"
#include "sidecar/observe/cluster.h"
#include "sidecar/observe/etcd_health.h"
#include "sidecar/postgres/postgres.h"
#include "sidecar/replay/view_json.h"

struct snapshot;

/* Everything is borrowed. */
struct snapshot_spec {
    struct loop *loop;
    const char *scope;
    const char *name;
    const struct machine *machine;
    const struct cluster *cluster;
    const struct lease_keeper *keeper;
    const uint64_t *rule_counts;
    const struct view_ring *views;
    struct postgres *postgres;                 /* NULL on a witness, */
    const struct alarms *alarms;               /* like this */
    const struct backups *backups;             /* this */
    const struct control_local *control_local; /* and this */
    struct etcd_member *etcd_member;           /* NULL: not managed here */
    const struct etcd_health *etcd_health;     /* NULL: not external */
};

struct snapshot *snapshot_new(const struct snapshot_spec *spec);
struct snapshot *snapshot_free(struct snapshot *shot);
/* After each cycle. */
void snapshot_update(struct snapshot *shot);

/* Borrowed until the loop goes on. */
const struct api_state *snapshot_known(struct snapshot *shot);
/* The same. A position that is older than a moment is looked at for whoever asks again: a leader that
 * hands over does, until it sees the shutdown record. */
const struct api_state *snapshot_newest(struct snapshot *shot);
