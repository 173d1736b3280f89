/* The entry point of pgvigilctl: the table of subcommands, and help. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "ctl/ctl.h"
#include "ctl/usage.h"

static const struct {
    const char *name;
    ctl_cmd_fn *run;
    const char *arguments;
    const char *help;
    bool names;   /* takes positional arguments, such as member names */
    bool offline; /* needs no configuration and no cluster */
} subcommands[] = {
    { "init", ctl_cmd_init,
      "CLUSTER [--add] NAME=ADDRESS… [--witness NAME=ADDRESS] [--pooler NAME=ADDRESS]…\n"
      "                  | CLUSTER --renew [NAME…]; also [--alt-name HOST]… [--days N] [--directory DIR]",
      "Write the configuration, certificates and passwords for plain machines", true, true },
    { "list", ctl_cmd_list, "[-e] [-t] [-f FORMAT] [-W | -w SECONDS]",
      "Show members, roles, replication lag and alarms" },
    { "topology", ctl_cmd_list, "[-W | -w SECONDS]", "Show the members as a replication tree" },
    { "dsn", ctl_cmd_dsn, "[-r ROLE | -m MEMBER]",
      "Print the host and port of a member, by default the leader" },
    { "query", ctl_cmd_query,
      "-c SQL | -f FILE [-r ROLE | -m MEMBER] [-d DATABASE]\n"
      "                  [-U USER] [--password] [--format FORMAT] [--delimiter TEXT] [-W | -w SECONDS]",
      "Run SQL on a member; give the connection options before \"query\"" },
    { "doctor", ctl_cmd_doctor, "[-f FORMAT] [--timeout S]",
      "Check the cluster and print each problem with its remedy" },
    { "compare", ctl_cmd_compare,
      "[-m MEMBER] [--database NAME]… [--table NAME]… [--rate MB] [--timeout S]\n"
      "                  [-U USER] [--password] [--accept owners] [-f FORMAT] [-q]",
      "Compare the standbys' rows with the leader's, while clients write" },
    { "drill", ctl_cmd_drill,
      "--uri-file FILE [--switchover] [--duration S] [--max-gap S] [-f FORMAT]",
      "Write as an application does, and report the longest gap and any lost commit" },
    { "get", ctl_cmd_get, "PATH [KEY]", "Print a reply of the local REST API, or one key of it",
      true },
    { "history", ctl_cmd_history, "[-f FORMAT]", "Show the history of failovers and switchovers" },
    { "operations", ctl_cmd_operations, "[ID [--wait] [--timeout S]] [-f FORMAT]",
      "Show requested restarts, switchovers and the like, with their outcomes", true },
    { "switchover", ctl_cmd_switchover,
      "[--leader NAME] [--candidate NAME] [--scheduled TIME] [--accept-loss] [--accept-delay]",
      "Switch the primary role to a standby" },
    { "failover", ctl_cmd_failover, "--candidate NAME",
      "Promote a standby, even if the cluster has no leader" },
    { "restart", ctl_cmd_restart,
      "[MEMBER…] [-r ROLE] [--any] [--pending] [--scheduled TIME] [--pg-version V] [--timeout S]",
      "Restart PostgreSQL", true },
    { "reload", ctl_cmd_reload, "[MEMBER…] [-r ROLE]", "Reload configuration files", true },
    { "reinit", ctl_cmd_reinit, "MEMBER… [--from-leader] [--wait]",
      "Delete a standby's data and clone it again", true },
    { "flush", ctl_cmd_flush, "[MEMBER…] [-r ROLE] restart|switchover",
      "Cancel a scheduled restart or switchover", true },
    { "backup", ctl_cmd_backup, "[--type full|diff|incr] [--timeout S] | list [-f FORMAT]",
      "Take a backup and wait for it, or list the backups", true },
    { "restore", ctl_cmd_restore,
      "--time TIME | --lsn LSN | --name POINT | --latest [--exclusive] [--timeline N] [--backup LABEL] | --undo\n"
      "                  [--check] [--accept slots,space,growth,unarchived,predecessor] [-m MEMBER] [--timeout S] | --cancel | --finish",
      "Take the cluster back in time, from its own backups, or undo that" },
    { "upgrade", ctl_cmd_upgrade,
      "--to MAJOR [--check [--cluster-only [-f json]]] [--accept pause,slots,space] [--hold S] [--timeout S]",
      "Rehearse and run a major upgrade of PostgreSQL" },
    { "reconnect", ctl_cmd_reconnect, "",
      "Renew the poolers' server connections, as after a schema change" },
    { "stop", ctl_cmd_stop, "MEMBER", "Stop a member's PostgreSQL, and keep it stopped", true },
    { "start", ctl_cmd_start, "MEMBER", "Let a stopped member start again", true },
    { "pause", ctl_cmd_pause, "[--wait]", "Disable automatic failover (maintenance mode)" },
    { "resume", ctl_cmd_resume, "[--wait]", "Enable automatic failover again" },
    { "demote-cluster", ctl_cmd_demote_cluster,
      "[--host HOST] [--port PORT] [--restore-command COMMAND] [--primary-slot-name SLOT] [--accept-loss] [--timeout S]",
      "Stop the primary cleanly and make this a standby cluster" },
    { "promote-cluster", ctl_cmd_promote_cluster, "[--accept-loss] [--timeout S]",
      "Promote the leader of a standby cluster once it has all available WAL" },
    { "dismiss", ctl_cmd_dismiss, "timeline NUMBER | member NAME [--undo]",
      "Give up a timeline or a member that a standby cluster waits for", true },
    { "show-config", ctl_cmd_show_config, "", "Show the dynamic configuration" },
    { "edit-config", ctl_cmd_edit_config,
      "[-s KEY=VALUE]… [-p PARAMETER=VALUE]… [--apply FILE] [--replace FILE] [-q]",
      "Change the dynamic configuration" },
    { "recover-quorum", ctl_cmd_recover_quorum, "[--member NAME]",
      "Rebuild etcd after permanent loss of quorum (may lose commits; asks first)" },
    { "accept", ctl_cmd_accept, "MEMBER [--dead OTHER]… [--revert-upgrade]",
      "Allow promotion after etcd was restored or replaced", true },
    { "relocate", ctl_cmd_relocate, "copy|moved [--dead MEMBER]… [--timeout S]",
      "Start members whose volumes were copied or moved to other addresses", true },
    { "rollout", ctl_cmd_rollout, "[REVISION] [--wait] [--timeout S]",
      "Show the progress of a Kubernetes rollout; exits with 1 until it is complete", true },
    { "remove", ctl_cmd_remove, "CLUSTER [-f FORMAT] [--dead MEMBER]",
      "Delete a stopped cluster's keys from etcd (asks first)" },
    { "version", ctl_cmd_version, "[MEMBER…]", "Show the versions of pgvigilctl and the members",
      true },
};

