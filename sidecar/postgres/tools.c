#include "sidecar/postgres/tools.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/env_filter.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/tested.h"
#include "settings/config.h"
#include "json/json.h"

enum { RETRY_MS = 50, MAX_ENV = 16, ENV_MAX_BYTES = LIMIT_FRAME * 3 / 4, LINE_MAX_BYTES = 1024 };

/* The default PATH of programs. The guard inserts its own PATH after the first directory. */
static const char *const usual_path =
    "/usr/local/sbin:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin";

struct tool_call {
    struct tools *tools;
    struct tool_call *next; /* in the queue */
    bool queued;
    char **argv;
    char **env;
    struct mono deadline;
    tool_line_fn *line;
    tool_done_fn *done;
    void *arg;
};

/* The program that the guard is running. It outlives a cancelled call until the guard responds. */
struct tool_run {
    struct tools *tools;    /* NULL: struct tools was freed */
    struct tool_call *call; /* NULL: the call was cancelled */
    struct text output;
    char line[LINE_MAX_BYTES]; /* the beginning of the current line */
    size_t line_len;
};

struct tools {
    struct loop *loop;
    struct guard_client *guard;
    char *bin_dir;
    bool configured; /* bin_dir or bin_name was set in the configuration */
    json_t *names;   /* postgresql.bin_name: maps standard names to configured ones */
    char *path;
    int version;
    struct tool_call *first;
    struct tool_run *run;
    struct source *next; /* timer that starts the next queued call */
};

static void start_next_call(void *arg);
static void warn_if_environment_too_large(const struct tools *tools);

void tools_set_bin_dir(struct tools *tools, const char *bin_dir)
{
    struct text path = text_new(LIMIT_PATH + 512);
    free(tools->bin_dir);
    free(tools->path);
    tools->bin_dir = mem_strdup(bin_dir);
    text_add(&path, "PATH=");
    if (bin_dir != NULL)
        text_addf(&path, "%s:", bin_dir);
    text_add(&path, usual_path);
    tools->path = text_take(&path);
}

void tools_set_program_names(struct tools *tools, const struct config_postgresql *pg)
{
    json_decref(tools->names);
    tools->names =
        json_pack("{ss* ss* ss* ss* ss*}", "postgres", pg->bin_name.postgres, "initdb",
                  pg->bin_name.initdb, "pg_controldata", pg->bin_name.pg_controldata,
                  "pg_basebackup", pg->bin_name.pg_basebackup, "pg_rewind", pg->bin_name.pg_rewind);
    /* The search for an installation uses the standard names of these two programs, so it would
     * find the wrong one. */
    tools->configured |= pg->bin_name.postgres != NULL || pg->bin_name.pg_controldata != NULL;
}

const char *tools_bin_dir(const struct tools *tools)
{
    return tools->bin_dir != NULL ? tools->bin_dir : "";
}

int tools_version(const struct tools *tools)
{
    return tools->version;
}

void tools_set_version(struct tools *tools, int version)
{
    if (version != tools->version && version / 10000 > POSTGRES_NEWEST_TESTED)
        log_warn(
            "PostgreSQL %d has not been tested with this pgvigil; check that failover, archiving and restores work",
            version / 10000);
    tools->version = version;
}

bool tools_is_configured(const struct tools *tools)
{
    return tools->configured;
}

struct tools *tools_new(struct loop *loop, struct guard_client *guard, const char *bin_dir)
{
    struct tools *tools = mem_struct(struct tools);
    tools->loop = loop;
    tools->guard = guard;
    tools->configured = bin_dir != NULL;
    tools_set_bin_dir(tools, bin_dir);
    tools->next = loop_timer(loop, start_next_call, tools);
    warn_if_environment_too_large(tools);
    return tools;
}

