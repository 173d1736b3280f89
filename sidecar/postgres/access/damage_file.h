#pragma once
/* Keeps a finding of damage in the data directory, so that it lasts as long as the data (H2).
 * Blocks: thread pool only. */
#include "sidecar/postgres/access/findings.h"

/* All return whether they have succeeded. A missing file is no damage. */
bool damage_file_read(const char *data, struct damage *ret_damage);
bool damage_file_write(const char *data, const struct damage *damage);
/* Gives a clone the findings in its source's member.lost. */
bool damage_file_inherit(const char *data, const char *source_lost);
