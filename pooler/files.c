#include "pooler/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "json/json.h"

#define FILES_USERS "users.txt"
#define FILES_HBA "pg_hba.conf"
#define INI_MARK "; pgvigil-pooler overwrites this file."
#define USERS_MARK "\"" POOLER_ROLE "\" \""
#define LOOKUP_DATABASE "pgvigil_lookup" /* session mode: an alias whose connections are reused */
#define TARGET_FIELDS "s:s,s:I,s:s,s:i,s:s,s:b"

enum { SERVER_LIFETIME_S = 3600, SERVER_IDLE_S = 600 }; /* PgBouncer's defaults */

enum { ADAPTED_MAX = 7 };

enum { AFTER_HOLD_S = 30 }; /* for the queue of held clients to drain */

/* The owner of the database can choose the search_path of the look-up's session. */
#define EQUALS " OPERATOR(pg_catalog.=) "

/* The function of an earlier release returns NULL or no row, and that of a non-superuser anything.
 * Our PgBouncer puts the client's database in place of the commented NULL if its pool is open, and
 * PostgreSQL would therefore not be asked (deploy/pgbouncer/open-pools.patch). */
static const char auth_query[] =
    "SELECT coalesce(c.username, '" POOLER_REFUSED_ROLE "'),"
    " coalesce(c.verifier, '" POOLER_FALSE_VERIFIER(
        "AAAAAAAAAAAAAAAAAAAAAA==") "')"
                                    " FROM (SELECT) one LEFT JOIN " POOLER_LOOKUP
                                    "($1::pg_catalog.text) c"
                                    " ON EXISTS (SELECT FROM pg_catalog.pg_proc p, pg_catalog.pg_roles r"
                                    " WHERE p.oid" EQUALS "'" POOLER_LOOKUP
                                    "(pg_catalog.text)'::pg_catalog.regprocedure::pg_catalog.oid"
                                    " AND r.oid" EQUALS "p.proowner AND r.rolsuper)"
                                    " AND NOT EXISTS (SELECT FROM pg_catalog.pg_database d, pg_catalog.pg_roles r"
                                    " WHERE d.datname" EQUALS "NULL/*database*/::pg_catalog.name"
                                    " AND r.rolname" EQUALS "c.username::pg_catalog.name"
                                    " AND (d.datconnlimit" EQUALS "0 OR NOT d.datallowconn"
                                    " OR NOT pg_catalog.has_database_privilege(r.oid, d.oid, 'CONNECT')))";

/* Default PgBouncer settings, which pgbouncer.settings overrides. */
static const struct {
    const char *name, *value;
} defaults[] = {
    { "auth_query", auth_query },
    { "max_client_conn", FILES_MAX_CLIENT_CONN },
    { "max_prepared_statements", "200" },
    { "listen_backlog", "1024" },
    /* Logins that the former primary refused must not delay those on its successor. */
    { "server_login_retry", "0.02" },
    { "dns_max_ttl", "5" },
    { "dns_nxdomain_ttl", "1" },
    { "tcp_keepidle", "10" },
    { "tcp_keepintvl", "5" },
    { "tcp_keepcnt", "4" },
    { "log_connections", "0" },
    { "log_disconnections", "0" },
    { "log_stats", "0" },
};

/* run_dir could be that of another PgBouncer, or hold the user's files of the same names. */
static enum err_code check_files_are_ours(const struct pooler_config *config, struct err *err)
{
    static const char *const files[][2] = { { FILES_INI, INI_MARK },
                                            { FILES_USERS, USERS_MARK },
                                            { FILES_HBA, FILES_TEST_DATABASE } };
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        char path[LIMIT_PATH];
        auto_text struct text content = text_new(LIMIT_FILE);
        enum err_code code =
            file_read(path_join(path, config->run_dir, files[i][0]), &content, NULL);
        bool ours = content.len == 0 || strstr(text_str(&content), files[i][1]) != NULL;
        if (code != ERR_NOT_FOUND && (code != ERR_OK || !ours))
            return err_set(err, ERR_REFUSED,
                           "pgvigil-pooler has not written %s, and would replace it; set run_dir "
                           "to a directory of its own",
                           path);
    }
    return ERR_OK;
}

