/* The entry point of pgvigilctl. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "ctl/ctl.h"
#include "ctl/help.h"
#include "ctl/usage.h"

static bool check_usage(const struct ctl_args *args)
{
    const char *option = ctl_unsupported_option(args);
    if (option != NULL) {
        ctl_fail("%s does not support --%s; see pgvigilctl %s --help", args->subcommand, option,
                 args->subcommand);
        return false;
    }
    const char *error = ctl_usage_error(args);
    if (error != NULL)
        ctl_fail("%s", error);
    return error == NULL;
}

static int run_subcommand(struct ctl *ctl, const struct subcommand *subcommand)
{
    struct err err;
    int status = CTL_FAILED;
    bool names = subcommand->arguments[0] != '\0' && strcmp(subcommand->arguments, "CLUSTER") != 0;
    if (ctl_open(ctl, &err) != ERR_OK)
        ctl_fail("%s", err.text);
    else
        status = ctl_consume_cluster_name(ctl, names) ? subcommand->run(ctl) : CTL_USAGE;
    ctl_close(ctl);
    return status;
}

int main(int argc, char **argv)
{
    struct ctl ctl = { 0 };
    if (!ctl_parse_arguments(&ctl.args, argc, argv)) {
        fputs("Try \"pgvigilctl --help\" for more information.\n", stderr);
        return CTL_USAGE;
    }
    if (ctl.args.version) {
        puts("pgvigilctl " PGVIGIL_VERSION);
        return CTL_OK;
    }
    log_open("pgvigilctl", LOG_LEVEL_ERROR, false);
    if (ctl.args.subcommand == NULL) {
        ctl_print_help(NULL);
        return ctl.args.help ? CTL_OK : CTL_USAGE;
    }
    const struct subcommand *subcommand = subcommand_named(ctl.args.subcommand);
    if (subcommand == NULL) {
        fprintf(stderr, "Error: unknown subcommand: %s (see --help)\n", ctl.args.subcommand);
        return CTL_USAGE;
    }
    if (ctl.args.help) {
        ctl_print_help(subcommand);
        return CTL_OK;
    }
    json_setup();
    http_setup();
    if (!check_usage(&ctl.args))
        return CTL_USAGE;
    return subcommand->offline ? subcommand->run(&ctl) : run_subcommand(&ctl, subcommand);
}
