#include "ctl/usage.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "ctl/core/ledger.h"
#include "ctl/option_uses.h"

/* ---- options that need parsing; these return false for an invalid value ---- */

static bool store_format(struct ctl_args *args, const char *text)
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
            args->format = names[i].format;
            return true;
        }
    fprintf(stderr, "Error: unknown format: %s (pretty, tsv, json, yaml)\n", text);
    return false;
}

static bool store_watch_interval(struct ctl_args *args, const char *text)
{
    char *end;
    double seconds = strtod(text, &end);
    if (!(seconds > 0 && seconds < 1e9) || (*end != '\0' && strcmp(end, "s") != 0)) {
        fprintf(stderr, "Error: -w: expected seconds, not %s\n", text);
        return false;
    }
    args->watch_s = seconds;
    return true;
}

static bool add_assignment(struct ctl_args *args, const char *pair, bool parameter)
{
    if (args->n_set == LIMIT_ARGV)
        return false;
    args->set[args->n_set++] = (struct ctl_pair){ .key = pair, .parameter = parameter };
    return true;
}

static bool add_setting(struct ctl_args *args, const char *pair)
{
    return add_assignment(args, pair, false);
}

static bool add_parameter(struct ctl_args *args, const char *pair)
{
    return add_assignment(args, pair, true);
}

static bool add_dead_member(struct ctl_args *args, const char *member)
{
    if (args->n_dead == LIMIT_MEMBERS)
        return false;
    args->dead[args->n_dead++] = member;
    return true;
}

static bool add_name(struct ctl_list *list, const char *option, const char *name)
{
    if (name[0] == '\0' || list->count == LIMIT_ARGV) {
        ctl_fail("%s takes a name, at most %d times", option, LIMIT_ARGV);
        return false;
    }
    list->items[list->count++] = name;
    return true;
}

static bool add_database(struct ctl_args *args, const char *name)
{
    return add_name(&args->databases, "--database", name);
}

static bool add_table(struct ctl_args *args, const char *name)
{
    return add_name(&args->tables, "--table", name);
}

static bool add_witness(struct ctl_args *args, const char *machine)
{
    return add_name(&args->witnesses, "--witness", machine);
}

static bool add_pooler(struct ctl_args *args, const char *machine)
{
    return add_name(&args->poolers, "--pooler", machine);
}

static bool add_alt_name(struct ctl_args *args, const char *host)
{
    return add_name(&args->alt_names, "--alt-name", host);
}

/* ---- where each option is stored; option_uses.c says which subcommands accept it ---- */

#define FLAG(field) .is_flag = true, .offset = offsetof(struct ctl_args, field)
#define TEXT(field) .offset = offsetof(struct ctl_args, field)
#define PARSED(function) .store = (function)

