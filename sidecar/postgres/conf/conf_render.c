#include "sidecar/postgres/conf/conf_render.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/url.h"
#include "cluster/member.h"
#include "postgres/session_settings.h"
#include "settings/password.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/postgres/conf/client_tls.h"
#include "sidecar/postgres/conf/pgpass.h"
#include "json/json.h"

enum { CONNECT_TIMEOUT_S = 5, PRIMARY_CONNINFO_MAX = 1023 };

/* Begins the application_name toward a remote. No member's name has a colon, so the remote cannot
 * take this standby for one of its own (S1). PostgreSQL cuts a long name at its end. */
#define REMOTE_PREFIX "standby:"

void conf_files_done(struct conf_files *files)
{
    free(files->conf);
    free(files->hba);
    free(files->ident);
    password_free(files->pgpass);
    free(files->dynamic_config);
    json_decref(files->evidence.rejected);
    json_decref(files->evidence.last_base);
    *files = (struct conf_files){ 0 };
}

static void add_quoted(struct text *text, const char *value)
{
    text_add(text, "'");
    for (; *value != '\0'; value++) {
        if (*value == '\n') {
            text_add(text, "\\n");
            continue;
        }
        if (*value == '\'' || *value == '\\')
            text_add_bytes(text, value, 1);
        text_add_bytes(text, value, 1);
    }
    text_add(text, "'");
}

void conf_add_setting(struct text *conf, const char *name, const char *value)
{
    text_addf(conf, "%s = ", name);
    add_quoted(conf, value);
    text_add(conf, "\n");
}

/* Appends a libpq keyword with its value in quotes; ' and \ are escaped with a backslash. */
static void add_keyword(struct text *conninfo, const char *name, const char *value)
{
    if (value == NULL || *value == '\0')
        return;
    text_addf(conninfo, "%s%s='", conninfo->len > 0 ? " " : "", name);
    for (; *value != '\0'; value++) {
        if (*value == '\'' || *value == '\\')
            text_add(conninfo, "\\");
        text_add_bytes(conninfo, value, 1);
    }
    text_add(conninfo, "'");
}

static void add_session_options(struct text *conninfo, enum session_level level, int version)
{
    auto_text struct text options = text_new(SESSION_SETTINGS_MAX);
    session_settings(level, version, &options);
    text_add(&options, level >= SESSION_TOOL ? SESSION_NO_LOADER : "");
    add_keyword(conninfo, "options", text_str(&options));
}

/* Appends `keywords` unless that exceeds the length at which primary_conninfo is truncated. */
static void add_if_fits(struct text *conninfo, const char *keywords)
{
    if (conninfo->len + 1 + strlen(keywords) <= PRIMARY_CONNINFO_MAX)
        text_addf(conninfo, " %s", keywords);
}

/* Appends the WAL receiver's session options and tcp_user_timeout. The receiver ignores
 * connect_timeout, and recovery does not read the archive while it connects. Without
 * tcp_user_timeout the kernel would retry for two minutes, with pauses of up to a minute. */
static void add_streaming_options(struct text *conninfo)
{
    auto_text struct text options = text_new(SESSION_SETTINGS_MAX);
    add_session_options(&options, SESSION_STREAMING, 0);
    add_if_fits(conninfo, text_str(&options));
    add_if_fits(conninfo, "tcp_user_timeout='20000'");
}

static bool has_hostaddr(const char *hostaddr)
{
    return hostaddr != NULL && hostaddr[0] != '\0';
}

/* Appends host and hostaddr. libpq needs one host entry for each hostaddr entry, and uses the name
 * for TLS and the password file. */
static void add_host(struct text *conninfo, const struct conf_target *target)
{
    const char *name = local_tls_host_name(target->host);
    const char *hostaddr = name != target->host ? target->host : NULL;
    auto_text struct text names = text_new(CONF_CONNINFO_MAX);
    text_add(&names, name);
    if (has_hostaddr(target->hostaddr)) {
        hostaddr = target->hostaddr;
        for (const char *at = hostaddr; (at = strchr(at, ',')) != NULL; at++)
            text_addf(&names, ",%s", name);
    }
    add_keyword(conninfo, "host", text_str(&names));
    add_keyword(conninfo, "hostaddr", hostaddr);
}

