#include "sidecar/postgres/passwords/own_roles.h"

#include <stdlib.h>

#include "base/clean.h"
#include "sidecar/postgres/probe/session.h"

/* The privileges that pg_rewind needs on the source server if it is not a superuser. */
static void add_rewind_grants(struct text *sql, const char *name)
{
    static const char *const functions[] = {
        "pg_ls_dir(text, boolean, boolean)",
        "pg_stat_file(text, boolean)",
        "pg_read_binary_file(text)",
        "pg_read_binary_file(text, bigint, bigint, boolean)",
    };
    for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++)
        text_addf(sql, "GRANT EXECUTE ON FUNCTION pg_catalog.%s TO %s;", functions[i], name);
}

void own_role_add_sql(struct text *sql, const struct config_postgresql *pg, const char *role)
{
    if (text_equal(role, pg->superuser.username))
        return;
    auto_free char *name = session_quote_identifier(role);
    auto_free char *literal = session_quote_literal(role);
    auto_free char *create = session_quote_literal(name);
    text_addf(sql,
              "DO $pgvigil$ BEGIN IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = %s) THEN"
              " EXECUTE 'CREATE ROLE ' || %s; END IF; END $pgvigil$;",
              literal, create);
    text_addf(sql, "ALTER ROLE %s WITH LOGIN%s;", name,
              text_equal(role, pg->replication.username) ? " REPLICATION" : "");
    if (text_equal(role, pg->rewind.username))
        add_rewind_grants(sql, name);
}
