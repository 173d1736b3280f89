#pragma once
/* Keeps the WAL that a rewound member needs: all of it from the redo point of the last checkpoint
 * before the fork. A checkpoint that the successor does not receive removes that WAL, and pg_rewind
 * removes the part between the redo point and the checkpoint record. A pin is a hard link to a
 * segment, so it is quick to create and uses no space until the segment is removed. */
#include "sidecar/core/rejoin/pin_tracker.h"
#include "sidecar/postgres/datadir/paths.h"

/* ---- thread pool only ---- */

/* Hard-links every segment in pg_wal. On failure, a rewind may have to be followed by a clone. */
void wal_pin(const struct pg_paths *paths);
/* With the server stopped: restores the missing segments from the one that contains `from` up to
 * the last that ends at or before `to`, and removes all pins. */
enum err_code wal_pin_restore(const struct pg_paths *paths, uint64_t segment_size, lsn_t from,
                              lsn_t to, struct err *err);

/* ---- a running server ---- */

struct loop;

struct wal_pins {
    struct source *work;
    struct pin_tracker tracker;
};

/* Call once per cycle. Creates or removes the hard links, as pin_tracker_update decides. */
void wal_pins_update(struct wal_pins *pins, struct loop *loop, const struct pg_paths *paths,
                     const struct view *view, struct mono probed_at, bool needs_space);
void wal_pins_cancel_job(struct wal_pins *pins);
