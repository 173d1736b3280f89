#include "cluster/alarm_summary.h"

#include <string.h>

enum { COUNT_BYTES = 48 };

void alarm_summarize(struct text *to, const char *lines, const char *remedy)
{
    size_t reserved = to->len + strlen(remedy) + COUNT_BYTES;
    size_t room = to->max > reserved ? to->max - reserved : 0;
    size_t shown = 0, more = 0;
    while (*lines != '\0') {
        size_t len = strcspn(lines, "\n");
        if (shown == 0 || (more == 0 && len + 2 <= room)) {
            size_t part = len < room ? len : room;
            text_addf(to, "%s%.*s", shown++ > 0 ? "; " : "", (int)part, lines);
            room -= part + 2 < room ? part + 2 : room;
        } else {
            more++;
        }
        lines += len + (lines[len] == '\n');
    }
    if (more > 0)
        text_addf(to, "; and %zu more in the log", more);
    if (shown > 0)
        text_addf(to, ". %s", remedy);
}
