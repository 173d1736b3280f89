/* The entry point of pgvigilctl: option parsing, the table of subcommands, and help. */
#include <getopt.h>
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
    bool names; /* takes positional arguments, such as member names */
} subcommands[] = {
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
    { "history", ctl_cmd_history, "[-f FORMAT]", "Show the history of failovers and switchovers" },
    { "switchover", ctl_cmd_switchover, "[--leader NAME] [--candidate NAME] [--scheduled TIME]",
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
    { "pause", ctl_cmd_pause, "[--wait]", "Disable automatic failover (maintenance mode)" },
    { "resume", ctl_cmd_resume, "[--wait]", "Enable automatic failover again" },
    { "demote-cluster", ctl_cmd_demote_cluster,
      "[--host HOST] [--port PORT] [--restore-command COMMAND] [--primary-slot-name SLOT] [--timeout S]",
      "Stop the primary cleanly and make this a standby cluster" },
    { "promote-cluster", ctl_cmd_promote_cluster, "[--accept-loss] [--timeout S]",
      "Promote the leader of a standby cluster once it has all available WAL" },
    { "show-config", ctl_cmd_show_config, "", "Show the dynamic configuration" },
    { "edit-config", ctl_cmd_edit_config,
      "[-s KEY=VALUE]… [-p PARAMETER=VALUE]… [--apply FILE] [--replace FILE] [-q]",
      "Change the dynamic configuration" },
    { "recover-quorum", ctl_cmd_recover_quorum, "[--member NAME]",
      "Rebuild etcd after permanent loss of quorum (may lose commits; asks first)" },
    { "accept", ctl_cmd_accept, "MEMBER [--dead OTHER]…",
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

enum long_option {
    OPT_VERSION = 1000,
    OPT_HELP,
    OPT_FORCE,
    OPT_WAIT,
    OPT_ANY,
    OPT_PENDING,
    OPT_FROM_LEADER,
    OPT_ACCEPT_LOSS,
    OPT_HOST,
    OPT_PORT,
    OPT_RESTORE_COMMAND,
    OPT_PRIMARY_SLOT_NAME,
    OPT_LEADER,
    OPT_CANDIDATE,
    OPT_SCHEDULED,
    OPT_PG_VERSION,
    OPT_TIMEOUT,
    OPT_APPLY,
    OPT_REPLACE,
    OPT_SCOPE,
    OPT_SET,
    OPT_MEMBER,
    OPT_COMMAND,
    OPT_FILE,
    OPT_DBNAME,
    OPT_PASSWORD,
    OPT_DELIMITER,
    OPT_DEAD,
    OPT_TYPE,
};

static const struct option long_options[] = {
    { "version", no_argument, NULL, OPT_VERSION },
    { "help", no_argument, NULL, OPT_HELP },
    { "config-file", required_argument, NULL, 'c' },
    { "endpoints", required_argument, NULL, 'E' },
    { "rest", required_argument, NULL, 'd' },
    { "insecure", no_argument, NULL, 'k' },
    { "scope", required_argument, NULL, OPT_SCOPE },
    { "format", required_argument, NULL, 'f' },
    { "extended", no_argument, NULL, 'x' },
    { "timestamp", no_argument, NULL, 't' },
    { "watch", required_argument, NULL, 'w' },
    { "role", required_argument, NULL, 'r' },
    { "quiet", no_argument, NULL, 'q' },
    { "set", required_argument, NULL, OPT_SET },
    { "pg", required_argument, NULL, 'p' },
    { "force", no_argument, NULL, OPT_FORCE },
    { "wait", no_argument, NULL, OPT_WAIT },
    { "any", no_argument, NULL, OPT_ANY },
    { "pending", no_argument, NULL, OPT_PENDING },
    { "from-leader", no_argument, NULL, OPT_FROM_LEADER },
    { "accept-loss", no_argument, NULL, OPT_ACCEPT_LOSS },
    { "leader", required_argument, NULL, OPT_LEADER },
    { "primary", required_argument, NULL, OPT_LEADER },
    { "host", required_argument, NULL, OPT_HOST },
    { "port", required_argument, NULL, OPT_PORT },
    { "restore-command", required_argument, NULL, OPT_RESTORE_COMMAND },
    { "primary-slot-name", required_argument, NULL, OPT_PRIMARY_SLOT_NAME },
    { "candidate", required_argument, NULL, OPT_CANDIDATE },
    { "scheduled", required_argument, NULL, OPT_SCHEDULED },
    { "pg-version", required_argument, NULL, OPT_PG_VERSION },
    { "timeout", required_argument, NULL, OPT_TIMEOUT },
    { "apply", required_argument, NULL, OPT_APPLY },
    { "replace", required_argument, NULL, OPT_REPLACE },
    { "member", required_argument, NULL, OPT_MEMBER },
    { "command", required_argument, NULL, OPT_COMMAND },
    { "file", required_argument, NULL, OPT_FILE },
    { "dbname", required_argument, NULL, OPT_DBNAME },
    { "username", required_argument, NULL, 'U' },
    { "password", no_argument, NULL, OPT_PASSWORD },
    { "delimiter", required_argument, NULL, OPT_DELIMITER },
    { "dead", required_argument, NULL, OPT_DEAD },
    { "type", required_argument, NULL, OPT_TYPE },
    { NULL, 0, NULL, 0 },
};

enum { N_OPTIONS = sizeof(long_options) / sizeof(long_options[0]) - 1 };

/* Shell completion is generated from this list. */
static void print_options_of(const char *subcommand)
{
    enum { PER_LINE = 6 };
    size_t printed = 0;
    printf("\nOptions of %s:", subcommand);
    for (size_t i = 0; i < N_OPTIONS; i++)
        if (ctl_takes_option(subcommand, long_options[i].name))
            printf("%s--%s", printed++ % PER_LINE == 0 ? "\n  " : " ", long_options[i].name);
    putchar('\n');
}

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
         "doctor: 0 healthy, 1 critical, 3 warnings, 4 something could not be checked.");
    if (subcommand != NULL)
        print_options_of(subcommand);
    return CTL_OK;
}

static bool read_format(const char *text, enum ctl_format *ret)
{
    static const struct {
        const char *name;
        enum ctl_format format;
    } names[] = { { "pretty", CTL_PRETTY },
                  { "tsv", CTL_TSV },
                  { "json", CTL_JSON },
                  { "yaml", CTL_YAML },
                  { "yml", CTL_YAML } };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (strcmp(names[i].name, text) == 0) {
            *ret = names[i].format;
            return true;
        }
    fprintf(stderr, "Error: unknown format: %s (pretty, tsv, json, yaml)\n", text);
    return false;
}

static bool read_interval(const char *text, double *ret_s)
{
    char *end;
    double seconds = strtod(text, &end);
    if (!(seconds > 0 && seconds < 1e9) || (*end != '\0' && strcmp(end, "s") != 0)) {
        fprintf(stderr, "Error: -w: expected seconds, not %s\n", text);
        return false;
    }
    *ret_s = seconds;
    return true;
}

static bool add_assignment(struct ctl_args *args, const char *pair, bool parameter)
{
    if (args->n_set == LIMIT_ARGV)
        return false;
    args->set[args->n_set++] = (struct ctl_pair){ .key = pair, .parameter = parameter };
    return true;
}

/* Stores an option that is a plain string or flag. Returns false for any other option. */
static bool store_simple_option(struct ctl_args *args, int option, const char *value)
{
    const struct {
        int option;
        const char **text;
        bool *flag;
    } plain[] = {
        { 'c', &args->config, NULL },
        { 'E', &args->endpoints, NULL },
        { 'd', &args->rest, NULL },
        { OPT_SCOPE, &args->scope, NULL },
        { 'r', &args->role, NULL },
        { OPT_LEADER, &args->leader, NULL },
        { OPT_HOST, &args->host, NULL },
        { OPT_PORT, &args->port, NULL },
        { OPT_RESTORE_COMMAND, &args->restore_command, NULL },
        { OPT_PRIMARY_SLOT_NAME, &args->primary_slot_name, NULL },
        { OPT_CANDIDATE, &args->candidate, NULL },
        { OPT_SCHEDULED, &args->scheduled, NULL },
        { OPT_PG_VERSION, &args->pg_version, NULL },
        { OPT_TIMEOUT, &args->timeout, NULL },
        { OPT_APPLY, &args->apply, NULL },
        { OPT_REPLACE, &args->replace, NULL },
        { OPT_MEMBER, &args->member, NULL },
        { OPT_COMMAND, &args->command, NULL },
        { OPT_FILE, &args->file, NULL },
        { OPT_DBNAME, &args->dbname, NULL },
        { 'U', &args->username, NULL },
        { OPT_DELIMITER, &args->delimiter, NULL },
        { OPT_PASSWORD, NULL, &args->ask_password },
        { OPT_TYPE, &args->type, NULL },
        { 'k', NULL, &args->insecure },
        { 'x', NULL, &args->extended },
        { 't', NULL, &args->timestamp },
        { 'q', NULL, &args->quiet },
        { OPT_FORCE, NULL, &args->force },
        { OPT_WAIT, NULL, &args->wait },
        { OPT_ANY, NULL, &args->any },
        { OPT_PENDING, NULL, &args->pending },
        { OPT_FROM_LEADER, NULL, &args->from_leader },
        { OPT_ACCEPT_LOSS, NULL, &args->accept_loss },
        { OPT_HELP, NULL, &args->help },
    };
    for (size_t i = 0; i < sizeof(plain) / sizeof(plain[0]); i++)
        if (plain[i].option == option) {
            if (plain[i].text != NULL)
                *plain[i].text = value;
            else
                *plain[i].flag = true;
            return true;
        }
    return false;
}

/* Returns 0 to continue parsing, or else the exit status plus 1. */
static int handle_option(struct ctl_args *args, int option, const char *value)
{
    if (store_simple_option(args, option, value))
        return 0;
    switch (option) {
    case OPT_VERSION:
        puts("pgvigilctl " PGVIGIL_VERSION);
        return CTL_OK + 1;
    case 'f':
        return read_format(value, &args->format) ? 0 : CTL_USAGE + 1;
    case 'W':
        args->watch_s = args->watch_s > 0 ? args->watch_s : 2;
        return 0;
    case 'w':
        return read_interval(value, &args->watch_s) ? 0 : CTL_USAGE + 1;
    case OPT_SET:
        return add_assignment(args, value, false) ? 0 : CTL_USAGE + 1;
    case 'p':
        return add_assignment(args, value, true) ? 0 : CTL_USAGE + 1;
    case OPT_DEAD:
        if (args->n_dead == LIMIT_MEMBERS)
            return CTL_USAGE + 1;
        args->dead[args->n_dead++] = value;
        return 0;
    default:
        return CTL_USAGE + 1;
    }
}

/* Maps short options to their meaning in this subcommand. As in patronictl, `list -e` means
 * --extended; elsewhere -e takes the endpoints. After `query`, -c, -d and -f also have patronictl's
 * meanings. */
static int resolve_alias(const struct ctl_args *args, int option, char **argv, const char **value)
{
    if (option == 's')
        return OPT_SET;
    if (option == 'm')
        return OPT_MEMBER;
    if (text_equal(args->subcommand, "query") && (option == 'c' || option == 'd' || option == 'f'))
        return option == 'c' ? OPT_COMMAND : option == 'd' ? OPT_DBNAME : OPT_FILE;
    if (option != 'e')
        return option;
    if (text_equal(args->subcommand, "list"))
        return 'x';
    *value = argv[optind++];
    return *value != NULL ? 'E' : '?';
}

static int add_positional(struct ctl_args *args, const char *argument)
{
    if (args->n_names == LIMIT_MEMBERS) {
        ctl_fail("too many arguments: at most %d names", LIMIT_MEMBERS);
        return CTL_USAGE + 1;
    }
    if (args->subcommand == NULL)
        args->subcommand = argument;
    else
        args->names[args->n_names++] = argument;
    return 0;
}

/* Returns the index in long_options, or N_OPTIONS if the option has no long form. */
static size_t option_index(int option)
{
    size_t i = 0;
    while (i < N_OPTIONS && long_options[i].val != option)
        i++;
    return i;
}

/* `given` is indexed like long_options. */
static int parse_command_line(struct ctl_args *args, bool given[N_OPTIONS], int argc, char **argv)
{
    int option, end = 0, long_index = -1;
    while (end == 0 && (option = getopt_long(argc, argv, "-c:E:d:kf:xetWw:r:s:p:qm:U:",
                                             long_options, &long_index)) != -1) {
        const char *value = optarg;
        if (long_index < 0)
            option = resolve_alias(args, option, argv, &value);
        long_index = -1;
        end = option == 1 ? add_positional(args, value) : handle_option(args, option, value);
        size_t i = option_index(option == 'W' ? 'w' : option);
        if (i < N_OPTIONS)
            given[i] = true;
    }
    while (end == 0 && optind < argc) /* after "--" */
        end = add_positional(args, argv[optind++]);
    if (text_equal(args->subcommand, "query") && !given[option_index('f')])
        args->format = CTL_TSV;
    return end;
}

static bool check_usage(const struct ctl_args *args, const bool given[N_OPTIONS])
{
    for (size_t i = 0; i < N_OPTIONS; i++)
        if (given[i] && !ctl_takes_option(args->subcommand, long_options[i].name)) {
            ctl_fail("%s does not support --%s; see pgvigilctl %s --help", args->subcommand,
                     long_options[i].name, args->subcommand);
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
    bool given[N_OPTIONS] = { false };
    int end = parse_command_line(&ctl.args, given, argc, argv);
    if (end == CTL_USAGE + 1)
        fputs("Try \"pgvigilctl --help\" for more information.\n", stderr);
    if (end != 0)
        return end - 1;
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
        return check_usage(&ctl.args, given)
                   ? run_subcommand(&ctl, subcommands[i].run, subcommands[i].names)
                   : CTL_USAGE;
    }
    fprintf(stderr, "Error: unknown subcommand: %s (see --help)\n", ctl.args.subcommand);
    return CTL_USAGE;
}
