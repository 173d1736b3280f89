#pragma once
/* The twin: a cluster with the primary's schema and no rows, which the rehearsal upgrades. It
 * cannot act on the outside: it has no network listener, subscriptions, tablespaces or background
 * workers, and of the primary's parameters only survey.twin_parameters. */
#include <stdint.h>

#include "upgrade/inventory.h"
#include "upgrade/survey.h"

struct twin {
    struct upgrade_options step; /* its directories and programs */
    const char *private_dir;
    const struct survey *survey;
    struct inventory *inventory; /* of the primary */
    struct findings *findings;
    int64_t restart_ms; /* of the new version's server */
};

/* Makes the old cluster from a dump, and prepares the new one. */
enum err_code twin_create(struct twin *twin, const char *dump, struct err *err);
/* Finds the parameters, authentication methods, extensions, libraries and collations that the new
 * version lacks or has changed. */
enum err_code twin_examine_new_version(struct twin *twin, struct err *err);
