#pragma once
/* The command line of pg_waldump. cluster/wal_record.h parses its output. */
#include "cluster/lsn.h"

#define WALDUMP_PROGRAM "pg_waldump"

enum { WALDUMP_MANAGERS = 2, WALDUMP_ARGUMENTS = 18 };

/* What is 0 or NULL is left out. */
struct waldump_query {
    const char *directory;
    uint32_t timeline;
    lsn_t start, end;
    const char *first_file, *last_file;
    const char *managers[WALDUMP_MANAGERS]; /* shows only the records of these resource managers */
    bool only_first;
    enum { WALDUMP_RECORDS, WALDUMP_NOTHING, WALDUMP_STATISTICS } prints;
};

struct waldump_buffer {
    const char *arguments[WALDUMP_ARGUMENTS];
    char timeline[sizeof("4294967295")], start[LSN_TEXT_MAX], end[LSN_TEXT_MAX];
};

/* The arguments end with NULL, and point into `buffer` and to the query's strings. */
const char *const *waldump_arguments(const struct waldump_query *query,
                                     struct waldump_buffer *buffer);
