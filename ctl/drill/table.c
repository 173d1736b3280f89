/* The drill's SQL. No name is left to the search_path. */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "ctl/drill/drill.h"
#include "postgres/session_settings.h"

#define PREFIX "pgvigil_drill_"
/* A role's settings could hide the warning about a commit that was not replicated. */
#define SETTINGS "SET LOCAL search_path = pg_catalog; SET LOCAL client_min_messages = warning;"

enum {
    NAME,
    IN_RECOVERY,
    PUBLICATION,
    SLOT,
    SYNCHRONOUS_COMMIT,
    LEFTOVERS,
    N_LEFTOVERS,
    MAY_CREATE,
    SUPERUSER
};

static const char plan_sql[] =
    "SELECT pg_catalog.set_config('pgvigil.schema', pg_catalog.current_schema(), true);" SETTINGS
    "WITH others AS (SELECT oid::regclass::text AS name FROM pg_class"
    "  WHERE relkind = 'r' AND relname ~ '^" PREFIX "[0-9a-f]{12}$' ORDER BY oid)"
    " SELECT quote_ident(nspname) || '." PREFIX
    "' || right(gen_random_uuid()::text, 12), pg_is_in_recovery(),"
    " (SELECT min(pubname::text) FROM pg_publication p WHERE puballtables"
    "  OR p.oid IN (SELECT pnpubid FROM pg_publication_namespace WHERE pnnspid = n.oid)),"
    " (SELECT min(slot_name::text) FROM pg_replication_slots WHERE database = current_database()),"
    " current_setting('synchronous_commit'), array_to_string(ARRAY(TABLE others LIMIT 20), ', '),"
    " (SELECT count(*) FROM others), has_schema_privilege(n.oid, 'CREATE') AND nspname !~ '^pg_',"
    " (SELECT rolsuper FROM pg_roles WHERE rolname = session_user)"
    " FROM (SELECT) one LEFT JOIN pg_namespace n ON nspname = current_setting('pgvigil.schema')";

/* A pooler makes up the process ID that it reports at the login. */
static enum err_code find_route(struct drill *drill, struct err *err)
{
    struct drill_client *client = &drill->client;
    struct err cause;
    if (drill_client_query(client, &cause, "SELECT pg_catalog.pg_backend_pid()") != ERR_OK)
        return err_set(
            err, cause.code, "%.300s. Check the URI%s", cause.text,
            getenv("KUBERNETES_SERVICE_HOST") != NULL
                ? ". If networkPolicy.clients is set, it must admit this pod to the pooler"
                : ", and that this machine may connect to it");
    client->direct = strtol(drill_client_value(client, 0), NULL, 10) == PQbackendPID(client->conn);
    text_addf(&drill->route, "%s:%s", PQhost(client->conn), PQport(client->conn));
    drill_client_close(client); /* the timeouts depend on the route */
    return ERR_OK;
}

enum err_code drill_table_plan(struct drill *drill, struct err *err)
{
    struct drill_client *client = &drill->client;
    if (find_route(drill, err) != ERR_OK ||
        drill_client_query(client, err, "%s", plan_sql) != ERR_OK)
        return err->code;
    if (drill_client_value(client, IN_RECOVERY)[0] == 't')
        return err_set(err, ERR_REFUSED,
                       "the URI leads to a standby; use the address of the primary or the pooler");
    /* The schema's owner could replace the table by one with a trigger. */
    if (drill_client_value(client, SUPERUSER)[0] == 't')
        return err_set(err, ERR_REFUSED, "role %s is a superuser; use an application's role",
                       PQuser(client->conn));
    for (int column = PUBLICATION; column <= SLOT; column++)
        if (drill_client_value(client, column)[0] != '\0')
            return err_set(
                err, ERR_REFUSED,
                "the %s \"%s\" could pass the drill's rows to a subscriber, which would stop because "
                "it lacks the table; use the URI of a scratch database",
                column == SLOT ? "logical slot" : "publication",
                drill_client_value(client, column));
    if (drill_client_value(client, MAY_CREATE)[0] != 't')
        return err_set(
            err, ERR_REFUSED,
            "role %s cannot create a table in the first schema of its search_path; grant it CREATE "
            "there, or use the URI of a database's owner",
            PQuser(client->conn));
    text_add(&drill->table, drill_client_value(client, NAME));
    text_addf(&drill->settings, "synchronous_commit=%s",
              drill_client_value(client, SYNCHRONOUS_COMMIT));
    drill_client_describe(client, &drill->settings);
    if (drill_client_value(client, LEFTOVERS)[0] != '\0')
        fprintf(
            stderr,
            "Tables of other drills (%s in all), which you can drop once those have ended: %s\n",
            drill_client_value(client, N_LEFTOVERS), drill_client_value(client, LEFTOVERS));
    return ERR_OK;
}

