#include "pooler/config.h"

#include <errno.h>
#include <libgen.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/url.h"
#include "cluster/pooler.h"
#include "settings/config.h"
#include "settings/password.h"
#include "settings/yaml.h"
#include "json/json.h"

#define ROW(path_, type_, field_, ...)                                                             \
    { .path = path_,                                                                               \
      .type = type_,                                                                               \
      .offset = offsetof(struct pooler_config, field_),                                            \
      .where = OPTION_FILE,                                                                        \
      __VA_ARGS__ }

#define HOW_TO_CHOOSE                                                                              \
    "Set it to session, which suits every application but reconnects clients in a switchover. "    \
    "Set it to transaction, as releases before 1.2.0 behaved, only if no client keeps state "      \
    "between transactions, such as SET, temporary tables or LISTEN"

static const struct option rows[] = {
    ROW("scope", OPTION_TEXT, scope, .required = true, .help = "cluster name"),
    ROW("mode", OPTION_CHOICE, mode, .choices = "session|transaction", .required = true,
        .help = "session or transaction; PGVIGIL_POOLER_MODE overrides it"),
    ROW("members", OPTION_LIST, members, .required = true, .max = LIMIT_MEMBERS,
        .help = "REST API URLs of data members; further ones are discovered"),
    ROW("password", OPTION_SECRET, password, .help = "the members' pooler.password"),
    ROW("password_file", OPTION_TEXT, password_file, .help = "a file with that password"),
    ROW("name", OPTION_TEXT, name, .help = "unique among the poolers; default: HOSTNAME:PORT"),
    ROW("listen", OPTION_TEXT, listen, .fallback = "*:6432", .help = "host:port for clients"),
    ROW("status_listen", OPTION_TEXT, status_listen, .fallback = "*:8009",
        .help = "host:port for /metrics, /readiness and /liveness"),
    ROW("run_dir", OPTION_TEXT, run_dir, .fallback = "/run/pgvigil-pooler",
        .help = "private directory for PgBouncer's files and socket"),
    ROW("hold_timeout", OPTION_DURATION, hold_timeout_s, .min = 1, .max = 3600, .fallback = "30",
        .help = "resume after this long even without a primary"),
    ROW("stop_delay", OPTION_DURATION, stop_delay_s, .max = 3600, .fallback = "0",
        .help = "on SIGTERM, keep serving for this long while /readiness fails"),
    ROW("drain_timeout", OPTION_DURATION, drain_timeout_s, .max = 3600, .fallback = "0",
        .help = "then serve until the clients have left, closing idle connections"),
    ROW("stop_timeout", OPTION_DURATION, stop_timeout_s, .min = 1, .max = 3600, .fallback = "20",
        .help = "then wait this long for running transactions"),
    ROW("rest.cacert", OPTION_TEXT, cacert, .help = "CA of the members' REST API"),
    ROW("rest.certfile", OPTION_TEXT, certfile,
        .help = "client certificate, for members with verify_client: required"),
    ROW("rest.keyfile", OPTION_TEXT, keyfile, .help = "its private key"),
    ROW("pgbouncer.bin", OPTION_TEXT, bin,
        .help = "path of the executable; default: pgvigil's build, in lib/pgvigil"),
    ROW("pgbouncer.settings", OPTION_TREE, settings, .shape = OPTION_OBJECT,
        .help = "entries for the [pgbouncer] section of pgbouncer.ini"),
    ROW("pgbouncer.hba", OPTION_LIST, hba, .shape = OPTION_TEXTS, .max = LIMIT_HBA_LINES,
        .help = "pg_hba.conf lines for clients; default: SCRAM from any address"),
    ROW("log.level", OPTION_TEXT, log_level_name, .fallback = "info",
        .help = "debug, info, warn or error"),
    ROW("log.type", OPTION_CHOICE, log_type, .choices = "plain|json", .fallback = "plain",
        .help = "plain or json; PgBouncer's own lines are always plain"),
};

