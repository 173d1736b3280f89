#include "ctl/usage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --force means "do not prompt", which also holds for subcommands that never do. */
static const char common[] = " config-file endpoints rest insecure scope help force ";

/* restart, switchover and failover always wait, unless scheduled. */
static const struct {
    const char *subcommand, *options;
} accepted[] = {
    { "list", " format extended timestamp watch " },
    { "topology", " extended timestamp watch " },
    { "dsn", " role member " },
    { "query", " role member command file dbname username password format delimiter watch " },
    { "remove", " format dead " },
    { "doctor", " format timeout " },
    { "history", " format " },
    { "switchover", " format extended leader candidate scheduled wait " },
    { "failover", " format extended candidate wait " },
    { "restart", " format extended role any pending scheduled pg-version timeout wait " },
    { "reload", " format extended role " },
    { "reinit", " format extended role from-leader wait " },
    { "flush", " role " },
    { "backup", " type timeout format wait " },
    { "pause", " wait " },
    { "resume", " wait " },
    { "demote-cluster", " host port restore-command primary-slot-name timeout " },
    { "promote-cluster", " accept-loss timeout " },
    { "show-config", " format " },
    { "edit-config", " set pg apply replace quiet " },
    { "recover-quorum", " member " },
    { "accept", " dead " },
    { "relocate", " dead timeout " },
    { "rollout", " wait timeout " },
};

bool ctl_takes_option(const char *subcommand, const char *option)
{
    char padded_option[LIMIT_NAME];
    (void)snprintf(padded_option, sizeof(padded_option), " %s ", option);
    for (size_t i = 0; i < sizeof(accepted) / sizeof(accepted[0]); i++)
        if (strcmp(accepted[i].subcommand, subcommand) == 0 &&
            strstr(accepted[i].options, padded_option) != NULL)
            return true;
    return strstr(common, padded_option) != NULL;
}

static bool is_seconds(const char *text)
{
    size_t digits = strspn(text, "0123456789");
    return digits > 0 && digits < 10 && (text[digits] == '\0' || strcmp(text + digits, "s") == 0);
}

/* "remove" requires an explicit cluster name and never defaults to the configured scope. */
static const char *removal_error(const struct ctl_args *args)
{
    const char *name = args->n_names > 0 ? args->names[0] : args->scope;
    if (name == NULL)
        return "remove requires the name of the cluster";
    if (name[0] == '\0' || strchr(name, '/') != NULL || strlen(name) >= LIMIT_URL)
        return "remove: a cluster name is one word without slashes";
    return NULL;
}

const char *ctl_usage_error(const struct ctl_args *args)
{
    if (strcmp(args->subcommand, "remove") == 0)
        return removal_error(args);
    if (args->wait && args->scheduled != NULL && strcmp(args->scheduled, "now") != 0)
        return "--wait cannot be combined with --scheduled";
    if ((strcmp(args->subcommand, "rollout") == 0 || strcmp(args->subcommand, "relocate") == 0) &&
        args->timeout != NULL && !is_seconds(args->timeout))
        return "--timeout: expected a number of seconds";
    if ((strcmp(args->subcommand, "doctor") == 0 || strcmp(args->subcommand, "backup") == 0) &&
        args->timeout != NULL &&
        (!is_seconds(args->timeout) || strtol(args->timeout, NULL, 10) == 0))
        return "--timeout: expected a positive number of seconds";
    return NULL;
}
