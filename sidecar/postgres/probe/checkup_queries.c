/* The server reads its own limits from /proc and /sys, because the sidecar may be in another
 * container. */
#include "sidecar/postgres/probe/checkup_queries.h"

/* Aggregates the column datname into a list of bounded length. */
#define SELECT_DATABASES                                                                           \
    "SELECT CASE WHEN sum(octet_length(datname::text) + 2) < 300"                                  \
    " THEN string_agg(datname, ', ' ORDER BY datname) ELSE"                                        \
    " array_to_string((array_agg(datname ORDER BY datname))[:4], ', ') || ' and '"                 \
    " || count(*) - 4 || ' more' END"

/* The first group of `pattern` in a file, as a number; NULL if either is missing. */
#define NUMBER_IN(file, pattern)                                                                   \
    "substring(encode(pg_read_binary_file(" file                                                   \
    ", 0, 262144, true), 'escape') FROM '(?n)" pattern "')::numeric"

/* The column `dir`: the server's cgroup and its ancestors, under version 1 or 2. */
#define CGROUPS(controller)                                                                        \
    "(SELECT '/sys/fs/cgroup/' || line[1] || array_to_string(part[:depth], '/') AS dir"            \
    " FROM regexp_matches(pg_read_file('/proc/self/cgroup', 0, 8192, true),"                       \
    " '^[0-9]+:(|" controller "):(.*)$', 'gn') AS line, string_to_array(line[2], '/') AS part,"    \
    " generate_subscripts(part, 1) AS depth) AS cgroups"

/* "X of Y" for a row (used, total) of `rows` that meets `condition`. */
#define USAGE(rows, condition)                                                                     \
    "SELECT round(used) || ' of ' || round(total) FROM (" rows " OFFSET 0) AS usage(used, total)"  \
    " WHERE total > 0 AND " condition " LIMIT 1"

#define PIDS_USED NUMBER_IN("dir || '/pids.current'", "^([0-9]+)")
#define PIDS_LIMIT NUMBER_IN("dir || '/pids.max'", "^([0-9]+)")
#define NPROC_LIMIT NUMBER_IN("'/proc/self/limits'", "^Max processes +([0-9]+)")
#define PROCESSES                                                                                  \
    "SELECT count(*), " NPROC_LIMIT " FROM pg_stat_get_activity(NULL)"                             \
    " UNION ALL SELECT " PIDS_USED ", " PIDS_LIMIT " FROM " CGROUPS("pids")

/* The page cache does not count, because the kernel reclaims it. */
#define ANONYMOUS NUMBER_IN("dir || '/memory.stat'", "^(?:anon|total_rss) ([0-9]+)")
#define SHARED NUMBER_IN("dir || '/memory.stat'", "^shmem ([0-9]+)")
#define MEMORY_V1 NUMBER_IN("dir || '/memory.limit_in_bytes'", "^([0-9]+)")
#define MEMORY_V2 NUMBER_IN("dir || '/memory.max'", "^([0-9]+)")
#define MEMORY                                                                                     \
    "SELECT (" ANONYMOUS " + " SHARED ") / 1048576, coalesce(" MEMORY_V2 ", " MEMORY_V1            \
    ") / 1048576 FROM " CGROUPS("memory")

/* Of several mounts, the last one is visible. */
#define SHM_KB                                                                                     \
    NUMBER_IN("'/proc/self/mounts'", " /dev/shm tmpfs .*size=([0-9]+)k(?!(?:.|\\n)* /dev/shm )")
#define SHM                                                                                        \
    "SELECT sum((pg_stat_file('/dev/shm/' || file, true)).size) / 1048576, " SHM_KB " / 1024"      \
    " FROM pg_ls_dir('/dev/shm', true, false) AS file"

