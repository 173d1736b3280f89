#include "ctl/core/row_versions.h"

/* Advances `at`, so the hashes must be asked for in ascending order. */
static bool seek(struct row_versions versions, size_t *at, int64_t hash)
{
    while (*at < versions.count && versions.hashes[*at] < hash)
        (*at)++;
    return *at < versions.count && versions.hashes[*at] == hash;
}

size_t row_versions_count_missing(struct row_versions before, struct row_versions between,
                                  struct row_versions after)
{
    size_t missing = 0, at_between = 0, at_after = 0;
    for (size_t i = 0; i < before.count; i++)
        if (seek(after, &at_after, before.hashes[i]) &&
            !seek(between, &at_between, before.hashes[i]))
            missing++;
    return missing;
}
