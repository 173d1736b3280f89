#pragma once
/* Looks at the data directory and what lies beside it (thread pool). Classifies, changes nothing. */
#include <stdbool.h>

#include "cluster/sync_state.h"
#include "cluster/timeline.h"
#include "sidecar/core/view.h"
#include "sidecar/postgres/conf/conf_state.h"
#include "sidecar/postgres/datadir/controldata.h"
#include "sidecar/postgres/datadir/place.h"

struct datadir {
    enum data_dir dir;
    int major;   /* from PG_VERSION; 0: not known */
    bool staged; /* DATA_DIR_FRESH: in place.fresh_data, not yet in place.data */
    bool standby_signal;
    bool restoring; /* bootstrap.<method> made these data, and their recovery has not ended */
    /* A copy that was never started: pg_control speaks of the server it was taken of. */
    bool backup_label;
    bool rewinding;                    /* pg_rewind began and did not end: only a clone may go on */
    char newest_segment[WAL_NAME_MAX]; /* that is marked .ready or .done */
    char trouble[512];                 /* DATA_DIR_BROKEN: what is wrong and the way out */
    const char *manual_restore;        /* DATA_DIR_BROKEN: see manual_restore_sign() */
    struct conf_state conf;            /* what postgresql.conf says of what we write into it */
};

/* Blocks: call it in the thread pool. */
void datadir_look(const struct place *place, struct datadir *ret);

/* G3 binds who takes the lock. A postmaster that was there before us does not: Patroni in pause leaves its own
 * running. Only for who knows that none of ours runs. Blocks.
 * Errors: ERR_CONFLICT. */
enum err_code datadir_check_unused(const struct place *place, struct err *err);

/* The store's `config` as it was last seen by whoever ran these data, Patroni included; heap; NULL: not there.
 * Blocks. */
char *datadir_config(const struct place *place);

/* The history of a timeline from <data>/pg_wal. Timeline 1 has none. Blocks.
 * Errors: ERR_NOT_FOUND (not there yet), ERR_PROTOCOL, ERR_SYSTEM. */
enum err_code datadir_history(const struct place *place, uint32_t tli, struct timeline *ret,
                              struct err *err);

/* The text of that file; heap; NULL: it cannot be read. Blocks. */
char *datadir_history_file(const struct place *place, uint32_t tli);

struct wal_end {
    lsn_t position;    /* the beginning of the first segment that is not there */
    int64_t changed_s; /* when the others were last written, for example by restore_command */
};

/* Where the files in <data>/pg_wal end that recovery needs from its start on. Blocks.
 * Errors: as datadir_history. */
enum err_code datadir_wal_end(const struct place *place, const struct controldata *control,
                              struct wal_end *ret_end, struct err *err);
