#pragma once
/* Generates the contents of postgresql.conf, pg_hba.conf, pg_ident.conf and the password file. As
 * in Patroni, the original postgresql.conf is kept as postgresql.base.conf and included. No I/O;
 * conf_write.h writes the files. */

#include "cluster/sync_state.h"
#include "settings/config.h"
#include "settings/parameters.h"
#include "settings/settings.h"
#include "sidecar/postgres/conf/conf_state.h"
#include "sidecar/postgres/datadir/paths.h"

/* The settings that depend on whether the server is a primary or a standby. */
struct conf_role {
    bool standby;
    char upstream[LIMIT_NAME]; /* member to stream from; "": do not stream */
    char upstream_host[LIMIT_URL];
    int upstream_port;
    bool without_slot;    /* the upstream is a standby that this successor catches up with (W5) */
    bool reads_to_end;    /* this successor waits for the end of the archive (STEP_READ_ARCHIVE) */
    bool without_archive; /* only while the files are written for a start (W3) */
    enum sync_names_kind sync_names; /* see conf_sync_names_kind */
    struct names sync_names_list;
    int sync_names_any;
    struct names sync_names_former; /* the standby names that the placeholder has replaced */
    uint32_t held_on;               /* the timeline that this server must not leave (W3); 0: none */
    bool started_held;              /* stays set after a promotion */
    bool cancel_blocking_queries; /* set max_standby_*_delay = 0, so that no query blocks replay */
};

/* What is known about errors in the user's configuration files; the input of conf_survey_new. */
struct conf_evidence {
    json_t *rejected; /* keys: unrecognized parameter names, and invalid "name=value" pairs */
    char blocked[LIMIT_REASON]; /* PostgreSQL's error in the base file or its includes; "": none */
    uint64_t blocked_digest;    /* digest of the base file and its includes at that error */
    json_t *last_base;          /* the base file's last valid settings, by name */
    bool synchronous;           /* pgvigil manages synchronous_standby_names */
    bool start_failed;          /* the server must log so that the cause of a failure can be read */
};

/* File contents, allocated on the heap. NULL: pgvigil does not write that file. */
struct conf_files {
    char *conf;
    char *hba;
    char *ident;
    char *pgpass;
    char *dynamic_config; /* copy of the /config key, to restore it if etcd loses it */
    bool group_access;    /* initdb is configured with allow-group-access */
    bool follows;         /* a standby with an upstream, other than a successor that catches up */
    struct conf_evidence evidence;
    bool reads_to_end; /* as in the role that `conf` was rendered for */
};
/* Appends a "name = 'value'" line in postgresql.conf syntax. */
void conf_add_setting(struct text *conf, const char *name, const char *value);

void conf_files_done(struct conf_files *files);

enum { CONF_HIDDEN_MAX = 256 };
/* A request for a hidden file creates this path plus its name. PostgreSQL deletes it at a start. */
#define CONF_TEMP_DIR "base/pgsql_tmp"
#define CONF_HIDDEN_TRACE CONF_TEMP_DIR "/pgsql_tmp.pgvigil_hidden_"

struct conf_input {
    const struct config *config;
    const struct settings *settings;
    const struct pg_paths *paths;
    const struct parameters *parameters;
    const struct conf_role *role;
    const char *hostaddr;     /* the upstream's IP addresses, as in conf_target */
    const char *remote_slot;  /* standby_cluster.primary_slot_name; NULL: none */
    bool bypass_archive;      /* a standby runs without restore_command */
    const char *hidden_files; /* NULL or "": none; see conf_hide_files */
    bool diverged;            /* it runs past the fork without a hold (W3) */
    bool several_standbys;    /* another standby can be promoted in place of this one */
    /* This standby, or a standby that streams from it, keeps logical slots. */
    bool slot_feedback;
    bool slot_sync;     /* the standby keeps logical slots by slot synchronization */
    bool no_recycling;  /* a primary runs with wal_recycle = off (W2) */
    int server_version; /* as server_version_num, e.g. 170004; 0: assume 17 */
};
void conf_render(const struct conf_input *input, struct conf_files *ret_files);
/* Replaces the password file in `files` with one for these logins. */
void conf_render_pgpass(const struct config_postgresql *pg, bool with_remote,
                        struct conf_files *files);

/* Returns the kind of pgvigil's own synchronous_standby_names. On a standby it is empty, unless it is
 * the placeholder (a name that matches no standby). That is kept, so that a standby promoted in
 * strict mode acknowledges no commit before it has a synchronous standby (S2). */
enum sync_names_kind conf_sync_names_kind(const struct conf_role *role);

struct conf_target {
    const struct config_login *login;
    const char *host;     /* name, address or socket directory */
    const char *hostaddr; /* the name's addresses, comma-separated; NULL or "": libpq resolves it */
    int port;
    const char *database; /* NULL: omit dbname */
    const char *application_name;
    bool walsender;          /* a physical replication connection */
    bool primary;            /* reject a server that is in recovery */
    bool private;            /* for a file that only we can read, not for a command line */
    bool long_transfer;      /* a long download: use TCP keepalives to detect a lost server */
    bool superuser;          /* the login may set superuser parameters */
    bool no_session_options; /* no session options: the caller passes its own */
    int version; /* of the libpq that will use it; 0 (unknown) omits keywords added in 17 */
};
/* Builds a libpq connection string. The password is left to the password file. sslpassword cannot
 * be stored there, so it is included only for a private target; other users could read it on a
 * command line. */
void conf_conninfo(const struct pg_paths *paths, const struct conf_target *target,
                   struct text *ret_conninfo);

/* A standby cluster has the roles of its remote primary, so its members also use the remote's
 * logins to connect to each other. The remote's TLS options apply only if `peer` is the remote. On
 * entry target->login is one of the logins in `pg`; on return it points to `ret_login`, which
 * borrows its strings from `pg`. */
void conf_use_remote_login(const struct config_postgresql *pg, const char *peer,
                           struct conf_target *target, struct config_login *ret_login);

/* The time that libpq can spend on the other entries of a list of hosts before it tries the last. */
int64_t conf_host_list_delay_ms(const char *hosts);

/* Extracts the host and port from "postgres://host:port/database". False if the URL is invalid. */
bool conf_parse_url(const char *url, char ret_host[LIMIT_URL], int *ret_port);
