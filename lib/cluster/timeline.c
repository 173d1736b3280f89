#include "cluster/timeline.h"

#include <stdlib.h>
#include <string.h>

constexpr lsn_t LSN_END = UINT64_MAX;

/* ---- the history file --------------------------------------------------------------- */

static const char *skip_blanks(const char *at)
{
    return at + strspn(at, " \t\r");
}

/* Parses an LSN that ends at white space or at the end of the text. */
static bool parse_switch_point(const char *at, lsn_t *ret_lsn)
{
    char text[LSN_TEXT_MAX];
    size_t len = strcspn(at, " \t\r\n");
    if (len >= sizeof(text))
        return false;
    memcpy(text, at, len);
    text[len] = '\0';
    /* Reject positions that do not fit in a JSON integer; they would require 8 EiB of WAL. */
    return lsn_parse(text, ret_lsn) && *ret_lsn <= INT64_MAX;
}

/* Parses `<tli> <lsn> <reason>`, where the reason is free text. */
bool timeline_parse_line(const char *line, struct timeline_entry *ret)
{
    char *end;
    line = skip_blanks(line);
    if (*line < '0' || *line > '9')
        return false;
    unsigned long long tli = strtoull(line, &end, 10);
    if (tli == 0 || tli > UINT32_MAX || (*end != ' ' && *end != '\t'))
        return false;
    lsn_t lsn;
    if (!parse_switch_point(skip_blanks(end), &lsn))
        return false;
    *ret = (struct timeline_entry){ .tli = (uint32_t)tli, .switch_at = lsn };
    return true;
}

/* Timeline IDs must increase, and be lower than the ID of the file's own timeline. */
static bool entry_is_in_order(const struct timeline *so_far, const struct timeline_entry *entry)
{
    if (entry->tli >= so_far->tli)
        return false;
    return so_far->n == 0 || entry->tli > so_far->entries[so_far->n - 1].tli;
}

/* PostgreSQL searches a history from its end (tliOfPointInHistory), so a later entry overrides the
 * earlier ones from its switch point on. */
void timeline_normalize(struct timeline_entry *entries, size_t n)
{
    for (size_t i = n; i-- > 1;)
        if (entries[i - 1].switch_at > entries[i].switch_at)
            entries[i - 1].switch_at = entries[i].switch_at;
}

/* True if a history line's reason names a recovery target. The texts come from PostgreSQL's
 * getRecoveryStopReason() and are never translated. */
static bool reason_is_recovery_target(const char *line)
{
    static const char *const reasons[] = { "before ", "after ", "at restore point ",
                                           "reached consistency" };
    for (int field = 0; field < 2; field++)
        line = skip_blanks(line + strcspn(line, " \t\r\n"));
    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
        if (strncmp(line, reasons[i], strlen(reasons[i])) == 0)
            return true;
    return false;
}

static enum err_code add_history_line(struct timeline *timeline, const char *line, struct err *err)
{
    struct timeline_entry entry;
    line = skip_blanks(line);
    if (*line == '\0' || *line == '\n' || *line == '#')
        return ERR_OK;
    if (!timeline_parse_line(line, &entry))
        return err_set(err, ERR_PROTOCOL, "history of timeline %u: invalid entry: %.60s",
                       timeline->tli, line);
    if (!entry_is_in_order(timeline, &entry))
        return err_set(err, ERR_PROTOCOL, "history of timeline %u: timeline %u is out of order",
                       timeline->tli, entry.tli);
    if (timeline->n == LIMIT_TIMELINES)
        memmove(&timeline->entries[0], &timeline->entries[1],
                --timeline->n * sizeof(timeline->entries[0]));
    timeline->entries[timeline->n++] = entry;
    timeline->targeted = reason_is_recovery_target(line);
    return ERR_OK;
}

enum err_code timeline_parse(uint32_t tli, const char *text, struct timeline *ret, struct err *err)
{
    struct timeline timeline = { .tli = tli };
    if (tli == 0)
        return err_set(err, ERR_PROTOCOL, "invalid timeline 0");
    for (const char *line = text; line != NULL;) {
        enum err_code code = add_history_line(&timeline, line, err);
        if (code != ERR_OK)
            return code;
        line = strchr(line, '\n');
        if (line != NULL)
            line++;
    }
    timeline_normalize(timeline.entries, timeline.n);
    *ret = timeline;
    return ERR_OK;
}

/* ---- comparing by content ----------------------------------------------------------- */

static bool entry_equal(const struct timeline_entry *a, const struct timeline_entry *b)
{
    return a->tli == b->tli && a->switch_at == b->switch_at;
}

/* The entries that two histories share: the index after them in each history, and their number.
 * Either history may have dropped its oldest entries, so each one's first entry is searched for in
 * the other. */
