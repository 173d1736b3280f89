#include "backup/pgbackrest.h"

#include <errno.h>
#include <stdio.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "pgbackrest/command.h"
#include "pgbackrest/messages.h"

enum { TICK_MS = 500 };

struct running {
    const struct pgbackrest_call *call;
    struct source *tick;
    bool ended;
    struct err err;
};

static void on_line(void *arg, const char *line)
{
    const struct running *running = arg;
    if (running->call->line != NULL)
        running->call->line(running->call->arg, line);
}

static void on_done(void *arg, const struct process_result *result)
{
    struct running *running = arg;
    const char *command = running->call->args[0];
    if (result->timed_out)
        err_set(&running->err, ERR_TIMEOUT, "pgbackrest %s did not finish in time", command);
    else if (result->term_signal != 0)
        err_set(&running->err, ERR_SYSTEM, "pgbackrest %s was killed by signal %d", command,
                result->term_signal);
    else if (result->exit_code == 1 && result->output[0] == '\0')
        err_set(&running->err, ERR_NOT_FOUND, "pgbackrest %s found nothing", command);
    else if (result->exit_code != 0)
        pgbackrest_parse_error(result->output, &running->err);
    running->ended = true;
    if (running->call->ended != NULL)
        *running->call->ended = true;
    loop_stop(running->call->loop);
}

static void on_tick(void *arg)
{
    struct running *running = arg;
    source_arm_in(running->tick, TICK_MS);
    loop_stop(running->call->loop);
}

static enum err_code run_and_wait(const struct pgbackrest_call *call, const char *const *argv,
                                  struct err *err)
{
    struct running running = { .call = call };
    struct process *process;
    const struct process_spec spec = {
        .argv = argv,
        .cwd = "/",
        .deadline = call->timeout_ms > 0 ? mono_add(clock_mono(), call->timeout_ms) : MONO_NEVER,
        .line = on_line,
        .done = on_done,
        .arg = &running,
    };
    enum err_code code = process_start(call->loop, &spec, &process, err);
    if (code != ERR_OK)
        return code;
    running.tick = loop_timer(call->loop, on_tick, &running);
    source_arm_in(running.tick, TICK_MS);
    while (!running.ended && call->proceed(call->arg) && !running.ended)
        loop_run(call->loop);
    source_free(running.tick);
    process_free(process);
    if (!running.ended)
        return err_set(err, ERR_CANCELLED, "pgbackrest %s was stopped", call->args[0]);
    if (running.err.code != ERR_OK)
        *err = running.err;
    return running.err.code;
}

enum err_code pgbackrest_run(const struct pgbackrest_call *call, struct err *err)
{
    const struct config_backup *config = call->config;
    const struct repository repository = { config->bin, config->config_path, config->stanza };
    auto_command struct command_line command = { .n = 0 };
    char file[] = "/tmp/pgvigil-backup-XXXXXX";
    /* Only the tail of a child's output is captured, so a result is redirected to a file. */
    auto_close int fd = call->result != NULL ? mkstemp(file) : -1;
    if (call->result != NULL) {
        if (fd < 0)
            return err_errno(err, errno, "could not create a file in /tmp");
        command_add(&command, "/bin/sh");
        command_add(&command, "-c");
        command_add(&command, "exec \"$@\" >\"$0\"");
        command_add(&command, "%s", file);
    }
    pgbackrest_begin_command(&repository, call->args[0], &command);
    for (size_t i = 1; call->args[i] != NULL; i++)
        command_add(&command, "%s", call->args[i]);
    pgbackrest_add_logging(call->result != NULL, &command);
    enum err_code code = run_and_wait(call, (const char *const *)command.args, err);
    if (call->result == NULL)
        return code;
    if (code == ERR_OK)
        code = file_read(file, call->result, err);
    (void)unlink(file);
    return code;
}
