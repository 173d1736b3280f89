#include "restore/history_file.h"

#include <string.h>

#include "cluster/timeline.h"

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

/* Parses the last entry of a history file, and returns its line; NULL if there is no entry. */
static const char *last_entry(const char *text, struct timeline_entry *ret_entry)
{
    const char *last = NULL;
    for (const char *line = text; *line != '\0'; line = next_line(line))
        if (timeline_parse_line(line, ret_entry))
            last = line;
    return last;
}

bool history_file_fix_parent(const char *text, struct text *to)
{
    struct timeline_entry end, entry;
    const char *last = last_entry(text, &end), *parent = NULL;
    uint32_t tli = 0;
    for (const char *line = text; last != NULL && line != last; line = next_line(line)) {
        if (!timeline_parse_line(line, &entry))
            continue;
        if (entry.switch_at <= end.switch_at) {
            parent = NULL;
        } else if (parent == NULL) {
            parent = line;
            tli = entry.tli;
        }
    }
    if (parent == NULL)
        return false;
    text_add_bytes(to, text, (size_t)(parent - text));
    text_addf(to, "%u%s", tli, last + strspn(last, "0123456789"));
    return true;
}
