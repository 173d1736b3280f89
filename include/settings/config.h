#pragma once
/* The local configuration: one YAML file (or a directory of *.yml, merged in the order of their
 * names), then environment overrides, PGVIGIL_X before PATRONI_X. Patroni's sections and keys; ours
 * lie under `pgvigil:`. Everything is owned by the struct; texts are NULL when not set, unless the
 * comment names a default. A loaded config is never changed: reload makes a new one. */
#include <jansson.h>
#include <stdbool.h>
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
    char *previous_password; /* during a rotation; the sidecar sets it after loading */
    char *sslmode, *sslkey, *sslcert, *sslpassword, *sslrootcert, *sslcrl, *sslcrldir;
    char *gssencmode, *channel_binding, *sslnegotiation;
    char *krbsrvname; /* postgresql.krbsrvname, the same in every login */
};

/* restapi.verify_client */
enum config_verify { CONFIG_VERIFY_NONE, CONFIG_VERIFY_OPTIONAL, CONFIG_VERIFY_REQUIRED };
/* log.type */
enum config_log_type { CONFIG_LOG_PLAIN, CONFIG_LOG_JSON };

struct config_restapi {
    char *listen;          /* "host:port"; "*" or "" as host: every address */
    char *connect_address; /* "host:port" as peers reach it; never NULL once loaded */
    char *certfile, *keyfile, *keyfile_password, *cafile, *ciphers;
    int verify_client; /* enum config_verify */
    struct text_list allowlist;
    bool allowlist_include_members;
    json_t *http_extra_headers, *https_extra_headers; /* as written; NULL: none */
    struct text_list headers;  /* "Name: value" of both, the latter only with TLS; they win */
    char *server_tokens;       /* "original" (default), "minimal", "productonly" */
    char *username, *password; /* restapi.authentication */
    char *password_file, *previous_password; /* as in config_login */
    struct mono previous_until;              /* previous_password is accepted until then */
    bool authenticate_config;
};

/* How we (and pgvigilctl) call other members' REST API. */
struct config_ctl {
    char *cacert, *certfile, *keyfile, *keyfile_password;
    bool insecure;
    char *username, *password;               /* ctl.authentication; default: restapi's */
    char *password_file, *previous_password; /* as in config_login */
};

/* How to reach etcd, whoever runs it: for managed etcd, endpoints and TLS files are the members'. */
struct config_etcd {
    bool external;               /* etcd3 is there: none of it is managed */
    struct text_list endpoints;  /* "http://host:port"; at least one once loaded, or `srv` */
    char *host, *url, *protocol; /* as they were written */
    struct text_list hosts;
    char *proxy;
    char *srv, *srv_suffix; /* the endpoints in DNS replace the configured ones */
    char *username, *password, *cacert, *cert, *key;
};

/* The etcd member that we manage (design part 7). */
struct config_member {
    char *name, *peer_url, *client_url, *api_url;
};
struct config_managed_etcd {
    char *name; /* of our own member (default: `name`); NULL: we run none (external etcd, or a data
                   node that is none of the members) */
    size_t n;   /* the first is the founder (E1); 0: external */
    struct config_member members[LIMIT_MEMBERS];
    char *data_dir;
    char *mark_dir;          /* of mark.json; NULL until state_dir_claim has run */
    char *bin;               /* default "etcd" */
    int64_t stop_patience_s; /* 0: it stops at once; else see the option */
    char *cert, *key, *ca;
    json_t *tree; /* pgvigil.etcd.members as written */
};

/* pgvigil.tls.mode */
enum config_tls_mode { CONFIG_TLS_OFF, CONFIG_TLS_AUTO, CONFIG_TLS_REQUIRE };

/* What the cluster's progress allows at the moment. */
struct config_tls_use {
    bool offer;   /* PostgreSQL has ssl on, with these files */
    bool verify;  /* replication and rewind connect with verify-full */
    bool enforce; /* pg_hba.conf requires TLS for replication */
    bool http;    /* api_url is published as http although the REST API has a certificate */
    struct tls_report report;
};

struct config_tls {
    int mode; /* enum config_tls_mode; unless it is OFF, the managed members' etcd URLs are https */
    char *cert, *key, *ca;
    bool sets_replication, sets_rewind; /* the login has no sslmode of its own */
    struct config_tls_use use;          /* the one part that changes, by config_use_tls */
};

