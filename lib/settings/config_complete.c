#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/sync_state.h"
#include "cluster/tags_json.h"
#include "config_sections.h"
#include "settings/backup.h"
#include "settings/command.h"
#include "json/json.h"

static enum err_code check_name(const char *what, const char *name, struct err *err)
{
    if (strlen(name) >= LIMIT_NAME)
        return err_set(err, ERR_INVALID, "%s: longer than %d bytes", what, LIMIT_NAME - 1);
    for (const char *c = name; *c != '\0'; c++)
        if ((unsigned char)*c <= ' ' || *c == 0x7f || strchr("/,\"'\\:", *c) != NULL)
            return err_set(err, ERR_INVALID,
                           "%s: %s: must not contain spaces, slashes, commas, colons or quotes",
                           what, name);
    if (sync_names_is_reserved(name))
        return err_set(err, ERR_INVALID, "%s: %s is reserved; choose another name", what, name);
    return ERR_OK;
}

/* PostgreSQL escapes non-ASCII bytes in application_name, so such a name would never match
 * synchronous_standby_names. */
static void warn_non_ascii_name(const char *name, struct text *warnings)
{
    const char *c = name;
    while (*c != '\0' && (unsigned char)*c < 0x80)
        c++;
    if (*c != '\0')
        text_addf(warnings,
                  "name: %s: PostgreSQL escapes non-ASCII characters, so this member "
                  "cannot become a synchronous standby; use an ASCII name\n",
                  name);
}

/* Builds the key prefix, such as "/service/scope/", and normalizes its slashes. */
static enum err_code build_key_prefix(struct config *config, struct err *err)
{
    if (strlen(config->namespace_) >= LIMIT_PATH / 2)
        return err_set(err, ERR_INVALID, "namespace: longer than %d bytes", LIMIT_PATH / 2 - 1);
    struct text joined = text_new(LIMIT_PATH);
    const char *at = config->namespace_;
    text_add(&joined, "/");
    while (*(at += strspn(at, "/")) != '\0') {
        size_t len = strcspn(at, "/");
        text_addf(&joined, "%.*s/", (int)len, at);
        at += len;
    }
    free(config->namespace_);
    config->namespace_ = mem_strdup(text_str(&joined));
    if (config->scope != NULL)
        text_addf(&joined, "%s/", config->scope);
    config->prefix = text_take(&joined);
    return ERR_OK;
}

/* Parses a file mode. As in Patroni, 0640 is octal and 416 decimal; 640 can only be octal. */
static bool parse_file_mode(const char *text, int *ret_mode)
{
    const char *digits = text + (text_starts_with(text, "0o") ? 2 : 0);
    char *end;
    long mode = strtol(digits, &end, text[0] == '0' ? 8 : 10);
    if (text[0] != '0' && mode > 0777)
        mode = strtol(digits, &end, 8);
    if (end == digits || *end != '\0' || mode < 0 || mode > 0777)
        return false;
    *ret_mode = (int)mode;
    return true;
}

/* Checks log.dir and log.mode, and fills in log_file. */
static enum err_code validate_log_file_settings(struct config *config, struct err *err)
{
    struct log_file_spec *file = &config->log_file;
    file->dir = config->log_dir != NULL && config->log_dir[0] != '\0' ? config->log_dir : NULL;
    file->mode = -1;
    if (file->dir != NULL && strlen(file->dir) >= LIMIT_PATH)
        return err_set(err, ERR_INVALID, "log.dir: longer than %d bytes", LIMIT_PATH - 1);
    if (config->log_mode != NULL && !parse_file_mode(config->log_mode, &file->mode))
        return err_set(err, ERR_INVALID, "log.mode: expected permissions such as 0640, not %s",
                       config->log_mode);
    return ERR_OK;
}

