#pragma once
/* Parses the output of pg_waldump, of PostgreSQL 15 to 19 and in the C locale. postgres/waldump.h has
 * its command line. */
#include <stddef.h>

#include "cluster/lsn.h"

enum wal_record_kind {
    WAL_MESSAGE, /* no record: of pg_waldump itself, or the rest of a name */
    WAL_OTHER,
    WAL_COMMIT,
    WAL_ABORT,
    WAL_PREPARE,
    WAL_COMMIT_PREPARED,
    WAL_ABORT_PREPARED,
    WAL_CHECKPOINT,
    WAL_NEXT_OID,
    WAL_RUNNING_XACTS,
    WAL_COPY_DATABASE, /* STRATEGY FILE_COPY, or a move to another tablespace */
    WAL_DROP_DATABASE,
    WAL_DELETE_ROW,
    WAL_OVERWRITE_ROW,
};

/* What its kind lacks is 0. */
struct wal_record {
    enum wal_record_kind kind;
    lsn_t lsn;
    uint32_t size; /* without the page headers that it spans */
    uint32_t xid;  /* for the end of a prepared transaction, that one's */
    char ended_at[sizeof("2026-01-31 14:30:00.000000")]; /* in pg_waldump's time zone */
    lsn_t redo;
    uint64_t next_xid;       /* of a checkpoint, with its epoch */
    uint32_t oldest_running; /* 0 in a shutdown checkpoint */
    uint32_t next_oid;
    struct {
        uint32_t tablespace, database, file, block, offset;
    } row;
};

/* The name of a prepared transaction or a restore point is printed with its line breaks. Zeroed for
 * the first line of a run. */
struct waldump_lines {
    size_t name_left; /* how many more bytes can belong to the last record's name */
    bool name_open;   /* the text that follows that name has not been seen */
};

/* Needs only the first kilobyte of a line. Returns false if the line is not understood; the caller must
 * then treat that WAL as unread. */
[[nodiscard]] bool wal_record_parse(struct waldump_lines *lines, const char *line,
                                    struct wal_record *ret_record);

/* Whether a run that exited with 1 found no record from its start on, or stopped after the last. */
bool waldump_found_no_record(const char *output);
bool waldump_reached_end(const char *output);
/* Whether there is nothing but pg_waldump's own messages. */
bool waldump_has_only_messages(const char *output);
/* The position after the last record that --stats has counted; LSN_NONE if it shows none. */
lsn_t waldump_statistics_end(const char *output);