struct config_postgresql {
    char *listen;          /* "host[,host]:port" */
    char *connect_address; /* "host:port"; never NULL on a data node once loaded */
    char *proxy_address;   /* of a pooler, for others to read; NULL: none */
    char *data_dir;
    char *bin_dir;     /* NULL: PATH of the container that runs Postgres */
    char *config_dir;  /* NULL: data_dir */
    char *pgpass;      /* default: "<state_dir>/pgpass" */
    char *database;    /* default "postgres" */
    char *custom_conf; /* NULL: <config_dir>/postgresql.base.conf is the base */
    bool use_unix_socket;
    struct {
        char *postgres, *initdb, *pg_controldata, *pg_basebackup, *pg_rewind;
    } bin_name;                                         /* NULL: the standard name */
    struct config_login superuser, replication, rewind; /* rewind: default superuser's */
    struct config_login remote, remote_rewind; /* of a standby cluster; username NULL: the above */
    struct text_list create_replica_methods;   /* default: basebackup */
    json_t *basebackup; /* array or object of pg_basebackup's options, or NULL */
    json_t *tree;       /* the whole section: <method> sections are read from here */
};

/* postgresql.callbacks and the two scripts that a plan waits for. */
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
    json_t *dcs;             /* the first `config`; NULL: settings_default_config() */
    json_t *initdb;          /* array or object, or NULL */
    json_t *initdb_extra;    /* the same */
    char *method;            /* default "initdb" */
    char *post_bootstrap;    /* or post_init */
    struct text_list pg_hba; /* added to initdb's pg_hba.conf where nothing replaces it */
    json_t *tree;            /* the whole section, or NULL: <method> sections are read from here */
};

struct config_backup {
    bool enabled;
    char *stanza;                            /* default: scope */
    char *bin;                               /* default "pgbackrest" */
    char *config_path;                       /* NULL: pgBackRest's default */
    char *state_dir;                         /* default "<data_dir>.backup" */
    char *full, *differential, *incremental; /* cron schedules; "": never */
};

struct config {
    char *name;               /* the member's name; checked: fits LIMIT_NAME, no '/', not "*" */
    char *scope;              /* the cluster's name */
    char *namespace_;         /* with slashes at both ends: "/service/" */
    char *prefix;             /* "/service/<scope>/": before every key */
    char *log_level;          /* debug, info, warn, error */
    int log_type;             /* enum config_log_type */
    char *log_dir, *log_mode; /* as they were written */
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
    bool check_addresses;  /* pgvigil.check_addresses (E7) */
    bool cpu_limited;      /* pgvigil.cpu_limited: the margin of L3 is 1 s */
    json_t *tree;          /* everything as read, secrets included: never print it */
};

/* Reads file (or directory) and environment. `path` NULL: the environment alone, where
 * PGVIGIL_CONFIGURATION may hold YAML itself. `witness`: nothing of postgresql is required.
 * Variables that were read are removed from the environment when `unset`.
 * `warnings` gets one line for each key that is unknown or that we ignore.
 * Errors: ERR_INVALID, ERR_NOT_FOUND, ERR_SYSTEM: file, path of the key, what to do. */
enum err_code config_load(const char *path, bool witness, bool unset, struct config **ret_config,
                          struct text *warnings, struct err *err);
/* For who only calls the cluster: of a member's file, a witness's, or patronictl's, which has no more than
 * that, it needs a store and looks at `scope` (NULL: not said), `namespace`, `ctl` and what lies behind it
 * in `restapi`. */
enum err_code config_load_ctl(const char *path, struct config **ret_config, struct err *err);
/* For pgvigil-backup, which requires nothing but the section `backup`. */
enum err_code config_load_backup(const char *path, struct config **ret_config, struct err *err);
struct config *config_free(struct config *config);

/* Sets tls.use and the logins that follow it. True if PostgreSQL's files must be written again. */
bool config_use_tls(struct config *config, const struct config_tls_use *use);
/* "https" or "http": how others are told to reach this member's REST API. */
const char *config_rest_scheme(const struct config *config);

/* Is something else in `config` that is built into the sidecar's parts at their start: what lies under
 * `pgvigil` and `etcd3`? */
bool config_needs_restart(const struct config *former, const struct config *config);

/* The key by which `config` is of another member, cluster or volume than `former`; NULL: of the same.
 * A running sidecar cannot become that: its key, slot, name in /sync and Postgres are the former's. */
const char *config_other_identity(const struct config *former, const struct config *config);

/* "host:port", "[::1]:port", "a,b:port" or a host alone, which has `default_port`. Brackets are taken
 * off. False when it is none of these. */
bool config_split_address(const char *address, int default_port, char ret_host[LIMIT_URL],
                          int *ret_port);

/* Where a server that listens on these hosts ("a,b"; "" and "*": everywhere) is reached from its own machine:
 * localhost if possible, else the first address (patroni-compat 1.3). False when there are only names. */
bool config_local_address(const char *hosts, char ret_host[LIMIT_URL]);
/* The first host of postgresql.listen, if it has only names. False: it has an address, which needs no DNS. */
bool config_listen_name(const char *listen, char ret_name[LIMIT_URL]);