struct tools *tools_free(struct tools *tools)
{
    if (tools == NULL)
        return NULL;
    if (tools->run != NULL) {
        guard_run_cancel(tools->guard);
        if (tools->run->call != NULL)
            tools->run->call->tools = NULL;
        tools->run->call = NULL;
        tools->run->tools = NULL;
    }
    for (struct tool_call *call = tools->first; call != NULL; call = call->next)
        call->tools = NULL;
    source_free(tools->next);
    json_decref(tools->names);
    free(tools->bin_dir);
    free(tools->path);
    free(tools);
    return NULL;
}

bool tools_busy(const struct tools *tools)
{
    return tools->run != NULL || tools->first != NULL;
}

size_t tools_program_argv(const struct tools *tools, const char *program, char *ret_argv[2])
{
    const char *renamed = json_string_at(tools->names, program);
    program = renamed != NULL ? renamed : program;
    if (renamed != NULL ? program[0] == '/' : strchr(program, '/') != NULL) {
        ret_argv[0] = mem_strdup(program);
        return 1;
    }
    if (tools->bin_dir == NULL) {
        ret_argv[0] = mem_strdup("/usr/bin/env");
        ret_argv[1] = mem_strdup(program);
        return 2;
    }
    struct text path = text_newf(LIMIT_PATH, "%s/%s", tools->bin_dir, program);
    ret_argv[0] = text_take(&path);
    return 1;
}

static char **copy_argv(const struct tools *tools, const struct tool_spec *spec)
{
    size_t count = 0;
    while (spec->args[count] != NULL)
        count++;
    char **argv = mem_array(count + 3, sizeof(char *)); /* tools_program_argv adds up to two */
    size_t n = tools_program_argv(tools, spec->program, argv);
    for (size_t i = 0; i < count; i++)
        argv[n++] = mem_strdup(spec->args[i]);
    return argv;
}

/* Collects as many of this process's variables as fit into a guard frame. The guard adds its
 * own. */
static size_t collect_inherited_env(const struct tools *tools, bool tool,
                                    const char *ret_env[TOOLS_ENV_MAX])
{
    size_t n = 0;
    size_t room = ENV_MAX_BYTES;
    ret_env[n++] = tools->path;
    for (char *const *variable = environ; *variable != NULL && n < TOOLS_ENV_MAX - 1; variable++)
        if (env_is_inherited(*variable, tool) && strlen(*variable) < room) {
            room -= strlen(*variable) + 1;
            ret_env[n++] = *variable;
        }
    return n;
}

static void warn_if_environment_too_large(const struct tools *tools)
{
    const char *passed[TOOLS_ENV_MAX];
    size_t n = collect_inherited_env(tools, false, passed) - 1, wanted = 0; /* without PATH */
    for (char *const *variable = environ; *variable != NULL; variable++)
        wanted += env_is_inherited(*variable, false);
    if (wanted > n)
        log_warn(
            "the environment is too large: PostgreSQL and its tools get %zu of the sidecar's %zu "
            "variables, and the others only if the guard has them too",
            n, wanted);
}

size_t tools_environment(const struct tools *tools, const char *ret_env[TOOLS_ENV_MAX])
{
    size_t n = collect_inherited_env(tools, false, ret_env);
    ret_env[n++] = ENV_INHERIT_SERVER;
    return n;
}

static bool is_overridden(const char *variable, const char *const *overrides)
{
    for (; overrides != NULL && *overrides != NULL; overrides++)
        if (env_same_name(variable, *overrides))
            return true;
    return false;
}

static char **copy_env(const struct tools *tools, const struct tool_spec *spec)
{
    const char *base[TOOLS_ENV_MAX + 2];
    size_t n_base = collect_inherited_env(tools, !spec->inherits, base);
    /* The LANG of the PostgreSQL image must not decide the collation of a new cluster. */
    bool server = spec->inherits && strcmp(spec->program, "initdb") != 0;
    base[n_base++] = server ? ENV_INHERIT_SERVER : ENV_INHERIT_TOOL;
    if (!spec->inherits) { /* the tool's output is parsed */
        base[n_base++] = "LC_ALL=C";
        base[n_base++] = "LANGUAGE=C"; /* overrides lc_messages in "postgres -C" and --single */
    }
    char **env = mem_array(n_base + MAX_ENV + 1, sizeof(char *));
    size_t n = 0;
    for (size_t i = 0; i < n_base; i++)
        if (!is_overridden(base[i], spec->env))
            env[n++] = mem_strdup(base[i]);
    for (size_t i = 0; spec->env != NULL && spec->env[i] != NULL; i++) {
        assert(i < MAX_ENV);
        env[n++] = mem_strdup(spec->env[i]);
    }
    return env;
}

