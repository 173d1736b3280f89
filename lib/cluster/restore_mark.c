#include "cluster/restore_mark.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/timeline.h"

#define BEGAN "restored in place as timeline "
#define LEFT " from timeline "
#define AT " at Unix ms "

/* Returns the reason of the next entry from `*line` on, and moves past that entry. NULL: no more. */
static const char *next_reason(const char **line, struct timeline_entry *ret_entry)
{
    while (**line != '\0') {
        const char *at = *line;
        *line += strcspn(at, "\n");
        *line += **line == '\n';
        if (!timeline_parse_line(at, ret_entry))
            continue;
        for (int field = 0; field < 2; field++) {
            at += strcspn(at, " \t\n");
            at += strspn(at, " \t");
        }
        return at;
    }
    return NULL;
}

static int64_t read_number(const char **at, const char *label)
{
    char *end;
    if (!text_starts_with(*at, label))
        return 0;
    int64_t number = strtoll(*at + strlen(label), &end, 10);
    *at = end;
    return number;
}

struct restore_mark restore_mark_find(const char *history)
{
    struct restore_mark last = { .timeline = 0 };
    struct timeline_entry entry;
    for (const char *at; (at = next_reason(&history, &entry)) != NULL;) {
        struct restore_mark mark;
        mark.timeline = (uint32_t)read_number(&at, BEGAN);
        mark.left = (uint32_t)read_number(&at, LEFT);
        mark.at.ms = read_number(&at, AT);
        if (mark.left < mark.timeline && mark.at.ms > 0)
            last = mark;
    }
    return last;
}

void restore_mark_add(const char *history, const struct restore_mark *mark, struct text *to)
{
    const char *rest = history, *last = history;
    struct timeline_entry entry;
    for (const char *at; (at = next_reason(&rest, &entry)) != NULL;)
        last = at;
    text_add_bytes(to, history, (size_t)(last - history));
    text_addf(to, BEGAN "%" PRIu32 LEFT "%" PRIu32 AT "%" PRId64 ": %s", mark->timeline, mark->left,
              mark->at.ms, last);
}
