#include "upgrade/import_writes.h"

#include <poll.h>

#include "base/clean.h"
#include "program/progress.h"
#include "upgrade/tool.h"
#include "json/json.h"

enum { STATISTICS_DELAY_MS = 11000 }; /* a session that has become idle reports within 10 s */

#define REMEDY "stop its writers and import again; see docs/install/import.md#writes-to-the-source"

/* The row versions of the catalogs show TRUNCATE and changes of the schema. A session reports its
 * counts only between statements and transactions, when it holds no lock. */
static const char state_sql[] = TOOL_READ_ONLY
    "SELECT json_build_object('transactions', txid_current_snapshot()::text,"
    " 'counted', current_setting('track_counts')::bool AND NOT pg_is_in_recovery(),"
    " 'busy', EXISTS (SELECT FROM pg_stat_activity JOIN pg_locks USING (pid) WHERE usename IS NOT NULL"
    "  AND datname = current_database() AND application_name <> current_setting('application_name')),"
    " 'rows', (SELECT sum(pg_stat_get_tuples_inserted(oid) + pg_stat_get_tuples_updated(oid)"
    "  + pg_stat_get_tuples_deleted(oid)) FROM pg_class WHERE relkind IN ('r', 'm')"
    "  AND relpersistence <> 't' AND (oid >= 16384 OR relname ~ '^pg_largeobject')),"
    " 'schema', (SELECT sum(version::text::bigint)::text FROM ("
    "  SELECT xmin FROM pg_class WHERE relpersistence <> 't' UNION ALL SELECT xmin FROM pg_proc"
    "  UNION ALL SELECT xmin FROM pg_enum UNION ALL SELECT xmin FROM pg_policy"
    "  UNION ALL SELECT xmin FROM pg_trigger UNION ALL SELECT xmin FROM pg_rewrite"
    "  UNION ALL SELECT xmin FROM pg_constraint WHERE NOT pg_is_other_temp_schema(connamespace)"
    "  UNION ALL SELECT xmin FROM pg_type WHERE NOT pg_is_other_temp_schema(typnamespace)"
    "  UNION ALL SELECT a.xmin FROM pg_attribute a JOIN pg_class c ON c.oid = attrelid"
    "   WHERE relpersistence <> 't') v (version)),"
    " 'writing', EXISTS (SELECT FROM pg_stat_activity JOIN pg_locks USING (pid)"
    "  JOIN pg_class c ON c.oid = relation WHERE datname = current_database() AND backend_xid IS NOT NULL"
    "  AND mode = 'RowExclusiveLock' AND relkind = 'r' AND relpersistence <> 't' AND c.oid >= 16384),"
    " 'sessions', (SELECT string_agg(DISTINCT usename, ', ') FROM pg_stat_activity"
    "  WHERE datname = current_database() AND application_name <> current_setting('application_name')))";

static const char *name_of(const json_t *database)
{
    return json_string_or_empty(database, "datname");
}

static bool differs(const json_t *database, const json_t *now, const char *key)
{
    return !json_equal(json_object_get(json_object_get(database, "state"), key),
                       json_object_get(now, key));
}

static bool was_written(const json_t *database, const json_t *now)
{
    return json_true_at(now, "writing") ||
           (differs(database, now, "transactions") &&
            (differs(database, now, "rows") || differs(database, now, "schema")));
}

enum err_code import_writes_begin(const struct import *import, json_t *databases, struct err *err)
{
    json_t *database, *state = NULL;
    size_t i;
    json_array_foreach (databases, i, database) {
        if (import_read_source(import, name_of(database), state_sql, &state, err) != ERR_OK)
            return err->code;
        json_object_set_new(database, "state", state);
        if (json_string_at(state, "sessions") != NULL)
            progress_print("warning: database %s of the source has sessions of %s; what they write "
                           "from now on may not be imported",
                           name_of(database), json_string_at(state, "sessions"));
    }
    return ERR_OK;
}

void import_writes_peek(const struct import *import, const json_t *databases)
{
    const json_t *database;
    struct err err;
    size_t i;
    json_array_foreach (databases, i, database) {
        auto_json json_t *now = NULL;
        if (import_read_source(import, name_of(database), state_sql, &now, &err) == ERR_OK &&
            was_written(database, now))
            progress_print("warning: database %s of the source is being written to; " REMEDY,
                           name_of(database));
    }
}

static enum err_code judge_database(const struct import *import, const json_t *database,
                                    bool *waited, struct err *err)
{
    auto_json json_t *now = NULL;
    const char *name = name_of(database);
    enum err_code code = import_read_source(import, name, state_sql, &now, err);
    if (code == ERR_OK && !*waited && json_true_at(now, "counted") &&
        differs(database, now, "transactions") && !was_written(database, now)) {
        *waited = true;
        (void)poll(NULL, 0, STATISTICS_DELAY_MS);
        json_decref(take(now));
        code = import_read_source(import, name, state_sql, &now, err);
    }
    if (code != ERR_OK)
        return code;
    if (was_written(database, now))
        inventory_warn(
            import->inventory,
            "database %s of the source was written to during the import, so this copy may lack rows; " REMEDY,
            name);
    else if (differs(database, now, "transactions") &&
             (!json_true_at(now, "counted") || json_true_at(now, "busy")))
        inventory_warn(
            import->inventory,
            "the source was written to during the import, and its statistics cannot tell where. If that was in database %s, " REMEDY,
            name);
    return ERR_OK;
}

enum err_code import_writes_end(const struct import *import, const json_t *databases,
                                struct err *err)
{
    const json_t *database;
    bool waited = false;
    size_t i;
    json_array_foreach (databases, i, database) {
        enum err_code code = judge_database(import, database, &waited, err);
        if (code == ERR_CANCELLED)
            return code;
        if (code == ERR_OK)
            continue;
        progress_print("warning: %s", err->text);
        inventory_warn(
            import->inventory,
            "the source could not be asked whether database %s was written to during the import",
            name_of(database));
    }
    return ERR_OK;
}
