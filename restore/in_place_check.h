#pragma once
/* What can be known about a restore in place while the database still serves. */
#include "restore/recovery.h"

#define IN_PLACE_TABLESPACES                                                                       \
    "the target's data has tablespaces; restore it into a new cluster (docs/backup/restore.md)"

/* Like recovery_prepare, with the refusals of a restore in place. */
enum err_code in_place_prepare(struct recovery *recovery, const struct options *options,
                               struct err *err);
/* Also checks the archiving, the archived WAL and the free space, and prints the plan as one line of JSON. */
enum err_code in_place_check(const struct options *options, struct err *err);
