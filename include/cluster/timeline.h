#pragma once
/* Timeline histories. They are compared by content, never by number alone, because two interrupted
 * promotions can create different timelines with the same number. */
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/fields.h"
#include "base/limits.h"
#include "cluster/lsn.h"

enum { TIMELINE_FILE_MAX = 1 << 24 }; /* bytes of a history file: about 300,000 timelines */

/* The content of a history file that only reserves its number (V3). */
#define TIMELINE_RESERVED "# Reserved by pgvigil: another server has archived this timeline.\n"

#define TIMELINE_ENTRY_FIELDS(FIELD, TEXT, LIST)                                                   \
    FIELD(uint32_t, tli)    /* a former timeline */                                                \
    FIELD(lsn_t, switch_at) /* the position where that timeline ended */
struct timeline_entry {
    STRUCT_MEMBERS(TIMELINE_ENTRY_FIELDS)
};

/* A timeline and its ancestors, oldest first. `tli` is 0 if unknown. Switch points never decrease.
 *
 * Only the newest LIMIT_TIMELINES entries are kept. They suffice to compare members that diverged
 * fewer promotions ago; see timeline_comparable(). */
#define TIMELINE_FIELDS(FIELD, TEXT, LIST)                                                         \
    FIELD(uint32_t, tli)                                                                           \
    LIST(struct timeline_entry, entries, LIMIT_TIMELINES, n)                                       \
    /* The history file shows that this timeline began at a recovery target, not at a failover. */ \
    FIELD(bool, targeted)
struct timeline {
    STRUCT_MEMBERS(TIMELINE_FIELDS)
};

/* Parses PostgreSQL's `<tli>.history` file. Timeline 1 has no file; pass "". Errors: ERR_PROTOCOL
 * if the file is malformed. */
enum err_code timeline_parse(uint32_t tli, const char *text, struct timeline *ret, struct err *err);

/* Parses one line of a timeline history file. Returns false if the line is not an entry. */
bool timeline_parse_line(const char *line, struct timeline_entry *ret);

/* Lowers each switch point to where the WAL really left that timeline; timeline_parse() already
 * does this. A recovery that follows timeline 2 but reaches its target on timeline 1 writes
 * decreasing switch points: "1 0/60000A0", "2 0/5000330". Its WAL left timeline 1 at 0/5000330 and
 * has nothing of timeline 2. */
void timeline_normalize(struct timeline_entry *entries, size_t n);

/* Returns false if the entries do not reach back to a common ancestor. A negative result from the
 * functions below is then no evidence of divergence. */
bool timeline_comparable(const struct timeline *a, const struct timeline *b);

/* Returns true if position `lsn` on timeline `point` is part of the history of `timeline`. The
 * history of `point` must be a prefix of it, and any switch away from point->tli must be at `lsn`
 * or later. This does not check how far WAL on `timeline` itself extends. */
bool timeline_contains(const struct timeline *timeline, const struct timeline *point, lsn_t lsn);

/* Where timeline `tli` begins and ends in this history, or LSN_NONE for what it does not show. The
 * current timeline ends at UINT64_MAX. */
struct timeline_span {
    lsn_t begin, end;
};
struct timeline_span timeline_span_of(const struct timeline *history, uint32_t tli);

/* Returns true if both the number and the history are equal. */
bool timeline_equal(const struct timeline *a, const struct timeline *b);

/* Returns the last position common to both histories: LSN_NONE if they have nothing in common, and
 * UINT64_MAX if they are equal. */
lsn_t timeline_divergence(const struct timeline *a, const struct timeline *b);

/* Orders the timelines of failover candidates. The higher timeline number wins, which a descendant
 * always has, then the later last switch. Returns <0, 0 or >0, like strcmp. */
int timeline_cmp(const struct timeline *a, const struct timeline *b);

/* Returns true if the history passes over this number: a promotion has left it out. */
bool timeline_was_skipped(const struct timeline *timeline, uint32_t tli);
/* Returns the first such number after `tli`, or 0 if there is none. */
uint32_t timeline_next_skipped(const struct timeline *timeline, uint32_t tli);