static void free_strings(char **strings)
{
    for (size_t i = 0; strings[i] != NULL; i++)
        free(strings[i]);
    free(strings);
}

static void enqueue(struct tools *tools, struct tool_call *call)
{
    struct tool_call **at = &tools->first;
    while (*at != NULL)
        at = &(*at)->next;
    *at = call;
    call->queued = true;
}

static void dequeue(struct tools *tools, struct tool_call *call)
{
    struct tool_call **at = &tools->first;
    while (*at != call)
        at = &(*at)->next;
    *at = call->next;
    call->next = NULL;
    call->queued = false;
}

struct tool_call *tools_run(struct tools *tools, const struct tool_spec *spec)
{
    struct tool_call *call = mem_struct(struct tool_call);
    call->tools = tools;
    call->argv = copy_argv(tools, spec);
    call->env = copy_env(tools, spec);
    call->deadline = spec->deadline;
    call->line = spec->line;
    call->done = spec->done;
    call->arg = spec->arg;
    enqueue(tools, call);
    source_arm_in(tools->next, 0);
    return call;
}

bool tool_call_delays_others(const struct tool_call *call)
{
    return call != NULL && call->tools != NULL && !call->queued && call->tools->first != NULL;
}

struct tool_call *tool_call_free(struct tool_call *call)
{
    if (call == NULL)
        return NULL;
    if (call->tools != NULL && call->queued)
        dequeue(call->tools, call);
    if (call->tools != NULL && call->tools->run != NULL && call->tools->run->call == call) {
        call->tools->run->call = NULL;
        guard_run_cancel(call->tools->guard);
    }
    free_strings(call->argv);
    free_strings(call->env);
    free(call);
    return NULL;
}

static void report_result(struct tool_call *call, enum err_code code, const struct err *err,
                          int status, const struct text *output)
{
    const struct tool_result result = {
        .code = code,
        .err = err,
        .exit_code = code == ERR_OK && WIFEXITED(status) ? WEXITSTATUS(status) : -1,
        .output = text_str(output),
        .cut = output->overflow,
    };
    call->tools = NULL; /* the call is no longer queued or running */
    call->done(call->arg, &result);
}

/* Appends a program's output. A full buffer drops the oldest part, as errors are printed last. */
static void append_output(struct tool_run *run, const char *bytes, size_t len)
{
    struct text *output = &run->output;
    if (len > output->max / 2) {
        bytes += len - output->max / 2;
        len = output->max / 2;
        output->overflow = true;
    }
    if (output->max - output->len <= len) {
        size_t drop = output->len / 2;
        memmove(output->data, output->data + drop, output->len - drop + 1);
        output->len -= drop;
        output->overflow = true;
    }
    text_add_bytes(output, bytes, len);
}

static void end_line(struct tool_run *run)
{
    run->line[run->line_len] = '\0';
    if (run->line_len > 0 && run->call != NULL && run->call->line != NULL)
        run->call->line(run->call->arg, run->line);
    run->line_len = 0;
}

static void on_output(void *arg, const char *bytes, size_t len)
{
    struct tool_run *run = arg;
    append_output(run, bytes, len);
    for (size_t i = 0; i < len; i++)
        if (bytes[i] == '\n' || bytes[i] == '\r')
            end_line(run);
        else if (run->line_len < sizeof(run->line) - 1)
            run->line[run->line_len++] = bytes[i];
}

