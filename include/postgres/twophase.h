#pragma once
/* A base backup or a rewound directory can have files in pg_twophase that are newer than the checkpoint
 * at which its recovery starts. PostgreSQL means to remove them, and to replay their PREPARE. Since
 * version 17 it removes a name with the wrong epoch, then skips the record because the file exists, and
 * so forgets the transaction (ProcessTwoPhaseBuffer, PrepareRedoAdd). They are removed here beforehand. */

#include "base/err.h"
#include "cluster/wal_record.h"

/* The checkpoint that backup_label names. */
struct twophase_start {
    lsn_t redo, checkpoint;
    uint32_t timeline;
    uint64_t next_xid; /* with its epoch; 0: not known */
};

/* False if there is nothing to do: `data` has no backup_label, or no state file with an epoch. */
bool twophase_find_start(const char *data, struct twophase_start *ret_start);
/* Sets next_xid if this is that checkpoint's record. */
void twophase_read_record(struct twophase_start *start, const struct wal_record *record);
/* Durably removes the files from next_xid on. ERR_NOT_FOUND: next_xid is not known. */
enum err_code twophase_remove_future_files(const char *data, const struct twophase_start *start,
                                           struct err *err);
