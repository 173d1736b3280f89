#pragma once
/* Timeline histories, compared by content and never by number alone: two crashed promotions can give
 * two different timelines 2 (design part 6). */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/limits.h"
#include "cluster/lsn.h"

enum { TIMELINE_FILE_MAX = 1 << 24 }; /* bytes of a history file: about 300,000 timelines */

struct timeline_entry {
    uint32_t tli;    /* a former timeline */
    lsn_t switch_at; /* where it was left */
};

/* A timeline and what it descends from, oldest first. tli 0: unknown. Switch points never decrease.
 *
 * Of more than LIMIT_TIMELINES entries it has the newest, which decide every comparison between members
 * that parted fewer promotions ago; see timeline_comparable(). */
struct timeline {
    uint32_t tli;
    uint32_t n;
    struct timeline_entry entries[LIMIT_TIMELINES];
    bool targeted; /* by its file, it began at a recovery target, which no failover does */
};

/* The content of `<tli>.history` (PostgreSQL's format). Timeline 1 has no file: text "" is fine.
 * Errors: ERR_PROTOCOL (not such a file). */
enum err_code timeline_parse(uint32_t tli, const char *text, struct timeline *ret, struct err *err);

/* One line of that file, as it is written. False for a comment, a blank line or anything else. */
bool timeline_parse_line(const char *line, struct timeline_entry *ret);

/* A recovery that follows timeline 2 but reaches its target on timeline 1 writes decreasing switch
 * points: "1 0/60000A0", "2 0/5000330". Its WAL left timeline 1 at 0/5000330 and has nothing of timeline
 * 2. This lowers each switch point to where the WAL really left; timeline_parse() has done so. */
void timeline_settle(struct timeline_entry *entries, size_t n);

/* False if the entries do not reach back to a common ancestor. A negative answer of the functions below
 * is then no evidence of divergence. */
bool timeline_comparable(const struct timeline *a, const struct timeline *b);

/* Is the position (`point`, `lsn`) on the way that leads to `timeline`? True when point's own history
 * is a prefix of it and, where `timeline` left point->tli, it did so at `lsn` or later. Nothing is
 * said about how far `timeline` itself has got. */
bool timeline_contains(const struct timeline *timeline, const struct timeline *point, lsn_t lsn);

/* Same number and same content. */
bool timeline_equal(const struct timeline *a, const struct timeline *b);

/* Where two histories part: the last position common to both; LSN_NONE when they have nothing in
 * common; MAX when one is the other. */
lsn_t timeline_divergence(const struct timeline *a, const struct timeline *b);

/* Total order for candidates (design part 4): the longer history wins when it contains the other's
 * fork, else the larger number, else the later last switch. <0, 0, >0. */
int timeline_cmp(const struct timeline *a, const struct timeline *b);
