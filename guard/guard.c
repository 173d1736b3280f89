#include "guard/guard.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "guard/os.h"
#include "guard/proc.h"
#include "guard/spawn.h"

enum { REQUESTS_PER_ITERATION = 16 };

enum { LOG_FLUSH_MS = 100 };

enum wake {
    WAKE_SIGNAL,
    WAKE_TIMER,
    WAKE_LISTENER,
    WAKE_HANDSHAKE,
    WAKE_SIDECAR,
    WAKE_CHILD,
    WAKE_TOOL,
    WAKE_OUTPUT,
    WAKE_LOG,
    WAKE_MAX
};

static struct proto_status guard_status_now(const struct guard *guard)
{
    const struct deadline *deadline = &guard->deadline;
    const struct child *child = &guard->child;
    unsigned flags = (deadline->is_set ? PROTO_HAS_DEADLINE : 0U) |
                     (deadline->fencing_suspended ? PROTO_FENCING_SUSPENDED : 0U) |
                     (child->killed_by_deadline ? PROTO_KILLED_BY_DEADLINE : 0U) |
                     (child->exiting ? PROTO_EXITING : 0U) |
                     (guard->stop.requested ? PROTO_STOP_REQUESTED : 0U) |
                     (child->lock_fd >= 0 ? PROTO_LOCK_HELD : 0U) |
                     (guard->watchdog.armed ? PROTO_WATCHDOG_ARMED : 0U) |
                     (guard->options->has_commands ? PROTO_HAS_COMMANDS : 0U) |
                     (guard->relay.state.blocked ? PROTO_LOG_BLOCKED : 0U) |
                     (guard->can_halt ? PROTO_CAN_HALT : 0U) | (child->halted ? PROTO_HALTED : 0U) |
                     (guard->options->no_deadline ? PROTO_NO_DEADLINE : 0U);
    return (struct proto_status){ .deadline_ms = deadline->is_set ? deadline->at.ms : 0,
                                  .lease_id = deadline->cookie.lease_id,
                                  .create_revision = deadline->cookie.create_revision,
                                  .stop_by_ms = guard->stop.requested ? guard->stop.fast_at.ms : 0,
                                  .children = child->children,
                                  .child = (int32_t)child->state,
                                  .pid = child->state == PROTO_CHILD_RUNNING ? child->pid : 0,
                                  .exit_status = child->exit_status,
                                  .flags = flags,
                                  .log_lines_dropped = guard->relay.state.dropped,
                                  .halt_revision = deadline->halt.revision };
}

static struct stop_facts guard_stop_facts(const struct guard *guard, struct mono now)
{
    return (struct stop_facts){ .now = now,
                                .connected = guard->server.sidecar_fd >= 0,
                                .disconnected_at = guard->server.disconnected_at,
                                .child = guard->child.state != PROTO_CHILD_NONE,
                                .etcd = guard->options->no_deadline };
}

/* Delays the SIGKILLs so that the logging collector can write the postmaster's last message. This
 * is never done for a possible primary, because a takeover waits for its processes to exit (G1). */
static void guard_allow_log_flush(struct guard *guard, int status, struct mono now)
{
    const struct deadline *deadline = &guard->deadline;
    bool standby = guard->relay.running && !deadline->is_set && !deadline->fencing_suspended &&
                   !deadline->passed;
    if (standby && WIFEXITED(status) && WEXITSTATUS(status) == 1)
        guard->child.sweep_at = mono_add(now, LOG_FLUSH_MS);
}

/* Reaps all exited children, including orphans that the guard inherited as subreaper. */
static void guard_reap(struct guard *guard, struct mono now)
{
    for (;;) {
        siginfo_t info = { 0 };
        if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0) {
            if (errno != ECHILD)
                return;
            guard->tool.tree_gone = true;
            if (child_on_all_reaped(&guard->child)) {
                deadline_on_child_gone(&guard->deadline);
                os_log("all child processes have exited");
            }
            return;
        }
        if (info.si_pid == 0)
            return;
        tool_before_reaping(&guard->tool, (int)info.si_pid);
        int status = 0;
        if (waitpid(info.si_pid, &status, WNOHANG) != info.si_pid)
            continue;
        tool_on_reaped(&guard->tool, (int)info.si_pid, status, now);
        if (!child_on_reaped(&guard->child, (int)info.si_pid, status, now))
            continue;
        guard_allow_log_flush(guard, status, now);
        tool_kill(&guard->tool, PROTO_END_CANCELLED, now);
        os_log("child %d %s %d; killing any remaining descendants", (int)info.si_pid,
               WIFSIGNALED(status) ? "was terminated by signal" : "exited with status",
               WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
    }
}