enum err_code drill_table_create(struct drill *drill, struct err *err)
{
    if (drill_client_query(&drill->client, err,
                           SETTINGS
                           "CREATE TABLE %s (n int PRIMARY KEY, written timestamptz DEFAULT now())",
                           text_str(&drill->table)) == ERR_OK)
        return ERR_OK;
    return err_wrap(
        err,
        drill->client.commit == COMMIT_UNCERTAIN
            ? "the table may be left behind; run \"pgvigilctl doctor\", because its creation was not confirmed"
            : "could not create the table");
}

void drill_table_insert(struct drill *drill, loop_fn *done, void *arg)
{
    auto_text struct text sql = text_newf(
        LIMIT_FILE,
        SETTINGS
        "SET LOCAL " HOLD_COMMITS " = off;" /* drill_table_drop() may cancel its wait */
        "INSERT INTO %s VALUES (%d) RETURNING extract(epoch FROM pg_postmaster_start_time())",
        text_str(&drill->table), drill->ledger.rows + 1);
    drill_client_send(&drill->client, text_str(&sql), done, arg);
}

bool drill_table_is_gone(const struct drill_client *client)
{
    return client->sent && client->commit == COMMIT_FAILED &&
           text_equal(PQresultErrorField(client->rows, PG_DIAG_SQLSTATE), "42P01");
}

enum err_code drill_table_look_up(struct drill *drill, struct err *err)
{
    struct drill_client *client = &drill->client;
    enum err_code code = drill_client_query(
        client, err,
        SETTINGS
        "SET TRANSACTION READ WRITE;" /* which a standby refuses */
        "SELECT lower(run), upper(run) - 1 FROM unnest((SELECT range_agg(int4range(n, n + 1)) FROM %s"
        " WHERE n BETWEEN 1 AND %d)) run",
        text_str(&drill->table), drill->ledger.rows);
    drill->dropped = drill_table_is_gone(client);
    for (int i = 0; code == ERR_OK && i < PQntuples(client->rows); i++)
        ledger_mark_found(&drill->ledger, strtoll(PQgetvalue(client->rows, i, 0), NULL, 10),
                          strtoll(PQgetvalue(client->rows, i, 1), NULL, 10));
    return drill->dropped ? ERR_OK : code;
}

enum err_code drill_table_drop(struct drill *drill, struct err *err)
{
    const char *table = text_str(&drill->table);
    /* Our last insert may still wait for a standby, with a lock on the table. */
    auto_text struct text release = text_newf(
        LIMIT_FILE,
        "SET LOCAL synchronous_commit = local; SELECT pg_cancel_backend(pid) FROM pg_locks"
        " JOIN pg_stat_activity USING (pid) JOIN pg_class c ON c.oid = relation"
        " WHERE relname = '%s' AND datname = current_database() AND mode = 'RowExclusiveLock'"
        " AND wait_event = 'SyncRep';",
        strrchr(table, '.') + 1);
    return drill_client_query(&drill->client, err, SETTINGS "%sDROP TABLE IF EXISTS %s",
                              drill->ledger.gap_open ? text_str(&release) : "", table);
}
