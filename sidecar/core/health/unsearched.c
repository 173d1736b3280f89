#include "sidecar/core/health/unsearched.h"

bool unsearched_is_empty(const struct unsearched *set)
{
    return set->from == INT64_MAX && set->n == 0;
}

bool unsearched_remove(struct unsearched *set, int64_t first, int64_t last)
{
    size_t before = set->n;
    int64_t from = set->from;
    set->n = 0;
    for (size_t i = 0; i < before; i++)
        if (set->listed[i] < first || set->listed[i] > last)
            set->listed[set->n++] = set->listed[i];
    if (first <= from && from <= last)
        set->from = last == INT64_MAX ? last : last + 1;
    return set->n != before || set->from != from;
}

void unsearched_add(struct unsearched *set, int64_t oid)
{
    bool listed = false;
    for (size_t i = 0; i < set->n; i++)
        listed |= set->listed[i] == oid;
    if (oid > set->from)
        return;
    if (!listed && set->n == UNSEARCHED_LISTED_MAX) {
        set->from = oid;
        return;
    }
    if (!listed)
        set->listed[set->n++] = oid;
    if (set->from == oid)
        set->from++;
}