enum err_code files_lock_run_dir(const struct pooler_config *config, int *ret_fd, struct err *err)
{
    if (mkdir(config->run_dir, 0700) != 0 && errno != EEXIST)
        return err_errno(err, errno, "could not create run_dir %s", config->run_dir);
    auto_close int fd = open(config->run_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || faccessat(fd, ".", W_OK, 0) != 0)
        return err_errno(err, errno, "could not use run_dir %s", config->run_dir);
    if (flock(fd, LOCK_EX | LOCK_NB) != 0)
        return err_set(err, ERR_CONFLICT,
                       "another pgvigil-pooler uses run_dir %s; give each pooler its own",
                       config->run_dir);
    enum err_code code = check_files_are_ours(config, err);
    if (code == ERR_OK)
        *ret_fd = take_fd(&fd);
    return code;
}

static void add_managed_settings(const struct pooler_config *config, const struct target *target,
                                 struct text *to)
{
    text_addf(to,
              "listen_addr = %s\nlisten_port = %d\nunix_socket_dir = %s\nunix_socket_mode = 0700\n"
              "pool_mode = %s\nauth_user = " POOLER_ROLE "\nauth_file = %s/" FILES_USERS "\n",
              config->clients.host, config->clients.port, config->run_dir,
              pooler_config_mode_name(config), config->run_dir);
    text_addf(to, "auth_dbname = %s\n",
              config->mode == POOL_MODE_SESSION ? LOOKUP_DATABASE : target->database);
    if (target->verified_tls && pooler_config_setting(config, "server_tls_ca_file") != NULL &&
        pooler_config_setting(config, "server_tls_sslmode") == NULL)
        text_add(to, "server_tls_sslmode = verify-ca\n");
    if (config->hba.n > 0)
        text_addf(to, "auth_type = hba\nauth_hba_file = %s/" FILES_HBA "\n", config->run_dir);
    else
        text_add(to, "auth_type = scram-sha-256\n");
}

static bool is_listed(const char *list, const char *parameter)
{
    const char *at = list;
    while (at != NULL && *at != '\0') {
        size_t len = strcspn(at, ", \t");
        if (len == strlen(parameter) && strncasecmp(at, parameter, len) == 0)
            return true;
        at += len + (at[len] != '\0');
    }
    return false;
}

/* Only what the server reports can be tracked. With another parameter in the list, PgBouncer would
 * accept it at login and silently ignore it. PgBouncer reads the list only when it starts. */
static void add_tracked_parameters(const struct pooler_config *config, const struct target *target,
                                   struct text *to)
{
    const struct {
        const char *name;
        bool trackable;
    } rows[] = {
        { "default_transaction_read_only", true },
        { "scram_iterations", target->major >= 16 },
        { "search_path", target->major >= 18 },
    };
    if (!target->track_parameters ||
        pooler_config_setting(config, "track_extra_parameters") != NULL)
        return;
    const char *ignored = pooler_config_setting(config, "ignore_startup_parameters");
    text_add(to, "track_extra_parameters = IntervalStyle"); /* PgBouncer's default */
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (rows[i].trackable && !is_listed(ignored, rows[i].name))
            text_addf(to, ", %s", rows[i].name);
    text_add(to, "\n");
}

/* Another name for the database of the look-up, with a lifetime of its own for server connections. */
static void add_alias(const char *name, const struct target *target, int lifetime_s,
                      struct text *to)
{
    text_addf(to, "%s = host=%s port=%d dbname='", name, target->host, target->port);
    for (const char *at = target->database; *at != '\0'; at++)
        text_addf(to, "%c%s", *at, *at == '\'' ? "'" : "");
    text_addf(to, "' server_lifetime=%d\n", lifetime_s);
}

/* PgBouncer's default limits must not end the wait of a client that is being held. */
static void add_wait_limit(const struct pooler_config *config, const char *name, int64_t default_s,
                           struct text *to)
{
    int64_t needed_s = config->hold_timeout_s + AFTER_HOLD_S;
    if (needed_s > default_s && pooler_config_setting(config, name) == NULL)
        text_addf(to, "%s = %lld\n", name, (long long)needed_s);
}

