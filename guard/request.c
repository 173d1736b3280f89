/* Handlers for the sidecar's requests, one for each frame type. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "guard/env_merge.h"
#include "guard/guard.h"
#include "guard/os.h"

struct answer {
    enum proto_code code;
    bool deferred; /* the reply is deferred until the result of exec is known */
    char text[PROTO_TEXT_MAX];
};

typedef void request_fn(struct guard *guard, struct frame *request, struct answer *answer);

static void answer_set(struct answer *answer, enum proto_code code, const char *text)
{
    answer->code = code;
    (void)snprintf(answer->text, sizeof(answer->text), "%s", text);
}

static void answer_set_verdict(struct answer *answer, enum deadline_verdict verdict)
{
    if (verdict != DEADLINE_OK)
        answer_set(answer, PROTO_REFUSED, deadline_verdict_text(verdict));
}

static void update_and_feed_watchdog(struct guard *guard)
{
    bool was_armed = guard->watchdog.armed;
    watchdog_update(&guard->watchdog, &guard->deadline, child_can_run(&guard->child), os_now());
    if (was_armed)
        watchdog_feed(&guard->watchdog, &guard->deadline, os_now());
}

static void handle_watchdog_request(struct guard *guard, struct frame *request,
                                    struct answer *answer)
{
    struct proto_watchdog settings;
    if (!frame_read(request, &settings, sizeof(settings)) ||
        settings.mode > PROTO_WATCHDOG_REQUIRED || settings.device[PROTO_DEVICE_MAX - 1] != 0 ||
        (settings.mode != PROTO_WATCHDOG_OFF &&
         (settings.timeout_s < 1 || settings.slack_ms < 0))) {
        answer_set(answer, PROTO_INVALID, "invalid watchdog request");
        return;
    }
    watchdog_configure(&guard->watchdog, &settings);
    guard->watchdog.configured = true;
    update_and_feed_watchdog(guard);
    const char *error = watchdog_failure_reason(&guard->watchdog, os_now());
    if (error != NULL)
        answer_set(answer, PROTO_SYSTEM, error);
}

/* Arms the watchdog before the server starts (G4). Returns false and refuses the start if a
 * required watchdog cannot be armed. */
static bool arm_watchdog_for_start(struct guard *guard, struct answer *answer)
{
    struct watchdog *watchdog = &guard->watchdog;
    watchdog_update(watchdog, &guard->deadline, true, os_now());
    if (watchdog->armed || !guard->deadline.is_set ||
        watchdog->settings.mode != PROTO_WATCHDOG_REQUIRED)
        return true;
    deadline_on_child_gone(&guard->deadline);
    answer_set(answer, PROTO_REFUSED, "the required watchdog could not be armed");
    return false;
}

static void handle_deadline_request(struct guard *guard, struct frame *request,
                                    struct answer *answer)
{
    struct proto_deadline offer;
    if (!frame_read(request, &offer, sizeof(offer))) {
        answer_set(answer, PROTO_INVALID, "truncated deadline request");
        return;
    }
    if (guard->options->no_deadline) {
        answer_set(answer, PROTO_INVALID, "this guard was started with --no-deadline");
        return;
    }
    struct guard_cookie cookie = { offer.lease_id, offer.create_revision };
    answer_set_verdict(
        answer, deadline_extend(&guard->deadline, os_now(), (struct mono){ offer.at_ms }, cookie));
    if (answer->code == PROTO_OK)
        deadline_set_halt(&guard->deadline,
                          (struct guard_halt){ offer.halt_revision, { offer.halt_at_ms } });
    /* Turn the watchdog off if this sidecar has not configured it and so would never ping it. */
    if (!guard->watchdog.configured)
        guard->watchdog.settings.mode = PROTO_WATCHDOG_OFF;
    update_and_feed_watchdog(guard);
}

