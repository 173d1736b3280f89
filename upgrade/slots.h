#pragma once
/* Logical slots in an upgrade. pg_upgrade ignores them before version 17. From then on it keeps
 * them, but fails if one is invalid or has changes that its consumer has not confirmed. */
#include "upgrade/findings.h"
#include "upgrade/inventory.h"

/* For the rehearsal: finds the slots that need consent. It watches the consumers for up to 30 s.
 * `ret_slow` tells whether one of them would delay the stop. */
enum err_code slots_predict_losses(const char *bin, int major, struct findings *findings,
                                   bool *ret_slow, struct err *err);
/* Asks the old server, in pg_upgrade's mode, which slots cannot be kept. Warns of each, and appends
 * its name to `lost` as a value (tool.h). */
enum err_code slots_find_losses(const char *bin, struct inventory *inventory, struct text *lost,
                                struct err *err);
/* Moves these slots of a stopped server to `directory`, from where an undo returns them. */
enum err_code slots_set_aside(const char *data, const struct text *lost, const char *directory,
                              struct err *err);
