#pragma once
/* The column of the probe's query from which a stall is recognized (core/stall_tracker.h). */
#include "sidecar/core/stall_tracker.h"

/* `rec` is pg_is_in_recovery(). The spelling of wait events changed in PostgreSQL 17. A WAL
 * receiver reports no wait event while it writes, or while it resolves a name before connecting.
 * The checkpointer is excluded because it preallocates WAL files without holding a lock. */
#define STALL_COLUMN_SQL                                                                              \
    "(SELECT json_build_array("                                                                       \
    "  bool_or(CASE WHEN rec THEN backend_type = 'walreceiver'"                                       \
    "    AND coalesce(wait_event_type, 'IO') IN ('IO', 'LWLock')"                                     \
    "    AND EXISTS (SELECT FROM pg_stat_get_wal_receiver() WHERE pid IS NOT NULL)"                   \
    "   ELSE lower(wait_event) IN ('walwrite', 'walsync', 'walinsert', 'walbufmapping',"              \
    "    'procarraygroupupdate', 'xactgroupupdate')"                                                  \
    "    OR (lower(wait_event) LIKE 'walinit%' AND backend_type <> 'checkpointer')"                   \
    "    OR (backend_xid IS NOT NULL AND wait_event IN ('ProcArray', 'ControlFile')) END),"           \
    "  bool_or(wait_event_type = 'IO'),"                                                              \
    "  bool_or(backend_type = 'client backend'"                                                       \
    "   AND (wait_event_type = 'IO' OR wait_event = 'SyncRep')),"                                     \
    "  bool_or(wait_event IN ('CheckpointerMain', 'CheckpointWriteDelay')) AND bool_or("              \
    "   application_name = 'pgvigil_steps' AND wait_event IN ('CheckpointStart', 'CheckpointDone'))," \
    "  bool_or(backend_type = 'checkpointer' AND wait_event LIKE '%Sync'),"                           \
    "  CASE WHEN bool_or(wait_event = 'WalReceiverMain') THEN (SELECT"                                \
    "    hashtext(concat(pid, last_msg_receipt_time)) FROM pg_stat_get_wal_receiver()"                \
    "    WHERE pid IS NOT NULL)"                                                                      \
    "   WHEN bool_or(wait_event = 'SyncRep') THEN (SELECT sum(hashtext(concat(pid, reply_time)))"     \
    "    FROM pg_stat_get_wal_senders() WHERE sync_priority > 0) END,"                                \
    "  (extract(epoch FROM current_setting(CASE WHEN rec THEN 'wal_receiver_timeout'"                 \
    "   ELSE 'wal_sender_timeout' END)::interval) * 1000)::bigint,"                                   \
    "  split_part(pg_read_file('postmaster.pid', 0, 4096, true), chr(10), 8) = 'stopping')"           \
    " FROM pg_stat_get_activity(NULL))"

struct stall_sample stall_column_read(const char *text, lsn_t position);