/* Kills the descendants of a tool that has exited. While the child is running they cannot be told
 * apart from its descendants, so only the tool's process group has been killed. */
static void guard_kill_tool_descendants(struct guard *guard, struct mono now)
{
    struct tool *tool = &guard->tool;
    if (!tool->active || tool->pid != 0 || tool->tree_gone)
        return;
    if (guard->child.state == PROTO_CHILD_RUNNING) {
        tool->tree_gone = true;
    } else if (guard->child.state == PROTO_CHILD_NONE) {
        (void)proc_kill_descendants();
        guard_reap(guard, now);
    }
}

static void guard_enforce_stop(struct guard *guard, struct mono now)
{
    const struct stop_facts facts = guard_stop_facts(guard, now);
    switch (stop_step(&guard->stop, &facts)) {
    case STOP_WAIT:
        return;
    case STOP_FAST:
        if (guard->fast_stop_sent || guard->child.pid == 0)
            return;
        guard->fast_stop_sent = true;
        (void)guard_signal_child(guard, SIGINT);
        os_log("no longer waiting for a handover; requesting fast shutdown of child %d",
               guard->child.pid);
        return;
    case STOP_KILL:
        if (guard->child.state != PROTO_CHILD_RUNNING)
            return;
        child_kill(&guard->child, now);
        os_log("shutdown grace period expired; killing all child processes");
        return;
    case STOP_EXIT:
        tool_kill(&guard->tool, PROTO_END_CANCELLED, now);
        guard->done = true;
        return;
    }
}

static void guard_enforce_halt(struct guard *guard, struct mono now)
{
    struct child *child = &guard->child;
    bool was_halted = child->halted;
    child_set_halted(child, deadline_halts(&guard->deadline, now), now);
    if (child->halted && !was_halted)
        os_log("the short lease has ended without a renewal; halting all child processes");
    if (!child->halted && was_halted && child->state == PROTO_CHILD_RUNNING)
        os_log("this member is still the leader; continuing all child processes");
}

/* Enforces both deadlines (L3, N2), reaps and kills processes (G1), and advances a stop (G2).
 * Call before handling each message. */
static void guard_enforce_deadlines(struct guard *guard)
{
    struct mono now = os_now();
    if (deadline_check_expiry(&guard->deadline, now) && guard->child.state == PROTO_CHILD_RUNNING) {
        child_kill(&guard->child, now);
        guard->child.killed_by_deadline = true;
        os_log("fencing deadline of lease %llx has passed; killing all child processes",
               (unsigned long long)guard->deadline.cookie.lease_id);
    }
    guard_reap(guard, now);
    guard_enforce_halt(guard, now);
    if (guard->child.state == PROTO_CHILD_RUNNING && !mono_before(now, guard->etcd_kill_at)) {
        child_kill(&guard->child, now);
        os_log("etcd did not exit within %d ms; killing all child processes", ETCD_STOP_TIMEOUT_MS);
    }
    child_continue_killing(&guard->child, now);
    tool_run_timers(&guard->tool, now);
    guard_kill_tool_descendants(guard, now);
    guard_enforce_stop(guard, now);
    watchdog_update(&guard->watchdog, &guard->deadline, child_can_run(&guard->child), os_now());
}

static struct mono guard_next_wakeup(const struct guard *guard)
{
    struct mono now = os_now();
    const struct stop_facts facts = guard_stop_facts(guard, now);
    struct mono next = deadline_next_wakeup(&guard->deadline);
    next = mono_min(next, stop_next_wakeup(&guard->stop, &facts));
    next = mono_min(next, tool_next_wakeup(&guard->tool));
    next = mono_min(next, watchdog_next_wakeup(&guard->watchdog));
    if (guard->child.state == PROTO_CHILD_DYING || guard->child.halted)
        next = mono_min(next, guard->child.sweep_at);
    else
        next = mono_min(next, deadline_halt_at(&guard->deadline));
    if (guard->child.state == PROTO_CHILD_RUNNING)
        next = mono_min(next, guard->etcd_kill_at);
    if (guard->tool.active && guard->tool.pid == 0 && !guard->tool.tree_gone)
        next = mono_min(next, mono_add(now, 5));
    if (guard->server.handshake_fd >= 0)
        next = mono_min(next, guard->server.handshake_deadline);
    return next;
}