struct common {
    uint32_t a, b, n;
};

static uint32_t index_of_oldest_entry_of(const struct timeline *in, const struct timeline *first_of)
{
    for (uint32_t i = 0; first_of->n > 0 && i < in->n; i++)
        if (entry_equal(&in->entries[i], &first_of->entries[0]))
            return i;
    return 0;
}

static struct common common_entries(const struct timeline *a, const struct timeline *b)
{
    struct common common = { .a = index_of_oldest_entry_of(a, b),
                             .b = index_of_oldest_entry_of(b, a) };
    while (common.a < a->n && common.b < b->n &&
           entry_equal(&a->entries[common.a], &b->entries[common.b])) {
        common.a++;
        common.b++;
        common.n++;
    }
    return common;
}

struct timeline_span timeline_span_of(const struct timeline *history, uint32_t tli)
{
    lsn_t begin = LSN_NONE;
    for (uint32_t i = 0; i < history->n; i++) {
        if (history->entries[i].tli == tli)
            return (struct timeline_span){ begin, history->entries[i].switch_at };
        begin = history->entries[i].switch_at;
    }
    return history->tli == tli ? (struct timeline_span){ begin, UINT64_MAX }
                               : (struct timeline_span){ LSN_NONE, LSN_NONE };
}

bool timeline_equal(const struct timeline *a, const struct timeline *b)
{
    struct common common = common_entries(a, b);
    return a->tli == b->tli && common.a == a->n && common.b == b->n;
}

bool timeline_comparable(const struct timeline *a, const struct timeline *b)
{
    return timeline_divergence(a, b) != LSN_NONE;
}

bool timeline_contains(const struct timeline *timeline, const struct timeline *point, lsn_t lsn)
{
    if (timeline->tli == 0 || point->tli == 0)
        return false;
    if (timeline->tli == point->tli)
        return timeline_equal(timeline, point);
    struct common common = common_entries(timeline, point);
    if (common.a == timeline->n || common.b != point->n)
        return false;
    const struct timeline_entry *left = &timeline->entries[common.a];
    return left->tli == point->tli && left->switch_at >= lsn;
}

/* Returns entry `i` of the history or, past the last entry, the current timeline with no end. */
static struct timeline_entry entry_or_current(const struct timeline *timeline, uint32_t i)
{
    if (i < timeline->n)
        return timeline->entries[i];
    return (struct timeline_entry){ .tli = timeline->tli, .switch_at = LSN_END };
}

lsn_t timeline_divergence(const struct timeline *a, const struct timeline *b)
{
    if (a->tli == 0 || b->tli == 0)
        return LSN_NONE;
    struct common common = common_entries(a, b);
    struct timeline_entry next_a = entry_or_current(a, common.a);
    struct timeline_entry next_b = entry_or_current(b, common.b);
    if (next_a.tli == next_b.tli)
        return next_a.switch_at < next_b.switch_at ? next_a.switch_at : next_b.switch_at;
    return common.n == 0 ? LSN_NONE : a->entries[common.a - 1].switch_at;
}

static int compare_uint64(uint64_t a, uint64_t b)
{
    return a == b ? 0 : a > b ? 1 : -1;
}

/* Compares by timeline number first. A descendant always has the higher number, so it wins over its
 * ancestors. A separate test for ancestry would make the order intransitive. */
int timeline_cmp(const struct timeline *a, const struct timeline *b)
{
    int order = compare_uint64(a->tli, b->tli); /* 1. the larger number */
    for (uint32_t i = 1; order == 0 && i <= a->n && i <= b->n; i++) {
        const struct timeline_entry *last_a = &a->entries[a->n - i];
        const struct timeline_entry *last_b = &b->entries[b->n - i];
        order = compare_uint64(last_a->switch_at, last_b->switch_at); /* 2. the later last switch */
        if (order == 0)
            order = compare_uint64(last_a->tli, last_b->tli); /* 3. the later parent timeline */
    }
    return order != 0 ? order : compare_uint64(a->n, b->n); /* 4. the longer history */
}

uint32_t timeline_next_skipped(const struct timeline *timeline, uint32_t tli)
{
    for (uint32_t i = 0; i < timeline->n; i++) {
        uint32_t parent = timeline->entries[i].tli, last = tli > parent ? tli : parent;
        uint32_t child = i + 1 < timeline->n ? timeline->entries[i + 1].tli : timeline->tli;
        if (last < child - 1)
            return last + 1;
    }
    return 0;
}

bool timeline_was_skipped(const struct timeline *timeline, uint32_t tli)
{
    return tli != 0 && timeline_next_skipped(timeline, tli - 1) == tli;
}
