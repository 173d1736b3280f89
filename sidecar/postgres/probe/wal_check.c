#include "sidecar/postgres/probe/wal_check.h"

/* The timelines of the server's history, and where each ends. pg_walfile_name fails on a standby,
 * which gives a single timeline of NULL. */
static const char timelines[] =
    "server AS MATERIALIZED (SELECT pg_size_bytes(current_setting('wal_segment_size')) AS size,"
    " CASE WHEN NOT pg_is_in_recovery()"
    " THEN left(pg_walfile_name(pg_current_wal_flush_lsn()), 8) END AS tli),"
    " timelines AS (SELECT line[1]::bigint AS id, upper(lpad(to_hex(line[1]::bigint), 8, '0'))"
    " AS tli, line[2]::pg_lsn AS ends FROM server, regexp_matches(encode("
    "pg_read_binary_file('pg_wal/' || tli || '.history', 0, 16777216, true), 'escape'),"
    " '^[[:blank:]]*([0-9]+)[[:blank:]]+([0-9A-F]+/[0-9A-F]+)', 'gn') AS line"
    " UNION ALL SELECT NULL, tli, 'FFFFFFFF/FFFFFFFF' FROM server)";

/* The timeline of the file that a WAL sender opens (WalSndSegmentOpen): that of the position, or
 * the next one if it ends in the same segment. After a restore to a point before a fork, a timeline
 * is valid only up to the lowest end that follows. */
static const char file[] =
    "spans AS (SELECT *, lead(tli) OVER (ORDER BY id) AS successor,"
    " min(ends) OVER (ORDER BY id DESC) AS valid_to FROM timelines),"
    " file AS (SELECT CASE WHEN div(ends - '0/0'::pg_lsn, size) = div(lsn - '0/0'::pg_lsn, size)"
    " THEN successor ELSE spans.tli END AS tli FROM spans, server, needed"
    " WHERE valid_to > lsn ORDER BY id LIMIT 1)";

/* The WAL counts as removed unless that exact timeline's file exists (any, if it is unknown). A
 * promotion with archive_mode renames the previous timeline's last file to .partial. */
void wal_check_sql(lsn_t position, const char *slot, struct text *sql)
{
    char at[LSN_TEXT_MAX];
    lsn_format(position, at);
    text_addf(sql,
              "WITH needed AS (SELECT '%s'::pg_lsn AS lsn), %s, %s"
              " SELECT CASE WHEN server.tli IS NULL THEN pg_last_wal_replay_lsn()"
              " ELSE pg_current_wal_flush_lsn() END > lsn AND NOT EXISTS (SELECT"
              " FROM pg_ls_dir('pg_wal', true, false) AS name"
              " WHERE name LIKE coalesce(file.tli, '________') || '%08X'"
              " || upper(lpad(to_hex(%u / size), 8, '0'))) AS removed,"
              " (SELECT coalesce(active_pid, 0) FROM pg_replication_slots"
              " WHERE slot_name = '%s') FROM server, file, needed",
              at, timelines, file, (unsigned)(position >> 32), (unsigned)position, slot);
}
