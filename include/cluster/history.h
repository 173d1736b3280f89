#pragma once
/* The /history key in Patroni's format: [[timeline, lsn, "reason", "iso time", "leader"], …]. It is
 * shown to users and gives the cluster's current timeline. Members' histories are compared with
 * struct timeline. */
#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "cluster/lsn.h"
#include "cluster/timeline.h"

struct history_entry {
    uint32_t tli;
    lsn_t lsn;
    char reason[LIMIT_REASON];
    char at[CLOCK_ISO_MAX];  /* "" when not known */
    char leader[LIMIT_NAME]; /* the leader after this switch; "" when not known */
};

enum { HISTORY_ROWS_MAX = 5000 }; /* the key must fit into one etcd request */

/* The newest part of the history, with switch points as in struct timeline. It is about 50 kB, so
 * allocate it on the heap. */
struct history {
    size_t n;
    /* Oldest first; on overflow the oldest are dropped. */
    struct history_entry entries[LIMIT_TIMELINES];
};

/* Times and leaders are left empty. */
void history_from_timeline(const struct timeline *timeline, struct history *ret_history);
/* Copies the time and leader of matching entries from `old`. If the last entry still has no time,
 * it gets `at` and `leader`. */
void history_copy_times_and_leaders(struct history *history, const struct history *old,
                                    const char *at, const char *leader);
/* Parses the value of /history. Errors: ERR_PROTOCOL. */
enum err_code history_from_json(const char *bytes, size_t len, struct history *ret_history,
                                struct err *err);
/* Returns a new reference to an array of the newest `max` entries, or of all if `max` is 0. */
json_t *history_to_json(const struct history *history, size_t max);
/* Prepends older entries from the history file `text` to `rows`, a result of history_to_json(), up
 * to `max` rows in total (0: HISTORY_ROWS_MAX). Rows that are in `old`, the key's current value or
 * NULL, keep their time and leader. Returns how many entries did not fit. */
size_t history_prepend_older_rows(json_t *rows, const char *text, const char *old, size_t max);
/* Returns the cluster's timeline: that of the last entry plus 1, or 1 for an empty history. */
uint32_t history_timeline(const struct history *history);
