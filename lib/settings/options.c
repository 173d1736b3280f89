/* The option table, in the order of docs/reference/configuration.md. All rows of struct config come
 * first. */
#include "settings/config.h"
#include "settings/option.h"
#include "settings/settings.h"

/* clang-format off: one row is one paragraph */

#define ROW(path_, type_, struct_, field_, where_, ...)                                            \
    { .path = path_,                                                                               \
      .type = type_,                                                                               \
      .offset = offsetof(struct struct_, field_),                                                  \
      .where = where_,                                                                             \
      __VA_ARGS__ }

#define FILE_ROW(path_, type_, field_, ...)                                                        \
    ROW(path_, type_, config, field_, OPTION_FILE, .apply = OPTION_RESTART, __VA_ARGS__)
#define ENV_ROW(path_, type_, field_, env_, ...)                                                   \
    ROW(path_, type_, config, field_, OPTION_FILE | OPTION_ENV, .apply = OPTION_RESTART,           \
        .env = env_, __VA_ARGS__)
#define DCS_ROW(path_, type_, field_, ...)                                                         \
    ROW(path_, type_, settings, field_, OPTION_DCS, .apply = OPTION_LIVE, __VA_ARGS__)
#define BOTH_ROW(path_, type_, field_, ...)                                                        \
    ROW(path_, type_, settings, field_, OPTION_DCS | OPTION_FILE, __VA_ARGS__)

#define IGNORED(path_, help_)                                                                      \
    { .path = (path_), .where = OPTION_FILE, .unsupported = true, .help = (help_) }
#define IGNORED_DCS(path_, help_)                                                                  \
    { .path = (path_), .where = OPTION_DCS, .unsupported = true, .help = (help_) }

#define IGNORED_BOTH(path_, help_)                                                                 \
    { .path = (path_), .where = OPTION_FILE | OPTION_DCS, .unsupported = true, .help = (help_) }

#define REFUSED(path_, where_, help_)                                                              \
    { .path = (path_),                                                                             \
      .where = (where_),                                                                           \
      .unsupported = true,                                                                         \
      .refused = (where_),                                                                         \
      .help = (help_) }
#define REFUSED_BY_ROLE(key_, help_)                                                               \
    REFUSED("postgresql." key_ "_primary", OPTION_FILE | OPTION_DCS, help_),                       \
        REFUSED("postgresql." key_ "_replica", OPTION_FILE | OPTION_DCS, help_),                   \
        REFUSED("postgresql." key_ "_standby_leader", OPTION_FILE | OPTION_DCS, help_)
#define NO_PG_HOSTS "pg_hosts.conf is not managed; write that file yourself"

