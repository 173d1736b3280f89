#include "sidecar/postgres/warm/warm_sql.h"

#include "base/clean.h"
#include "sidecar/postgres/probe/session.h"

#define INSTALLED "EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_buffercache')"
#define SUPERUSERS "(SELECT oid FROM pg_roles WHERE rolsuper)"

/* One row if the extension can be trusted. The schema public belongs to the database's owner. */
#define TRUSTED                                                                                    \
    "(SELECT n.nspname, n.oid AS nsp, v.oid AS rel, f.oid AS fn"                                   \
    " FROM pg_extension e JOIN pg_namespace n ON n.oid = e.extnamespace"                           \
    " JOIN pg_class v ON v.relnamespace = n.oid AND v.relname = 'pg_buffercache'"                  \
    " JOIN pg_proc f ON f.pronamespace = n.oid AND f.proname = 'pg_buffercache_pages'"             \
    " AND f.pronargs = 0 JOIN pg_database d ON d.datname = current_database()"                     \
    " WHERE e.extname = 'pg_buffercache' AND v.relowner IN " SUPERUSERS                            \
    " AND f.proowner IN " SUPERUSERS " AND CASE n.nspowner WHEN 'pg_database_owner'::regrole"      \
    " THEN d.datdba ELSE n.nspowner END IN " SUPERUSERS ") trusted"

#define MAY_READ(role)                                                                             \
    "(has_schema_privilege(" role ", nsp, 'USAGE') AND has_table_privilege(" role                  \
    ", rel, 'SELECT') AND has_function_privilege(" role ", fn, 'EXECUTE'))"

#define LACKS_GRANTS                                                                               \
    TRUSTED ", pg_roles r WHERE r.rolname = current_setting('pgvigil.reader')"                     \
            " AND NOT " MAY_READ("r.oid")

const char *warm_sql_reader(const struct config_postgresql *pg)
{
    return text_equal(pg->rewind.username, pg->superuser.username) ? NULL : pg->rewind.username;
}

/* A parameter carries the name, which therefore needs no quoting inside a DO block. */
static void set_reader(struct text *sql, const char *reader)
{
    auto_free char *literal = session_quote_literal(reader);
    text_addf(sql, "SET LOCAL pgvigil.reader = %s;", literal);
}

void warm_sql_inspect(struct text *sql, const char *reader)
{
    set_reader(sql, reader);
    text_add(sql,
             "SELECT CASE WHEN EXISTS (SELECT FROM " TRUSTED ") THEN ''"
             " WHEN " INSTALLED " THEN format('the extension pg_buffercache in database %I, or its"
             " schema, does not belong to a superuser; change the owner, or move it with"
             " ALTER EXTENSION pg_buffercache SET SCHEMA', current_database())"
             " WHEN EXISTS (SELECT FROM pg_namespace WHERE nspname = '" WARM_SCHEMA "'"
             " AND nspowner NOT IN " SUPERUSERS ") THEN format('the schema " WARM_SCHEMA
             " in database %I does not belong to a superuser; rename it', current_database())"
             " WHEN NOT EXISTS (SELECT FROM pg_available_extensions WHERE name = 'pg_buffercache')"
             " THEN 'the extension pg_buffercache is not available; install PostgreSQL''s contrib"
             " modules, or use an image that has them' ELSE '' END,"
             " NOT " INSTALLED " OR EXISTS (SELECT FROM " LACKS_GRANTS ")");
}

/* CREATE SCHEMA fails if another user has created it since the inspection. */
void warm_sql_set_up(struct text *sql, const char *reader)
{
    set_reader(sql, reader);
    text_add(sql,
             "DO $$ DECLARE x record; BEGIN IF NOT " INSTALLED " THEN"
             " IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = '" WARM_SCHEMA "'"
             " AND nspowner IN " SUPERUSERS ") THEN CREATE SCHEMA " WARM_SCHEMA ";"
             " COMMENT ON SCHEMA " WARM_SCHEMA " IS 'For the setting standby_warm_size of pgvigil';"
             " END IF; CREATE EXTENSION pg_buffercache SCHEMA " WARM_SCHEMA "; END IF;"
             " FOR x IN SELECT nspname, rolname FROM " LACKS_GRANTS " LOOP"
             " EXECUTE format('GRANT USAGE ON SCHEMA %1$I TO %2$I;"
             " GRANT SELECT ON %1$I.pg_buffercache TO %2$I;"
             " GRANT EXECUTE ON FUNCTION %1$I.pg_buffercache_pages() TO %2$I',"
             " x.nspname, x.rolname); END LOOP; END $$");
}

/* The primary looks the schema up itself, because a standby's catalog can be outdated. 1663 is the
 * default tablespace. */
void warm_sql_list(struct text *sql, size_t limit, int timeout_ms)
{
    text_addf(sql, "SET statement_timeout = %d; DO $$ DECLARE most int := %zu; chunk int := %d;",
              timeout_ms, limit, WARMING_CHUNK_BYTES);
    text_add(sql,
             " list refcursor := 'chunks';"
             " home name := (SELECT nspname FROM " TRUSTED " WHERE " MAY_READ("current_user") ");");
    text_add(sql,
             " BEGIN IF home IS NULL THEN OPEN list FOR SELECT '" WARM_NOT_SET_UP "'; RETURN;"
             " END IF; OPEN list FOR EXECUTE format('SELECT * FROM (SELECT reldatabase,"
             " relfilenode, relforknumber, relblocknumber / %2$s, mod(relblocknumber, %2$s) / %3$s"
             " FROM %1$I.pg_buffercache WHERE reltablespace = 1663 AND relforknumber <= 2"
             " GROUP BY 1, 2, 3, 4, 5 ORDER BY count(*) DESC, sum(usagecount) DESC, 1, 2, 3, 4, 5"
             " LIMIT %4$s) fullest ORDER BY 1, 2, 3, 4, 5', home,"
             " (SELECT setting::int FROM pg_settings WHERE name = 'segment_size'),"
             " chunk / current_setting('block_size')::int, most); END $$; FETCH ALL chunks");
}

void warm_sql_read(struct text *sql, const struct warming_chunk *chunk)
{
    char path[WARMING_PATH_MAX];
    warming_chunk_path(chunk, path);
    text_addf(sql, "SELECT length(pg_read_binary_file('%s', %lld, %d, true))", path,
              (long long)chunk->megabyte * WARMING_CHUNK_BYTES, WARMING_CHUNK_BYTES);
}
