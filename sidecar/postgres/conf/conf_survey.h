#pragma once
/* Computes the file contents with which PostgreSQL accepts our settings, whatever the user's files
 * contain. One syntax error, unknown parameter or missing include would make it ignore every
 * reload, and refuse to start.
 *
 * The base file and its includes are never modified. While they have an error, postgresql.conf
 * includes a copy instead, which has their last valid settings overridden by the lines that are
 * valid now. postgresql.auto.conf is always read, so an offending line there is commented out. */
#include "base/text.h"
#include "sidecar/postgres/conf/conf_render.h"
#include "sidecar/postgres/conf/conf_scan.h"

/* In the state directory. */
#define CONF_BASE_COPY "postgresql.base.valid.conf"

enum conf_moment {
    CONF_RUNNING,
    CONF_STARTING,   /* replication and recovery settings are removed from postgresql.auto.conf */
    CONF_RECOVERING, /* like CONF_STARTING, but a new cluster's recovery settings stay */
};

struct conf_survey {
    enum conf_moment moment;
    struct conf_scan ours;      /* the generated postgresql.conf */
    struct conf_scan base;      /* the base file and its includes */
    struct conf_scan auto_scan; /* postgresql.auto.conf after our corrections */
    uint64_t base_digest, digest;

    char *conf; /* postgresql.conf as it should be written */
    char *copy; /* content of CONF_BASE_COPY; NULL: the base file is included */
    struct text auto_conf;
    bool auto_differs;
    bool syncfs_by_default;
    bool log_unreadable;  /* with these files, the log may not show why a start fails */
    struct text edited;   /* postgresql.conf on disk, if it was edited outside pgvigil */
    bool differs;         /* `conf`, `copy` or `auto_conf` differs from the file on disk */
    struct text problems; /* the errors found, one line each, without parameter values */
};

/* Reads the configuration files, which blocks, and computes the corrected contents to write. */
struct conf_survey *conf_survey_new(const struct pg_paths *paths, const struct conf_files *files,
                                    enum conf_moment moment);
struct conf_survey *conf_survey_free(struct conf_survey *survey);

/* Returns the value that a generated setting has after a reload, allowing for an override in
 * postgresql.auto.conf. NULL if pgvigil does not generate the setting. */
const char *conf_survey_effective_value(const struct conf_survey *survey, const char *name);
/* Returns the value of the last file that sets the parameter, including the base file, or NULL. */
const char *conf_survey_configured_value(const struct conf_survey *survey, const char *name);
/* True if PostgreSQL will sync whole file systems after a crash, and not each file. */
bool conf_survey_uses_syncfs(const struct conf_survey *survey);
/* Returns "name=value", the key of a setting in conf_evidence.rejected. The caller frees it. */
char *conf_setting_key(const char *name, const char *value);
bool conf_is_recovery_setting(const char *name);