void conf_conninfo(const struct pg_paths *paths, const struct conf_target *target,
                   struct text *ret_conninfo)
{
    struct text *to = ret_conninfo;
    const struct config_login *login = target->login;
    text_addf(to, "%sport='%d'", to->len > 0 ? " " : "", target->port);
    add_host(to, target);
    add_keyword(to, "user", login->username);
    add_keyword(to, "dbname", target->database);
    add_keyword(to, "application_name", target->application_name);
    add_keyword(to, "replication", target->walsender ? "true" : NULL);
    add_keyword(to, "target_session_attrs", target->primary ? "primary" : NULL);
    add_keyword(to, "passfile", pgpass_file_for(paths, login));
    text_addf(to, " connect_timeout='%d'", CONNECT_TIMEOUT_S);
    if (target->long_transfer)
        text_add(to, " keepalives_idle='10' keepalives_interval='5' keepalives_count='3'");
    add_keyword(to, "sslmode", login->sslmode != NULL ? login->sslmode : "prefer");
    add_keyword(to, "sslkey", login->sslkey);
    add_keyword(to, "sslcert", login->sslcert);
    add_keyword(to, "sslpassword", target->private ? login->sslpassword : NULL);
    add_keyword(to, "sslrootcert", login->sslrootcert);
    add_keyword(to, "sslcrl", login->sslcrl);
    add_keyword(to, "sslcrldir", login->sslcrldir);
    add_keyword(to, "gssencmode", login->gssencmode);
    add_keyword(to, "krbsrvname", login->krbsrvname);
    add_keyword(to, "channel_binding", login->channel_binding);
    add_keyword(to, "sslnegotiation", target->version >= 170000 ? login->sslnegotiation : NULL);
    if (!target->no_session_options)
        add_session_options(to, target->superuser ? SESSION_SUPERUSER : SESSION_TOOL,
                            target->version);
}

void conf_use_remote_login(const struct config_postgresql *pg, const char *peer,
                           struct conf_target *target, struct config_login *ret_login)
{
    const struct config_login *own = target->login, *remote = &pg->remote, *role = own;
    if (remote->username != NULL && !target->superuser)
        role = remote;
    if (own != &pg->replication && pg->remote_rewind.username != NULL && !target->superuser)
        role = &pg->remote_rewind;
    bool has_tls =
        remote->sslmode != NULL || remote->sslrootcert != NULL || remote->sslcert != NULL;
    *ret_login = is_remote_primary_name(peer) && has_tls ? *remote : *own;
    ret_login->username = role->username;
    target->login = ret_login;
    target->primary |= strchr(target->host, ',') != NULL;
}

int64_t conf_host_list_delay_ms(const char *hosts)
{
    int64_t delay_ms = 0;
    for (const char *at = hosts; (at = strchr(at, ',')) != NULL; at++)
        delay_ms += (int64_t)CONNECT_TIMEOUT_S * 1000;
    return delay_ms;
}

bool conf_parse_url(const char *url, char ret_host[LIMIT_URL], int *ret_port)
{
    struct url parts;
    if (!url_parse(url, &parts))
        return false;
    *ret_port = parts.port != 0 ? parts.port : 5432;
    return text_copy(ret_host, LIMIT_URL, parts.host);
}

/* ---- postgresql.conf ---- */

enum sync_names_kind conf_sync_names_kind(const struct conf_role *role)
{
    return role->standby && role->sync_names != SYNC_NAMES_PLACEHOLDER ? SYNC_NAMES_EMPTY
                                                                       : role->sync_names;
}