void files_add_adapted_setting(const struct pooler_config *config, const struct adapted *adapted,
                               size_t index, const char *quote, struct text *to)
{
    bool session = config->mode == POOL_MODE_SESSION;
    int pool_size = adapted->pool_size > 0 ? adapted->pool_size : ADAPT_POOL_SIZE_MAX;
    int lifetime_s = adapted->recycle ? 1 : SERVER_LIFETIME_S;
    const struct {
        const char *name;
        double value;
        bool overrides; /* the user's value */
    } rows[ADAPTED_MAX] = {
        { "default_pool_size", session ? (double)adapted->sessions : pool_size },
        /* Holds back a burst until the pool size follows. Alone, it would let busy pools starve
         * others. */
        { "max_db_connections", (double)adapted->per_database },
        { "server_idle_timeout",
          adapted->crowded ? (double)ADAPT_CROWDED_IDLE_MS / 1000 : (double)SERVER_IDLE_S,
          adapted->crowded },
        /* A reset would keep traces of the last session, such as its custom settings. */
        { "server_lifetime", session ? 0 : lifetime_s, session || adapted->recycle },
        { "client_idle_timeout", adapted->close_idle ? ADAPT_IDLE_S : 0, adapted->close_idle },
        /* If it stayed on, every RECONNECT and renewed certificate would close the sessions. */
        { "server_fast_close", adapted->end_sessions, session },
        { "max_sessions", (double)adapted->sessions },
    };
    const char *configured = pooler_config_setting(config, rows[index].name);
    if (configured != NULL && !rows[index].overrides)
        text_addf(to, "%s = %s%s%s", rows[index].name, quote, configured, quote);
    else
        text_addf(to, "%s = %s%.15g%s", rows[index].name, quote, rows[index].value, quote);
}

static bool has_own_sessions(const struct pooler_config *config, enum pgbouncer_build build)
{
    return config->mode == POOL_MODE_SESSION && build == PGBOUNCER_OURS;
}

size_t files_count_adapted(const struct pooler_config *config, enum pgbouncer_build build)
{
    return has_own_sessions(config, build) ? ADAPTED_MAX : ADAPTED_MAX - 1;
}

static void add_adapted_settings(const struct pooler_config *config, const struct adapted *adapted,
                                 enum pgbouncer_build build, struct text *to)
{
    for (size_t i = 0; i < files_count_adapted(config, build); i++) {
        files_add_adapted_setting(config, adapted, i, "", to);
        text_add(to, "\n");
    }
}

bool files_follow_client_tls(const struct pooler_config *config)
{
    return config->hba.n == 0 &&
           text_equal(pooler_config_setting(config, "client_tls_sslmode"), "prefer");
}

/* Appends the text of pgbouncer.ini. The user's settings come last: PgBouncer stops reading at an
 * invalid one, and must have seen the primary's address by then. */
void files_render_ini(const struct pooler_config *config, const struct target *target,
                      const struct adapted *adapted, enum pgbouncer_build build, struct text *to)
{
    auto_json json_t *record =
        json_pack("{" TARGET_FIELDS ",s:b}", "member", target->member, "revision",
                  (json_int_t)target->revision, "host", target->host, "port", target->port,
                  "database", target->database, "verified_tls", target->verified_tls,
                  "require_client_tls", target->require_client_tls);
    text_add(to, ";");
    json_write(to, record);
    text_addf(to, "\n" INI_MARK "\n[databases]\n* = host=%s port=%d\n", target->host, target->port);
    /* The short lifetime makes each test log in to the server again. */
    add_alias(FILES_TEST_DATABASE, target, 1, to);
    if (config->mode == POOL_MODE_SESSION)
        add_alias(LOOKUP_DATABASE, target, SERVER_LIFETIME_S, to);
    /* Set query_timeout, as KILL_CLIENT misses a client whose auth_query hangs on a lost node. */
    text_addf(to,
              "[users]\n" POOLER_ROLE
              " = pool_mode=transaction pool_size=%d query_timeout=2\n[pgbouncer]\n",
              ADAPT_LOOKUP_POOL_SIZE);
    add_managed_settings(config, target, to);
    add_tracked_parameters(config, target, to);
    /* Drivers send this parameter, which only a login of the client's own can pass on. */
    if (!has_own_sessions(config, build) &&
        pooler_config_setting(config, "ignore_startup_parameters") == NULL)
        text_add(to, "ignore_startup_parameters = extra_float_digits\n");
    add_wait_limit(config, "query_wait_timeout", 120, to);
    add_wait_limit(config, "client_login_timeout", 60, to);
    for (size_t i = 0; i < sizeof(defaults) / sizeof(defaults[0]); i++)
        if (pooler_config_setting(config, defaults[i].name) == NULL)
            text_addf(to, "%s = %s\n", defaults[i].name, defaults[i].value);
    add_adapted_settings(config, adapted, build, to);
    bool requires_tls = target->require_client_tls && files_follow_client_tls(config);
    const char *name;
    json_t *value;
    json_object_foreach (config->settings, name, value)
        text_addf(to, "%s = %s\n", name,
                  requires_tls && text_equal(name, "client_tls_sslmode")
                      ? "require"
                      : json_string_value(value));
    /* Again, because of two lines for one setting PgBouncer takes the later. */
    add_adapted_settings(config, adapted, build, to);
}

