/* The entry point of pgvigil-sidecar. */
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "http/http.h"
#include "settings/settings.h"
#include "sidecar/api/server.h"
#include "sidecar/arguments.h"
#include "sidecar/backup/wrapper.h"
#include "sidecar/config/live_settings.h"
#include "sidecar/core/decide.h"
#include "sidecar/relocation/confirm_address.h"
#include "sidecar/relocation/rename.h"
#include "sidecar/replay/view_json.h"
#include "sidecar/service/start_check.h"
#include "sidecar/sidecar.h"
#include "sidecar/state/state_dir.h"
#include "json/json.h"

static void print_help(void)
{
    puts(
        "pgvigil-sidecar CONFIG.yml        manage the local PostgreSQL server as a cluster member\n"
        "  --witness                       run as an etcd voter only, without PostgreSQL\n"
        "  --check-config                  validate CONFIG.yml, then exit\n"
        "  --reload PID                    for systemd: signal the supervisor PID, and await the outcome\n"
        "  --print-rules                   list the decision rules in evaluation order\n"
        "  --print-options                 print the configuration reference as Markdown\n"
        "  --print-schema                  print the configuration file's JSON schema, for editors\n"
        "  --replay VIEW.json              print the decision for a recorded view\n"
        "  --version, --help\n");
    settings_print_help(stdout);
}

static void print_rules(void)
{
    for (size_t i = 0; decide_rule_name(i) != NULL; i++)
        printf("%zu %s\n", i + 1, decide_rule_name(i));
}

static enum err_code check_running_guards(const struct arguments *args, struct err *err)
{
    struct config *config;
    auto_text struct text warnings = text_new(LIMIT_LOG_LINE); /* the report has them already */
    enum err_code code = config_load(args->file, args->witness, false, &config, &warnings, err);
    if (code != ERR_OK)
        return code;
    code = state_dir_check_guards(config, err);
    config_free(config);
    return code;
}

static enum err_code check_start(const struct arguments *args, struct err *err)
{
    struct start_check check = { .witness = args->witness };
    (void)text_copy(check.config_path, sizeof(check.config_path),
                    args->file != NULL ? args->file : "");
    const struct start_problem problem = start_check_run(&check);
    return problem.cause[0] == '\0' ? ERR_OK : err_set(err, ERR_INVALID, "%s", problem.cause);
}