static void handle_suspend_request(struct guard *guard, struct frame *request,
                                   struct answer *answer)
{
    struct proto_suspend body;
    if (!frame_read(request, &body, sizeof(body))) {
        answer_set(answer, PROTO_INVALID, "truncated suspend request");
        return;
    }
    struct guard_cookie cookie = { body.lease_id, body.create_revision };
    bool was_suspended = guard->deadline.fencing_suspended;
    answer_set_verdict(answer, deadline_suspend(&guard->deadline, os_now(), cookie));
    if (answer->code == PROTO_OK && guard->deadline.fencing_suspended && !was_suspended)
        os_log("the cluster is paused; suspending the fencing deadline");
}

/* Arguments, environment and working directory. The strings point into the frame. */
struct request_program {
    char *argv[PROTO_ARGV_MAX + 1];
    char *env[PROTO_ENV_MAX + 1];
    char *cwd;
    struct env_merge merged;
};

static bool parse_program(struct frame *request, uint32_t argc, uint32_t envc,
                          struct request_program *ret_program, struct answer *answer)
{
    struct request_program *program = ret_program;
    bool parsed = argc > 0 && frame_read_strings(request, argc, PROTO_ARGV_MAX, program->argv) &&
                  frame_read_strings(request, envc, PROTO_ENV_MAX, program->env) &&
                  frame_read_string(request, &program->cwd);
    if (!parsed || program->argv[0][0] != '/')
        answer_set(answer, PROTO_INVALID,
                   parsed ? "the program is not an absolute path"
                          : "too many arguments or truncated request");
    else if (!env_merge(program->env, environ, &program->merged))
        os_log("the environment is too large; %s inherits only part of it", program->argv[0]);
    return answer->code == PROTO_OK;
}

static enum proto_code acquire_locks(struct guard *guard, struct answer *answer)
{
    const struct guard_options *options = guard->options;
    enum proto_code code =
        child_lock_directory(&guard->child, options->lock_dir, answer->text, sizeof(answer->text));
    /* Lock the lock file last, so that PROTO_LOCK_HELD in the status implies both locks. */
    return code == PROTO_OK ? child_acquire_lock_file(&guard->child, options->lock_path,
                                                      answer->text, sizeof(answer->text))
                            : code;
}

/* Acquires the data directory's locks (G3); returns false if that fails or a tool is running. */
static bool prepare_to_spawn(struct guard *guard, struct answer *answer)
{
    answer->code = acquire_locks(guard, answer);
    if (answer->code == PROTO_OK && guard->tool.active)
        answer_set(answer, PROTO_REFUSED, "another command is running");
    return answer->code == PROTO_OK;
}

static void handle_start_request(struct guard *guard, struct frame *request, struct answer *answer)
{
    struct proto_start start;
    struct request_program command;
    if (!frame_read(request, &start, sizeof(start))) {
        answer_set(answer, PROTO_INVALID, "truncated start request");
        return;
    }
    if (!parse_program(request, start.argc, start.envc, &command, answer))
        return;
    if (guard->stop.requested) {
        answer_set(answer, PROTO_REFUSED, "a stop was requested");
        return;
    }
    struct guard_cookie cookie = { start.lease_id, start.create_revision };
    if (guard->child.state != PROTO_CHILD_NONE) {
        answer_set_verdict(answer, DEADLINE_CHILD_RUNS);
        return;
    }
    if (!prepare_to_spawn(guard, answer))
        return;
    answer_set_verdict(
        answer, deadline_admit_start(&guard->deadline, os_now(), start.primary != 0, cookie));
    if (answer->code != PROTO_OK || !arm_watchdog_for_start(guard, answer))
        return;
    const struct child_program program = { command.argv, command.merged.item, command.cwd };
    guard->fast_stop_sent = false;
    guard->etcd_kill_at = MONO_NEVER;
    guard->stop.handed_over = false;
    guard->child.start_id = request->header.id;
    int log_fd = log_relay_open(&guard->relay, guard->child.children + 1, command.argv);
    answer->code = child_start(&guard->child, &program, log_fd, answer->text, sizeof(answer->text));
    if (log_fd >= 0)
        close(log_fd);
    answer->deferred = answer->code == PROTO_OK;
    if (!answer->deferred)
        deadline_on_child_gone(&guard->deadline);
    else
        os_log("started %s%s, process %d", command.argv[0],
               start.primary != 0 ? " with a fencing deadline" : "", guard->child.pid);
}

