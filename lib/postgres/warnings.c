#include "postgres/warnings.h"

#define DECLARE "DO $$DECLARE known text := (" WARNINGS_READ_SQL "); added text; BEGIN "
#define STORE                                                                                      \
    " IF added IS NULL OR strpos(known, added) > 0 THEN RETURN; END IF;"                           \
    " IF to_regrole('" WARNINGS_ROLE "') IS NULL THEN CREATE ROLE " WARNINGS_ROLE "; END IF;"      \
    " EXECUTE format('COMMENT ON ROLE " WARNINGS_ROLE " IS %L', known || added); END$$;"

void warnings_add_sql(struct text *sql, const char *lines)
{
    text_add(sql, DECLARE "added := encode(decode('");
    for (; *lines != '\0'; lines++)
        text_addf(sql, "%02x", (unsigned char)*lines);
    text_add(sql, "', 'hex'), 'escape');" STORE);
}

/* The catalog is shared, and ALTER SUBSCRIPTION would need a connection to each database. */
void warnings_disable_subscriptions_sql(struct text *sql, const char *consequence)
{
    text_add(sql, DECLARE
             "WITH disabled AS (UPDATE pg_catalog.pg_subscription SET subenabled = false"
             " FROM pg_catalog.pg_database d WHERE subenabled AND d.oid = subdbid"
             " RETURNING subname, datname) SELECT encode(textsend(string_agg(pg_catalog.format("
             "E'the restore has disabled subscription %I in database %I, ");
    text_addf(sql, "%s\\n', subname, datname), '' ORDER BY datname, subname)), 'escape')",
              consequence);
    text_add(sql, " INTO added FROM disabled;" STORE);
}