static void guard_set_timer(const struct guard *guard)
{
    struct mono next = guard_next_wakeup(guard);
    struct itimerspec at = { 0 };
    if (!mono_is_never(next)) {
        /* A zero value would disarm the timer. */
        int64_t ms = next.ms > 0 ? next.ms : 1;
        at.it_value.tv_sec = (time_t)(ms / 1000);
        at.it_value.tv_nsec = (long)(ms % 1000) * 1000000;
    }
    (void)timerfd_settime(guard->timer_fd, TFD_TIMER_ABSTIME, &at, NULL);
}

static void guard_wait_for_events(struct guard *guard, struct pollfd wakes[WAKE_MAX])
{
    const struct server *server = &guard->server;
    const struct tool *tool = &guard->tool;
    bool answer = server->sidecar_fd < 0 || server->reply_len == 0;
    bool chunk = server->sidecar_fd < 0 || server->chunk_len == 0;
    short sidecar = (short)((server_may_receive(server) ? POLLIN : 0) |
                            (server_wants_write(server) ? POLLOUT : 0));
    wakes[WAKE_SIGNAL] = (struct pollfd){ .fd = guard->signal_fd, .events = POLLIN };
    wakes[WAKE_TIMER] = (struct pollfd){ .fd = guard->timer_fd, .events = POLLIN };
    wakes[WAKE_LISTENER] = (struct pollfd){ .fd = server->listen_fd, .events = POLLIN };
    wakes[WAKE_HANDSHAKE] = (struct pollfd){ .fd = server->handshake_fd, .events = POLLIN };
    wakes[WAKE_SIDECAR] = (struct pollfd){ .fd = server->sidecar_fd, .events = sidecar };
    wakes[WAKE_CHILD] =
        (struct pollfd){ .fd = answer ? guard->child.exec_result_fd : -1, .events = POLLIN };
    wakes[WAKE_TOOL] =
        (struct pollfd){ .fd = answer ? tool->exec_result_fd : -1, .events = POLLIN };
    wakes[WAKE_OUTPUT] = (struct pollfd){ .fd = chunk ? tool->output_fd : -1, .events = POLLIN };
    wakes[WAKE_LOG] = (struct pollfd){ .fd = log_relay_fd(&guard->relay), .events = POLLIN };
    guard_set_timer(guard);
    if (poll(wakes, WAKE_MAX, -1) < 0)
        memset(wakes, 0, sizeof(*wakes) * WAKE_MAX);
}