/* PgBouncer settings that the agent manages and the user cannot set. */
static const char *const reserved[] = {
    "auth_dbname",  "auth_file",       "auth_hba_file",    "auth_user",
    "conffile",     "listen_addr",     "listen_port",      "pidfile",
    "max_sessions", "unix_socket_dir", "unix_socket_mode", "user",
};

struct option_table pooler_config_options(void)
{
    return (struct option_table){ rows, sizeof(rows) / sizeof(rows[0]) };
}

const char *pooler_config_mode_name(const struct pooler_config *config)
{
    return config->mode == POOL_MODE_SESSION ? "session" : "transaction";
}

static void override_from_environment(json_t *tree, const char *key, const char *variable)
{
    const char *value = getenv(variable);
    if (value != NULL)
        json_object_set_new(tree, key, json_string(value));
}

static enum err_code read_options(json_t *tree, const char *path, struct pooler_config *config,
                                  struct err *err)
{
    const struct option_table table = pooler_config_options();
    auto_text struct text unknown = text_new(LIMIT_LOG_LINE);
    if (!json_is_object(tree))
        return err_set(err, ERR_INVALID, "%s: expected a mapping of keys to values", path);
    option_check_unknown(table, tree, OPTION_FILE, path, &unknown);
    if (unknown.len > 0) {
        const char *key = text_str(&unknown) + strlen(path) + 2;
        return err_set(err, ERR_INVALID, "%s: %.*s: not a valid key; --help lists them", path,
                       (int)strcspn(key, ":"), key);
    }
    /* The chart cannot use the file, which the agents of earlier releases would then refuse. */
    override_from_environment(tree, "drain_timeout", "PGVIGIL_POOLER_DRAIN_TIMEOUT");
    override_from_environment(tree, "mode", "PGVIGIL_POOLER_MODE");
    const json_t *mode = json_object_get(tree, "mode");
    if (mode == NULL || json_is_null(mode))
        return err_set(err, ERR_INVALID, "%s: mode is missing. " HOW_TO_CHOOSE, path);
    for (size_t i = 0; i < table.n; i++) {
        const json_t *value = json_at_path(tree, rows[i].path);
        if (rows[i].required && (value == NULL || json_is_null(value)))
            return err_set(err, ERR_INVALID, "%s: %s is missing (%s)", path, rows[i].path,
                           rows[i].help);
        if (option_set(&rows[i], config, value, err) != ERR_OK)
            return err_wrap(err, "%s: %s", path, rows[i].path);
    }
    return ERR_OK;
}

static bool is_one_line(const char *text)
{
    return strpbrk(text, "\r\n") == NULL;
}

/* Returns a new reference, or NULL if the value is not a one-line scalar. Booleans become 0 and 1,
 * as PgBouncer expects. */
static json_t *to_setting_string(json_t *value)
{
    if (json_is_boolean(value))
        return json_string(json_is_true(value) ? "1" : "0");
    if (json_is_integer(value))
        return json_sprintf("%lld", json_integer_value(value));
    if (json_is_real(value))
        return json_sprintf("%.15g", json_real_value(value));
    return json_is_string(value) && is_one_line(json_string_value(value)) ? json_incref(value)
                                                                          : NULL;
}