static int check_config(const struct arguments *args)
{
    auto_text struct text report = text_new(LIMIT_FILE);
    struct err err;
    enum err_code code = settings_check(args->file, args->witness, &report, &err);
    if (code == ERR_OK)
        code = check_running_guards(args, &err);
    if (code == ERR_OK)
        code = check_start(args, &err);
    fputs(text_str(&report), stdout);
    if (code != ERR_OK)
        fprintf(stderr, "pgvigil-sidecar: %s\n", err.text);
    return code == ERR_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int request_reload(const char *pid)
{
    enum { RELOAD_MS = 20000 };
    auto_text struct text report = text_new(LIMIT_LOG_LINE);
    struct err err;
    char *end;
    long number = strtol(pid, &end, 10);
    enum err_code code =
        number > 0 && number <= INT_MAX && *end == '\0'
            ? systemd_request_reload((pid_t)number, RELOAD_MS, &report, &err)
            : err_set(&err, ERR_INVALID, "--reload: expected the supervisor's process ID");
    if (code != ERR_OK)
        fprintf(stderr, "pgvigil-sidecar: %s%s%s\n", err.text, report.len > 0 ? ": " : "",
                text_str(&report));
    else if (report.len > 0)
        puts(text_str(&report));
    return code == ERR_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* Prints the rule, action and reason for a recorded view. */
static int replay_file(const char *path)
{
    json_error_t where;
    auto_json json_t *json = json_load_file(path, 0, &where);
    if (json == NULL) {
        fprintf(stderr,
                where.line > 0 ? "pgvigil-sidecar: %s: %s (line %d)\n"
                               : "pgvigil-sidecar: %s: %s\n",
                path, where.text, where.line);
        return EXIT_FAILURE;
    }
    auto_free struct view *view = mem_struct(struct view);
    struct err err;
    json_t *newest = json_array_get(json, json_array_size(json) - 1); /* of GET /pgvigil/views */
    if (view_from_json(newest != NULL ? newest : json, view, &err) != ERR_OK) {
        fprintf(stderr, "pgvigil-sidecar: %s: %s\n", path, err.text);
        return EXIT_FAILURE;
    }
    struct decision decision = decide(view);
    printf("%s (action: %s)\n%s\n", decision.rule, action_name(decision.action), decision.reason);
    return EXIT_SUCCESS;
}

static void on_stop(void *arg, int)
{
    sidecar_stop(arg);
}

static void on_reload(void *arg, int)
{
    sidecar_reload_and_report(arg);
}

/* Looks for pgvigil-guard in this program's directory, and falls back to PATH. */
static const char *guard_path(char *buffer, size_t size)
{
    ssize_t len = readlink("/proc/self/exe", buffer, size - 1);
    if (len > 0) {
        buffer[len] = '\0';
        char *slash = strrchr(buffer, '/');
        if (slash != NULL && (size_t)(slash - buffer) + sizeof("/pgvigil-guard") <= size) {
            (void)snprintf(slash, size - (size_t)(slash - buffer), "/pgvigil-guard");
            if (access(buffer, X_OK) == 0)
                return buffer;
        }
    }
    return "pgvigil-guard";
}

/* Claims the state directory and checks the member's name and address (E7) before any component
 * exists. Returns ERR_CANCELLED if a signal stopped the sidecar meanwhile. */
static enum err_code prepare_startup(struct config *config, char ret_former_name[LIMIT_NAME],
                                     struct err *err)
{
    char host[LIMIT_URL];
    struct api_settings rest;
    enum err_code code = state_dir_check_guards(config, err);
    if (code == ERR_OK)
        code = state_dir_claim(config, err);
    if (code == ERR_OK)
        code = rename_check(config, ret_former_name, err);
    if (code == ERR_OK)
        code = api_settings_from_config(config, host, &rest, err);
    if (code != ERR_OK)
        return code;
    struct loop *loop = loop_new();
    code = confirm_address_or_wait(loop, config, &rest, err);
    loop_free(loop);
    return code;
}

/* The unit stays active meanwhile, because the supervisor starts the sidecar again. A reload that
 * waits gets the outcome of that start, which reads the files too. */
static int report_failed_start(const struct systemd *systemd, const struct err *err)
{
    auto_text struct text status = text_newf(LIMIT_LOG_LINE, "cannot start: %s", err->text);
    systemd_report_reload(systemd, false, text_str(&status));
    systemd_set_last_status(systemd, text_str(&status));
    return EXIT_FAILURE;
}

static int run(const struct arguments *args)
{
    const struct systemd systemd = systemd_from_environment(getppid());
    struct config *config;
    struct err err;
    struct text warnings = text_new(LIMIT_LOG_LINE);
    if (config_load(args->file, args->witness, false, &config, &warnings, &err) != ERR_OK) {
        fputs(text_str(&warnings), stderr); /* a misspelled key may be the cause */
        fprintf(stderr, "pgvigil-sidecar: %s\n", err.text);
        text_done(&warnings);
        return report_failed_start(&systemd, &err);
    }
    enum log_level level = LOG_LEVEL_INFO;
    (void)log_level_from_name(config->log_level, &level);
    static char member_name[LIMIT_NAME]; /* other threads log until the process exits */
    text_copy(member_name, sizeof(member_name), config->name);
    log_open(member_name, level, config->log_type == CONFIG_LOG_JSON);
    log_file_set(&config->log_file);
    log_warn_lines("configuration", text_str(&warnings));
    text_done(&warnings);
    log_info("start: pgvigil-sidecar " PGVIGIL_VERSION " for cluster %s%s", config->scope,
             args->witness ? ", as witness" : "");

    char former_name[LIMIT_NAME], guard[LIMIT_PATH];
    enum err_code code = prepare_startup(config, former_name, &err);
    if (code != ERR_OK) {
        if (code != ERR_CANCELLED)
            log_error("start: %s", err.text);
        config_free(config);
        return code == ERR_CANCELLED ? EXIT_SUCCESS : report_failed_start(&systemd, &err);
    }
    if (!args->witness)
        backup_provide_wrapper(config);
    const struct sidecar_options options = { .config_path = args->file,
                                             .guard_path = guard_path(guard, sizeof(guard)),
                                             .former_name = former_name,
                                             .witness = args->witness,
                                             .systemd = systemd,
                                             .cpu_limited = cpu_limit_is_set(CPU_LIMIT_FILE) };
    struct loop *loop = loop_new();
    struct sidecar *sidecar;
    if (sidecar_new(loop, &options, config, &sidecar, &err) != ERR_OK) {
        log_error("start: %s; exiting", err.text);
        loop_free(loop);
        return report_failed_start(&systemd, &err);
    }
    systemd_set_status(&systemd, "");
    systemd_report_reload(&systemd, true, "");
    struct source *term = loop_signal(loop, SIGTERM, on_stop, sidecar);
    struct source *interrupt = loop_signal(loop, SIGINT, on_stop, sidecar);
    struct source *hup = loop_signal(loop, SIGHUP, on_reload, sidecar);
    loop_run(loop);
    source_free(term);
    source_free(interrupt);
    source_free(hup);
    int status = sidecar_exit_status(sidecar);
    sidecar_free(sidecar);
    loop_free(loop);
    log_info("stop: sidecar has shut down");
    return status;
}

int main(int argc, char **argv)
{
    const struct arguments args = arguments_parse(argc, argv);
    (void)signal(SIGPIPE, SIG_IGN);
    json_setup();
    http_setup();
    switch (args.mode) {
    case ARG_RUN: {
        int status = run(&args);
        log_file_flush();
        return status;
    }
    case ARG_CHECK:
        return check_config(&args);
    case ARG_RELOAD:
        return request_reload(args.file);
    case ARG_RULES:
        print_rules();
        return EXIT_SUCCESS;
    case ARG_OPTIONS:
        settings_print_reference(stdout);
        return EXIT_SUCCESS;
    case ARG_SCHEMA:
        settings_print_schema(stdout);
        return EXIT_SUCCESS;
    case ARG_REPLAY:
        return replay_file(args.file);
    case ARG_VERSION:
        puts("pgvigil-sidecar " PGVIGIL_VERSION);
        return EXIT_SUCCESS;
    case ARG_HELP:
        print_help();
        return EXIT_SUCCESS;
    case ARG_BAD:
        break;
    }
    return EXIT_FAILURE;
}