static bool requeue_if_refused(struct tools *tools, struct tool_call *call, enum err_code code)
{
    /* The guard refuses while it is still killing the program of a cancelled call or a previous
     * sidecar. */
    if (code != ERR_REFUSED || !mono_before(loop_now(tools->loop), call->deadline))
        return false;
    /* Do not retry if another server holds the data directory lock; it will not exit soon (G3). */
    if (!guard_client_status(tools->guard)->lock_held)
        return false;
    call->next = tools->first;
    tools->first = call;
    call->queued = true;
    return true;
}

static void on_run_done(void *arg, enum err_code code, int wait_status)
{
    struct tool_run *run = arg;
    end_line(run);
    struct tools *tools = run->tools;
    struct tool_call *call = run->call;
    struct err err = { .code = ERR_OK };
    bool again = false;

    if (tools != NULL) {
        tools->run = NULL;
        again = call != NULL && requeue_if_refused(tools, call, code);
        source_arm_in(tools->next, again ? RETRY_MS : 0);
    }
    if (code == ERR_LIMIT)
        err_set(&err, code,
                "not started: a command can have at most %d words, and %d kB with its environment; "
                "use fewer or shorter options, or a script",
                LIMIT_ARGV, LIMIT_FRAME >> 10);
    else if (code == ERR_TIMEOUT)
        err_set(&err, code, "did not finish in time");
    else if (code != ERR_OK)
        err_set(&err, code, "the guard could not run it to the end (%s)", err_code_name(code));
    if (call != NULL && !again)
        report_result(call, code, &err, wait_status, &run->output);
    text_done(&run->output);
    free(run);
}

static void start_call(struct tools *tools, struct tool_call *call)
{
    struct tool_run *run = mem_struct(struct tool_run);
    run->tools = tools;
    run->call = call;
    run->output = text_new(LIMIT_PROCESS_OUTPUT);
    tools->run = run;
    const struct guard_run request = {
        .argv = (const char *const *)call->argv,
        .env = (const char *const *)call->env,
        .cwd = "/",
        .deadline = call->deadline,
        .output = on_output,
        .done = on_run_done,
        .arg = run,
    };
    guard_run(tools->guard, &request);
}

static void start_next_call(void *arg)
{
    struct tools *tools = arg;
    struct tool_call *call = tools->first;
    if (tools->run != NULL || call == NULL)
        return;
    dequeue(tools, call);
    if (mono_before(loop_now(tools->loop), call->deadline)) {
        start_call(tools, call);
        return;
    }
    struct err err = { .code = ERR_OK };
    err_set(&err, ERR_TIMEOUT, "timed out waiting for another command to finish");
    source_arm_in(tools->next, 0);
    report_result(call, ERR_TIMEOUT, &err, 0, &(struct text){ .len = 0 });
}

/* Joins the last three lines of `output`, as far as they fit, into one line. */
static const char *output_tail(const char *output, char *buffer, size_t size)
{
    size_t end = strlen(output);
    while (end > 0 && (output[end - 1] == '\n' || output[end - 1] == '\r'))
        end--;
    size_t begin = end;
    size_t lines = 0;
    while (begin > 0 && end - begin < size - 1) {
        if (output[begin - 1] == '\n' && ++lines == 3)
            break;
        begin--;
    }
    size_t len = end - begin;
    for (size_t i = 0; i < len; i++)
        buffer[i] =
            output[begin + i] == '\n' || output[begin + i] == '\r' ? ' ' : output[begin + i];
    buffer[len] = '\0';
    return buffer;
}

enum err_code tool_check_result(const struct tool_result *result, const char *program,
                                struct err *err)
{
    char tail[384];
    output_tail(result->output, tail, sizeof(tail));
    if (result->code != ERR_OK)
        return err_set(err, result->code, "%s: %s%s%s", program, result->err->text,
                       tail[0] != '\0' ? ": " : "", tail);
    if (result->exit_code == 0)
        return ERR_OK;
    if (result->exit_code == 127)
        return err_set(err, ERR_INVALID, "%s: not found (postgresql.bin_dir)", program);
    return err_set(err, ERR_SYSTEM, "%s: %s (exit status %d)", program,
                   tail[0] != '\0' ? tail : "no output", result->exit_code);
}
