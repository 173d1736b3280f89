#pragma once
/* Watches free space, and limits the WAL that pgvigil's own replication slots retain. Users' slots
 * only raise an alarm, which is why this does not use max_slot_wal_keep_size. */
#include "sidecar/core/health/space.h"
#include "sidecar/postgres/conf/conf_manager.h"
#include "sidecar/postgres/slots/slots.h"
#include "sidecar/postgres/storage/archiver.h"

/* The slot with which a standby retains the WAL that the primary has not archived. */
#define ARCHIVE_SLOT "pgvigil_archive"

struct retention;

struct retention *retention_new(const struct pg_server *server, const struct pg_conf *conf,
                                const struct slots *members, const struct archiver *archiver);
void retention_free(struct retention *retention);
/* Returns the last measured disk and slot usage. Its field archive_pending is not set. */
const struct storage_usage *retention_usage(const struct retention *retention);
