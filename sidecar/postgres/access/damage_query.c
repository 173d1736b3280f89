#include "sidecar/postgres/access/damage_query.h"

#include <inttypes.h>

#define HEAP "2"
#define FSM_SIZE "coalesce((pg_stat_file(path || '_fsm', true)).size, 0)"
#define VM_SIZE "coalesce((pg_stat_file(path || '_vm', true)).size, 0)"
/* In pages. A standby lacks those at a table's end that the primary has added but not used. */
#define MARGIN "8192"

/* The size in bytes that a relation has at least. relpages can be out of date, so a table's maps
 * must agree, which VACUUM truncates under the same lock. Each page of the free space map after the
 * second covers almost block / 2 pages. New statistics do not excuse a known loss. */
static const char minimum_size[] =
    "CASE WHEN pages <= 0 OR relam = 0 THEN 0 WHEN relam <> " HEAP " THEN 1"
    " WHEN pages <= " MARGIN " AND first.size > 0 THEN 0"
    " WHEN " FSM_SIZE " > 2 * block THEN greatest(1,"
    " least(pages * block, (" FSM_SIZE " - 3 * block) * (block / 2 - 28)) - " MARGIN " * block)"
    " WHEN relallvisible > 0 OR lost_at IS NOT NULL THEN least(1, " VM_SIZE ") ELSE 0 END";

/* A lost file is back only if it, and each later segment, is older than its loss. */
static const char first_bad_segment[] =
    "SELECT file, n FROM generate_series(0, greatest(minimum / segment, lost_segment)) AS n,"
    " concat(path, '.' || nullif(n, 0)::text) AS file, pg_stat_file(file, true) AS f"
    " WHERE f.size IS NULL OR n >= lost_segment AND f.modification >= to_timestamp(lost_at)"
    " OR f.size < least(segment, minimum - n * segment)"
    " AND (lost_at IS NOT NULL OR oid <> ALL (ARRAY(SELECT relation FROM pg_lock_status()"
    " WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock'))) LIMIT 1";

/* An extension's access method may keep no file, and a standby has none for unlogged relations.
 * OFFSET 0 has each expression evaluated once. */
void damage_query(const struct damage *known, int64_t database, struct text *sql)
{
    text_add(sql, "WITH known (filenode, lost_at, lost_segment) AS (VALUES ('0'::oid, 0, 0)");
    for (size_t i = 0; i < known->n_lost; i++)
        if (known->lost[i].database == database)
            text_addf(sql, ", ('%" PRId64 "', %" PRId64 ", %" PRId64 ")", known->lost[i].filenode,
                      known->lost[i].at_s, known->lost[i].segment);
    text_addf(
        sql,
        "), relations AS (SELECT oid, relam, relallvisible, pg_relation_filepath(oid) AS path,"
        " lost_at, lost_segment, CASE WHEN lost_at IS NOT NULL THEN 4294967295"
        " WHEN relam = " HEAP " AND reltuples <= 0 THEN 0 ELSE relpages END AS pages"
        " FROM pg_class LEFT JOIN known ON filenode = pg_relation_filenode(oid)"
        " WHERE relpersistence = 'p' AND relam < 16384 OFFSET 0)"
        " SELECT file, pg_relation_filenode(oid),"
        " coalesce(lost_at, floor(extract(epoch FROM now()))), n, n IS DISTINCT FROM lost_segment"
        " FROM (SELECT oid, path, lost_at, lost_segment, first.size, %s AS minimum,"
        " (SELECT pg_size_bytes(current_setting('segment_size'))) AS segment"
        " FROM relations, pg_stat_file(path, true) AS first,"
        " (SELECT current_setting('block_size')::int8 AS block) AS b"
        " WHERE path IS NOT NULL OFFSET 0) AS sized, LATERAL (%s) AS bad"
        " WHERE size IS NULL OR size < minimum OR lost_at IS NOT NULL LIMIT %d",
        minimum_size, first_bad_segment, LOST_FILES_MAX + 1);
}
