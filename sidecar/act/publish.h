#pragma once
/* Publishes this member's state in etcd: the member key, the event ring and, on the leader, /status
 * and /failsafe. A key is written only when it differs from the stored value. The member key is
 * attached to this process's lease, so it disappears together with the leader key.
 *
 * The owner supplies the desired values; this module compares, writes and retries from the loop.
 * The leader's keys are written only in transactions that compare the leader key's revision. */
#include <stdint.h>

#include "base/err.h"
#include "cluster/archive.h"
#include "cluster/lsn.h"
#include "cluster/status.h"
#include "loop/loop.h"
#include "sidecar/act/lease_keeper.h"
#include "sidecar/observe/cluster.h"

struct publish;

struct publish_spec {
    struct loop *loop;
    struct etcd *etcd;
    struct cluster *cluster;
    struct lease_keeper *keeper;
};

struct publish *publish_new(const struct publish_spec *spec);
struct publish *publish_free(struct publish *publish);

/* Sets the value of members/<self>, as cluster/member_json.h writes it; copied. NULL: no member key
 * (a witness). Call it in every cycle; an unchanged value causes no write. */
void publish_member(struct publish *publish, const char *json);
/* The same, but new WAL positions alone are taken only about once a second, or less often if etcd is slow. Load triggers several
 * cycles a second, and etcd keeps every revision. */
void publish_member_paced(struct publish *publish, const char *json);

/* Writes /failsafe on the leader; `json` is copied. A write that cannot start now is dropped,
 * because the member list is valid only for the current cycle (L6). */
void publish_failsafe(struct publish *publish, const char *json);
/* True if the cached /failsafe is the last committed value, that is, no write of it by this process
 * is in progress or has an unknown outcome (L6). */
bool publish_failsafe_committed(const struct publish *publish);
/* Sets the slot positions that publish_status adds to /status; borrowed. */
void publish_set_slots(struct publish *publish, const struct status *slots);
/* Writes /status with this optime, at most once a second. LSN_NONE leaves the key alone. */
void publish_status(struct publish *publish, lsn_t optime, const char *primary, const char *site);
/* Writes the keys of cluster/archive.h. A NULL argument leaves its key alone. */
void publish_archive(struct publish *publish, const struct archive_ledger *ledger,
                     const struct archive_report *report);
/* Writes pgvigil/receiver, which any member may. NULL leaves the key alone. */
void publish_receiver(struct publish *publish, const char *json);
/* Writes pgvigil/witness/<self> under this process's lease, in place of a member key. */
void publish_witness(struct publish *publish, const char *json);

/* Adds an event to the ring (act/events.h). `kind` is a short code such as "failover", and `text`
 * is a message for administrators. Never fails; while etcd is unreachable, only the newest
 * LIMIT_EVENTS are kept. */
void publish_event(struct publish *publish, const char *kind, const char *text);

/* While `nosync` is true, the member key carries that tag whatever the configured tags are (S5). */
void publish_set_nosync(struct publish *publish, bool nosync);
/* Calls `done` from the loop once etcd has the desired member key (STEP_REQUEST_SYNC_REMOVAL). Only
 * one callback can be registered, and NULL cancels it. */
void publish_on_member_key_written(struct publish *publish, loop_fn *done, void *arg);