#define CONNECTIONS                                                                                \
    "SELECT count(*), current_setting('max_connections')::int"                                     \
    " - current_setting('superuser_reserved_connections')::int"                                    \
    " - coalesce(current_setting('reserved_connections', true)::int, 0)"                           \
    " FROM pg_stat_get_activity(NULL) WHERE backend_type = 'client backend'"
#define SENDERS                                                                                    \
    "SELECT count(*), current_setting('max_wal_senders')::int FROM pg_stat_get_wal_senders()"
#define SLOTS                                                                                      \
    "SELECT count(*), current_setting('max_replication_slots')::int FROM pg_get_replication_slots()"

enum { AT_ONCE = 1, TWICE = 2, LASTING = 6 };

const struct checkup_query checkup_queries[CHECKUP_QUERIES] = {
    [CHECKUP_COLLATIONS] = { ALARM_COLLATION_VERSION,
                             SELECT_DATABASES
                             " FROM pg_database"
                             " WHERE datcollversion <> coalesce(pg_database_collation_actual_version(oid), '')",
                             "collation version mismatch: this member's C library or ICU differs from that of the databases (",
                             "), so indexes on text may miss rows here. Use the same image for all members; if all differ, "
                             "run REINDEX DATABASE and ALTER DATABASE ... REFRESH COLLATION VERSION",
                             AT_ONCE },
    /* No function resets the counter of the shared catalogs. */
    { ALARM_CHECKSUM_FAILED,
      SELECT_DATABASES " FROM (SELECT oid, datname FROM pg_database"
                       " UNION ALL SELECT 0, 'shared catalogs') AS databases"
                       " WHERE pg_stat_get_db_checksum_last_failure(oid) >"
                       " CASE oid WHEN 0 THEN now() - interval '1 day' ELSE '-infinity' END",
      "PostgreSQL has read a page with an invalid checksum (in ",
      "); its log names the file. Another member may have the page intact, so do not "
      "reinitialize any before you have checked",
      AT_ONCE },
    /* Autovacuum may be set to wait longer than for half of the IDs. */
    { ALARM_WRAPAROUND,
      SELECT_DATABASES " FROM pg_database WHERE datconnlimit <> -2 AND NOT pg_is_in_recovery()"
                       " AND (age(datfrozenxid) > greatest(1e9,"
                       " 1.05 * current_setting('autovacuum_freeze_max_age')::int)"
                       " OR mxid_age(datminmxid) > greatest(1e9,"
                       " 1.05 * current_setting('autovacuum_multixact_freeze_max_age')::int))",
      "over a billion transaction or multixact IDs are in use (in ",
      "), and writes stop at 2.1 billion. End old and prepared transactions, drop unused "
      "slots, and run VACUUM",
      AT_ONCE },
    { ALARM_RESOURCE_LOW, USAGE(PROCESSES, "used >= 0.85 * total"), "processes: ",
      " are in use, and logins fail at the limit; raise it or use fewer connections", TWICE },
    { ALARM_RESOURCE_LOW, USAGE(MEMORY, "used >= 0.9 * total"), "memory: ",
      " MB are in use, and PostgreSQL is killed at the limit; raise it or lower work_mem", TWICE },
    { ALARM_RESOURCE_LOW, USAGE(SHM, "used >= 0.9 * total"), "/dev/shm: ",
      " MB are in use, and parallel queries fail when it is full; enlarge it", TWICE },
    [CHECKUP_CONNECTIONS] = { ALARM_RESOURCE_LOW, USAGE(CONNECTIONS, "used >= 0.95 * total"),
                              "connections: ",
                              " are in use; use the pooler or raise max_connections", LASTING },
    { ALARM_RESOURCE_LOW, USAGE(SENDERS, "used >= total"),
      "WAL senders: ", " are in use, so no standby can connect; raise max_wal_senders", LASTING },
    { ALARM_RESOURCE_LOW, USAGE(SLOTS, "used >= total"), "replication slots: ",
      " are in use, so no member can get one; raise max_replication_slots", LASTING },
};