static void guard_handle_signals(struct guard *guard)
{
    struct signalfd_siginfo info;
    while (read(guard->signal_fd, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
        char why[64];
        if (info.ssi_signo == SIGCHLD || info.ssi_signo == SIGHUP)
            continue;
        (void)snprintf(why, sizeof(why), "signal %u from process %u", info.ssi_signo, info.ssi_pid);
        guard_begin_stop(guard, why);
    }
}

/* Replies to a start or run request once exec's result is known and the reply buffer is free. */
static void guard_reply_to_start(struct guard *guard, int *verdict_fd, uint32_t id,
                                 const char *what)
{
    int why = 0;
    char text[PROTO_TEXT_MAX] = "";
    if (*verdict_fd < 0 || (guard->server.sidecar_fd >= 0 && guard->server.reply_len > 0))
        return;
    enum spawn_exec_result verdict = spawn_exec_result(*verdict_fd, &why);
    if (verdict == SPAWN_PENDING)
        return;
    close(*verdict_fd);
    *verdict_fd = -1;
    if (verdict == SPAWN_FAILED) {
        (void)snprintf(text, sizeof(text), "cannot execute the %s: %s", what, strerror(why));
        os_log("%s", text);
    }
    if (guard->server.sidecar_fd >= 0 && id != 0)
        server_reply(&guard->server, id, verdict == SPAWN_RUNS ? PROTO_OK : PROTO_SYSTEM, text);
}

static bool tool_caller_is_connected(const struct guard *guard)
{
    return guard->server.sidecar_fd >= 0 && guard->tool.id != 0;
}

static void guard_relay_tool_output(struct guard *guard)
{
    struct server *server = &guard->server;
    bool has_caller = tool_caller_is_connected(guard);
    if (!guard->tool.active || (has_caller && server->chunk_len > 0))
        return;
    size_t len = tool_read(&guard->tool, server_output_buffer(server), PROTO_CHUNK_MAX);
    if (has_caller && len > 0)
        server_queue_output(server, guard->tool.id, len);
}

/* Reports the tool's exit, after all its output has been sent. */
static void guard_report_tool_exit(struct guard *guard)
{
    struct server *server = &guard->server;
    struct tool *tool = &guard->tool;
    bool has_caller = tool_caller_is_connected(guard);
    if (!tool_finished(tool) || (has_caller && (server->chunk_len > 0 || server->exit_queued)))
        return;
    const struct proto_exit end = { .wait_status = tool->wait_status, .end = (int32_t)tool->end };
    if (has_caller)
        server_queue_tool_exit(server, tool->id, &end);
    tool_done(tool);
}

/* Called when a sidecar disconnects or is replaced. Requests from the old connection get no reply,
 * and its tool is killed. */
static void guard_sidecar_changed(struct guard *guard)
{
    deadline_on_sidecar_change(&guard->deadline);
    guard->watchdog.configured = false;
    guard->child.start_id = 0;
    guard->tool.id = 0;
    tool_kill(&guard->tool, PROTO_END_CANCELLED, os_now());
}

/* True if the child has failed and logged a cause. After a clean exit or a kill, the last FATAL
 * message in the log is not the cause. */
static bool guard_has_failure_message(const struct guard *guard)
{
    const struct child *child = &guard->child;
    int status = child->exit_status;
    bool failed = WIFEXITED(status) ? WEXITSTATUS(status) != 0 : WTERMSIG(status) == SIGABRT;
    return failed && child->state == PROTO_CHILD_NONE &&
           guard->relay.last.child == child->children && guard->relay.last.text[0] != 0;
}

static void guard_send_updates(struct guard *guard)
{
    bool was_connected = guard->server.sidecar_fd >= 0;
    const struct proto_status status = guard_status_now(guard);
    server_flush(&guard->server, &status, os_now());
    if (guard_has_failure_message(guard))
        server_send_failure(&guard->server, &guard->relay.last, os_now());
    if (was_connected && guard->server.sidecar_fd < 0)
        guard_sidecar_changed(guard);
}

static void guard_handle_requests(struct guard *guard)
{
    struct server *server = &guard->server;
    for (int count = 0; count < REQUESTS_PER_ITERATION && server->sidecar_fd >= 0; count++) {
        struct frame request;
        if (!server_receive(server, os_now(), &request)) {
            if (server->sidecar_fd < 0)
                guard_sidecar_changed(guard);
            return;
        }
        /* Check the fencing deadline first: the message may have been queued for long (L3). */
        guard_enforce_deadlines(guard);
        guard_handle_request(guard, &request);
        guard_send_updates(guard);
    }
}

static void guard_run_iteration(struct guard *guard)
{
    struct pollfd wakes[WAKE_MAX];
    struct server *server = &guard->server;
    guard_wait_for_events(guard, wakes);
    guard_enforce_deadlines(guard);
    if (wakes[WAKE_SIGNAL].revents != 0)
        guard_handle_signals(guard);
    if (wakes[WAKE_LOG].revents != 0)
        log_relay_collect_results(&guard->relay);
    if (wakes[WAKE_LISTENER].revents != 0)
        server_accept(server, os_now());
    const struct proto_status status = guard_status_now(guard);
    if (server_handshake(server, &status, os_now()))
        guard_sidecar_changed(guard);
    guard_reply_to_start(guard, &guard->child.exec_result_fd, guard->child.start_id, "child");
    guard_reply_to_start(guard, &guard->tool.exec_result_fd, guard->tool.id, "tool");
    guard_handle_requests(guard);
    guard_relay_tool_output(guard);
    guard_enforce_deadlines(guard);
    guard_send_updates(guard);
    guard_report_tool_exit(guard);
    guard_send_updates(guard);
}

static bool guard_open_event_fds(struct guard *guard)
{
    guard->signal_fd = os_signal_fd();
    guard->timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    return guard->signal_fd >= 0 && guard->timer_fd >= 0;
}

int guard_main(struct guard *guard, const struct guard_options *options)
{
    guard->options = options;
    guard->etcd_kill_at = MONO_NEVER;
    guard->can_halt = proc_in_own_pid_namespace();
    child_init(&guard->child);
    tool_init(&guard->tool);
    os_protect_from_starvation(options->no_deadline);
    if (prctl(PR_SET_CHILD_SUBREAPER, 1UL) != 0 || !guard_open_event_fds(guard)) {
        os_log("could not set up process supervision: %s; exiting", strerror(errno));
        return 1;
    }
    if (!server_open(&guard->server, options->socket_path, os_now())) {
        os_log("could not listen on %s: %s; exiting", options->socket_path, strerror(errno));
        return 1;
    }
    log_relay_start(&guard->relay);
    os_log("listening on %s; waiting for the sidecar", options->socket_path);
    while (!guard->done)
        guard_run_iteration(guard);
    server_close(&guard->server);
    log_relay_drain(&guard->relay);
    os_log("shutdown complete");
    return 0;
}