static const struct ctl_option {
    const char *name;
    bool is_flag; /* takes no value, and its field is a bool */
    size_t offset;
    bool (*store)(struct ctl_args *args, const char *value); /* instead of a field */
    char letter;
    char letter_in_query; /* after `query`, patronictl gives these letters another meaning */
    const char *alias_of;
} options[] = {
    { "version", FLAG(version) },
    { "help", FLAG(help) },
    { "config-file", TEXT(config), .letter = 'c' },
    { "endpoints", TEXT(endpoints), .letter = 'E' },
    { "rest", TEXT(rest), .letter = 'd' },
    { "insecure", FLAG(insecure), .letter = 'k' },
    { "scope", TEXT(scope) },
    { "format", PARSED(store_format), .letter = 'f' },
    { "extended", FLAG(extended), .letter = 'x' },
    { "timestamp", FLAG(timestamp), .letter = 't' },
    { "watch", PARSED(store_watch_interval), .letter = 'w' },
    { "role", TEXT(role), .letter = 'r' },
    { "quiet", FLAG(quiet), .letter = 'q' },
    { "set", PARSED(add_setting), .letter = 's' },
    { "pg", PARSED(add_parameter), .letter = 'p' },
    { "force", FLAG(force) },
    { "wait", FLAG(wait) },
    { "any", FLAG(any) },
    { "pending", FLAG(pending) },
    { "from-leader", FLAG(from_leader) },
    { "accept-loss", FLAG(accept_loss) },
    { "accept-delay", FLAG(accept_delay) },
    { "to", TEXT(to) },
    { "check", FLAG(check) },
    { "cluster-only", FLAG(cluster_only) },
    { "accept", TEXT(accept) },
    { "hold", TEXT(hold) },
    { "revert-upgrade", FLAG(revert_upgrade) },
    { "leader", TEXT(leader) },
    { "primary", TEXT(leader), .alias_of = "leader" },
    { "host", TEXT(host) },
    { "port", TEXT(port) },
    { "restore-command", TEXT(restore_command) },
    { "primary-slot-name", TEXT(primary_slot_name) },
    { "candidate", TEXT(candidate) },
    { "scheduled", TEXT(scheduled) },
    { "pg-version", TEXT(pg_version) },
    { "timeout", TEXT(timeout) },
    { "apply", TEXT(apply) },
    { "replace", TEXT(replace) },
    { "member", TEXT(member), .letter = 'm' },
    { "command", TEXT(command), .letter_in_query = 'c' },
    { "file", TEXT(file), .letter_in_query = 'f' },
    { "dbname", TEXT(dbname), .letter_in_query = 'd' },
    { "username", TEXT(username), .letter = 'U' },
    { "password", FLAG(ask_password) },
    { "delimiter", TEXT(delimiter) },
    { "database", PARSED(add_database) },
    { "table", PARSED(add_table) },
    { "rate", TEXT(rate) },
    { "uri-file", TEXT(uri_file) },
    { "switchover", FLAG(switchover) },
    { "duration", TEXT(duration) },
    { "max-gap", TEXT(max_gap) },
    { "dead", PARSED(add_dead_member) },
    { "type", TEXT(type) },
    { "time", TEXT(time) },
    { "lsn", TEXT(lsn) },
    { "name", TEXT(name) },
    { "timeline", TEXT(timeline) },
    { "backup", TEXT(backup) },
    { "latest", FLAG(latest) },
    { "exclusive", FLAG(exclusive) },
    { "cancel", FLAG(cancel) },
    { "finish", FLAG(finish) },
    { "undo", FLAG(undo) },
    { "witness", PARSED(add_witness) },
    { "pooler", PARSED(add_pooler) },
    { "alt-name", PARSED(add_alt_name) },
    { "from", TEXT(from) },
    { "add", FLAG(add) },
    { "renew", FLAG(renew) },
    { "days", TEXT(days) },
    { "directory", TEXT(directory) },
};

enum {
    N_OPTIONS = sizeof(options) / sizeof(options[0]),
    POSITIONAL = 1,   /* getopt_long's result for an argument that is not an option */
    FIRST_LONG = 256, /* its result for a long option is this plus the index in the table */
};
static_assert((int)N_OPTIONS <= CTL_OPTIONS_MAX, "ctl_args.given has an entry for each option");

static const struct ctl_option *option_named(const char *name)
{
    for (size_t i = 0; i < N_OPTIONS; i++)
        if (strcmp(options[i].name, name) == 0)
            return &options[i];
    return NULL;
}

/* ---- parsing ---- */

static bool store_option(struct ctl_args *args, const struct ctl_option *option, const char *value)
{
    void *field = (char *)args + option->offset;
    args->given[(option->alias_of != NULL ? option_named(option->alias_of) : option) - options] =
        true;
    if (option->store != NULL)
        return option->store(args, value);
    if (option->is_flag)
        *(bool *)field = true;
    else
        *(const char **)field = value;
    return true;
}

static bool store_short_option(struct ctl_args *args, int letter, char **argv)
{
    /* As in patronictl, `list -e` means --extended; elsewhere -e takes the endpoints. */
    if (letter == 'e' && text_equal(args->subcommand, "list"))
        return store_option(args, option_named("extended"), NULL);
    if (letter == 'e')
        return argv[optind] != NULL &&
               store_option(args, option_named("endpoints"), argv[optind++]);
    if (letter == 'W')
        return args->watch_s > 0 || store_option(args, option_named("watch"), "2");
    for (size_t i = 0; i < N_OPTIONS && text_equal(args->subcommand, "query"); i++)
        if (options[i].letter_in_query == letter)
            return store_option(args, &options[i], optarg);
    for (size_t i = 0; i < N_OPTIONS; i++)
        if (options[i].letter == letter)
            return store_option(args, &options[i], optarg);
    return false;
}