static void conf_sync_names(const struct conf_role *role, char ret_value[LIMIT_SYNC_NAMES])
{
    enum sync_names_kind kind = conf_sync_names_kind(role);
    ret_value[0] = '\0';
    if (kind == SYNC_NAMES_LIST)
        sync_names_format(&role->sync_names_list, role->sync_names_any, ret_value);
    else if (kind == SYNC_NAMES_PLACEHOLDER)
        text_copy(ret_value, LIMIT_SYNC_NAMES, SYNC_PLACEHOLDER_NAME);
}

static void add_parameters(struct text *conf, const struct conf_input *input)
{
    for (size_t i = 0; i < input->parameters->n; i++) {
        const struct parameter *parameter = &input->parameters->item[i];
        bool written_separately = strcmp(parameter->name, "synchronous_standby_names") == 0;
        if (!written_separately)
            conf_add_setting(conf, parameter->name, parameter->value);
    }
}

static void add_tls_settings(struct text *conf, const struct conf_input *input)
{
    const struct config_tls *tls = &input->config->tls;
    const char *const settings[][2] = { { "ssl", "on" },
                                        { "ssl_cert_file", tls->cert },
                                        { "ssl_key_file", tls->key } };
    for (size_t i = 0; tls->use.offer && i < sizeof(settings) / sizeof(settings[0]); i++)
        if (parameters_get(input->parameters, settings[i][0]) == NULL)
            conf_add_setting(conf, settings[i][0], settings[i][1]);
}

/* Writes synchronous_standby_names. As in Patroni, the user's own value applies if synchronous_mode
 * is off and pgvigil's has been cleared. A standby has it too, for the first commits after a promotion. */
static void add_sync_names(struct text *conf, const struct conf_input *input)
{
    char value[LIMIT_SYNC_NAMES];
    const char *user = parameters_get(input->parameters, "synchronous_standby_names");
    conf_sync_names(input->role, value);
    if (conf_sync_names_kind(input->role) == SYNC_NAMES_PLACEHOLDER &&
        input->settings->synchronous_mode == SYNC_QUORUM)
        text_copy(value, sizeof(value), SYNC_QUORUM_PLACEHOLDER);
    bool users = value[0] == '\0' && user != NULL && input->settings->synchronous_mode == SYNC_OFF;
    conf_add_setting(conf, "synchronous_standby_names", users ? user : value);
}

/* Writes synchronized_standby_slots, unless the user has set it. It keeps the consumers of failover
 * slots from receiving changes that a synchronous standby lacks. It is written together with
 * synchronous_standby_names, so one reload applies both (S2). */
static void add_synchronized_slots(struct text *conf, const struct conf_input *input)
{
    const struct conf_role *role = input->role;
    auto_text struct text slots = text_new(LIMIT_SYNC_NAMES);
    char slot[LIMIT_NAME];
    bool supported = input->server_version == 0 || input->server_version >= 170000;
    const struct names *names = role->sync_names == SYNC_NAMES_PLACEHOLDER
                                    ? &role->sync_names_former
                                    : &role->sync_names_list;
    bool waits = role->sync_names == SYNC_NAMES_LIST ||
                 (role->sync_names == SYNC_NAMES_PLACEHOLDER && names->n > 0);
    if (!supported || role->standby || !waits || !input->settings->use_slots ||
        parameters_get(input->parameters, "synchronized_standby_slots") != NULL)
        return;
    for (size_t i = 0; i < names->n; i++) {
        member_slot_name(names->name[i], slot);
        text_addf(&slots, "%s%s", i > 0 ? "," : "", slot);
    }
    conf_add_setting(conf, "synchronized_standby_slots", text_str(&slots));
}

/* Writes recovery_target_timeline and clears the other targets, on a primary too: they need a
 * restart, so a value that changed at promotion would show as a pending restart. A held server has
 * "current" on its command line too, so the file can lose it at promotion. It would otherwise get
 * into backups, and end their recovery with this timeline. */
