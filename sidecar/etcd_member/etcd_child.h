#pragma once
/*
 * Runs etcd under a guard without a deadline: the configured guard, or one that this module starts.
 * Finds the program, starts it and counts its exits. It makes no decisions.
 */
#include "base/err.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/core/membership/member_core.h"
#include "sidecar/etcd_member/etcd_argv.h"

struct etcd_child;

struct etcd_child_spec {
    struct loop *loop;
    const struct config *config; /* borrowed */
    const char *guard_path;      /* the guard program, if we start our own; borrowed */
    int64_t ttl_ms;
    loop_fn *changed;
    void *arg;
};

struct etcd_child *etcd_child_new(const struct etcd_child_spec *spec);
/* Frees `child`. etcd and its guard keep running. */
struct etcd_child *etcd_child_free(struct etcd_child *child);

void etcd_child_fill(const struct etcd_child *child, struct member_guard *ret_guard);
/* How many learners etcd allows at a time. */
size_t etcd_child_max_learners(const struct etcd_child *child);
/* Counts the starts and exits of etcd seen so far. Each may have changed the disk. */
uint64_t etcd_child_changes(const struct etcd_child *child);

/* Starts etcd, one start at a time; etcd_child_fill reports the result. `initial_cluster` is used
 * only with ETCD_BEGIN_JOIN. */
void etcd_child_start(struct etcd_child *child, enum etcd_begin begin, enum member_listens listens,
                      const char *initial_cluster);
/* Signals etcd to stop. Call repeatedly until it is down; its guard kills it after a timeout. */
void etcd_child_signal_stop(struct etcd_child *child, bool at_once);
/* Reports that etcd has responded. Its failures are cleared once it has done so for a while. */
void etcd_child_note_response(struct etcd_child *child);

/* Stops etcd through its guard when the node shuts down. Call repeatedly until it returns true. */
bool etcd_child_stop(struct etcd_child *child);
/* True if the guard reports that its container is stopping (G2). */
bool etcd_child_stop_requested(const struct etcd_child *child);