static bool add_positional(struct ctl_args *args, const char *argument)
{
    if (args->n_names == LIMIT_MEMBERS) {
        ctl_fail("too many arguments: at most %d names", LIMIT_MEMBERS);
        return false;
    }
    if (args->subcommand == NULL)
        args->subcommand = argument;
    else
        args->names[args->n_names++] = argument;
    return true;
}

/* `found` is what getopt_long has returned. */
static bool store_argument(struct ctl_args *args, int found, char **argv)
{
    if (found == POSITIONAL)
        return add_positional(args, optarg);
    return found >= FIRST_LONG ? store_option(args, &options[found - FIRST_LONG], optarg)
                               : store_short_option(args, found, argv);
}

bool ctl_parse_arguments(struct ctl_args *args, int argc, char **argv)
{
    struct option long_options[N_OPTIONS + 1] = { { NULL } };
    auto_text struct text letters = text_new(LIMIT_REASON);
    text_add(&letters, "-eW");
    for (int i = 0; i < N_OPTIONS; i++) {
        const struct ctl_option *option = &options[i];
        long_options[i] =
            (struct option){ option->name, option->is_flag ? no_argument : required_argument, NULL,
                             FIRST_LONG + i };
        if (option->letter != '\0')
            text_addf(&letters, "%c%s", option->letter, option->is_flag ? "" : ":");
    }
    int found;
    while ((found = getopt_long(argc, argv, text_str(&letters), long_options, NULL)) != -1) {
        bool valid = store_argument(args, found, argv);
        if (!valid || args->version)
            return valid;
    }
    while (optind < argc) /* after "--" */
        if (!add_positional(args, argv[optind++]))
            return false;
    if (text_equal(args->subcommand, "query") && !args->given[option_named("format") - options])
        args->format = CTL_TSV;
    return true;
}

/* ---- checks ---- */

const char *ctl_unsupported_option(const struct ctl_args *args)
{
    for (size_t i = 0; i < N_OPTIONS; i++)
        if (args->given[i] && !subcommand_accepts_option(args->subcommand, options[i].name))
            return options[i].name;
    return NULL;
}

static bool is_seconds(const char *text)
{
    size_t digits = strspn(text, "0123456789");
    return digits > 0 && digits < 10 && (text[digits] == '\0' || strcmp(text + digits, "s") == 0);
}

/* Returns an error unless "remove" has a valid cluster name; it never defaults to the scope. */
static const char *removal_error(const struct ctl_args *args)
{
    const char *name = args->n_names > 0 ? args->names[0] : args->scope;
    if (name == NULL)
        return "remove requires the name of the cluster";
    if (name[0] == '\0' || strchr(name, '/') != NULL || strlen(name) >= LIMIT_URL)
        return "remove: a cluster name is one word without slashes";
    return NULL;
}

static const char *comparison_error(const struct ctl_args *args)
{
    char *unit = NULL;
    if (args->rate != NULL && (!(strtod(args->rate, &unit) >= 1) || *unit != '\0'))
        return "--rate: expected megabytes per second, at least 1 and without a unit";
    if (args->accept != NULL && strcmp(args->accept, "owners") != 0)
        return "--accept: compare knows only \"owners\"";
    if (args->format != CTL_PRETTY && args->format != CTL_JSON)
        return "compare prints the formats pretty and json";
    return NULL;
}

static bool looks_like_uri(const char *text)
{
    return strstr(text, "://") != NULL || strstr(text, "password=") != NULL;
}