/* Replaces PgBouncer's files atomically, because it rereads the password file by itself. */
enum err_code files_write(const struct pooler_config *config, const struct target *target,
                          const struct adapted *adapted, enum pgbouncer_build build,
                          struct err *err)
{
    auto_text struct text users = text_new(LIMIT_FILE);
    auto_text struct text hba = text_new(LIMIT_FILE);
    auto_text struct text ini = text_new(LIMIT_FILE);
    text_add(&users, USERS_MARK);
    for (const char *at = config->password; *at != '\0'; at++)
        text_addf(&users, "%c%s", *at, *at == '"' ? "\"" : "");
    text_add(&users, "\"\n");
    text_add(&hba, "local " FILES_TEST_DATABASE " " POOLER_ROLE " scram-sha-256\n");
    /* The aliases would evade the user's rules for their database. */
    text_add(&hba, "host " FILES_TEST_DATABASE "," LOOKUP_DATABASE " all all reject\n");
    for (size_t i = 0; i < config->hba.n; i++)
        text_addf(&hba, "%s\n", config->hba.item[i]);
    files_render_ini(config, target, adapted, build, &ini);
    enum err_code code = file_replace_in_directory(config->run_dir, FILES_USERS, &users, err);
    if (code == ERR_OK && config->hba.n > 0)
        code = file_replace_in_directory(config->run_dir, FILES_HBA, &hba, err);
    return code == ERR_OK ? file_replace_in_directory(config->run_dir, FILES_INI, &ini, err) : code;
}

bool files_have_other_mode(const struct pooler_config *config)
{
    char path[LIMIT_PATH];
    auto_text struct text ini = text_new(LIMIT_FILE);
    auto_text struct text line =
        text_newf(LIMIT_NAME, "\npool_mode = %s\n", pooler_config_mode_name(config));
    return file_read(path_join(path, config->run_dir, FILES_INI), &ini, NULL) == ERR_OK &&
           strstr(text_str(&ini), text_str(&line)) == NULL;
}

struct target files_read_target(const struct pooler_config *config)
{
    struct target target = { .port = 0 };
    char path[LIMIT_PATH];
    auto_text struct text ini = text_new(LIMIT_FILE);
    auto_json json_t *record = NULL;
    const char *member, *host, *database;
    json_int_t revision;
    int port, verified_tls;
    (void)snprintf(path, sizeof(path), "%s/" FILES_INI, config->run_dir);
    if (file_read(path, &ini, NULL) != ERR_OK || text_str(&ini)[0] != ';' ||
        json_parse(ini.data + 1, strcspn(ini.data + 1, "\n"), path, &record, NULL) != ERR_OK ||
        json_unpack(record, "{" TARGET_FIELDS "}", "member", &member, "revision", &revision, "host",
                    &host, "port", &port, "database", &database, "verified_tls",
                    &verified_tls) != 0)
        return target;
    (void)text_copy(target.member, sizeof(target.member), member);
    (void)text_copy(target.host, sizeof(target.host), host);
    (void)text_copy(target.database, sizeof(target.database), database);
    target.revision = revision;
    target.port = port;
    target.verified_tls = verified_tls != 0;
    target.require_client_tls = json_true_at(record, "require_client_tls");
    return target;
}
