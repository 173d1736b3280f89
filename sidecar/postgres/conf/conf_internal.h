#pragma once
/* The definition of struct pg_conf, for the files that implement conf_manager.h. */
#include "sidecar/postgres/conf/conf_fallback.h"
#include "sidecar/postgres/conf/conf_hba.h"
#include "sidecar/postgres/conf/conf_manager.h"
#include "sidecar/postgres/conf/conf_reject.h"
#include "sidecar/postgres/conf/conf_revert.h"
#include "sidecar/postgres/conf/conf_watch.h"

struct pg_conf {
    const struct pg_server *server;
    struct datadir_scan *scan;
    const struct scan_result *found;
    struct listen_name *listen;
    struct upstream_address *upstream_address;

    /* What the files are generated from, besides the settings. */
    struct conf_role role, previous_role;
    bool role_known;
    struct archive_access archive;
    json_t *remote_recovery; /* standby_cluster's recovery parameters; kept until promotion */
    bool slot_feedback, slot_sync;
    bool no_recycling, several_standbys; /* see conf_input */
    conf_pgpass_fn *fill_pgpass;
    const void *pgpass_arg;
    struct text *warned; /* the warnings about parameters that were already logged */

    /* The files on disk. */
    struct source *compare;
    bool compare_again;
    bool files_differ;
    bool reload_due;
    char hidden_files[CONF_HIDDEN_MAX];
    bool archive_due; /* that reload adds the restore_command which the start has left out */
    bool writing;
    bool checked; /* see conf_validated */
    enum sync_names_kind sync_names_disk;
    struct names sync_names_disk_list;
    int sync_names_disk_any;

    /* The results of PostgreSQL's validation of the files, and the fallbacks. */
    struct conf_rejects rejects;
    struct conf_watch watch;
    struct fallback fallback;
    struct hba_check hba;
};

/* Defined in conf_compare.c. */
void conf_compare_user_files(struct pg_conf *conf); /* only postgresql.conf and the user's files */
/* True if a standby uses a higher value than configured, because the primary had it. */
bool conf_follows_primary_minimum(const struct pg_conf *conf);
/* Updates the role after the probe has seen whether the server is a standby. */
void conf_update_role(struct pg_conf *conf);

/* conf_in_use.c: the saved values that replace rejected parameters and authentication files. */
json_t *fallback_configured_parameters(const struct pg_conf *conf);
json_t *fallback_saved_field(const struct pg_conf *conf, const char *key);
struct revert_input fallback_revert_input(const struct pg_conf *conf, json_t *wanted);
/* Returns a new object that maps each reverted parameter to its fallback value, or to null. */
json_t *fallback_values_in_use(const struct pg_conf *conf);
const char *fallback_saved_file(const struct pg_conf *conf, const char *name);
