#pragma once
/* Archives one WAL file that PostgreSQL's archiver does not know about.
 *
 * archive_command runs in the server through COPY TO PROGRAM. It therefore has the archiver's
 * environment, directory and log, works on a standby, and does not occupy the guard's tool slot.
 * Marking the file .ready instead would block the archiver forever if the file is already archived
 * and the command refuses to overwrite it; that is done only for archive_library. */

#include "sidecar/postgres/server.h"

struct archive_push;

enum push_source {
    PUSH_FROM_PG_WAL,
    PUSH_FROM_SPOOL,
    PUSH_RESERVATION, /* the history file of a skipped timeline, unless the archive has one */
    PUSH_REPORTED, /* the same, where its leader has reported one; believed without restore_command */
};

enum push_result {
    PUSH_DONE,
    PUSH_QUEUED, /* it is marked .ready, for PostgreSQL's archiver */
    PUSH_FAILED,
    PUSH_MISSING,     /* the file is not on this member, and restore_command did not find it */
    PUSH_INTERRUPTED, /* the server could not be reached */
};
typedef void push_done_fn(void *arg, enum push_result result);

struct archive_push *archive_push_new(const struct pg_server *server, push_done_fn *done,
                                      void *arg);
void archive_push_free(struct archive_push *push);
/* Starts archiving a file. Only one push may run at a time. */
void archive_push(struct archive_push *push, const char *name, enum push_source source,
                  uint64_t segment_size);
