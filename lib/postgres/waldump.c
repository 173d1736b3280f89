#include "postgres/waldump.h"

#include <stdio.h>

static const char **add_option(const char **next, const char *name, const char *value)
{
    if (value != NULL) {
        *next++ = name;
        *next++ = value;
    }
    return next;
}

const char *const *waldump_arguments(const struct waldump_query *query,
                                     struct waldump_buffer *buffer)
{
    const char **next = add_option(buffer->arguments, "--path", query->directory);
    (void)snprintf(buffer->timeline, sizeof(buffer->timeline), "%u", query->timeline);
    if (query->timeline != 0)
        next = add_option(next, "--timeline", buffer->timeline);
    if (query->start != LSN_NONE)
        next = add_option(next, "--start", lsn_format(query->start, buffer->start));
    if (query->end != LSN_NONE)
        next = add_option(next, "--end", lsn_format(query->end, buffer->end));
    for (size_t i = 0; i < WALDUMP_MANAGERS; i++)
        next = add_option(next, "--rmgr", query->managers[i]);
    if (query->only_first)
        *next++ = "--limit=1";
    if (query->prints != WALDUMP_RECORDS)
        *next++ = query->prints == WALDUMP_NOTHING ? "--quiet" : "--stats";
    *next++ = query->first_file;
    *next++ = query->last_file;
    *next = NULL;
    return buffer->arguments;
}
