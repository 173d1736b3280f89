#pragma once
/* The local configuration: one YAML file (or a directory of *.yml files, merged in name order),
 * overridden by the environment, where PGVIGIL_X takes precedence over PATRONI_X. It has Patroni's
 * sections and keys; pgvigil's own are under `pgvigil:`.
 *
 * The struct owns all of its data. Strings are NULL when not set, unless the comment names a
 * default. A reload creates a new struct and does not modify the old one. */
#include <jansson.h>
#include <stdint.h>

#include "base/err.h"
#include "base/instant.h"
#include "base/limits.h"
#include "base/log_file.h"
#include "base/text.h"
#include "cluster/tls.h"
#include "settings/option.h"

struct config_login {
    char *username;
    char *password; /* the content of password_file, if that is set */
    char *password_file;
    char *previous_password; /* the old password during a rotation; set by the sidecar */
    char *sslmode, *sslkey, *sslcert, *sslpassword, *sslrootcert, *sslcrl, *sslcrldir;
    char *gssencmode, *channel_binding, *sslnegotiation;
    char *krbsrvname;     /* postgresql.krbsrvname, the same in every login */
    bool shares_password; /* a login with this user name has a password */
};

/* restapi.verify_client */
enum config_verify { CONFIG_VERIFY_NONE, CONFIG_VERIFY_OPTIONAL, CONFIG_VERIFY_REQUIRED };
/* Which values in pending_restart_reason are hidden; all, if the file states authenticate_config. */
enum config_hide { CONFIG_HIDE_NONE, CONFIG_HIDE_TEXTS, CONFIG_HIDE_ALL };
/* log.type */
enum config_log_type { CONFIG_LOG_PLAIN, CONFIG_LOG_JSON };

struct config_restapi {
    char *listen;          /* "host:port"; "*" or "" as host: every address */
    char *connect_address; /* "host:port" as peers reach it; never NULL once loaded */
    char *certfile, *keyfile, *keyfile_password, *cafile, *ciphers;
    int verify_client; /* enum config_verify */
    struct text_list allowlist;
    bool allowlist_include_members;
    json_t *http_extra_headers, *https_extra_headers; /* as configured, or NULL */
    /* "Name: value" lines from both settings above. The https ones apply only with TLS, and then
     * take precedence. */
    struct text_list headers;
    char *server_tokens;                     /* "original" (default), "minimal", "productonly" */
    char *username, *password;               /* restapi.authentication */
    char *password_file, *previous_password; /* as in config_login */
    struct mono previous_until;              /* previous_password is accepted until then */
    bool authenticate_config;
    enum config_hide hide_pending;
};

/* How the sidecar and pgvigilctl call other members' REST APIs. */
struct config_ctl {
    char *cacert, *certfile, *keyfile, *keyfile_password;
    bool insecure;
    char *username, *password;               /* ctl.authentication; default: restapi's */
    char *password_file, *previous_password; /* as in config_login */
};

/* How to connect to etcd. For managed etcd, the endpoints and TLS files are derived from
 * pgvigil.etcd. */
struct config_etcd {
    bool external;               /* the etcd3 section is set, so etcd is not managed */
    struct text_list endpoints;  /* "http://host:port"; at least one once loaded, or `srv` */
    char *host, *url, *protocol; /* as they were written */
    struct text_list hosts;
    char *proxy;
    char *srv, *srv_suffix; /* the endpoints in DNS replace the configured ones */
    char *username, *password, *cacert, *cert, *key;
};

/* One member of the managed etcd cluster; see "Managed etcd" in docs/internals/design.md. */
struct config_member {
    char *name, *peer_url, *client_url, *api_url;
};
struct config_managed_etcd {
    /* Name of the local etcd member (default: `name`). NULL if this node runs none, because etcd is
     * external or the node is not in the member list. */
    char *name;
    size_t n; /* 0 if external; the first member bootstraps etcd (E1) */
    struct config_member members[LIMIT_MEMBERS];
    char *data_dir;
    char *marker_dir;       /* directory of etcd's marker file; NULL until state_dir_claim runs */
    char *bin;              /* NULL: sidecar/etcd_member/etcd_program.h chooses one */
    int64_t stop_timeout_s; /* longest shutdown delay while the quorum needs this member */
    char *cert, *key, *ca;
    json_t *tree; /* pgvigil.etcd.members as written */
};
/* Returns this node's entry among the configured members, or NULL if there is none. */
const struct config_member *config_own_member(const struct config_managed_etcd *managed);