enum { N_SUBCOMMANDS = sizeof(subcommands) / sizeof(subcommands[0]) };

/* Prints help for one subcommand, or for all if `subcommand` is NULL. */
static int print_help(const char *subcommand)
{
    puts("Usage: pgvigilctl [OPTIONS] SUBCOMMAND [CLUSTER] [ARGUMENTS]\n\n"
         "Subcommands:");
    for (size_t i = 0; i < N_SUBCOMMANDS; i++) {
        if (subcommand != NULL && strcmp(subcommands[i].name, subcommand) != 0)
            continue;
        printf("  %-15s %s\n", subcommands[i].name, subcommands[i].help);
        if (subcommands[i].arguments[0] != '\0')
            printf("                  %s\n", subcommands[i].arguments);
    }
    puts("\nConnection options (use one of -c, -e and -d):\n"
         "  -c, --config-file FILE   a member's configuration, or patronictl's own\n"
         "                           (PGVIGILCTL_CONFIG_FILE, else\n"
         "                           PATRONICTL_CONFIG_FILE, else /etc/pgvigil/pgvigil.yml)\n"
         "  -e, --endpoints LIST     comma-separated etcd endpoints; requires --scope\n"
         "  -d, --rest URL           any member's REST API: http://host:8008\n"
         "      --scope NAME         the cluster's name\n"
         "  -k, --insecure           do not verify TLS certificates\n\n"
         "Other options (a subcommand rejects options that it does not support):\n"
         "  -f, --format FORMAT      pretty, tsv, json, yaml\n"
         "      --force              do not ask for confirmation\n"
         "      --wait               wait for completion\n"
         "      --version, --help\n\n"
         "Exit status: 0 success, 1 failure, 2 usage error.\n"
         "doctor: 0 healthy, 1 critical, 3 warnings, 4 something could not be checked.\n"
         "compare: 0 equal, 3 different, 4 something could not be checked.\n"
         "drill: 0 passed, 1 failed, 4 the rows could not be checked.");
    if (subcommand != NULL)
        ctl_print_options(subcommand);
    return CTL_OK;
}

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

static int run_subcommand(struct ctl *ctl, ctl_cmd_fn *subcommand, bool names)
{
    struct err err;
    int status = CTL_FAILED;
    if (ctl_open(ctl, &err) != ERR_OK)
        ctl_fail("%s", err.text);
    else
        status = ctl_consume_cluster_name(ctl, names) ? subcommand(ctl) : CTL_USAGE;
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
        print_help(NULL);
        return ctl.args.help ? CTL_OK : CTL_USAGE;
    }
    json_setup();
    http_setup();
    for (size_t i = 0; i < N_SUBCOMMANDS; i++) {
        if (strcmp(subcommands[i].name, ctl.args.subcommand) != 0)
            continue;
        if (ctl.args.help)
            return print_help(subcommands[i].name);
        if (!check_usage(&ctl.args))
            return CTL_USAGE;
        return subcommands[i].offline
                   ? subcommands[i].run(&ctl)
                   : run_subcommand(&ctl, subcommands[i].run, subcommands[i].names);
    }
    fprintf(stderr, "Error: unknown subcommand: %s (see --help)\n", ctl.args.subcommand);
    return CTL_USAGE;
}
