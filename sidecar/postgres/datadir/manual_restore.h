#pragma once
/* A data directory that an administrator has restored. Starting it as a standby would replay past
 * the target, and a rewind or clone would discard it, so it is left untouched. Thread pool only. */
#include "base/err.h"
#include "sidecar/postgres/datadir/paths.h"

/* Returns a static description of the evidence of a manual restore, or NULL if there is none. */
const char *manual_restore_evidence(const struct pg_paths *paths);

/* Fails with ERR_REFUSED if the data directory was restored by hand. Call before a step changes it,
 * because that may have happened since the last scan. */
enum err_code manual_restore_check(const struct pg_paths *paths, struct err *err);

/* Writes standby.signal, and removes recovery.signal and recovery targets so that the directory is
 * not mistaken for a manual restore. For the result of a replica method, or a demoted primary that
 * still has the recovery target of its bootstrap. */
enum err_code manual_restore_reset_to_standby(const char *data, struct err *err);