static void add_recovery_target(struct text *conf, const struct conf_role *role)
{
    static const char *const no_target[] = { "recovery_target", "recovery_target_lsn",
                                             "recovery_target_name", "recovery_target_time",
                                             "recovery_target_xid" };
    if (!role->started_held)
        conf_add_setting(conf, "recovery_target_timeline", "latest");
    else if (role->held_on != 0)
        conf_add_setting(conf, "recovery_target_timeline", "current");
    for (size_t i = 0; i < sizeof(no_target) / sizeof(no_target[0]); i++)
        conf_add_setting(conf, no_target[i], "");
}

static void streaming_conninfo(const struct pg_paths *paths, struct conf_target upstream,
                               struct text *ret_conninfo)
{
    conf_conninfo(paths, &upstream, ret_conninfo);
    if (ret_conninfo->len > PRIMARY_CONNINFO_MAX) {
        upstream.hostaddr = NULL;
        text_clear(ret_conninfo);
        conf_conninfo(paths, &upstream, ret_conninfo);
    }
    add_streaming_options(ret_conninfo);
}

/* PostgreSQL's own restart chooses the timeline again, without the search of W3. That matters on a
 * standby that can have diverged before its sidecar knows: another one was promoted, or a standby
 * cluster only reads an archive. In a pause nobody else would start it. */
static bool leaves_restart_to_sidecar(const struct conf_input *input)
{
    const struct settings *settings = input->settings;
    bool may_diverge_unseen =
        input->several_standbys || (settings->standby.active && settings->standby.host[0] == '\0');
    return input->diverged || (may_diverge_unseen && !settings->pause &&
                               parameters_get(input->parameters, "restart_after_crash") == NULL);
}

/* PostgreSQL has no setting that keeps recovery from a timeline or a segment. Nor does it show
 * which file it waits for, so each refusal leaves an empty file. */
static void override_restore_command(struct text *conf, const struct conf_input *input)
{
    const char *command = parameters_get(input->parameters, "restore_command");
    bool hides = input->hidden_files != NULL && input->hidden_files[0] != '\0';
    if (input->bypass_archive || input->role->without_archive) {
        conf_add_setting(conf, "restore_command", "");
    } else if (hides && command != NULL && command[0] != '\0') {
        auto_text struct text hiding = text_newf(
            CONF_FILE_MAX,
            "case %%f in %s) true 2>/dev/null >" CONF_HIDDEN_TRACE "%%f; exit 1;; esac; %s",
            input->hidden_files, command);
        conf_add_setting(conf, "restore_command", text_str(&hiding));
    }
}

/* The application_name of the WAL receiver. PostgreSQL shortens a longer one in the same way. */
static struct text streaming_name(const struct conf_input *input)
{
    const char *chosen = input->settings->standby.application_name;
    if (!is_remote_primary_name(input->role->upstream))
        return text_newf(LIMIT_PATH, "%s", input->config->name);
    if (chosen != NULL && chosen[0] != '\0')
        return text_newf(LIMIT_PATH, "%.*s", LIMIT_NAME - 1, chosen);
    return text_newf(LIMIT_PATH, REMOTE_PREFIX "%s", input->config->name);
}

