#pragma once
/* Decides from readings of the same pages whether a member lacks rows, while clients write.
 *
 * A row version is visible during one interval. So if one member shows it before and after the
 * other member's reading, that reading must have it, provided that each reading sees every commit
 * that the previous one saw. */
#include <stddef.h>
#include <stdint.h>

struct row_versions {
    int64_t *hashes; /* ascending */
    size_t count;
};

/* Counts the versions that are in `before` and `after`, but not in `between`. */
size_t row_versions_count_missing(struct row_versions before, struct row_versions between,
                                  struct row_versions after);
