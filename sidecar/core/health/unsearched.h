#pragma once
/* The databases that the search for damage has yet to cover (H2), by OID. */
#include <stddef.h>
#include <stdint.h>

enum { UNSEARCHED_LISTED_MAX = 256 };

/* Zeroed: all databases. */
struct unsearched {
    int64_t from; /* this OID and every higher one; INT64_MAX: none */
    size_t n;
    int64_t listed[UNSEARCHED_LISTED_MAX];
};

bool unsearched_is_empty(const struct unsearched *set);
/* The databases in this range were searched, or do not exist. Returns whether the set has shrunk. */
bool unsearched_remove(struct unsearched *set, int64_t first, int64_t last);
/* Notes a failure. A full list makes the set larger than necessary, and never smaller. */
void unsearched_add(struct unsearched *set, int64_t oid);