static void add_standby_settings(struct text *conf, const struct conf_input *input)
{
    const struct conf_role *role = input->role;
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    char slot[LIMIT_NAME] = "";
    struct config_login login;
    auto_text struct text name = streaming_name(input);
    struct conf_target upstream = {
        .login = &input->config->postgresql.replication,
        .host = role->upstream_host,
        .hostaddr = input->hostaddr,
        .port = role->upstream_port,
        .database = input->config->postgresql.database,
        .application_name = text_str(&name),
        .private = true,
        .no_session_options = true,
        .version = input->server_version,
    };
    if (input->settings->standby.active || is_remote_primary_name(role->upstream))
        conf_use_remote_login(&input->config->postgresql, role->upstream, &upstream, &login);
    if (role->upstream_host[0] != '\0')
        streaming_conninfo(input->paths, upstream, &conninfo);
    if (is_remote_primary_name(role->upstream))
        (void)text_copy(slot, sizeof(slot), input->remote_slot != NULL ? input->remote_slot : "");
    else if (role->upstream_host[0] != '\0' && input->settings->use_slots && !role->without_slot)
        member_slot_name(input->config->name, slot);
    conf_add_setting(conf, "primary_conninfo", text_str(&conninfo));
    conf_add_setting(conf, "primary_slot_name", slot);
    if (input->slot_feedback)
        conf_add_setting(conf, "hot_standby_feedback", "on");
    if (input->slot_sync && slot[0] != '\0' && input->server_version >= 170000)
        conf_add_setting(conf, "sync_replication_slots", "on");
    /* The end of WAL (S9, I2) is detected while recovery waits between two attempts to fetch
     * more. PostgreSQL skips that wait if restore_command alone takes longer than the interval. A
     * reload or promotion ends the wait. */
    if (role->reads_to_end) {
        conf_add_setting(conf, "wal_retrieve_retry_interval", "5min");
        conf_add_setting(conf, "recovery_min_apply_delay", "0"); /* the promotion ignores it too */
    } else if (role->upstream[0] == '\0' && input->settings->synchronous_mode == SYNC_QUORUM) {
        conf_add_setting(conf, "wal_retrieve_retry_interval", "5s");
    }
    override_restore_command(conf, input);
    if (leaves_restart_to_sidecar(input))
        conf_add_setting(conf, "restart_after_crash", "off");
    if (role->cancel_blocking_queries) {
        conf_add_setting(conf, "max_standby_archive_delay", "0");
        conf_add_setting(conf, "max_standby_streaming_delay", "0");
    }
}

static void add_auth_file_paths(struct text *conf, const struct conf_input *input)
{
    char path[LIMIT_PATH];
    if (parameters_get(input->parameters, "hba_file") == NULL)
        conf_add_setting(conf, "hba_file", path_join(path, input->paths->conf_dir, "pg_hba.conf"));
    if (parameters_get(input->parameters, "ident_file") == NULL)
        conf_add_setting(conf, "ident_file",
                         path_join(path, input->paths->conf_dir, "pg_ident.conf"));
}

/* Records the upstream's name and address in a comment, which conf_state.c reads back. */
static void add_upstream_comment(struct text *conf, const struct conf_input *input)
{
    const struct conf_role *role = input->role;
    text_addf(conf, "# upstream: %s %s %d", role->upstream, role->upstream_host,
              role->upstream_port);
    if (has_hostaddr(input->hostaddr))
        text_addf(conf, " %s", input->hostaddr);
    text_add(conf, "\n");
}

static char *render_conf(const struct conf_input *input)
{
    struct text conf = text_new(CONF_FILE_MAX);
    const char *base = input->config->postgresql.custom_conf;
    text_add(&conf, CONF_FILE_HEADER
             ", changes are overwritten: settings of the cluster are changed with\n"
             "# pgvigilctl edit-config. What stood here before is the file below.\n");
    if (input->role->standby && input->role->upstream[0] != '\0')
        add_upstream_comment(&conf, input);
    if (input->role->held_on != 0)
        text_addf(&conf, CONF_CRASHED_ON "%u\n", input->role->held_on);
    text_addf(&conf, "# reached at: %s %d\n", input->paths->local_host, input->paths->port);
    text_add(&conf, "include ");
    add_quoted(&conf, base != NULL ? base : "postgresql.base.conf");
    text_add(&conf, "\n\n");
    add_parameters(&conf, input);
    add_tls_settings(&conf, input);
    add_sync_names(&conf, input);
    add_synchronized_slots(&conf, input);
    add_auth_file_paths(&conf, input);
    add_recovery_target(&conf, input->role);
    if (input->role->standby)
        add_standby_settings(&conf, input);
    else if (input->no_recycling && parameters_get(input->parameters, "wal_recycle") == NULL)
        conf_add_setting(&conf, "wal_recycle", "off");
    return text_take(&conf);
}