/* Checks the log section. log.level may also be a Python level name, as in Patroni's files. */
static enum err_code validate_log_settings(struct config *config, struct err *err)
{
    static const struct {
        const char *name, *level;
    } levels[] = {
        { "debug", "debug" }, { "info", "info" },   { "warn", "warn" },      { "warning", "warn" },
        { "error", "error" }, { "fatal", "error" }, { "critical", "error" },
    };
    for (size_t i = 0; i < sizeof(levels) / sizeof(levels[0]); i++)
        if (strcasecmp(levels[i].name, config->log_level) == 0) {
            free(config->log_level);
            config->log_level = mem_strdup(levels[i].level);
            return validate_log_file_settings(config, err);
        }
    return err_set(err, ERR_INVALID, "log.level: expected debug, info, warn or error, not %s",
                   config->log_level);
}

static enum err_code check_address(const char *what, const char *address, bool reachable,
                                   struct err *err)
{
    char host[LIMIT_URL];
    int port;
    if (!config_split_address(address, 1, host, &port))
        return err_set(err, ERR_INVALID, "%s: expected host:port, not %s", what, address);
    if (reachable && (host[0] == '\0' || strcmp(host, "*") == 0 || strcmp(host, "0.0.0.0") == 0 ||
                      strcmp(host, "::") == 0 || strchr(host, ',') != NULL))
        return err_set(err, ERR_INVALID,
                       "%s: %s: must be one address that other members can connect to", what,
                       address);
    /* Without brackets, "fd00::1:5432" is ambiguous: it is also a valid IPv6 address. */
    if (strchr(host, ':') != NULL && strchr(address, '[') == NULL)
        return err_set(err, ERR_INVALID,
                       "%s: %s: enclose an IPv6 address in brackets, as in [::1]:port", what,
                       address);
    return ERR_OK;
}

/* Checks a REST API address. It is published as written, so it must include a port. */
static enum err_code check_api_address(const char *what, const char *address, bool reachable,
                                       struct err *err)
{
    char host[LIMIT_URL];
    int port;
    enum err_code code = check_address(what, address, reachable, err);
    if (code == ERR_OK && config_split_address(address, 0, host, &port) && port == 0)
        code = err_set(err, ERR_INVALID, "%s: expected host:port, not %s (Patroni's port is 8008)",
                       what, address);
    return code;
}

static enum err_code check_credentials_pair(const char *section, const char *username,
                                            const char *password, struct err *err)
{
    if ((username == NULL) != (password == NULL))
        return err_set(err, ERR_INVALID,
                       "%s.authentication: set both username and password, or neither", section);
    return ERR_OK;
}

static void set_default(char **field, const char *value)
{
    if (*field == NULL)
        *field = mem_strdup(value);
}

