#pragma once
/* A data directory that an administrator has restored. Starting it as a standby would replay past the
 * target, and a rewind or clone would discard it, so it is left untouched. Thread pool only. */
#include "base/err.h"
#include "sidecar/postgres/datadir/place.h"

/* What shows such a restore, in words; NULL: nothing does. Static. */
const char *manual_restore_sign(const struct place *place);

/* For a step that is about to change the directory, which may have been restored since it was last
 * looked at. Errors: ERR_REFUSED. */
enum err_code manual_restore_check(const struct place *place, struct err *err);

/* Writes standby.signal and removes those signs from data that are ours: the result of a replica method,
 * or a demoted primary that still has the target of its bootstrap. */
enum err_code manual_restore_disown(const char *data, struct err *err);
