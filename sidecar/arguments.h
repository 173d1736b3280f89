#pragma once
/* The command line of pgvigil-sidecar. It is parsed in a file of its own, because <getopt.h> and
 * settings/option.h both define struct option. */

/* The values are also what getopt_long returns; it reports an unknown option as '?'. */
enum arg_mode {
    ARG_RUN = 1,
    ARG_CHECK,
    ARG_RELOAD,
    ARG_RULES,
    ARG_OPTIONS,
    ARG_SCHEMA,
    ARG_REPLAY,
    ARG_VERSION,
    ARG_HELP = 'h',
    ARG_BAD = '?'
};

struct arguments {
    enum arg_mode mode;
    bool witness;
    const char *file; /* CONFIG.yml, VIEW.json or PID; NULL: none was given */
};

/* Parses argv. If the resulting mode is ARG_BAD, an error has been printed to standard error. */
struct arguments arguments_parse(int argc, char **argv);