/* Rejects names and values that would break the HTTP header line. */
static enum err_code check_header(const char *name, const char *value, struct err *err)
{
    static const char token[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                "!#$%&'*+-.^_`|~";
    if (name[0] == '\0' || name[strspn(name, token)] != '\0')
        return err_set(err, ERR_INVALID, "restapi: extra header \"%s\": invalid header name", name);
    for (const char *c = value; *c != '\0'; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7f)
            return err_set(err, ERR_INVALID,
                           "restapi: extra header %s: the value must be one line of text", name);
    return ERR_OK;
}

static enum err_code add_header(struct text_list *headers, const char *name, const json_t *value,
                                struct err *err)
{
    auto_text struct text line = text_new(LIMIT_HTTP_HEADER);
    auto_text struct text text = text_new(LIMIT_HTTP_HEADER);
    if (json_is_string(value))
        text_add(&text, json_string_value(value));
    else
        json_write(&text, value);
    enum err_code code = check_header(name, text_str(&text), err);
    if (code != ERR_OK)
        return code;
    text_addf(&line, "%s: %s", name, text_str(&text));
    if (line.overflow)
        return err_set(err, ERR_INVALID, "restapi: extra header %s: longer than %d bytes", name,
                       LIMIT_HTTP_HEADER);
    text_list_add(headers, text_take(&line));
    return ERR_OK;
}

/* https_extra_headers apply only with TLS, and override http_extra_headers of the same name. */
static enum err_code build_extra_headers(struct config_restapi *api, struct err *err)
{
    enum err_code code = ERR_OK;
    const char *name;
    json_t *value;
    auto_json json_t *headers = json_object();
    if (api->http_extra_headers != NULL)
        json_object_update(headers, api->http_extra_headers);
    if (api->https_extra_headers != NULL && api->certfile != NULL)
        json_object_update(headers, api->https_extra_headers);
    json_object_foreach (headers, name, value) {
        if (code == ERR_OK)
            code = add_header(&api->headers, name, value, err);
    }
    return code;
}

/* The credentials and CA for calling other members default to those of the local REST API. */
static enum err_code default_ctl_credentials(struct config *config, struct err *err)
{
    const struct config_restapi *api = &config->restapi;
    struct config_ctl *ctl = &config->ctl;
    enum err_code code = check_credentials_pair("restapi", api->username, api->password, err);
    if (code == ERR_OK)
        code = check_credentials_pair("ctl", ctl->username, ctl->password, err);
    if (code != ERR_OK)
        return code;
    if (ctl->username == NULL) {
        ctl->username = mem_strdup(api->username);
        ctl->password = mem_strdup(api->password);
    }
    set_default(&ctl->cacert, api->cafile);
    return ERR_OK;
}

static enum err_code validate_restapi_section(struct config *config, struct err *err)
{
    struct config_restapi *api = &config->restapi;
    enum err_code code = check_api_address("restapi.listen", api->listen, false, err);
    if (code == ERR_OK)
        code = check_api_address("restapi.connect_address", api->connect_address, true, err);
    if (code == ERR_OK)
        code = default_ctl_credentials(config, err);
    if (code != ERR_OK)
        return code;
    if (api->verify_client != CONFIG_VERIFY_NONE && (api->certfile == NULL || api->cafile == NULL))
        return err_set(err, ERR_INVALID,
                       "restapi.verify_client: needs restapi.certfile and restapi.cafile");
    bool stated = json_at_path(config->tree, "restapi.authenticate_config") != NULL;
    if (api->authenticate_config)
        api->hide_pending = stated ? CONFIG_HIDE_ALL : CONFIG_HIDE_TEXTS;
    if (api->certfile == NULL && api->keyfile != NULL)
        return err_set(err, ERR_INVALID, "restapi.keyfile: needs restapi.certfile");
    return build_extra_headers(api, err);
}

static enum err_code check_absolute(const char *what, const char *path, struct err *err)
{
    if (path[0] != '/')
        return err_set(err, ERR_INVALID, "%s: %s: must be an absolute path", what, path);
    if (strlen(path) >= LIMIT_PATH / 2)
        return err_set(err, ERR_INVALID, "%s: longer than %d bytes", what, LIMIT_PATH / 2);
    return ERR_OK;
}

static void strip_trailing_slashes(char *path)
{
    size_t len = strlen(path);
    while (len > 1 && path[len - 1] == '/')
        path[--len] = '\0';
}

/* Copies a login unless `to` has a user name; the rewind role defaults to the superuser in this
 * way. Relies on every field of the struct being a string. */
static void copy_login(struct config_login *to, const struct config_login *from)
{
    char **target = (char **)to;
    char *const *source = (char *const *)from;
    if (to->username != NULL)
        return;
    for (size_t i = 0; i < sizeof(*to) / sizeof(char *); i++) {
        free(target[i]);
        target[i] = mem_strdup(source[i]);
    }
}

/* Appends the default port, because other members connect to the address in the member key. */
static void append_default_port(char **address)
{
    char host[LIMIT_URL];
    int port;
    if (!config_split_address(*address, 0, host, &port) || port != 0)
        return;
    struct text whole = text_newf(LIMIT_URL + 16, "%s:5432", *address);
    free(*address);
    *address = text_take(&whole);
}

static enum err_code validate_postgresql_section(struct config *config, struct err *err)
{
    struct config_postgresql *pg = &config->postgresql;
    enum err_code code = check_address("postgresql.listen", pg->listen, false, err);
    if (code == ERR_OK)
        code = check_address("postgresql.connect_address", pg->connect_address, true, err);
    if (code == ERR_OK)
        code = check_absolute("postgresql.data_dir", pg->data_dir, err);
    if (code != ERR_OK)
        return code;
    append_default_port(&pg->listen);
    append_default_port(&pg->connect_address);
    strip_trailing_slashes(pg->data_dir);
    if (strcmp(pg->data_dir, "/") == 0)
        return err_set(err, ERR_INVALID, "postgresql.data_dir: must not be the root directory");
    copy_login(&pg->rewind, &pg->superuser);
    pg->superuser.krbsrvname = mem_strdup(pg->replication.krbsrvname);
    pg->rewind.krbsrvname = mem_strdup(pg->replication.krbsrvname);
    return ERR_OK;
}

/* The state directory defaults to a sibling of the data directory, so that a clone or rewind does
 * not replace it. */
static enum err_code default_state_dir_and_pgpass(struct config *config, struct err *err)
{
    const char *data = config->postgresql.data_dir;
    if (data == NULL)
        data = config->managed.data_dir;
    if (config->state_dir == NULL && data == NULL)
        return err_set(err, ERR_INVALID,
                       "pgvigil.state_dir: must be set when no data directory is configured");
    if (config->state_dir == NULL) {
        struct text path =
            text_newf(LIMIT_PATH, "%.*s/pgvigil", (int)(strrchr(data, '/') - data), data);
        config->state_dir = text_take(&path);
    }
    enum err_code code = check_absolute("pgvigil.state_dir", config->state_dir, err);
    if (code == ERR_OK && config->postgresql.pgpass == NULL) {
        struct text path = text_newf(LIMIT_PATH, "%s/pgpass", config->state_dir);
        config->postgresql.pgpass = text_take(&path);
    }
    return code;
}

static void mark_shared_passwords(struct config_postgresql *pg)
{
    struct config_login *const logins[] = { &pg->superuser, &pg->replication,   &pg->rewind,
                                            &pg->remote,    &pg->remote_rewind, NULL };
    for (struct config_login *const *login = logins; *login != NULL; login++)
        for (struct config_login *const *other = logins; *other != &pg->remote; other++)
            (*login)->shares_password |=
                (*other)->password != NULL && text_equal((*login)->username, (*other)->username);
}

static enum err_code check_required_options(struct config *config, bool witness, struct err *err)
{
    struct option_table table = config_options();
    for (size_t i = 0; i < table.n; i++) {
        const struct option *option = &table.rows[i];
        if (!option->required || (witness && text_starts_with(option->path, "postgresql.")))
            continue;
        const char *value = *(char **)((char *)config + option->offset);
        if (value == NULL || (value[0] == '\0' && strcmp(option->path, "restapi.listen") != 0))
            return err_set(err, ERR_INVALID, "%s: missing: %s (or set PGVIGIL_%s)%s", option->path,
                           option->help, option->env,
                           text_equal(option->path, "postgresql.listen")
                               ? "; for a witness, add --witness"
                               : "");
    }
    return ERR_OK;
}

static void warn_ineffective_tags(const struct config *config, const struct tags *tags,
                                  struct text *warnings)
{
    if (tags->replicatefrom[0] != '\0' && tags->nostream)
        text_add(warnings, "tags.replicatefrom: has no effect, because nostream is set\n");
    else if (strcmp(tags->replicatefrom, config->name) == 0)
        text_add(warnings, "tags.replicatefrom: names this member; it streams from the leader\n");
    tags_warn_conflicts(config->tags, warnings);
}

static enum err_code read_tags(const struct config *config, struct tags *ret_tags, struct err *err)
{
    if (tags_from_json(config->tags, ret_tags, err) != ERR_OK)
        return ERR_INVALID;
    return tags_check(config->tags, err);
}

static enum err_code validate_script(const char *key, char **command, struct err *err)
{
    struct text_list words = { .n = 0 };
    if (*command == NULL)
        return ERR_OK;
    enum err_code code = command_split(*command, &words, err);
    if (code == ERR_OK && words.n == 0) {
        free(*command);
        *command = NULL;
    }
    text_list_done(&words);
    return code == ERR_OK ? ERR_OK : err_wrap(err, "postgresql.%s", key);
}

/* Checks the callbacks, pre_promote and before_stop. A blank command becomes NULL. */
static enum err_code validate_scripts(struct config_scripts *scripts, struct err *err)
{
    const struct {
        const char *key;
        char **command;
    } rows[] = {
        { "callbacks.on_start", &scripts->on_start },
        { "callbacks.on_stop", &scripts->on_stop },
        { "callbacks.on_restart", &scripts->on_restart },
        { "callbacks.on_reload", &scripts->on_reload },
        { "callbacks.on_role_change", &scripts->on_role_change },
        { "pre_promote", &scripts->pre_promote },
        { "before_stop", &scripts->before_stop },
    };
    enum err_code code = ERR_OK;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]) && code == ERR_OK; i++)
        code = validate_script(rows[i].key, rows[i].command, err);
    return code;
}

