#pragma once
/* Keeps the WAL that a rewound member needs: all of it from the redo point of the last checkpoint before the
 * fork. The shutdown checkpoint of a demoted primary removes that WAL, and pg_rewind removes the part between
 * the redo point and the checkpoint record. A *pin* is a hard link to a segment, so it takes no time and no
 * space until the segment is removed. */
#include "sidecar/core/view.h"
#include "sidecar/postgres/datadir/place.h"

/* ---- thread pool only ---- */

/* Pins every segment in pg_wal. Best effort: without pins, a rewind can end in a clone. */
void wal_pin(const struct place *place);
/* With the server stopped: puts back the segments from `from` on that lie wholly before `to` and are missing,
 * and drops all pins. */
enum err_code wal_pin_restore(const struct place *place, uint64_t segment_size, lsn_t from,
                              lsn_t to, struct err *err);

/* ---- a running server ---- */

struct loop;

struct wal_pins {
    struct source *work;
    bool pinned;  /* for the current threat to the lease */
    bool dropped; /* none is left, not even of an earlier process */
};

/* Once per cycle: pins while the primary may be about to lose its lease, and drops the pins once the server
 * leads or streams again. */
void wal_pins_update(struct wal_pins *pins, struct loop *loop, const struct place *place,
                     const struct view *view);
void wal_pins_end(struct wal_pins *pins);