#define BIN_NAME(name_, NAME_)                                                                     \
    ENV_ROW("postgresql.bin_name." #name_, OPTION_TEXT, postgresql.bin_name.name_,                 \
            "POSTGRESQL_BIN_" NAME_, .help = "another name for the executable " #name_)

#define LOGIN_ROW(role_, ROLE_, key_, KEY_, type_, help_)                                          \
    ENV_ROW("postgresql.authentication." #role_ "." #key_, type_, postgresql.role_.key_,           \
            ROLE_ "_" KEY_, .help = (help_))
#define LOGIN(role_, ROLE_, fallback_)                                                             \
    ENV_ROW("postgresql.authentication." #role_ ".username", OPTION_TEXT,                          \
            postgresql.role_.username, ROLE_ "_USERNAME", .fallback = (fallback_),                 \
            .help = "role name"),                                                                  \
        LOGIN_ROW(role_, ROLE_, password, "PASSWORD", OPTION_SECRET, "password for this user"),    \
        LOGIN_ROW(role_, ROLE_, password_file, "PASSWORD_FILE", OPTION_TEXT,                       \
                  "file with the password; overrides password and is kept in force"),              \
        LOGIN_ROW(role_, ROLE_, sslmode, "SSLMODE", OPTION_TEXT, "libpq's sslmode"),               \
        LOGIN_ROW(role_, ROLE_, sslkey, "SSLKEY", OPTION_TEXT, "libpq's sslkey"),                  \
        LOGIN_ROW(role_, ROLE_, sslcert, "SSLCERT", OPTION_TEXT, "libpq's sslcert"),               \
        LOGIN_ROW(role_, ROLE_, sslpassword, "SSLPASSWORD", OPTION_SECRET, "libpq's sslpassword"), \
        LOGIN_ROW(role_, ROLE_, sslrootcert, "SSLROOTCERT", OPTION_TEXT, "libpq's sslrootcert"),   \
        LOGIN_ROW(role_, ROLE_, sslcrl, "SSLCRL", OPTION_TEXT, "libpq's sslcrl"),                  \
        LOGIN_ROW(role_, ROLE_, sslcrldir, "SSLCRLDIR", OPTION_TEXT, "libpq's sslcrldir"),         \
        LOGIN_ROW(role_, ROLE_, gssencmode, "GSSENCMODE", OPTION_TEXT, "libpq's gssencmode"),      \
        LOGIN_ROW(role_, ROLE_, channel_binding, "CHANNEL_BINDING", OPTION_TEXT,                   \
                  "libpq's channel_binding"),                                                      \
        LOGIN_ROW(role_, ROLE_, sslnegotiation, "SSLNEGOTIATION", OPTION_TEXT,                     \
                  "libpq's sslnegotiation")

static const struct option rows[] = {
    ENV_ROW("name", OPTION_TEXT, name, "NAME", .required = true,
            .help = "member name, unique in the cluster; also used as application_name"),
    ENV_ROW("scope", OPTION_TEXT, scope, "SCOPE", .required = true, .help = "cluster name"),
    ENV_ROW("namespace", OPTION_TEXT, namespace_, "NAMESPACE", .fallback = "service",
            .help = "prefix of all etcd keys"),
    ENV_ROW(
        "site", OPTION_TEXT, site, "SITE",
        .help =
            "name of this member's [site](../replication/standbys.md#sites), such as a data center"),
    ENV_ROW("log.level", OPTION_TEXT, log_level, "LOG_LEVEL", .fallback = "info",
            .help = "debug, info, warn or error; Python's level names are also accepted"),
    ENV_ROW("log.type", OPTION_CHOICE, log_type, "LOG_TYPE", .choices = "plain|json",
            .fallback = "plain", .help = "format of the log"),
    ENV_ROW(
        "log.dir", OPTION_TEXT, log_dir, "LOG_DIR",
        .help =
            "directory of the sidecar's [log file](../operate/monitoring.md#log-files); default: "
            "log to standard error"),
    ENV_ROW("log.file_size", OPTION_BYTES, log_file.size_bytes, "LOG_FILE_SIZE",
            .fallback = "25000000", .help = "size at which the log file is rotated; 0: never"),
    ENV_ROW("log.file_num", OPTION_INT, log_file.kept, "LOG_FILE_NUM", .max = 10000,
            .fallback = "4", .help = "number of rotated log files to keep; 0: never rotate"),
    ENV_ROW("log.mode", OPTION_TEXT, log_mode, "LOG_MODE",
            .help = "permissions of the log file, such as 0640; default: by the umask"),

    ENV_ROW("restapi.listen", OPTION_TEXT, restapi.listen, "RESTAPI_LISTEN", .required = true,
            .help = "host:port that the REST API listens on; * means all addresses"),
    ENV_ROW("restapi.connect_address", OPTION_TEXT, restapi.connect_address,
            "RESTAPI_CONNECT_ADDRESS", .required = true,
            .help = "host:port that other members connect to"),
    ENV_ROW("restapi.certfile", OPTION_TEXT, restapi.certfile, "RESTAPI_CERTFILE",
            .help = "server certificate (PEM); enables TLS"),
    ENV_ROW("restapi.keyfile", OPTION_TEXT, restapi.keyfile, "RESTAPI_KEYFILE",
            .help = "private key; default: read from certfile"),
    ENV_ROW("restapi.keyfile_password", OPTION_SECRET, restapi.keyfile_password,
            "RESTAPI_KEYFILE_PASSWORD", .help = "password of the private key"),
    ENV_ROW("restapi.cafile", OPTION_TEXT, restapi.cafile, "RESTAPI_CAFILE",
            .help = "CA for verifying client certificates, and other members if ctl.cacert "
                    "is not set"),
    ENV_ROW("restapi.ciphers", OPTION_TEXT, restapi.ciphers, "RESTAPI_CIPHERS",
            .help = "OpenSSL cipher list"),
    ENV_ROW("restapi.verify_client", OPTION_CHOICE, restapi.verify_client, "RESTAPI_VERIFY_CLIENT",
            .choices = "none|optional|required", .fallback = "none",
            .help = "when a client certificate is required: never (none), for requests that "
                    "change state (optional), or always (required)"),
    ENV_ROW("restapi.allowlist", OPTION_LIST, restapi.allowlist, "RESTAPI_ALLOWLIST",
            .help = "addresses, networks or host names allowed to send requests that change "
                    "state"),
    ENV_ROW("restapi.allowlist_include_members", OPTION_BOOL, restapi.allowlist_include_members,
            "RESTAPI_ALLOWLIST_INCLUDE_MEMBERS", .fallback = "false",
            .help = "add the cluster members to the allowlist"),
    ENV_ROW("restapi.http_extra_headers", OPTION_TREE, restapi.http_extra_headers,
            "RESTAPI_HTTP_EXTRA_HEADERS", .shape = OPTION_OBJECT,
            .help = "headers added to every response"),
    ENV_ROW("restapi.https_extra_headers", OPTION_TREE, restapi.https_extra_headers,
            "RESTAPI_HTTPS_EXTRA_HEADERS", .shape = OPTION_OBJECT,
            .help = "headers added to every response over TLS"),
    ENV_ROW("restapi.server_tokens", OPTION_TEXT, restapi.server_tokens, "RESTAPI_SERVER_TOKENS",
            .fallback = "original",
            .help = "content of the Server header; minimal includes the pgvigil version"),
    ENV_ROW("restapi.authentication.username", OPTION_TEXT, restapi.username, "RESTAPI_USERNAME",
            .help = "user name for basic authentication of requests that change state"),
    ENV_ROW("restapi.authentication.password", OPTION_SECRET, restapi.password, "RESTAPI_PASSWORD",
            .help = "password for this user"),
    ENV_ROW("restapi.authentication.password_file", OPTION_TEXT, restapi.password_file,
            "RESTAPI_PASSWORD_FILE",
            .help = "file with the password; overrides password and is watched for changes"),
    ENV_ROW("restapi.authenticate_config", OPTION_BOOL, restapi.authenticate_config,
            "RESTAPI_AUTHENTICATE_CONFIG", .fallback = "true",
            .help = "protect `GET /config` like requests that change state, and hide the texts "
                    "in pending_restart_reason; if it is stated, the numbers too"),
    IGNORED("restapi.request_queue_size", "the kernel's limit is used"),
    IGNORED("restapi.thread_pool_size", "the REST API has no thread pool"),
    IGNORED("restapi.handshake_timeout", "the REST API has fixed limits"),
    IGNORED("restapi.request_timeout", "the REST API has fixed limits"),
    IGNORED("restapi.max_request_body_size", "the REST API has fixed limits"),

    ENV_ROW("ctl.cacert", OPTION_TEXT, ctl.cacert, "CTL_CACERT",
            .help = "the only CA trusted for the members' REST API certificates; host names "
                    "are verified too"),
    ENV_ROW("ctl.certfile", OPTION_TEXT, ctl.certfile, "CTL_CERTFILE",
            .help = "client certificate for requests to members"),
    ENV_ROW("ctl.keyfile", OPTION_TEXT, ctl.keyfile, "CTL_KEYFILE",
            .help = "private key for the certificate"),
    ENV_ROW("ctl.keyfile_password", OPTION_SECRET, ctl.keyfile_password, "CTL_KEYFILE_PASSWORD",
            .help = "password of the private key"),
    ENV_ROW("ctl.insecure", OPTION_BOOL, ctl.insecure, "CTL_INSECURE", .fallback = "false",
            .help = "do not check the members' certificates"),
    ENV_ROW("ctl.authentication.username", OPTION_TEXT, ctl.username, "CTL_USERNAME",
            .help = "user name for requests to members; default: "
                    "restapi.authentication.username"),
    ENV_ROW("ctl.authentication.password", OPTION_SECRET, ctl.password, "CTL_PASSWORD",
            .help = "password for this user"),
    ENV_ROW("ctl.authentication.password_file", OPTION_TEXT, ctl.password_file, "CTL_PASSWORD_FILE",
            .help = "file with the password; overrides password and is watched for changes"),

    ENV_ROW("etcd3.host", OPTION_TEXT, etcd.host, "ETCD3_HOST",
            .help = "external etcd: one endpoint, host:port"),
    ENV_ROW("etcd3.hosts", OPTION_LIST, etcd.hosts, "ETCD3_HOSTS",
            .help = "external etcd: list of endpoints, host:port,host:port"),
    ENV_ROW("etcd3.url", OPTION_TEXT, etcd.url, "ETCD3_URL",
            .help = "external etcd: one endpoint as URL"),
    ENV_ROW("etcd3.protocol", OPTION_TEXT, etcd.protocol, "ETCD3_PROTOCOL",
            .help = "http or https; default http"),
    ENV_ROW("etcd3.username", OPTION_TEXT, etcd.username, "ETCD3_USERNAME",
            .help = "etcd user name"),
    ENV_ROW("etcd3.password", OPTION_SECRET, etcd.password, "ETCD3_PASSWORD",
            .help = "password for this user"),
    ENV_ROW("etcd3.cacert", OPTION_TEXT, etcd.cacert, "ETCD3_CACERT",
            .help = "the only CA trusted for etcd's certificate"),
    ENV_ROW("etcd3.cert", OPTION_TEXT, etcd.cert, "ETCD3_CERT",
            .help = "client certificate for etcd"),
    ENV_ROW("etcd3.key", OPTION_TEXT, etcd.key, "ETCD3_KEY",
            .help = "private key for the certificate"),
    ENV_ROW("etcd3.srv", OPTION_TEXT, etcd.srv, "ETCD3_SRV",
            .help = "external etcd: domain whose "
                    "[SRV records](../install/hosts.md#find-etcd-through-dns) list the endpoints"),
    ENV_ROW("etcd3.srv_suffix", OPTION_TEXT, etcd.srv_suffix, "ETCD3_SRV_SUFFIX",
            .help = "suffix of the SRV service name, as in `_etcd-client-<suffix>._tcp`"),
    ENV_ROW("etcd3.proxy", OPTION_TEXT, etcd.proxy, "ETCD3_PROXY",
            .help = "external etcd: URL of a proxy, used if no other endpoint is configured"),
    IGNORED("etcd3.use_proxies", "only the configured endpoints are used"),
    IGNORED("etcd3.verify", "etcd's certificate is always verified"),
    IGNORED("etcd3.verify_hostname", "etcd's certificate must always name its host"),
    IGNORED("etcd3.hostname_checks_common_name",
            "the common name counts only in a certificate without alternative names"),

    ENV_ROW("pgvigil.guard.postgres_socket", OPTION_TEXT, postgres_socket, "GUARD_POSTGRES_SOCKET",
            .help = "socket of the PostgreSQL guard; if not set, the sidecar starts a guard"),
    ENV_ROW("pgvigil.guard.etcd_socket", OPTION_TEXT, etcd_socket, "GUARD_ETCD_SOCKET",
            .help = "socket of the etcd guard; if not set, the sidecar starts a guard"),
    ENV_ROW("pgvigil.state_dir", OPTION_TEXT, state_dir, "STATE_DIR",
            .help = "directory for pgvigil's state, one per instance; default: "
                    "`<data_dir>.pgvigil`, or `<parent of data_dir>/pgvigil` if this "
                    "instance already uses it or has an external guard"),
    ENV_ROW("pgvigil.upgrade_program", OPTION_TEXT, upgrade_program, "UPGRADE_PROGRAM",
            .help = "path of pgvigil-upgrade where PostgreSQL runs; default: search PATH"),
    ENV_ROW("pgvigil.roles_file", OPTION_TEXT, roles_file, "ROLES_FILE",
            .help = "file of [roles and databases](../configure/roles.md) that the primary "
                    "keeps in place"),
    FILE_ROW("pgvigil.check_addresses", OPTION_BOOL, check_addresses, .fallback = "true",
             .help = "wait for `pgvigilctl relocate` if this member's address has changed. Turn it "
                     "off only if the address changes routinely; a copy of the volumes can then "
                     "damage the original"),
    ENV_ROW("pgvigil.cpu_limited", OPTION_BOOL, cpu_limited, "CPU_LIMITED", .fallback = "false",
            .help = "set if the container has a CPU limit; raises the fencing margin to 1 s. "
                    "A limit on the sidecar's own cgroup is detected automatically"),
    ENV_ROW("pgvigil.etcd.name", OPTION_TEXT, managed.name, "ETCD_NAME",
            .help = "managed etcd: name of the local member; default: name"),
    ENV_ROW("pgvigil.etcd.members", OPTION_TREE, managed.tree, "ETCD_MEMBERS",
            .shape = OPTION_ARRAY,
            .help = "managed etcd: {name, peer_url, client_url, api_url} of each member; the "
                    "first one bootstraps the cluster"),
    ENV_ROW("pgvigil.etcd.data_dir", OPTION_TEXT, managed.data_dir, "ETCD_DATA_DIR",
            .help = "managed etcd: data directory"),
    ENV_ROW(
        "pgvigil.etcd.bin", OPTION_TEXT, managed.bin, "ETCD_BIN",
        .help =
            "managed etcd: name or path of the executable; default: the newer of `etcd` in PATH and "
            "[the package's](../install/hosts.md#the-packages-etcd)"),
    ENV_ROW("pgvigil.etcd.stop_patience", OPTION_DURATION, managed.stop_timeout_s,
            "ETCD_STOP_PATIENCE", .fallback = "0",
            .help = "managed etcd: how long to delay shutdown while the quorum depends on "
                    "this member; keep it below the stop timeout of the service or pod"),
    ENV_ROW("pgvigil.etcd.cert", OPTION_TEXT, managed.cert, "ETCD_CERT",
            .help = "managed etcd: certificate for server, peer and client connections"),
    ENV_ROW("pgvigil.etcd.key", OPTION_TEXT, managed.key, "ETCD_KEY",
            .help = "private key for the certificate"),
    ENV_ROW("pgvigil.etcd.ca", OPTION_TEXT, managed.ca, "ETCD_CA",
            .help = "managed etcd: CA of all members"),
    ENV_ROW("pgvigil.tls.mode", OPTION_CHOICE, tls.mode, "TLS_MODE", .choices = "off|auto|require",
            .fallback = "off",
            .help = "TLS for managed etcd and PostgreSQL: auto uses it in a new cluster; require "
                    "also turns it on in a running one. Without TLS, managed etcd forms a new "
                    "cluster only if off is stated"),
    ENV_ROW("pgvigil.tls.cert", OPTION_TEXT, tls.cert, "TLS_CERT",
            .help = "this member's certificate, for server and client use"),
    ENV_ROW("pgvigil.tls.key", OPTION_TEXT, tls.key, "TLS_KEY",
            .help = "private key for the certificate"),
    ENV_ROW("pgvigil.tls.ca", OPTION_TEXT, tls.ca, "TLS_CA",
            .help = "CA of all members; every certificate that it issues has full access to etcd"),
    ENV_ROW("pgvigil.tls.restapi", OPTION_BOOL, tls.restapi, "TLS_RESTAPI", .fallback = "false",
            .help = "the REST API serves HTTPS with this certificate beside HTTP, and pgvigil's "
                    "programs send passwords only by HTTPS"),

    FILE_ROW("bootstrap.dcs", OPTION_TREE, bootstrap.dcs, .shape = OPTION_OBJECT,
             .help = "initial dynamic settings of a new cluster"),
    FILE_ROW("bootstrap.method", OPTION_TEXT, bootstrap.method, .fallback = "initdb",
             .help =
                 "how to initialize a new cluster: initdb, [restore](../backup/restore.md), "
                 "[import](../install/import.md), or the name of a `bootstrap.<method>` section"),
    FILE_ROW("bootstrap.initdb", OPTION_TREE, bootstrap.initdb,
             .help = "initdb options: a list of strings and single-key mappings; default: "
                     "UTF8, the C.UTF-8 locale and data checksums"),
    FILE_ROW("bootstrap.initdb_extra", OPTION_TREE, bootstrap.initdb_extra,
             .help = "options that are added to bootstrap.initdb or its default"),
    FILE_ROW("bootstrap.post_bootstrap", OPTION_TEXT, bootstrap.post_bootstrap,
             .help = "command to run after a new cluster is initialized; receives a "
                     "connection string"),
    FILE_ROW("bootstrap.pg_hba", OPTION_LIST, bootstrap.pg_hba, .shape = OPTION_TEXTS,
             .max = LIMIT_HBA_LINES,
             .help = "lines added to a new cluster's pg_hba.conf if postgresql.pg_hba is not "
                     "set"),
    IGNORED("bootstrap.users", "create roles in post_bootstrap"),

    ENV_ROW(
        "postgresql.listen", OPTION_TEXT, postgresql.listen, "POSTGRESQL_LISTEN", .required = true,
        .help = "host[,host]:port that PostgreSQL listens on; a host is an address, a name or *"),
    ENV_ROW("postgresql.connect_address", OPTION_TEXT, postgresql.connect_address,
            "POSTGRESQL_CONNECT_ADDRESS", .required = true,
            .help = "host:port that other members connect to"),
    ENV_ROW("postgresql.proxy_address", OPTION_TEXT, postgresql.proxy_address,
            "POSTGRESQL_PROXY_ADDRESS",
            .help = "host:port of this member's connection pooler, published as proxy_url in "
                    "the member key"),
    ENV_ROW("postgresql.data_dir", OPTION_TEXT, postgresql.data_dir, "POSTGRESQL_DATA_DIR",
            .required = true,
            .help = "the [data directory](../operate/volumes.md#the-data-directory)"),
    ENV_ROW("postgresql.bin_dir", OPTION_TEXT, postgresql.bin_dir, "POSTGRESQL_BIN_DIR",
            .help = "directory of the PostgreSQL executables; default: search PATH and "
                    "the usual directories for the version of the data"),
    BIN_NAME(postgres, "POSTGRES"),
    BIN_NAME(initdb, "INITDB"),
    BIN_NAME(pg_controldata, "PG_CONTROLDATA"),
    BIN_NAME(pg_basebackup, "PG_BASEBACKUP"),
    BIN_NAME(pg_rewind, "PG_REWIND"),
    IGNORED("postgresql.bin_name.pg_ctl", "pgvigil does not run it"),
    IGNORED("postgresql.bin_name.pg_isready", "pgvigil does not run it"),
    FILE_ROW("postgresql.krbsrvname", OPTION_TEXT, postgresql.replication.krbsrvname,
             .help = "libpq's krbsrvname, for all of pgvigil's connections"),
    ENV_ROW("postgresql.config_dir", OPTION_TEXT, postgresql.config_dir, "POSTGRESQL_CONFIG_DIR",
            .help = "directory of postgresql.conf; default: data_dir"),
    ENV_ROW(
        "postgresql.pgpass", OPTION_TEXT, postgresql.pgpass, "POSTGRESQL_PGPASS",
        .help =
            "password file for the configured passwords, whose other lines are kept; default: `<state_dir>/pgpass`"),
    FILE_ROW(
        "postgresql.database", OPTION_TEXT, postgresql.database, .fallback = "postgres",
        .help =
            "database that pgvigil connects to; the chart's value of this name is the application's instead"),
    FILE_ROW("postgresql.custom_conf", OPTION_TEXT, postgresql.custom_conf, .refused = OPTION_DCS,
             .help = "file that postgresql.conf includes in place of postgresql.base.conf"),
    FILE_ROW("postgresql.use_unix_socket", OPTION_BOOL, postgresql.use_unix_socket,
             .fallback = "false",
             .help = "connect to the local server through its Unix-domain socket"),
    IGNORED("postgresql.use_unix_socket_repl",
            "postgresql.use_unix_socket applies to all local connections"),
    LOGIN(superuser, "SUPERUSER", "postgres"),
    LOGIN(replication, "REPLICATION", "replicator"),
    LOGIN(rewind, "REWIND", NULL),
    LOGIN(remote, "REMOTE", NULL),
    LOGIN_ROW(remote_rewind, "REMOTE_REWIND", username, "USERNAME", OPTION_TEXT,
              "role for pg_rewind in a standby cluster; default: that of remote"),
    LOGIN_ROW(remote_rewind, "REMOTE_REWIND", password, "PASSWORD", OPTION_SECRET,
              "password for this user"),
    LOGIN_ROW(remote_rewind, "REMOTE_REWIND", password_file, "PASSWORD_FILE", OPTION_TEXT,
              "file with the password; overrides password"),
    FILE_ROW("postgresql.create_replica_methods", OPTION_LIST, postgresql.create_replica_methods,
             .fallback = "basebackup",
             .help = "[methods](../configure/scripts.md#replica-methods) for creating a standby, "
                     "tried in order"),
    FILE_ROW("postgresql.basebackup", OPTION_TREE, postgresql.basebackup,
             .help = "options of pg_basebackup"),
    FILE_ROW("postgresql.callbacks.on_start", OPTION_TEXT, scripts.on_start,
             .help = "[callback](../configure/scripts.md) after PostgreSQL has started"),
    FILE_ROW("postgresql.callbacks.on_stop", OPTION_TEXT, scripts.on_stop,
             .help = "callback after PostgreSQL has stopped, crashed or been fenced"),
    FILE_ROW("postgresql.callbacks.on_restart", OPTION_TEXT, scripts.on_restart,
             .help = "callback after a restart of PostgreSQL"),
    FILE_ROW("postgresql.callbacks.on_reload", OPTION_TEXT, scripts.on_reload,
             .help = "callback after a reload of the configuration"),
    FILE_ROW("postgresql.callbacks.on_role_change", OPTION_TEXT, scripts.on_role_change,
             .help = "callback after a promotion or demotion"),
    FILE_ROW("postgresql.pre_promote", OPTION_TEXT, scripts.pre_promote, .refused = OPTION_DCS,
             .help = "command to run before a promotion; a failure cancels the promotion"),
    FILE_ROW("postgresql.before_stop", OPTION_TEXT, scripts.before_stop,
             .help = "command to run before a planned stop of PostgreSQL"),
    FILE_ROW("backup.enabled", OPTION_BOOL, backup.enabled, .fallback = "false",
             .help = "archive WAL with pgBackRest, and let pgvigil-backup take backups"),
    FILE_ROW("backup.stanza", OPTION_TEXT, backup.stanza,
             .help = "pgBackRest's name for this cluster; default: scope"),
    FILE_ROW("backup.bin", OPTION_TEXT, backup.bin, .fallback = "pgbackrest",
             .help = "name or path of the pgBackRest executable"),
    FILE_ROW("backup.config_path", OPTION_TEXT, backup.config_path,
             .help = "directory of pgbackrest.conf; default: pgBackRest's, /etc/pgbackrest"),
    FILE_ROW("backup.state_dir", OPTION_TEXT, backup.state_dir,
             .help = "directory that the sidecar and pgvigil-backup share; default: "
                     "`<data_dir>.backup`"),
    FILE_ROW("backup.schedule.full", OPTION_TEXT, backup.full, .fallback = "0 2 * * 0",
             .help = "when to take full backups, in cron syntax and UTC; empty: never"),
    FILE_ROW("backup.schedule.differential", OPTION_TEXT, backup.differential,
             .help = "when to take differential backups"),
    FILE_ROW("backup.schedule.incremental", OPTION_TEXT, backup.incremental,
             .fallback = "0 2 * * 1-6", .help = "when to take incremental backups; empty: never"),
    ENV_ROW("pooler.password", OPTION_SECRET, pooler_password, "POOLER_PASSWORD",
            .help = "password shared with pgvigil-pooler; lets poolers register, and makes the "
                    "primary set up the role pgvigil_pooler"),
    ENV_ROW("pooler.password_file", OPTION_TEXT, pooler_password_file, "POOLER_PASSWORD_FILE",
            .help = "a file with that password; changes apply without a reload"),
    FILE_ROW("watchdog.mode", OPTION_CHOICE, watchdog.mode, .choices = "off|automatic|required",
             .fallback = "off",
             .help = "whether the guard arms a [watchdog](../operate/failover.md#watchdog) on the "
                     "primary; automatic if the section has only other keys"),
    FILE_ROW("watchdog.device", OPTION_TEXT, watchdog.device, .fallback = "/dev/watchdog",
             .help = "path of the watchdog device"),
    FILE_ROW("watchdog.safety_margin", OPTION_INT, watchdog.safety_margin_s, .min = -1,
             .fallback = "5",
             .help = "the device's timeout is ttl minus this many seconds; -1 means half of ttl"),
    FILE_ROW("watchdog.driver", OPTION_CHOICE, watchdog.driver, .choices = "default|testing",
             .fallback = "default", .help = "testing writes to a FIFO instead of a device"),
    FILE_ROW("tags", OPTION_TREE, tags, .shape = OPTION_OBJECT,
             .help = "nofailover, failover_priority, nosync, sync_priority, clonefrom, "
                     "noloadbalance, replicatefrom, nostream, and any of your own"),

    IGNORED("log.traceback_level", "there are no tracebacks"),
    IGNORED("log.format", "the log format is fixed; see log.type"),
    IGNORED("log.dateformat", "the log format is fixed; see log.type"),
    IGNORED("log.max_queue_size", "log lines are dropped and counted when the output is blocked"),
    IGNORED("log.loggers", "there is one logger"),
    IGNORED("log.static_fields", "not implemented"),
    IGNORED("log.deduplicate_heartbeat_logs", "only changes are logged"),
    IGNORED("etcd", "the etcd v2 API is not supported; use the etcd3 section"),
    IGNORED("consul", "only etcd is supported"),
    IGNORED("zookeeper", "only etcd is supported"),
    IGNORED("exhibitor", "only etcd is supported"),
    IGNORED("raft", "only etcd is supported"),
    IGNORED("kubernetes", "only etcd is supported; pgvigil-controller labels the pods"),
    REFUSED("citus", OPTION_FILE,
            "a Citus group keeps its leader key under another prefix; stay with Patroni"),
    IGNORED("thread_pool_size", "threads are not configurable"),
    IGNORED("thread_stack_size", "threads are not configurable"),

    DCS_ROW("ttl", OPTION_DURATION, ttl_s, .min = 3, .max = 3600, .fallback = "30",
            .help = "time to live of the leader lease, from 3 to 3600 seconds; 10 in a new "
                    "cluster"),
    DCS_ROW("loop_wait", OPTION_DURATION, loop_wait_s, .min = 1, .fallback = "10",
            .help = "a switchover request waits twice this long for its result, and at least 20 s"),
    DCS_ROW("retry_timeout", OPTION_DURATION, retry_timeout_s, .min = 3, .fallback = "10",
            .help = "accepted for compatibility with Patroni's tools; not used"),
    DCS_ROW(
        "maximum_lag_on_failover", OPTION_BYTES, maximum_lag_on_failover, .fallback = "1048576",
        .help =
            "maximum lag of a failover candidate when synchronous mode is off, of a switchover candidate in quorum mode, and of a standby that counts as ready"),
    DCS_ROW("maximum_lag_on_syncnode", OPTION_BYTES, maximum_lag_on_syncnode, .min = -1,
            .fallback = "-1",
            .help = "a synchronous standby that exceeds this lag is replaced; -1 disables "
                    "the check"),
    DCS_ROW(
        "check_timeline", OPTION_BOOL, check_timeline, .fallback = "false",
        .help =
            "when synchronous mode is off, promote only a member that is on the latest timeline"),
    DCS_ROW("max_timelines_history", OPTION_INT, max_timelines_history, .fallback = "0",
            .help = "number of entries kept in /history; 0 means the maximum, 5000"),
    DCS_ROW("primary_start_timeout", OPTION_DURATION, primary_start_timeout_s, .fallback = "300",
            .help = "time allowed for a crashed primary to recover before failover; 0 fails "
                    "over immediately"),
    DCS_ROW("primary_stop_timeout", OPTION_DURATION, primary_stop_timeout_s, .max = 86400,
            .fallback = "0",
            .help = "time allowed for before_stop and, in synchronous mode, for the primary's "
                    "shutdown in a handover; 0 means 10 and 20 seconds"),
    DCS_ROW(
        "short_lease", OPTION_DURATION, short_lease_s, .min = -1, .max = 86400, .fallback = "-1",
        .help =
            "time after which a primary or synchronous standby whose node does not respond is replaced, at least 2 "
            "seconds; 0 means up to ttl, and -1 means half of a ttl from 4 to 19, or else 0"),
    DCS_ROW("primary_stall_timeout", OPTION_DURATION, primary_stall_timeout_s, .min = -1,
            .max = 86400, .fallback = "-1",
            .help = "time within which a synchronous standby replaces a primary that runs but "
                    "makes no progress; -1 means three times ttl, and 0 only raises the alarm"),
    DCS_ROW("damage_check_interval", OPTION_DURATION, damage_check_interval_s, .max = 2592000,
            .fallback = "3600",
            .help =
                "time between routine searches of every database for lost files; 0 turns them off"),
    DCS_ROW("standby_warm_size", OPTION_BYTES, standby_warm_size, .fallback = "0",
            .help =
                "how much of the data that the primary uses each standby keeps in the "
                "operating system's cache, such as 2GB; at most 64GB are read, and 0 turns it off"),
    DCS_ROW("synchronous_mode", OPTION_CHOICE, synchronous_mode, .choices = "off|on|quorum",
            .fallback = "off",
            .help = "whether commits wait for a synchronous standby; on in a new cluster; "
                    "with quorum, any synchronous_node_count of the standbys confirm a commit"),
    DCS_ROW("synchronous_mode_strict", OPTION_BOOL, synchronous_mode_strict, .fallback = "false",
            .help = "block commits while no synchronous standby is available"),
    DCS_ROW("synchronous_node_count", OPTION_INT, synchronous_node_count, .min = 1,
            .max = LIMIT_MEMBERS - 1, .fallback = "1", .help = "number of synchronous standbys"),
    DCS_ROW(
        "synchronous_cross_site", OPTION_CHOICE, synchronous_cross_site,
        .choices = "any|local_only|remote_only|prefer_local|prefer_remote", .fallback = "any",
        .help =
            "which [sites](../replication/standbys.md#sites) have the synchronous standbys, seen from the primary's"),
    DCS_ROW(
        "manage_synchronized_standby_slots", OPTION_BOOL, manage_synchronized_slots,
        .fallback = "false",
        .help =
            "accepted for compatibility with Patroni; synchronized_standby_slots is always managed, unless you set that parameter"),
    DCS_ROW("isolated", OPTION_BOOL, isolated, .fallback = "false",
            .help = "turn off WAL archiving, `restore_command`, backups, subscriptions and "
                    "`standby_cluster`. `pgvigilctl relocate copy` sets it"),
    DCS_ROW("failsafe_mode", OPTION_BOOL, failsafe_mode, .fallback = "false",
            .help = "keep the primary running during an etcd outage as long as every member "
                    "acknowledges it"),
    DCS_ROW("pause", OPTION_BOOL, pause, .fallback = "false",
            .help = "maintenance mode: no automatic promotion, demotion or start; the "
                    "primary keeps running without etcd"),
    DCS_ROW(
        "stopped_members", OPTION_TREE, stopped_members, .shape = OPTION_OBJECT,
        .help =
            "members whose PostgreSQL stays stopped, each with the value true; `pgvigilctl stop` and `start` change it"),
    DCS_ROW("pooler_pause_timeout", OPTION_DURATION, pooler_pause_timeout_s, .min = 1, .max = 20,
            .fallback = "2",
            .help = "how long a planned stop of the primary waits for the poolers' running "
                    "transactions, from 1 to 20 seconds"),
    DCS_ROW("pooler_track_parameters", OPTION_BOOL, pooler_track_parameters, .fallback = "false",
            .help = "poolers that start from now on keep default_transaction_read_only and, from "
                    "PostgreSQL 18 on, search_path for each client; true in a new cluster"),
    DCS_ROW("require_client_tls", OPTION_BOOL, require_client_tls, .fallback = "false",
            .help = "in a cluster with TLS, the chart's default lines for clients and the poolers "
                    "require it; true in a cluster that the chart installed empty"),
    DCS_ROW("require_https", OPTION_BOOL, require_https, .fallback = "false",
            .help = "a REST API that uses pgvigil.tls refuses plain HTTP on protected routes, "
                    "except from loopback; true in a new cluster whose REST API uses it"),
    DCS_ROW("member_slots_ttl", OPTION_DURATION, member_slots_ttl_s, .fallback = "30min",
            .help = "how long the slot of an absent member is kept"),
    DCS_ROW("slots", OPTION_TREE, slots,
            .help = "permanent replication slots by name, with type, database, plugin and "
                    "cluster_type"),
    DCS_ROW("ignore_slots", OPTION_TREE, ignore_slots,
            .help = "slots that are never dropped: a list of mappings with name, type, database "
                    "or plugin"),
    DCS_ROW(
        "archive_ignore_before", OPTION_TEXT, archive_ignore_before,
        .help =
            "a WAL file name; earlier files of former primaries need not be archived (clears the alarm archive-gap)"),
    DCS_ROW("acknowledged_timeline_skip", OPTION_TEXT, acknowledged_timeline_skip,
            .help = "the skip for which your archives have a new base backup, as doctor names it "
                    "(ends its warning timeline-skipped)"),
    DCS_ROW("standby_cluster.host", OPTION_LIST, standby.hosts,
            .help = "makes this a standby cluster of the server at this address; of several "
                    "addresses, separated by commas, the primary is used"),
    DCS_ROW("standby_cluster.port", OPTION_INT, standby.port, .max = 65535,
            .help = "port of the remote server; default: 5432"),
    DCS_ROW("standby_cluster.primary_slot_name", OPTION_TEXT, standby.primary_slot_name,
            .help = "existing physical slot on the remote server"),
    DCS_ROW(
        "standby_cluster.application_name", OPTION_TEXT, standby.application_name,
        .help =
            "the name that the remote server sees, which no member there may have; default: `standby:<member>`"),
    DCS_ROW("standby_cluster.restore_command", OPTION_TEXT, standby.restore_command,
            .help = "makes this a standby cluster that reads WAL from an archive"),
    DCS_ROW("standby_cluster.archive_cleanup_command", OPTION_TEXT, standby.archive_cleanup_command,
            .help = "the standby leader's archive_cleanup_command"),
    DCS_ROW("standby_cluster.recovery_min_apply_delay", OPTION_TEXT,
            standby.recovery_min_apply_delay,
            .help = "the standby leader's recovery_min_apply_delay"),
    DCS_ROW("standby_cluster.create_replica_methods", OPTION_LIST, standby.create_replica_methods,
            .help = "methods that copy the remote's data; default: basebackup"),
    IGNORED_DCS("primary_race_backoff", "not needed; candidates compare their WAL positions"),

    BOTH_ROW(
        "postgresql.use_slots", OPTION_BOOL, use_slots, .fallback = "true", .apply = OPTION_RELOAD,
        .help = "keep a physical replication slot for each member; `synchronous_mode` needs this"),
    BOTH_ROW("postgresql.use_pg_rewind", OPTION_BOOL, use_pg_rewind, .fallback = "false",
             .apply = OPTION_LIVE,
             .help = "run pg_rewind to rejoin a former primary; true in a new cluster"),
    BOTH_ROW(
        "postgresql.auto_reclone", OPTION_BOOL, auto_reclone,
        .fallback = "false", .apply = OPTION_LIVE,
        .help =
            "if pg_rewind fails or the required WAL is gone, move the data directory aside and clone; true in a new cluster"),
    BOTH_ROW("postgresql.remove_data_directory_on_rewind_failure", OPTION_BOOL,
             clone_on_rewind_failure, .fallback = "false", .apply = OPTION_LIVE,
             .help = "if pg_rewind fails, delete the data directory and clone again"),
    BOTH_ROW("postgresql.remove_data_directory_on_diverged_timelines", OPTION_BOOL,
             clone_on_divergence, .fallback = "false", .apply = OPTION_LIVE,
             .help = "if timelines have diverged and pg_rewind is disabled, delete the data "
                     "directory and clone again"),
    IGNORED_BOTH("postgresql.pg_ctl_timeout",
                 "recovery has no time limit; see primary_start_timeout"),
    IGNORED_BOTH("postgresql.rewind", "pgvigil chooses the options of pg_rewind"),
    BOTH_ROW("postgresql.parameters", OPTION_TREE, parameters, .shape = OPTION_OBJECT,
             .apply = OPTION_RELOAD, .help = "PostgreSQL parameters; null removes a parameter"),
    BOTH_ROW("postgresql.pg_hba", OPTION_LIST, pg_hba, .shape = OPTION_TEXTS,
             .max = LIMIT_HBA_LINES, .apply = OPTION_RELOAD,
             .help = "all lines of pg_hba.conf; if not set, the file is not managed"),
    BOTH_ROW("postgresql.pg_ident", OPTION_LIST, pg_ident, .shape = OPTION_TEXTS,
             .max = LIMIT_HBA_LINES, .apply = OPTION_RELOAD, .help = "all lines of pg_ident.conf"),
    BOTH_ROW("postgresql.recovery_conf", OPTION_TREE, recovery_conf, .shape = OPTION_OBJECT,
             .apply = OPTION_RELOAD, .help = "recovery parameters such as restore_command"),
    REFUSED_BY_ROLE("parameters", "use postgresql.parameters, which applies in every role"),
    REFUSED_BY_ROLE("pg_hba", "use postgresql.pg_hba, which applies in every role"),
    REFUSED_BY_ROLE("pg_ident", "use postgresql.pg_ident, which applies in every role"),
    REFUSED("postgresql.pg_hosts", OPTION_FILE | OPTION_DCS, NO_PG_HOSTS),
    REFUSED_BY_ROLE("pg_hosts", NO_PG_HOSTS),
};

/* clang-format on */

constexpr size_t N_ROWS = sizeof(rows) / sizeof(rows[0]);

static size_t first_dynamic_option_index(void)
{
    size_t i = 0;
    while (!(rows[i].where & OPTION_DCS))
        i++;
    return i;
}

struct option_table option_table(void)
{
    return (struct option_table){ .rows = rows, .n = N_ROWS };
}

struct option_table config_options(void)
{
    return (struct option_table){ .rows = rows, .n = first_dynamic_option_index() };
}

struct option_table settings_options(void)
{
    size_t first = first_dynamic_option_index();
    return (struct option_table){ .rows = rows + first, .n = N_ROWS - first };
}