static enum err_code check_names(const struct config *config, struct err *err)
{
    enum err_code code = check_name("name", config->name, err);
    if (code == ERR_OK)
        code = check_name("scope", config->scope, err);
    if (code == ERR_OK && config->site != NULL && strlen(config->site) >= LIMIT_NAME)
        code = err_set(err, ERR_INVALID, "site: longer than %d bytes", LIMIT_NAME - 1);
    return code;
}

enum err_code config_complete(struct config *config, bool witness, struct text *warnings,
                              struct err *err)
{
    struct tags tags;
    enum err_code code = check_required_options(config, witness, err);
    if (code == ERR_OK)
        code = check_names(config, err);
    if (code == ERR_OK)
        code = validate_log_settings(config, err);
    if (code == ERR_OK)
        code = config_read_passwords(config, !witness, err);
    if (code == ERR_OK)
        code = validate_restapi_section(config, err);
    if (code == ERR_OK)
        code = config_complete_etcd(config, warnings, err);
    if (code == ERR_OK && !witness)
        code = validate_postgresql_section(config, err);
    if (code == ERR_OK && !witness)
        code = config_complete_backup(config, err);
    if (code == ERR_OK && !witness)
        code = config_complete_watchdog(&config->watchdog, err);
    if (code == ERR_OK && witness && config->managed.name == NULL)
        code = err_set(err, ERR_INVALID,
                       "pgvigil.etcd: a witness runs an etcd member; add it to "
                       "pgvigil.etcd.members");
    if (code == ERR_OK)
        code = default_state_dir_and_pgpass(config, err);
    if (code == ERR_OK)
        code = read_tags(config, &tags, err);
    if (code != ERR_OK)
        return code;
    mark_shared_passwords(&config->postgresql);
    warn_ineffective_tags(config, &tags, warnings);
    if (!witness) {
        config_warn_methods(config, warnings);
        warn_non_ascii_name(config->name, warnings);
    }
    code = build_key_prefix(config, err);
    return code == ERR_OK ? validate_scripts(&config->scripts, err) : code;
}

enum err_code config_complete_ctl(struct config *config, struct err *err)
{
    auto_text struct text ignored_warnings = text_new(LIMIT_FILE); /* the sidecar reports these */
    enum err_code code = config->scope != NULL ? check_name("scope", config->scope, err) : ERR_OK;
    if (code == ERR_OK)
        code = config_read_passwords(config, false, err);
    if (code == ERR_OK)
        code = default_ctl_credentials(config, err);
    if (code == ERR_OK)
        code = config_complete_etcd(config, &ignored_warnings, err);
    if (code == ERR_OK)
        code = build_key_prefix(config, err);
    return code;
}