static enum err_code check_settings(struct pooler_config *config, struct err *err)
{
    const char *name;
    json_t *value;
    json_object_foreach (config->settings, name, value) {
        if (name[0] == '\0' || name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")] != '\0')
            return err_set(err, ERR_INVALID, "pgbouncer.settings: \"%s\" is not a setting's name",
                           name);
        if (strcmp(name, "pool_mode") == 0)
            return err_set(err, ERR_INVALID,
                           "pgbouncer.settings.pool_mode: remove it, and set mode");
        for (size_t i = 0; i < sizeof(reserved) / sizeof(reserved[0]); i++)
            if (strcmp(name, reserved[i]) == 0)
                return err_set(err, ERR_INVALID,
                               "pgbouncer.settings.%s is managed by pgvigil-pooler; remove it",
                               name);
        json_t *text = to_setting_string(value);
        if (text == NULL)
            return err_set(err, ERR_INVALID,
                           "pgbouncer.settings.%s: expected a number or one line of text", name);
        json_object_set_new(config->settings, name, text);
    }
    return ERR_OK;
}

static enum err_code check_members(struct pooler_config *config, struct err *err)
{
    struct url url;
    if (config->members.n == 0)
        return err_set(err, ERR_INVALID, "members is empty; list the data members' REST API URLs");
    for (size_t i = 0; i < config->members.n; i++)
        if (!url_parse(config->members.item[i], &url) ||
            (strcmp(url.scheme, "http") != 0 && strcmp(url.scheme, "https") != 0))
            return err_set(err, ERR_INVALID,
                           "members: expected a URL such as http://db1:8008, not \"%s\"",
                           config->members.item[i]);
    return ERR_OK;
}

static enum err_code read_listen(const char *key, const char *text, struct listen_at *ret_at,
                                 struct err *err)
{
    if (!is_one_line(text) || !config_split_address(text, 0, ret_at->host, &ret_at->port) ||
        ret_at->port == 0)
        return err_set(err, ERR_INVALID, "%s: expected host:port, not \"%s\"", key, text);
    if (ret_at->host[0] == '\0')
        (void)text_copy(ret_at->host, sizeof(ret_at->host), "*");
    return ERR_OK;
}

static enum err_code read_password(struct pooler_config *config, struct err *err)
{
    auto_free char *given = take(config->password);
    if ((given == NULL) == (config->password_file == NULL))
        return err_set(err, ERR_INVALID,
                       "set either password or password_file to the members' pooler.password");
    enum err_code code = given != NULL
                             ? password_trim_and_validate(given, &config->password, err)
                             : password_read_file(config->password_file, &config->password, err);
    return code == ERR_OK ? ERR_OK : err_wrap(err, given != NULL ? "password" : "password_file");
}

static enum err_code check_name_dir_and_log_level(struct pooler_config *config, struct err *err)
{
    constexpr size_t RUN_DIR_MAX =
        sizeof(((struct sockaddr_un *)NULL)->sun_path) - sizeof("/.s.PGSQL.65535");
    if (config->name == NULL) {
        char host[LIMIT_NAME * 2] = "";
        auto_text struct text name = text_new(LIMIT_URL);
        (void)gethostname(host, sizeof(host) - 1);
        text_addf(&name, "%s:%d", host, config->clients.port);
        config->name = text_take(&name);
    }
    if (!pooler_name_is_valid(config->name))
        return err_set(err, ERR_INVALID, "name: expected " POOLER_NAME_RULE ", not \"%s\"",
                       config->name);
    if (config->run_dir[0] != '/' || strlen(config->run_dir) > RUN_DIR_MAX ||
        strpbrk(config->run_dir, ",\r\n") != NULL)
        return err_set(err, ERR_INVALID,
                       "run_dir: expected an absolute path of at most %zu bytes, without a comma",
                       RUN_DIR_MAX);
    if (!log_level_from_name(config->log_level_name, &config->log_level))
        return err_set(err, ERR_INVALID, "log.level: expected debug, info, warn or error");
    return ERR_OK;
}

/* The path of the running program is absolute. Its directory outlasts an upgrade of the package. */
static enum err_code find_own_pgbouncer(struct pooler_config *config, struct err *err)
{
    char self[LIMIT_PATH] = "";
    if (readlink("/proc/self/exe", self, sizeof(self) - 1) <= 0)
        return err_errno(err, errno, "set pgbouncer.bin, because /proc/self/exe is unreadable");
    const char *prefix = dirname(dirname(self));
    auto_text struct text bin = text_newf(LIMIT_FILE, "%s/lib/pgvigil/pgbouncer", prefix);
    config->bin = text_take(&bin);
    return ERR_OK;
}

static enum err_code append_file_content(struct text *inputs, const char *key, const char *path,
                                         struct err *err)
{
    if (path == NULL || path[0] == '\0' || file_read(path, inputs, err) == ERR_OK)
        return ERR_OK;
    return err_wrap(err, "%s", key);
}

/* Hashes the configuration text, which is in `inputs`, the files it names and the password. */
static enum err_code compute_fingerprint(struct pooler_config *config, struct text *inputs,
                                         struct err *err)
{
    const char *name;
    json_t *value;
    enum err_code code = append_file_content(inputs, "rest.cacert", config->cacert, err);
    if (code == ERR_OK)
        code = append_file_content(inputs, "rest.certfile", config->certfile, err);
    if (code == ERR_OK)
        code = append_file_content(inputs, "rest.keyfile", config->keyfile, err);
    json_object_foreach (config->settings, name, value)
        if (code == ERR_OK && text_equal(strrchr(name, '_'), "_file"))
            code = append_file_content(inputs, name, json_string_value(value), err);
    text_add(inputs, config->password);
    unsigned char digest[SHA256_DIGEST_LENGTH];
    SHA256((const unsigned char *)text_str(inputs), inputs->len, digest);
    for (size_t i = 0; i < sizeof(digest); i++)
        (void)snprintf(config->fingerprint + 2 * i, 3, "%02x", digest[i]);
    return code;
}

static enum err_code validate_config(struct pooler_config *config, struct text *inputs,
                                     struct err *err)
{
    enum err_code code = read_listen("listen", config->listen, &config->clients, err);
    if (code == ERR_OK)
        code = read_listen("status_listen", config->status_listen, &config->status, err);
    if (code == ERR_OK)
        code = check_name_dir_and_log_level(config, err);
    if (code == ERR_OK && config->bin == NULL)
        code = find_own_pgbouncer(config, err);
    if (code == ERR_OK)
        code = check_members(config, err);
    if (code == ERR_OK)
        code = check_settings(config, err);
    if (code == ERR_OK)
        code = read_password(config, err);
    return code == ERR_OK ? compute_fingerprint(config, inputs, err) : code;
}

enum err_code pooler_config_load(const char *path, struct pooler_config **ret_config,
                                 struct err *err)
{
    auto_text struct text inputs = text_new((size_t)4 * LIMIT_FILE);
    auto_json json_t *tree = NULL;
    enum err_code code = file_read(path, &inputs, err);
    if (code == ERR_OK)
        code = yaml_parse_hand_edited(text_str(&inputs), inputs.len, path, &tree, NULL, err);
    if (code != ERR_OK)
        return code;
    struct pooler_config *config = mem_struct(struct pooler_config);
    code = read_options(tree, path, config, err);
    if (code == ERR_OK && validate_config(config, &inputs, err) != ERR_OK)
        code = err_wrap(err, "%s", path);
    if (code == ERR_OK)
        *ret_config = take(config);
    pooler_config_free(config);
    return code;
}

struct pooler_config *pooler_config_free(struct pooler_config *config)
{
    if (config != NULL)
        option_done(pooler_config_options(), config);
    free(config);
    return NULL;
}

const char *pooler_config_needs_restart(const struct pooler_config *former,
                                        const struct pooler_config *config)
{
    const struct {
        const char *key, *former, *now;
    } fixed[] = {
        { "scope", former->scope, config->scope },
        { "mode", pooler_config_mode_name(former), pooler_config_mode_name(config) },
        { "listen", former->listen, config->listen },
        { "name", former->name, config->name },
        { "status_listen", former->status_listen, config->status_listen },
        { "run_dir", former->run_dir, config->run_dir },
        { "pgbouncer.bin", former->bin, config->bin },
    };
    for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++)
        if (strcmp(fixed[i].former, fixed[i].now) != 0)
            return fixed[i].key;
    return NULL;
}

const char *pooler_config_setting(const struct pooler_config *config, const char *name)
{
    return json_string_at(config->settings, name);
}
