/* Entry point and command line of pgvigil-controller. */
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "controller/controller.h"
#include "http/http.h"
#include "json/json.h"

static void print_help(void)
{
    puts(
        "Usage: pgvigil-controller [OPTION]\nRoute clients to the primary and manage a pgvigil release on Kubernetes.\n\n  --check-config  Validate the environment variables and exit\n  --version       Show the version and exit\n  --help          Show this help and exit\n\nAll settings are environment variables; see docs/internals/controller.md.");
}

static void on_stop(void *arg, int)
{
    controller_stop(arg);
}

/* Listing pods briefly needs much memory, which should be returned to the system afterwards. The
 * pool's threads only read small files and need no malloc arenas of their own. */
static void keep_memory_small(void)
{
    enum { SMALL = 1 << 16 };
    (void)mallopt(M_ARENA_MAX, 1);
    (void)mallopt(M_TRIM_THRESHOLD, SMALL);
    (void)mallopt(M_MMAP_THRESHOLD, SMALL);
}

static int run(const struct options *options)
{
    struct err err;
    struct controller *controller;
    log_open(options->name, options->log_level, options->log_json);
    log_info("start: pgvigil-controller " PGVIGIL_VERSION " for release %s, cluster %s",
             options->release, options->scope);
    struct loop *loop = loop_new();
    if (controller_new(loop, options, &controller, &err) != ERR_OK) {
        log_error("start: %s; exiting", err.text);
        loop_free(loop);
        return EXIT_FAILURE;
    }
    struct source *term = loop_signal(loop, SIGTERM, on_stop, controller);
    struct source *interrupt = loop_signal(loop, SIGINT, on_stop, controller);
    loop_run(loop);
    source_free(term);
    source_free(interrupt);
    controller_free(controller);
    loop_free(loop);
    log_info("stop: shutdown complete");
    return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    const char *argument = argc > 1 ? argv[1] : "";
    if (argc > 2 || (argc == 2 && strcmp(argument, "--check-config") != 0 &&
                     strcmp(argument, "--version") != 0 && strcmp(argument, "--help") != 0)) {
        fprintf(stderr, "pgvigil-controller: invalid arguments; see --help\n");
        return EXIT_FAILURE;
    }
    if (strcmp(argument, "--help") == 0) {
        print_help();
        return EXIT_SUCCESS;
    }
    if (strcmp(argument, "--version") == 0) {
        puts("pgvigil-controller " PGVIGIL_VERSION);
        return EXIT_SUCCESS;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    keep_memory_small();
    json_setup();
    http_setup();
    struct options *options;
    struct err err;
    if (options_read(&options, &err) != ERR_OK) {
        fprintf(stderr, "pgvigil-controller: %s\n", err.text);
        return EXIT_FAILURE;
    }
    int status = argc == 1 ? run(options) : EXIT_SUCCESS;
    options_free(options);
    return status;
}
