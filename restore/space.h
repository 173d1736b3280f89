#pragma once
/* The free space that a restore in place needs beside the old data. */
#include "restore/wal_path.h"

/* Recovery stops in about segment `last`. Adds "wal" and "tight" to `plan`. Errors: ERR_LIMIT. */
enum err_code space_check_restore(const struct recovery *recovery, const struct wal_path *path,
                                  uint64_t last, json_t *plan, struct err *err);
/* The size of the relation files that a backup of this data directory would have. */
uint64_t space_of_relations(const char *data);