/* pgvigil.tls.mode */
enum config_tls_mode { CONFIG_TLS_OFF, CONFIG_TLS_AUTO, CONFIG_TLS_REQUIRE };

/* The TLS features in use. They are enabled in stages, as all members become ready (E6). */
struct config_tls_use {
    bool offer;  /* PostgreSQL has ssl on, with these files */
    bool verify; /* replication and rewind connect with verify-full */
    /* pg_hba.conf requires TLS for replication, unless the user set that login's sslmode. */
    bool enforce;
    bool http;       /* api_url is published as http although the REST API has a certificate */
    bool https_only; /* protected routes refuse plain HTTP from other hosts */
    struct tls_report report;
};

struct config_tls {
    int mode; /* enum config_tls_mode; unless it is OFF, the managed members' etcd URLs are https */
    char *cert, *key, *ca;
    bool restapi; /* the REST API serves HTTPS beside HTTP, and announces that */
    bool sets_replication, sets_rewind; /* pgvigil sets sslmode, as the user did not */
    struct config_tls_use use;          /* the only mutable part; set by config_use_tls */
};

struct config_postgresql {
    char *listen;          /* "host[,host]:port" */
    char *connect_address; /* "host:port"; never NULL on a data node once loaded */
    char *proxy_address;   /* a pooler's address to publish, or NULL */
    char *data_dir;
    char *bin_dir;     /* NULL: search PATH in PostgreSQL's container */
    char *config_dir;  /* NULL: data_dir */
    char *pgpass;      /* default: "<state_dir>/pgpass" */
    char *database;    /* default "postgres" */
    char *custom_conf; /* NULL: <config_dir>/postgresql.base.conf is the base */
    bool use_unix_socket;
    struct {
        char *postgres, *initdb, *pg_controldata, *pg_basebackup, *pg_rewind;
    } bin_name;                                         /* NULL: the standard name */
    struct config_login superuser, replication, rewind; /* rewind defaults to superuser */
    /* Logins for a standby cluster's remote server. If username is NULL, those above apply. */
    struct config_login remote, remote_rewind;
    struct text_list create_replica_methods; /* default: basebackup */
    json_t *basebackup; /* array or object of pg_basebackup's options, or NULL */
    json_t *tree;       /* the whole section: <method> sections are read from here */
};

/* The user's scripts: postgresql.callbacks, pre_promote and before_stop. */
struct config_scripts {
    char *on_start, *on_stop, *on_restart, *on_reload, *on_role_change;
    char *pre_promote, *before_stop;
};

enum config_watchdog_mode {
    CONFIG_WATCHDOG_OFF,
    CONFIG_WATCHDOG_AUTOMATIC,
    CONFIG_WATCHDOG_REQUIRED
};
enum config_watchdog_driver { CONFIG_WATCHDOG_DEFAULT, CONFIG_WATCHDOG_TESTING };
enum { CONFIG_WATCHDOG_DEVICE_MAX = 512 };

struct config_watchdog {
    int mode;     /* enum config_watchdog_mode */
    int driver;   /* enum config_watchdog_driver */
    char *device; /* absolute unless the mode is off */
    int64_t safety_margin_s;
};

struct config_bootstrap {
    json_t *dcs;             /* initial /config; NULL for the defaults */
    json_t *initdb;          /* array or object, or NULL */
    json_t *initdb_extra;    /* array or object, or NULL */
    char *method;            /* default "initdb" */
    char *post_bootstrap;    /* or post_init */
    struct text_list pg_hba; /* added to initdb's pg_hba.conf unless postgresql.pg_hba is set */
    json_t *tree;            /* the whole section, or NULL: <method> sections are read from here */
};

struct config_backup {
    bool enabled;
    char *stanza;                            /* default: scope */
    char *bin;                               /* default "pgbackrest" */
    char *config_path;                       /* NULL: pgBackRest's default */
    char *state_dir;                         /* default "<data_dir>.backup" */
    char *full, *differential, *incremental; /* cron schedules; "": never */
    char wrapper[LIMIT_PATH]; /* pgvigil-restore where PostgreSQL runs; "": search PATH */
};