/* Renders pg_hba.conf or pg_ident.conf. The "host replication" lines of role `secured` (may be
 * NULL) become hostssl, and with `client_tls` so do the marked ones. */
static char *render_auth_file(const struct text_list *lines, const char *secured, bool client_tls)
{
    auto_text struct text plain =
        text_newf(LIMIT_PATH, "host replication %s ", secured != NULL ? secured : "");
    struct text text = text_new(CONF_FILE_MAX);
    if (lines->n == 0)
        return NULL;
    text_add(&text, CONF_FILE_HEADER ", changes are overwritten.\n");
    for (size_t i = 0; i < lines->n; i++) {
        if (client_tls && client_tls_line_is_marked(lines->item[i]))
            client_tls_add_secured(&text, lines->item[i]);
        else if (secured != NULL && text_starts_with(lines->item[i], text_str(&plain)))
            text_addf(&text, "hostssl%s\n", lines->item[i] + strlen("host"));
        else
            text_addf(&text, "%s\n", lines->item[i]);
    }
    return text_take(&text);
}

static void add_pgpass_field(struct text *text, const char *field)
{
    for (; *field != '\0'; field++) {
        if (*field == ':' || *field == '\\')
            text_add(text, "\\");
        text_add_bytes(text, field, 1);
    }
}

static void add_pgpass_line(struct text *text, const struct config_login *login)
{
    if (login->username == NULL || login->password == NULL)
        return;
    text_add(text, "*:*:*:");
    add_pgpass_field(text, login->username);
    text_add(text, ":");
    add_pgpass_field(text, login->password);
    text_add(text, "\n");
}

void conf_render_pgpass(const struct config_postgresql *pg, bool with_remote,
                        struct conf_files *files)
{
    struct text text = text_new(LIMIT_FILE);
    if (with_remote) { /* first, because libpq uses the first matching line */
        add_pgpass_line(&text, &pg->remote);
        add_pgpass_line(&text, &pg->remote_rewind);
    }
    add_pgpass_line(&text, &pg->replication);
    add_pgpass_line(&text, &pg->rewind);
    add_pgpass_line(&text, &pg->superuser);
    password_free(files->pgpass);
    files->pgpass = text_take(&text);
}

static char *render_dynamic_config(const struct settings *settings)
{
    if (settings->config == NULL)
        return NULL;
    struct text text = json_to_text(settings->config, CONF_FILE_MAX);
    return text_take(&text);
}

static bool allows_group_access(const json_t *initdb)
{
    if (initdb == NULL)
        return false;
    auto_text struct text options = json_to_text(initdb, LIMIT_FILE);
    return strstr(text_str(&options), "allow-group-access\"") != NULL;
}

void conf_render(const struct conf_input *input, struct conf_files *ret_files)
{
    bool own_hba = parameters_get(input->parameters, "hba_file") == NULL;
    bool own_ident = parameters_get(input->parameters, "ident_file") == NULL;
    const struct config *config = input->config;
    const char *secured = config->tls.use.enforce && config->tls.sets_replication
                              ? config->postgresql.replication.username
                              : NULL;
    bool client_tls = client_tls_is_required(config, input->settings);
    ret_files->conf = render_conf(input);
    ret_files->reads_to_end = input->role->reads_to_end;
    ret_files->hba =
        own_hba ? render_auth_file(&input->settings->pg_hba, secured, client_tls) : NULL;
    ret_files->ident = own_ident ? render_auth_file(&input->settings->pg_ident, NULL, false) : NULL;
    ret_files->group_access = allows_group_access(config->bootstrap.initdb) ||
                              allows_group_access(config->bootstrap.initdb_extra);
    ret_files->follows =
        input->role->standby && input->role->upstream[0] != '\0' && !input->role->without_slot;
    ret_files->pgpass = NULL;
    conf_render_pgpass(&config->postgresql, input->settings->standby.active, ret_files);
    ret_files->dynamic_config = render_dynamic_config(input->settings);
}
