#include "sidecar/postgres/slots/slot_source.h"

#include <openssl/crypto.h>
#include <string.h>

#include "json/json.h"

enum { SLOTS_MAX = 128, RESULT_BYTES = LIMIT_PROCESS_OUTPUT - 8192 };
static_assert(2 * (LIMIT_SLOT_SNAPSHOT + LIMIT_SLOT_STATE) + 1024 < RESULT_BYTES, "one slot fits");

/* This runs as the rewind role, which may call pg_read_binary_file. PostgreSQL 19 pads an LSN with
 * zeros, but not the snapshot's name. Names are sent as bytes, because they need not be UTF-8. */
void slot_source_query(const char *first, bool failover, struct text *sql)
{
    text_addf(sql,
              "WITH usable AS (SELECT row_number() OVER () AS n, * FROM pg_replication_slots"
              " WHERE wal_status <> 'lost' AND NOT temporary AND NOT pg_is_in_recovery() AND ");
    if (failover)
        text_add(sql, "failover),");
    else
        text_addf(sql, "slot_name = '%s'),", first);
    text_addf(
        sql,
        " page AS (SELECT n < (SELECT n FROM usable WHERE slot_name = '%s') AS wraps, * FROM usable"
        " ORDER BY 1, n LIMIT %d),"
        " described AS (SELECT wraps, n, slot_name, json_build_object('restart_lsn', restart_lsn,"
        " 'confirmed_flush_lsn', confirmed_flush_lsn, 'horizon', catalog_xmin::text::bigint,"
        " 'synced', to_jsonb(page) -> 'synced', 'database', encode(textsend(database), 'hex'),"
        " 'plugin', encode(textsend(plugin), 'hex'), 'state', encode(state, 'hex'),"
        " 'snapshot', encode(snapshot, 'hex')) AS slot FROM page,"
        " pg_read_binary_file('pg_replslot/' || slot_name || '/state', 0, %d, true) AS state,"
        " pg_read_binary_file('pg_logical/snapshots/'"
        " || regexp_replace(restart_lsn::text, '/0*(?=.)', '-') || '.snap', 0, %d, true) AS snapshot)"
        " SELECT json_build_object('first', '%s', 'complete', count(*) = (SELECT count(*) FROM usable),"
        " 'next_xid', pg_snapshot_xmax(pg_current_snapshot())::text::bigint,"
        " 'failover_slots', (SELECT count(*) FROM pg_replication_slots WHERE %s),"
        " 'slots', json_object_agg(slot_name, slot)) FROM (SELECT *,"
        " sum(length(slot::text) + %d) OVER (ORDER BY wraps, n) AS bytes FROM described) AS sized"
        " WHERE bytes < %d",
        first, SLOTS_MAX, failover ? 0 : LIMIT_SLOT_STATE, LIMIT_SLOT_SNAPSHOT + 1, first,
        failover ? "failover" : "false", LIMIT_NAME + 8, RESULT_BYTES);
}

json_t *slot_source_parse(const char *output)
{
    const char *start = strchr(output, '{');
    return start != NULL ? json_loads(start, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
}

static const json_t *find_row(const json_t *result, const char *name)
{
    return json_object_get(json_object_get(result, "slots"), name);
}

bool slot_source_covers(const json_t *result, const char *name)
{
    return json_true_at(result, "complete") || text_equal(json_string_at(result, "first"), name) ||
           find_row(result, name) != NULL;
}

static bool read_lsn(const json_t *row, const char *key, lsn_t *ret_lsn)
{
    const char *text = json_string_at(row, key);
    return text != NULL && lsn_parse(text, ret_lsn);
}

/* An absent value has no bytes. Returns false if they do not fit. */
static bool read_bytes(const json_t *row, const char *key, unsigned char *to, size_t size,
                       size_t *ret_len)
{
    const char *hex = json_string_or_empty(row, key);
    *ret_len = 0;
    return hex[0] == '\0' ||
           (strlen(hex) <= 2 * size && OPENSSL_hexstr2buf_ex(to, size, ret_len, hex, '\0') == 1);
}

static bool has_name(const json_t *row, const char *key, const char *name)
{
    unsigned char bytes[LIMIT_NAME];
    size_t len;
    return read_bytes(row, key, bytes, sizeof(bytes), &len) && len == strlen(name) &&
           memcmp(bytes, name, len) == 0;
}

bool slot_source_read(const json_t *result, const struct slot_spec *slot,
                      struct slot_source *ret_source)
{
    const json_t *row = find_row(result, slot->name);
    struct slot_file *file = &ret_source->file;
    uint64_t next_xid = (uint64_t)json_int_at(result, "next_xid");
    uint32_t xmin = (uint32_t)json_int_at(row, "horizon");
    ret_source->catalog_xmin = next_xid + (uint64_t)(int64_t)(int32_t)(xmin - (uint32_t)next_xid);
    ret_source->synced = json_true_at(row, "synced");
    ret_source->snapshot_too_large = !read_bytes(row, "snapshot", ret_source->snapshot,
                                                 LIMIT_SLOT_SNAPSHOT, &ret_source->snapshot_len);
    text_copy(file->name, sizeof(file->name), slot->name);
    file->has_snapshot = ret_source->snapshot_len > 0;
    return has_name(row, "database", slot->database) && has_name(row, "plugin", slot->plugin) &&
           read_bytes(row, "state", file->bytes, sizeof(file->bytes), &file->len) &&
           read_lsn(row, "restart_lsn", &ret_source->restart_lsn) &&
           read_lsn(row, "confirmed_flush_lsn", &ret_source->confirmed_lsn);
}
