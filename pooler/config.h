#pragma once
/* The agent's YAML file (docs/configure/pooler.md). A loaded configuration is never changed. */
#include <stdint.h>

#include "base/limits.h"
#include "base/log.h"
#include "settings/option.h"

enum { FINGERPRINT_MAX = 65 };

struct listen_at {
    char host[LIMIT_URL]; /* "*": every address */
    int port;
};

enum pool_mode { POOL_MODE_SESSION, POOL_MODE_TRANSACTION };

struct pooler_config {
    char *scope;
    int mode; /* enum pool_mode */
    char *name;
    struct text_list members;
    char *password; /* read from password_file, if that is set */
    char *password_file;
    char *listen;
    char *status_listen;
    char *run_dir;
    int64_t hold_timeout_s;
    int64_t stop_delay_s;
    int64_t drain_timeout_s;
    int64_t stop_timeout_s;
    char *cacert, *certfile, *keyfile; /* for the members' REST API */
    char *bin;
    json_t *settings; /* PgBouncer's settings, as an object of strings */
    struct text_list hba;
    char *log_level_name;
    int log_type; /* 1: JSON */

    struct listen_at clients, status;
    enum log_level log_level;
    char fingerprint[FINGERPRINT_MAX]; /* hash of the file and of the files that it names */
};

/* Loads and validates the YAML file. Errors name the file and the key. Unknown keys are errors. */
enum err_code pooler_config_load(const char *path, struct pooler_config **ret_config,
                                 struct err *err);
struct pooler_config *pooler_config_free(struct pooler_config *config);

/* A key that differs and cannot change without a restart; NULL if there is none. */
const char *pooler_config_needs_restart(const struct pooler_config *former,
                                        const struct pooler_config *config);
/* A value of pgbouncer.settings; NULL if it is not set. */
const char *pooler_config_setting(const struct pooler_config *config, const char *name);
/* The mode's name in the file, which is also PgBouncer's. */
const char *pooler_config_mode_name(const struct pooler_config *config);
struct option_table pooler_config_options(void);