static void handle_signal_request(struct guard *guard, struct frame *request, struct answer *answer)
{
    struct proto_signal body;
    if (!frame_read(request, &body, sizeof(body)) || body.signum < 1 || body.signum >= NSIG)
        answer_set(answer, PROTO_INVALID, "invalid signal");
    else if (guard->child.state != PROTO_CHILD_RUNNING)
        answer_set(answer, PROTO_REFUSED, "no child process is running");
    else if (!guard_signal_child(guard, body.signum))
        answer_set(answer, PROTO_SYSTEM, "the signal could not be sent");
}

static void handle_kill_request(struct guard *guard, struct frame *request, struct answer *)
{
    (void)request;
    if (guard->child.state != PROTO_CHILD_RUNNING)
        return;
    child_kill(&guard->child, os_now());
    os_log("killing all child processes at the sidecar's request");
}

static void handle_handover_done(struct guard *guard, struct frame *, struct answer *)
{
    guard->stop.handed_over = true;
}

static void handle_stop_request(struct guard *guard, struct frame *, struct answer *)
{
    guard_begin_stop(guard, "the sidecar");
}

static void handle_run_request(struct guard *guard, struct frame *request, struct answer *answer)
{
    struct proto_run run;
    struct request_program command;
    if (!frame_read(request, &run, sizeof(run))) {
        answer_set(answer, PROTO_INVALID, "truncated run request");
        return;
    }
    if (!parse_program(request, run.argc, run.envc, &command, answer))
        return;
    struct mono deadline = { run.deadline_ms };
    if (guard->child.state == PROTO_CHILD_DYING) {
        answer_set(answer, PROTO_REFUSED, "the child processes are being killed");
        return;
    }
    if (!mono_before(os_now(), deadline)) {
        answer_set(answer, PROTO_REFUSED, "the command's deadline has passed");
        return;
    }
    if (!prepare_to_spawn(guard, answer))
        return;
    const struct child_program program = { command.argv, command.merged.item, command.cwd };
    answer->code = tool_start(&guard->tool, &program, deadline, request->header.id, answer->text,
                              sizeof(answer->text));
    answer->deferred = answer->code == PROTO_OK;
}

/* Acquires the data directory's locks, because the sidecar is about to change PGDATA (G3). */
static void handle_lock_request(struct guard *guard, struct frame *, struct answer *answer)
{
    answer->code = acquire_locks(guard, answer);
}

static void handle_cancel_run(struct guard *guard, struct frame *, struct answer *)
{
    tool_kill(&guard->tool, PROTO_END_CANCELLED, os_now());
}

void guard_handle_request(struct guard *guard, struct frame *request)
{
    static request_fn *const handlers[PROTO_TYPE_MAX] = {
        [PROTO_DEADLINE] = handle_deadline_request, [PROTO_SUSPEND] = handle_suspend_request,
        [PROTO_START] = handle_start_request,       [PROTO_SIGNAL] = handle_signal_request,
        [PROTO_KILL] = handle_kill_request,         [PROTO_HANDED_OVER] = handle_handover_done,
        [PROTO_STOP] = handle_stop_request,         [PROTO_RUN] = handle_run_request,
        [PROTO_RUN_CANCEL] = handle_cancel_run,     [PROTO_LOCK] = handle_lock_request,
        [PROTO_WATCHDOG] = handle_watchdog_request,
    };
    struct answer answer = { .code = PROTO_OK };
    unsigned type = request->header.type;
    request_fn *handler = type < PROTO_TYPE_MAX ? handlers[type] : NULL;
    if (handler != NULL)
        handler(guard, request, &answer);
    else
        answer_set(&answer, PROTO_INVALID, "unknown request type");
    if (answer.code != PROTO_OK && answer.text[0] != 0 && type != PROTO_WATCHDOG)
        os_log("refused request %u: %s", type, answer.text);
    if (!answer.deferred)
        server_reply(&guard->server, request->header.id, answer.code, answer.text);
}
