#include "sidecar/arguments.h"

#include <getopt.h>
#include <stddef.h>
#include <stdio.h>

struct arguments arguments_parse(int argc, char **argv)
{
    static const struct option options[] = {
        { "witness", no_argument, NULL, 'w' },
        { "check-config", no_argument, NULL, ARG_CHECK },
        { "reload", required_argument, NULL, ARG_RELOAD },
        { "print-rules", no_argument, NULL, ARG_RULES },
        { "print-options", no_argument, NULL, ARG_OPTIONS },
        { "print-schema", no_argument, NULL, ARG_SCHEMA },
        { "replay", required_argument, NULL, ARG_REPLAY },
        { "version", no_argument, NULL, ARG_VERSION },
        { "help", no_argument, NULL, ARG_HELP },
        { NULL, 0, NULL, 0 },
    };
    struct arguments args = { .mode = ARG_RUN };
    int option;
    while ((option = getopt_long(argc, argv, "h", options, NULL)) != -1) {
        if (option == 'w')
            args.witness = true;
        else
            args.mode = (enum arg_mode)option;
        if (option == ARG_REPLAY || option == ARG_RELOAD)
            args.file = optarg;
        if (option == ARG_BAD)
            optind = argc;
    }
    if (optind < argc)
        args.file = argv[optind++];
    if (optind < argc) {
        fprintf(stderr, "pgvigil-sidecar: too many command-line arguments (first is \"%s\")\n",
                argv[optind]);
        args.mode = ARG_BAD;
    }
    if (args.mode == ARG_BAD)
        fputs("Try \"pgvigil-sidecar --help\" for more information.\n", stderr);
    return args;
}
