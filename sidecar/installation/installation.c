#include "sidecar/installation/installation.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/installation.h"
#include "cluster/rest.h"
#include "sidecar/installation/trust_lines.h"
#include "sidecar/postgres/conf/client_tls.h"
#include "sidecar/postgres/installation/database_walk.h"
#include "sidecar/postgres/installation/used_files.h"
#include "json/json.h"

enum { WAITING_MAX = 8, KEPT_MS = 600000 };

struct installation {
    const struct pg_server *server;
    const struct pooler_roster *poolers;
    struct api_op *op;
    struct database_walk *walk;
    bool walks;
    struct source *timer;
    size_t n_waiting;
    struct api_pending *waiting[WAITING_MAX];
    json_t *last; /* the last complete result, or NULL */
    struct mono last_at;
};

/* Each line is "-" and something that is missing, or "+", a key, a tab and something that is there,
 * or "!" and a trust line, or "?" and a client without TLS, or "~" and an unlogged table. */

/* A collation's locale is loaded when it is first used. */
#define TRY_COLLATIONS                                                                             \
    "DO $$ DECLARE used text; failed text[] = '{}'; BEGIN FOR used IN"                             \
    " SELECT DISTINCT refobjid::regcollation::text FROM pg_depend"                                 \
    " WHERE refclassid = 'pg_collation'::regclass LOOP"                                            \
    " BEGIN EXECUTE format('SELECT ''a'' < ''b'' COLLATE %s', used);"                              \
    " EXCEPTION WHEN OTHERS THEN failed = failed || used; END; END LOOP;"                          \
    " PERFORM set_config('pgvigil.collations', failed::text, true); END $$;"

#define DIRECTORY(name) "(SELECT setting FROM pg_config() WHERE name = '" name "')"

#define MISSING_FILES                                                                                                               \
    "SELECT '-the file ' || regexp_replace(file, '^lib/(?=/)', '') FROM (" USED_FILES_SQL ")"                                       \
    " AS used (file) WHERE file !~ '^share/extension/|^lib/[.]so$' AND NOT EXISTS (SELECT FROM ("                                   \
    " SELECT " DIRECTORY(                                                                                                           \
        "SHAREDIR") " || substr(file, 6) WHERE file ^@ 'share/'"                                                                    \
                    " UNION ALL SELECT replace(directory, '$libdir', " DIRECTORY(                                                   \
                        "PKGLIBDIR") ") || substr(file, 4)"                                                                         \
                                     " FROM string_to_table(':$libdir:' || current_setting('dynamic_library_path'), ':') directory" \
                                     " WHERE file ^@ 'lib/') AS places (place),"                                                    \
                                     " unnest(ARRAY[place, regexp_replace(place, '[.]so$', '')]) path"                              \
                                     " WHERE NOT (pg_stat_file(path, true)).isdir)"

/* The list of available versions reads every script's name, so it comes last. */
#define MISSING_EXTENSIONS                                                                         \
    "SELECT format('-version %s of the extension %s', extversion, extname) FROM pg_extension"      \
    " LEFT JOIN pg_available_extensions() ON name = extname"                                       \
    " WHERE CASE WHEN default_version = extversion THEN false ELSE (extname, extversion) NOT IN"   \
    " (SELECT name, version FROM pg_available_extension_versions()) END"

#define MISSING_COLLATIONS                                                                         \
    "SELECT '-the locale of the collation ' || unnest(current_setting('pgvigil.collations')::text[])"

/* A query of the table would wait for locks, and could run its owner's functions. A file with pages
 * therefore counts, unless the statistics know of dead rows and no live one. */
#define UNLOGGED_TABLES                                                                            \
    "(SELECT format('~%s in database %I', oid::regclass, current_database()) FROM pg_class"        \
    " WHERE relkind = 'r' AND CASE WHEN relpersistence = 'u'"                                      \
    " THEN (pg_stat_file(pg_relation_filepath(oid), true)).size > 0"                               \
    " AND (pg_stat_get_live_tuples(oid) > 0 OR pg_stat_get_dead_tuples(oid) = 0)"                  \
    " AND strpos(coalesce(obj_description(oid, 'pg_class'), ''), '" INSTALLATION_DISPOSABLE        \
    "') = 0"                                                                                       \
    " END ORDER BY 1 LIMIT 20)"

/* Only settings that a successor needs, and whose values are no secret. */
#define SETTINGS                                                                                             \
    "SELECT format(E'+%1$s\\t%1$s', CASE WHEN name ~ 'libraries$' THEN btrim(item, ' \"') || ' in ' || name" \
    " ELSE name || ' = ' || item END) FROM (SELECT name, setting FROM pg_settings"                           \
    " WHERE name IN ('shared_preload_libraries', 'output_plugin_libraries')"                                 \
    " OR (name, setting) IN (('ssl', 'on'), ('wal_level', 'logical'))"                                       \
    " UNION ALL SELECT 'archive_mode', 'on' WHERE current_setting('archive_mode') <> 'off') s,"              \
    " string_to_table(setting, ',') item"

/* A rule's options may hold a password. Rules for replication name the other members. */
#define HBA_RULES                                                                                         \
    "SELECT format(E'+%s\\tthe rule in line %s of the primary''s pg_hba.conf',"                           \
    " encode(sha256(textsend((type, database, user_name, address, netmask, auth_method)::text)), 'hex')," \
    " line_number) FROM pg_hba_file_rules WHERE database <> '{replication}' AND error IS NULL"

