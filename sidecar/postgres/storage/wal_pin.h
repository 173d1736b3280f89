#pragma once
/* Keeps the WAL that a rewound member needs: all of it from the redo point of the last checkpoint
 * before the fork. A checkpoint that the successor does not receive removes that WAL, and pg_rewind
 * removes the part between the redo point and the checkpoint record. A pin is a hard link to a
 * segment, so it is quick to create and uses no space until the segment is removed. */
#include "sidecar/core/view.h"
#include "sidecar/postgres/datadir/paths.h"

/* ---- thread pool only ---- */

/* Pins every segment in pg_wal. Best effort: without pins, a rewind may have to be followed by a
 * clone. */
void wal_pin(const struct pg_paths *paths);
/* With the server stopped: restores the missing segments from the one that contains `from` up to
 * the last that ends at or before `to`, and removes all pins. */
enum err_code wal_pin_restore(const struct pg_paths *paths, uint64_t segment_size, lsn_t from,
                              lsn_t to, struct err *err);

/* ---- a running server ---- */

struct loop;

/* Why a successor may fork before the primary's next checkpoint, in ascending order. */
enum wal_risk { WAL_RISK_NONE, WAL_RISK_STANDBY, WAL_RISK_LEASE };

struct wal_pins {
    struct source *work;
    enum wal_risk pinned_for;
    bool dropped; /* no pins are left, not even from an earlier sidecar process */
    bool cut_off; /* a member of /sync does not stream, or did not reach the last mark in time */
    lsn_t mark;   /* the primary's position at `marked_at` */
    struct mono marked_at;
};

/* Call once per cycle; `probed_at` is the time of view->pg. Pins the WAL while the primary may be
 * about to lose its lease or, unless the volume `needs_space`, while a member of /sync is cut off.
 * Removes the pins once that has ended or the server streams as a standby. */
void wal_pins_update(struct wal_pins *pins, struct loop *loop, const struct pg_paths *paths,
                     const struct view *view, struct mono probed_at, bool needs_space);
void wal_pins_end(struct wal_pins *pins);
