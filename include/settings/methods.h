#pragma once
/* The sections postgresql.<method> and bootstrap.<method>: commands that make a data directory. */
#include "settings/config.h"

/* One method of creating a data directory. Its pointers are borrowed from the configuration. */
struct method {
    const char *name;
    const json_t *section; /* NULL if the section is missing */
    const char *command;   /* NULL: not set */
    bool basebackup;       /* the built-in replica method, which has no flags */
    bool no_params;        /* no --scope, --datadir, --role or --connstring */
    bool keep_data;        /* the command reuses the existing files */
    bool no_leader;        /* the command needs no running source server */
};

struct method method_for_replica(const struct config *config, const char *name);
struct method method_for_bootstrap(const struct config *config);
/* True if bootstrap.method runs the user's command, and is none of the built-in methods. */
bool method_bootstraps_by_command(const struct config *config);

/* Returns true if any of the named replica methods works without a running source server. */
bool methods_work_without_leader(const struct config *config, const struct text_list *names);
/* Returns true if this replica method is not built in and has no section. */
bool method_is_unknown(struct method method);
/* Returns true if methods are named, and all of them are unknown. */
bool methods_are_all_unknown(const struct config *config, const struct text_list *names);

/* Reads a boolean key that may be written as true, 1, "1" or "on". */
bool method_flag(const json_t *section, const char *key);
