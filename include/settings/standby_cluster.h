#pragma once
/* The section standby_cluster of the dynamic settings. */
#include <jansson.h>
#include <stdint.h>

#include "base/err.h"
#include "base/limits.h"
#include "settings/option.h"

struct standby_cluster {
    struct text_list hosts;
    /* defaults to 5432 if a host is set */
    int64_t port;
    char *primary_slot_name, *application_name;
    char *restore_command, *archive_cleanup_command, *recovery_min_apply_delay;
    struct text_list create_replica_methods;

    bool active;
    char host[LIMIT_URL]; /* comma-separated for libpq; "" if WAL comes only from an archive */
};

/* True if standby_cluster in the parsed /config has a host, a port or a restore_command. */
bool standby_cluster_is_set(const json_t *config);
/* Validates the section, and derives `host`, `active` and the default port. Errors: ERR_INVALID. */
enum err_code standby_cluster_complete(struct standby_cluster *standby, struct err *err);