/* A session that is still logging in has no user. */
#define PLAINTEXT_CLIENTS                                                                          \
    "(SELECT DISTINCT format('?%s at %s', usename, host(client_addr)) FROM pg_stat_activity"       \
    " JOIN pg_stat_ssl USING (pid) JOIN pg_stat_gssapi USING (pid)"                                \
    " WHERE NOT ssl AND NOT encrypted AND usename IS NOT NULL AND backend_type = 'client backend'" \
    " AND NOT client_addr <<= ANY ('{127.0.0.0/8,::1}'::inet[]) ORDER BY 1 LIMIT 100)"

static const char inventory_sql[] = TRY_COLLATIONS MISSING_FILES
    " UNION ALL " MISSING_EXTENSIONS " UNION ALL " MISSING_COLLATIONS " UNION ALL " UNLOGGED_TABLES;
static const char server_sql[] =
    SETTINGS " UNION ALL " HBA_RULES " UNION ALL " TRUST_LINES_SQL " UNION ALL " PLAINTEXT_CLIENTS;

static void reply_to_all(struct installation *installation, int status, const char *body)
{
    source_disarm(installation->timer);
    while (installation->n_waiting > 0)
        api_pending_reply(installation->waiting[--installation->n_waiting], status, body);
}

/* With many databases, a request gets the result of the previous one. */
static void reply_with_last(void *arg)
{
    struct installation *installation = arg;
    auto_text struct text body = json_to_text(installation->last, LIMIT_HTTP_BODY);
    if (installation->last != NULL &&
        mono_diff(loop_now(installation->server->loop), installation->last_at) < KEPT_MS)
        reply_to_all(installation, 200, text_str(&body));
    else
        reply_to_all(installation, 202, "its databases are still being read");
}

/* NULL for a cluster without TLS. */
static json_t *client_tls_json(const struct installation *installation, json_t *plaintext)
{
    const struct pg_server *server = installation->server;
    if (server->config->tls.use.report.stage != TLS_STAGE_ON)
        return NULL;
    json_t *poolers = json_array();
    for (size_t i = 0; i < installation->poolers->n; i++) {
        const struct pooler_entry *pooler = &installation->poolers->entries[i];
        if (pooler->risks.plaintext[0] != '\0')
            json_array_append_new(poolers, json_pack("{s:s,s:s,s:b}", "name", pooler->name,
                                                     "plaintext", pooler->risks.plaintext,
                                                     "own_rules", pooler->risks.own_rules));
    }
    return json_pack("{s:O*,s:b,s:O,s:o}", "setting",
                     json_object_get(server->settings->config, CLIENT_TLS_SETTING) == NULL
                         ? NULL
                         : json_boolean(server->settings->require_client_tls),
                     "own_rules", !client_tls_decides_for_all(server->settings), "plaintext",
                     plaintext, "poolers", poolers);
}

static void on_walked(void *arg, const char *lines, const char *error)
{
    struct installation *installation = arg;
    installation->walks = false;
    json_decref(take(installation->last));
    if (error != NULL) {
        reply_to_all(installation, 503, error);
        return;
    }
    auto_free char *copy = mem_strdup(lines);
    json_t *lacks = json_array(), *has = json_object(), *trusts = json_array();
    json_t *unlogged = json_array();
    auto_json json_t *plaintext = json_array();
    for (char *rest = copy, *line; (line = strsep(&rest, "\n")) != NULL;) {
        char *tab = strchr(line, '\t');
        text_make_printable(line);
        if (line[0] == '-') {
            json_array_append_new(lacks, json_string(line + 1));
        } else if (line[0] == '!') {
            json_array_append_new(trusts, json_string(line + 1));
        } else if (line[0] == '?') {
            json_array_append_new(plaintext, json_string(line + 1));
        } else if (line[0] == '~') {
            json_array_append_new(unlogged, json_string(line + 1));
        } else if (line[0] == '+' && tab != NULL) {
            *tab = '\0';
            json_object_set_new(has, line + 1, json_string(tab + 1));
        }
    }
    installation->last =
        json_pack("{s:o,s:o,s:o,s:o,s:o*}", "unlogged", unlogged, "lacks", lacks, "has", has,
                  "trusts", trusts, "client_tls", client_tls_json(installation, plaintext));
    installation->last_at = loop_now(installation->server->loop);
    reply_with_last(installation);
}

static void serve(void *arg, const struct api_control_request *, struct api_pending *pending)
{
    struct installation *installation = arg;
    const struct database_walk_spec spec = { .server_sql = server_sql,
                                             .sql = inventory_sql,
                                             .failure_prefix = "-" INSTALLATION_LACKS_DATABASE,
                                             .done = on_walked,
                                             .arg = installation };
    if (installation->n_waiting == WAITING_MAX) {
        api_pending_reply(pending, 202, "its databases are still being read");
        return;
    }
    if (installation->n_waiting == 0)
        source_arm_in(installation->timer, REST_INSTALLATION_MS);
    installation->waiting[installation->n_waiting++] = pending;
    if (installation->walks)
        return;
    installation->walks = true;
    database_walk_free(installation->walk);
    installation->walk = database_walk_start(installation->server, &spec);
}

struct installation *installation_new(const struct pg_server *server,
                                      const struct pooler_roster *poolers,
                                      struct api_control *control)
{
    struct installation *installation = mem_struct(struct installation);
    installation->server = server;
    installation->poolers = poolers;
    installation->timer = loop_timer(server->loop, reply_with_last, installation);
    installation->op = &control->ops[API_INSTALLATION];
    *installation->op = (struct api_op){ serve, installation };
    return installation;
}

struct installation *installation_free(struct installation *installation)
{
    if (installation == NULL)
        return NULL;
    installation->op->run = NULL;
    reply_to_all(installation, 503, "the sidecar is stopping");
    database_walk_free(installation->walk);
    source_free(installation->timer);
    json_decref(installation->last);
    free(installation);
    return NULL;
}
