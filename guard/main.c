/* Entry point and command line of pgvigil-guard. guard.h and supervise.h describe its modes. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "guard/commands.h"
#include "guard/guard.h"
#include "guard/observe.h"
#include "guard/os.h"
#include "guard/processes.h"
#include "guard/programs.h"
#include "guard/supervise.h"

#ifndef PGVIGIL_VERSION
#define PGVIGIL_VERSION "0"
#endif

enum { USAGE_ERROR = 2, GRACE_S = 30, GRACE_S_MAX = 86400 };

/* The variable through which --supervise passes its grace period to the guards below it. */
static const char grace_variable[] = "PGVIGIL_GRACE";

static const char usage[] =
    "usage: pgvigil-guard --socket S --lock F [--lock-dir D] [--grace SECONDS]\n"
    "       pgvigil-guard --socket S --no-deadline [--lock F] [--grace SECONDS]\n"
    "       pgvigil-guard --supervise [--grace SECONDS] -- COMMAND [ARGUMENT...]\n"
    "       pgvigil-guard --status S | --version | --help\n\n"
    "Process supervisor and fencing watchdog. Runs PostgreSQL or etcd for the sidecar,\n"
    "and kills a primary whose lease is not renewed in time.\n\n"
    "  --socket S       Unix socket that the sidecar connects to\n"
    "  --lock F         lock file held by the guard and its child processes\n"
    "  --lock-dir D     also lock this data directory, if it is a mount point\n"
    "  --no-deadline    run without a fencing deadline (for etcd)\n"
    "  --supervise      run COMMAND (the sidecar) and restart it if it fails\n"
    "  --grace SECONDS  time allowed for shutdown; match TimeoutStopSec or docker stop -t\n"
    "                   (default: PGVIGIL_GRACE or 30; inherited under --supervise)\n"
    "  --status S       print the status of the guard at socket S\n\n"
    "PostgreSQL and its tools run at the nice value in PGVIGIL_WORKLOAD_NICE (default: 0),\n"
    "but never ahead of the guard. etcd gets the value that the guard was started with.\n";

struct options {
    struct guard_options guard;
    char *const *command;
    const char *observe;
    bool supervise;
};

/* All state of the guard. Nothing is allocated after startup. */
static struct guard the_guard;

static bool parse_grace(const char *text, int64_t *ret_ms)
{
    char *end = NULL;
    long seconds = strtol(text, &end, 10);
    if (end == text || *end != 0 || seconds < 1 || seconds > GRACE_S_MAX)
        return false;
    *ret_ms = seconds * 1000;
    return true;
}

static int64_t inherited_grace(void)
{
    const char *text = getenv(grace_variable);
    int64_t grace_ms = GRACE_S * 1000;
    if (text != NULL && !parse_grace(text, &grace_ms))
        (void)fprintf(stderr, "pgvigil-guard: %s: invalid number of seconds: %s\n", grace_variable,
                      text);
    return grace_ms;
}

static void export_grace(int64_t grace_ms)
{
    char seconds[16];
    (void)snprintf(seconds, sizeof(seconds), "%d", (int)(grace_ms / 1000));
    (void)setenv(grace_variable, seconds, 1);
}

/* Parses one option. Returns the number of arguments consumed, or 0 if it is invalid. */
static int parse_option(struct options *options, char **args)
{
    const struct {
        const char *name;
        const char **value;
    } texts[] = { { "--socket", &options->guard.socket_path },
                  { "--lock", &options->guard.lock_path },
                  { "--lock-dir", &options->guard.lock_dir },
                  { "--status", &options->observe } };
    for (unsigned index = 0; index < sizeof(texts) / sizeof(texts[0]); index++)
        if (strcmp(args[0], texts[index].name) == 0 && args[1] != NULL) {
            *texts[index].value = args[1];
            return 2;
        }
    if (strcmp(args[0], "--grace") == 0 && args[1] != NULL)
        return parse_grace(args[1], &options->guard.grace_ms) ? 2 : 0;
    options->guard.no_deadline |= strcmp(args[0], "--no-deadline") == 0;
    options->supervise |= strcmp(args[0], "--supervise") == 0;
    return strcmp(args[0], "--no-deadline") == 0 || strcmp(args[0], "--supervise") == 0 ? 1 : 0;
}

static bool parse_arguments(struct options *options, char **args)
{
    while (*args != NULL && strcmp(*args, "--") != 0) {
        int consumed = parse_option(options, args);
        if (consumed == 0) {
            (void)fprintf(stderr, "pgvigil-guard: invalid or incomplete option: %s\n", *args);
            return false;
        }
        args += consumed;
    }
    options->command = *args != NULL && args[1] != NULL ? args + 1 : NULL;
    if (options->observe != NULL)
        return true;
    for (int count = 0; options->command != NULL && options->command[count] != NULL; count++)
        if (count == LIMIT_ARGV) {
            (void)fprintf(stderr, "pgvigil-guard: COMMAND has more than %d words\n", LIMIT_ARGV);
            return false;
        }
    if (options->supervise)
        return options->command != NULL;
    return options->guard.socket_path != NULL &&
           (options->guard.lock_path != NULL || options->guard.no_deadline);
}

/* Opens /dev/null on closed standard descriptors, so that a child never inherits a socket there. */
static void open_standard_files(void)
{
    int fd = open("/dev/null", O_RDWR); /* NOLINT(android-cloexec-open): the child has them too */
    while (fd >= 0 && fd <= STDERR_FILENO)
        fd = open("/dev/null", O_RDWR);
    if (fd > STDERR_FILENO)
        close(fd);
    (void)signal(SIGPIPE, SIG_IGN);
}

int main(int argc, char **argv)
{
    struct options options = { .guard.grace_ms = inherited_grace() };
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return puts("pgvigil-guard " PGVIGIL_VERSION) < 0;
    if (argc == 2 && strcmp(argv[1], "--help") == 0)
        return fputs(usage, stdout) < 0;
    open_standard_files();
    if (argc == 2 && strcmp(argv[1], GUARD_FIND_PROGRAMS) == 0)
        return programs_main();
    int status = argc > 1 ? processes_main(argv + 1) : -1;
    if (status >= 0)
        return status;
    options.guard.has_commands = access(GUARD_PROGRAM, X_OK) == 0;
    if (argc < 1 || !parse_arguments(&options, argv + 1)) {
        (void)fputs(usage, stderr);
        return USAGE_ERROR;
    }
    if (options.observe != NULL)
        return observe_main(options.observe);
    os_log_open(options.supervise           ? "supervise"
                : options.guard.no_deadline ? "etcd guard"
                                            : "guard");
    if (options.supervise) {
        export_grace(options.guard.grace_ms);
        const struct supervise_options supervise = { .argv = options.command,
                                                     .env = environ,
                                                     .grace_ms = options.guard.grace_ms };
        return supervise_main(&supervise);
    }
    return guard_main(&the_guard, &options.guard);
}