static const char *drill_error(const struct ctl_args *args)
{
    char *unit = NULL;
    bool misplaced = args->uri_file == NULL || looks_like_uri(args->uri_file);
    for (size_t i = 0; i < args->n_names; i++)
        misplaced |= looks_like_uri(args->names[i]);
    if (misplaced)
        return "drill reads the application's URI from --uri-file FILE, or from standard input with --uri-file -";
    long duration_s = args->duration != NULL ? strtol(args->duration, NULL, 10) : 1;
    if ((args->duration != NULL && !is_seconds(args->duration)) || duration_s < 1 ||
        duration_s > DRILL_DURATION_MAX_S)
        return "--duration: expected 1 to 3600 seconds";
    double gap_s = args->max_gap != NULL ? strtod(args->max_gap, &unit) : 1;
    if (!(gap_s >= 0.001 && gap_s <= (double)DRILL_DURATION_MAX_S) ||
        (unit != NULL && *unit != '\0' && strcmp(unit, "s") != 0))
        return "--max-gap: expected 0.001 to 3600 seconds";
    if (args->format != CTL_PRETTY && args->format != CTL_JSON)
        return "drill prints the formats pretty and json";
    if (args->format == CTL_JSON && args->switchover && !args->force)
        return "with -f json, --switchover cannot ask for confirmation; add --force";
    return NULL;
}

static const char *init_mode_error(const struct ctl_args *args)
{
    size_t others = args->witnesses.count + args->poolers.count;
    if (args->from != NULL && (args->n_names != 2 || others + args->alt_names.count > 0 ||
                               args->add || args->renew || args->from[0] == '\0'))
        return "--from takes one member, also if it is the witness, as in: init demo --from COPY n3=10.0.0.13";
    if (args->from == NULL && args->replace != NULL)
        return "--replace needs --from, with a copy of a data member's /etc/pgvigil";
    if (args->witnesses.count > 1)
        return "a cluster has one witness at most";
    if (args->renew && (args->add || others > 0))
        return "--renew takes only the names of existing machines; use --add separately";
    if (args->add && args->alt_names.count > 0)
        return "--alt-name changes existing certificates too; give it with --renew";
    if (args->add && args->n_names == 1 && others == 0)
        return "--add needs NAME=ADDRESS, --witness or --pooler";
    return NULL;
}

static const char *init_error(const struct ctl_args *args)
{
    enum { DAYS_MAX = 3650 };
    char *unit = NULL;
    long days = args->days != NULL ? strtol(args->days, &unit, 10) : 1;
    if (args->n_names == 0 || args->scope != NULL)
        return "init takes the cluster's name first, as in: init demo n1=10.0.0.11 n2=10.0.0.12 --witness w=10.0.0.19";
    if (args->config != NULL || args->endpoints != NULL || args->rest != NULL)
        return "init contacts no cluster, and takes no -c, -e or -d; --directory says where it writes";
    if (args->directory != NULL &&
        (args->directory[0] == '\0' || strlen(args->directory) > LIMIT_PATH / 2))
        return "--directory: expected a path of 1 to 512 bytes";
    if (days < 1 || days > DAYS_MAX || (unit != NULL && *unit != '\0'))
        return "--days: expected 1 to 3650";
    return init_mode_error(args);
}

const char *ctl_usage_error(const struct ctl_args *args)
{
    if (strcmp(args->subcommand, "init") == 0)
        return init_error(args);
    if (strcmp(args->subcommand, "drill") == 0)
        return drill_error(args);
    if (strcmp(args->subcommand, "remove") == 0)
        return removal_error(args);
    if (args->wait && args->scheduled != NULL && strcmp(args->scheduled, "now") != 0)
        return "--wait cannot be combined with --scheduled";
    if ((strcmp(args->subcommand, "rollout") == 0 || strcmp(args->subcommand, "relocate") == 0) &&
        args->timeout != NULL && !is_seconds(args->timeout))
        return "--timeout: expected a number of seconds";
    bool compares = strcmp(args->subcommand, "compare") == 0;
    if ((compares || strcmp(args->subcommand, "doctor") == 0 ||
         strcmp(args->subcommand, "backup") == 0) &&
        args->timeout != NULL &&
        (!is_seconds(args->timeout) || strtol(args->timeout, NULL, 10) == 0))
        return "--timeout: expected a positive number of seconds";
    return compares ? comparison_error(args) : NULL;
}