struct config {
    char *name;       /* the member's name; checked: fits LIMIT_NAME, no '/', not "*" */
    char *scope;      /* the cluster's name */
    char *namespace_; /* with slashes at both ends: "/service/" */
    char *prefix;     /* prefix of every etcd key: "/service/<scope>/" */
    char *site;       /* NULL: none; checked: fits LIMIT_NAME */
    char *refused;    /* a line for each key that was skipped (settings/refused.h), or NULL */
    char *log_level;  /* debug, info, warn, error */
    int log_type;     /* enum config_log_type */
    char *log_dir, *log_mode;      /* as they were written */
    struct log_file_spec log_file; /* borrows log_dir */
    struct config_restapi restapi;
    struct config_ctl ctl;
    struct config_etcd etcd;
    struct config_managed_etcd managed;
    struct config_tls tls;
    struct config_postgresql postgresql;
    struct config_bootstrap bootstrap;
    struct config_backup backup;
    struct config_scripts scripts;
    struct config_watchdog watchdog;
    char *pooler_password; /* NULL: poolers cannot register */
    char *pooler_password_file;
    json_t *tags;          /* object, or NULL; cluster/tags_json.h reads it */
    char *postgres_socket; /* pgvigil.guard.postgres_socket; NULL: the sidecar starts a guard */
    char *etcd_socket;     /* pgvigil.guard.etcd_socket */
    char *state_dir;       /* a default is provisional until state_dir_claim has run */
    char *roles_file;      /* pgvigil.roles_file; NULL: none */
    char *upgrade_program; /* pgvigil.upgrade_program; NULL: search PATH */
    bool check_addresses;  /* pgvigil.check_addresses: wait if this member's address changed (E7) */
    bool cpu_limited;      /* pgvigil.cpu_limited: fence 1 s before the lease ends (L3) */
    json_t *tree;          /* everything as read, secrets included: never print it */
};

/* Reads the file or directory at `path`, and the environment. If `path` is NULL, only the
 * environment is read, where PGVIGIL_CONFIGURATION may hold the YAML. With `witness`, the
 * postgresql section is not required. With `unset`, variables that were read are removed from the
 * environment. `warnings` gets one line for each unknown or ignored key.
 *
 * Errors: ERR_INVALID, ERR_NOT_FOUND, ERR_SYSTEM. The message names the file, key and remedy. */
enum err_code config_load(const char *path, bool witness, bool unset, struct config **ret_config,
                          struct text *warnings, struct err *err);
/* Loads what a client of the cluster needs from a member's, a witness's or patronictl's file: the
 * etcd settings (required), `scope` (may be NULL), `namespace`, and `ctl` with its defaults from
 * `restapi`. */
enum err_code config_load_ctl(const char *path, struct config **ret_config, struct err *err);
/* Loads the configuration for pgvigil-backup, which requires only the section `backup`. */
enum err_code config_load_backup(const char *path, struct config **ret_config, struct err *err);
struct config *config_free(struct config *config);

/* Sets tls.use, and the sslmode of the replication and rewind logins to match. Returns true if
 * PostgreSQL's configuration files must be written again. */
bool config_use_tls(struct config *config, const struct config_tls_use *use);
/* True if managed etcd is open to anyone, and the file has not chosen that with pgvigil.tls.mode. */
bool config_tls_is_undecided(const struct config *config);
/* Returns the scheme that this member publishes for its REST API, "https" or "http". */
const char *config_rest_scheme(const struct config *config);
/* True if the REST API uses the certificate of pgvigil.tls, having none of its own. */
bool config_rest_shares_certificate(const struct config *config);

/* Appends the keys that differ and that a sidecar reads only at its start, separated by commas. */
void config_list_restart_keys(const struct config *startup, const struct config *config,
                              struct text *to);

/* Returns the setting that makes `config` describe a different member, cluster or volume than
 * `former`, or NULL if there is none. A running sidecar cannot apply such a change, because its
 * member key, slot, name in /sync and PostgreSQL belong to the former identity. */
const char *config_changed_identity_key(const struct config *former, const struct config *config);

/* Splits "host:port", "[::1]:port", "a,b:port", or a bare host, which gets `default_port`. Brackets
 * are removed. Returns false for any other format. */
bool config_split_address(const char *address, int default_port, char ret_host[LIMIT_URL],
                          int *ret_port);

/* Finds a local address for a server that listens on `hosts` ("a,b"; "" and "*" mean all
 * addresses). As in Patroni, loopback is preferred, then the first IP address. Returns false if the
 * list has only host names. */
bool config_local_address(const char *hosts, char ret_host[LIMIT_URL]);
/* Returns the first host of postgresql.listen if it lists only host names. Returns false if it has
 * an IP address, which needs no DNS. */
bool config_listen_host_name(const char *listen, char ret_name[LIMIT_URL]);
