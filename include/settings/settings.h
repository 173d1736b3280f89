#pragma once
/* The dynamic settings. The /config key in etcd overrides the built-in defaults and, as in Patroni,
 * the local file's `postgresql` section overrides /config. A struct settings is never modified:
 * each change of /config creates a new one. settings/repair.h handles invalid entries. */
#include <jansson.h>
#include <stdint.h>
#include <stdio.h>

#include "base/err.h"
#include "base/text.h"
#include "settings/config.h"
#include "settings/standby_cluster.h"

enum {
    SETTINGS_BYTES_MAX = 1000000,     /* size of /config; below the limits of REST and etcd */
    SETTINGS_LINES_BYTES_MAX = 900000 /* total size of pg_hba, and likewise of pg_ident */
};

/* The values of synchronous_mode. */
enum sync_mode { SYNC_OFF, SYNC_ON, SYNC_QUORUM };

struct settings {
    int64_t ttl_s;       /* 30 if /config lacks it; at least 3 */
    int64_t loop_wait_s; /* stored and shown but not used, like retry_timeout_s */
    int64_t retry_timeout_s;
    int64_t maximum_lag_on_failover; /* bytes */
    bool check_timeline;
    int64_t maximum_lag_on_syncnode; /* bytes; <= 0: off */
    int64_t max_timelines_history;   /* 0: all */
    int64_t primary_start_timeout_s; /* 0: fail over at once if there is a candidate */
    int64_t primary_stop_timeout_s;  /* 0: the built-in limits */
    int64_t damage_check_interval_s; /* 0: off */
    int64_t standby_warm_size;       /* bytes; 0: off */
    int64_t short_lease_s;           /* see settings_short_lease_ms */
    int64_t primary_stall_timeout_s; /* -1: three times ttl; 0: off */
    int synchronous_mode;            /* enum sync_mode */
    bool synchronous_mode_strict;
    int64_t synchronous_node_count;
    int synchronous_cross_site;     /* enum cross_site */
    bool manage_synchronized_slots; /* only causes a warning */
    bool failsafe_mode;
    bool pause;
    json_t *stopped_members; /* {name: true}, or NULL */
    /* This cluster is a copy, and must not use the original's archive or remote servers (E7). */
    bool isolated;
    int64_t member_slots_ttl_s;
    json_t *slots; /* both as stored, or NULL; settings/slots.h reads them */
    json_t *ignore_slots;
    int64_t pooler_pause_timeout_s;
    bool pooler_track_parameters;
    bool require_client_tls, require_https;
    char *archive_ignore_before;
    char *acknowledged_timeline_skip;
    struct standby_cluster standby;

    /* postgresql.* from /config, overridden by the local file */
    bool use_slots;
    bool use_pg_rewind;
    bool auto_reclone;
    bool clone_on_rewind_failure; /* remove_data_directory_on_rewind_failure */
    bool clone_on_divergence;     /* remove_data_directory_on_diverged_timelines */
    struct text_list pg_hba;      /* if empty, the file is not managed */
    struct text_list pg_ident;
    json_t *recovery_conf;  /* object of texts, or NULL */
    json_t *parameters;     /* merged object; settings/parameters.h builds the list */
    json_t *dcs_parameters; /* from /config only; the source of command-line parameters */
    json_t *postgresql;     /* the whole merged section */
    bool remote_apply;      /* `parameters` has synchronous_commit = remote_apply */
    bool wal_logical;       /* `dcs_parameters` has wal_level = logical */

    json_t *config;   /* the /config value that these came from, set by the caller; or NULL */
    int64_t revision; /* its mod_revision, also set by the caller; 0: it is not from etcd */
};

/* Builds the settings from the local file and `dcs_config`, the parsed /config key (borrowed; NULL:
 * all defaults). `warnings` gets a line for each unknown, unsupported or too small setting.
 *
 * Errors: ERR_INVALID, as "config: <path>: expected …, not …". The caller should then keep its
 * previous settings. */
enum err_code settings_new(const json_t *dcs_config, const struct config *config,
                           struct settings **ret_settings, struct text *warnings, struct err *err);
struct settings *settings_free(struct settings *settings);

/* Returns the initial /config of a new cluster (new reference): bootstrap.dcs merged over pgvigil's
 * defaults, which include ttl 10, synchronous_mode, use_pg_rewind and use_slots. */
json_t *settings_default_config(const struct config *config);

/* Adds require_https to the initial /config, if the cluster can have it. It is not among the defaults
 * above, which also apply to an older cluster until its /config is read. */
void settings_add_https_default(json_t *first, const struct config *config);

/* Applies a PATCH /config: null deletes a key, objects are merged, and other values replace. Values
 * are compared as text, so "5" does not replace 5. Returns a new reference; `base` and `patch` are
 * not changed. */
json_t *settings_patch(const json_t *base, const json_t *patch, bool *ret_changed);

/* Implements --check-config: validates the file, the environment, bootstrap.dcs as if it were
 * /config, and the data directory's copy of /config. Warnings and a summary go to `report`. */
enum err_code settings_check(const char *path, bool witness, struct text *report, struct err *err);

/* Generate docs/reference/configuration.md and the option list of --help from the option table. */
void settings_print_reference(FILE *to);
void settings_print_help(FILE *to);
/* Prints the JSON schema of a member's configuration file. */
void settings_print_schema(FILE *to);

/* Parses one entry of /config, or its default for NULL. On ERR_INVALID the field is unchanged. */
enum err_code settings_set_entry(const struct option *option, struct settings *settings,
                                 const json_t *value, struct text *warnings, struct err *err);

/* Returns short_lease or, if that is negative, its default for the ttl; 0: it is off. */
int64_t settings_short_lease_ms(int64_t short_lease_s, int64_t ttl_s);
