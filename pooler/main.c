#include <libpq-fe.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "http/http.h"
#include "loop/process.h"
#include "pooler/agent.h"
#include "pooler/files.h"
#include "json/json.h"

enum { PGBOUNCER_OLDEST = 124, VERSION_MS = 10000, MALLOC_SMALL = 1 << 16 };

static void print_help(void)
{
    const struct option_table table = pooler_config_options();
    puts(
        "Usage: pgvigil-pooler [--check-config] FILE\n"
        "Run PgBouncer, point it at the primary, and hold transactions while the primary changes.\n"
        "Start it with \"pgvigil-guard --supervise --\", so that clients survive a crash of the "
        "agent.\n\n"
        "  --check-config  Validate FILE and exit\n"
        "  --version       Show the version and exit\n"
        "  --help          Show this help and exit\n\nKeys of FILE (YAML):");
    for (const struct option *row = table.rows; row < table.rows + table.n; row++)
        printf("  %-19s %s%s%s\n", row->path, row->help, row->fallback != NULL ? "; default: " : "",
               row->fallback != NULL ? row->fallback : "");
}

#define OUR_BUILD "pgvigil patches: 3\n" /* deploy/pgbouncer/version.patch */
#define LACKS_FIXES                                                                                \
    "%s lacks this release's fixes, so clients can get wrong results or lose writes; remove "      \
    "pgbouncer.bin to use pgvigil's build"

struct version_query {
    struct loop *loop;
    int version; /* major * 100 + minor */
    enum pgbouncer_build build;
};

static void on_version(void *arg, const struct process_result *result)
{
    struct version_query *query = arg;
    const char *at = strstr(result->output, "PgBouncer ");
    char *end;
    if (at != NULL) {
        long major = strtol(at + strlen("PgBouncer "), &end, 10);
        query->version = *end == '.' ? (int)(major * 100 + strtol(end + 1, NULL, 10)) : 0;
    }
    query->build = strstr(result->output, OUR_BUILD) != NULL ? PGBOUNCER_OURS : PGBOUNCER_OTHER;
    loop_stop(query->loop);
}

static enum err_code query_pgbouncer_build(const char *bin, enum pgbouncer_build *ret_build,
                                           struct err *err)
{
    struct version_query query = { .loop = loop_new() };
    const char *const argv[] = { bin, "--version", NULL };
    const struct process_spec spec = { .argv = argv,
                                       .deadline = mono_add(loop_now(query.loop), VERSION_MS),
                                       .done = on_version,
                                       .arg = &query };
    struct process *process = NULL;
    enum err_code code = process_start(query.loop, &spec, &process, err);
    if (code == ERR_OK)
        loop_run(query.loop);
    process_free(process);
    loop_free(query.loop);
    if (code == ERR_OK && query.version == 0)
        code = err_set(err, ERR_INVALID, "%s did not report a PgBouncer version", bin);
    if (code == ERR_OK && query.version < PGBOUNCER_OLDEST)
        code = err_set(err, ERR_INVALID, "%s is PgBouncer %d.%d, and 1.24 or later is required",
                       bin, query.version / 100, query.version % 100);
    if (code != ERR_OK)
        return err_wrap(err, "set pgbouncer.bin to a PgBouncer 1.24 or later, or leave it out if "
                             "the package or \"make install\" has provided pgvigil's build");
    *ret_build = query.build;
    return ERR_OK;
}

static void on_signal(void *arg, int signum)
{
    if (signum == SIGHUP)
        agent_reload(arg);
    else
        agent_stop(arg);
}

/* Takes ownership of `config`. */
static int run_agent(const char *path, struct pooler_config *config, enum pgbouncer_build build)
{
    struct agent *agent;
    struct err err;
    log_info("start: pgvigil-pooler " PGVIGIL_VERSION " for cluster %s, in %s mode", config->scope,
             pooler_config_mode_name(config));
    if (build != PGBOUNCER_OURS)
        log_warn("start: " LACKS_FIXES, config->bin);
    struct loop *loop = loop_new();
    if (agent_new(loop, path, config, build, &agent, &err) != ERR_OK) {
        log_error("start: %s; exiting", err.text);
        loop_free(loop);
        return EXIT_FAILURE;
    }
    struct source *signals[] = { loop_signal(loop, SIGTERM, on_signal, agent),
                                 loop_signal(loop, SIGINT, on_signal, agent),
                                 loop_signal(loop, SIGHUP, on_signal, agent) };
    loop_run(loop);
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
        source_free(signals[i]);
    agent_free(agent);
    loop_free(loop);
    log_info("stop: shutdown complete");
    return EXIT_SUCCESS;
}

/* libpq would apply variables such as PGOPTIONS and PGHOSTADDR to the console's connections. */
static void drop_libpq_environment(void)
{
    PQconninfoOption *options = PQconndefaults();
    for (const PQconninfoOption *at = options; at != NULL && at->keyword != NULL; at++)
        if (at->envvar != NULL)
            (void)unsetenv(at->envvar);
    PQconninfoFree(options);
    (void)unsetenv("PGGEQO");
}

static int load_config_and_run(const char *path, bool only_check)
{
    struct pooler_config *config = NULL;
    struct err err;
    enum pgbouncer_build build = PGBOUNCER_OTHER;
    enum err_code code = pooler_config_load(path, &config, &err);
    if (code == ERR_OK)
        code = query_pgbouncer_build(config->bin, &build, &err);
    if (code == ERR_OK && build != PGBOUNCER_OURS && config->mode != POOL_MODE_SESSION)
        code = err_set(&err, ERR_REFUSED,
                       "transaction mode is refused: " LACKS_FIXES ", or set mode to session",
                       config->bin);
    if (code == ERR_OK && !only_check && getuid() == 0)
        code = err_set(&err, ERR_REFUSED, "PgBouncer does not run as root; use another user");
    if (code != ERR_OK)
        fprintf(stderr, "pgvigil-pooler: %s\n", err.text);
    else if (only_check && build != PGBOUNCER_OURS)
        fprintf(stderr, "pgvigil-pooler: warning: " LACKS_FIXES "\n", config->bin);
    if (code != ERR_OK || only_check) {
        pooler_config_free(config);
        return code == ERR_OK ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    auto_free char *name = mem_strdup(config->name);
    log_open(name, config->log_level, config->log_type == 1);
    return run_agent(path, config, build);
}

int main(int argc, char **argv)
{
    const char *first = argc > 1 ? argv[1] : "";
    bool only_check = strcmp(first, "--check-config") == 0;
    if (argc == 2 && strcmp(first, "--help") == 0) {
        print_help();
        return EXIT_SUCCESS;
    }
    if (argc == 2 && strcmp(first, "--version") == 0) {
        puts("pgvigil-pooler " PGVIGIL_VERSION);
        return EXIT_SUCCESS;
    }
    if (argc != (only_check ? 3 : 2) || argv[argc - 1][0] == '-') {
        fprintf(stderr, "pgvigil-pooler: expected one configuration file; see --help\n");
        return EXIT_FAILURE;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    (void)mallopt(M_ARENA_MAX, 1);
    (void)mallopt(M_TRIM_THRESHOLD, MALLOC_SMALL);
    drop_libpq_environment();
    json_setup();
    http_setup();
    return load_config_and_run(argv[argc - 1], only_check);
}
