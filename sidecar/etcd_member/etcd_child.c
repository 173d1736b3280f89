#include "sidecar/etcd_member/etcd_child.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/etcd_member/etcd_program.h"
#include "sidecar/guard_client/guard_client.h"
#include "sidecar/guard_client/guard_client_identity.h"
#include "sidecar/guard_client/guard_client_spawn.h"

enum {
    GUARD_WAIT_MS = 2000, /* a running guard responds within this time */
    GUARD_SLACK_MS = 500,
    GUARD_CHECK_MS = 300, /* interval between checks while our own guard is missing */
    KILL_TREE_MS = 5000,  /* time allowed for killing a lost guard's processes */
    PROBE_MS = 3000,
    PROBE_AGAIN_MS = 1000,
    PROBE_SOON_MS = 50, /* retry delay if the guard has not reaped the last probe yet */
    PAUSE_MS = 200,     /* restart delay after etcd exits; doubles up to the next value */
    PAUSE_MAX_MS = 10000,
    STEADY_MS = 10000, /* etcd must respond for this long before its failures are cleared */
};

/* From 3.6 on etcd has an option for more than one learner at a time. */
static const char learners_option[] = "--max-learners";

/* A thread pool job that starts a guard of our own. */
struct spawn_job {
    struct etcd_child *owner;
    char program[LIMIT_PATH];
    char dir[LIMIT_PATH];
    char socket[LIMIT_PATH];
    char lock[LIMIT_PATH];
    bool if_missing; /* do nothing if the previous sidecar's guard is listening */
    bool spawned;
    bool failed;
    struct err err;
};

struct etcd_child {
    struct etcd_child_spec spec;
    struct guard_client *guard;
    struct source *guard_timer; /* timer that checks whether our own guard is running */
    bool own;
    bool was_connected;
    struct mono disconnected_since;
    struct source *work;
    struct etcd_program program;
    bool probing;
    struct text output;
    struct source *probe_again;

    bool starting;
    bool stopping; /* we told etcd to stop */
    bool stop_sent;
    bool was_alive;
    uint64_t changes;
    int failures;
    int data_failures;       /* failures with the current data */
    int clean_exits;         /* consecutive exits with status 0, as a removed member does */
    struct mono guard_since; /* start time of the guard that runs etcd */
    struct mono start_at;
    struct mono answering_since; /* MONO_NEVER: etcd does not respond */
    char last_error[LIMIT_REASON];
};

static void probe_version(void *arg);

static void notify_change(struct etcd_child *child)
{
    child->spec.changed(child->spec.arg);
}

/* --- a guard of our own --- */

static void spawn_guard(void *arg)
{
    struct spawn_job *job = arg;
    if (job->if_missing && guard_is_listening(job->socket))
        return;
    (void)dir_make_all(job->dir, 0700, NULL);
    struct mono give_up = mono_add(clock_mono(), KILL_TREE_MS);
    /* The error text may describe processes that have exited since, so check only the code. */
    job->failed = guard_client_kill_tree(job->lock, give_up, &job->err) != ERR_OK;
    if (job->failed)
        return;
    const struct guard_spawn spawn = { .program = job->program,
                                       .socket_path = job->socket,
                                       .lock_path = job->lock,
                                       .no_deadline = true };
    job->failed = guard_client_spawn(&spawn, &job->err) != ERR_OK;
    job->spawned = !job->failed;
}

static void on_guard_spawned(void *arg)
{
    struct spawn_job *job = arg;
    struct etcd_child *child = job->owner;
    child->work = source_free(child->work);
    child->disconnected_since = loop_now(child->spec.loop);
    if (job->spawned)
        log_info("etcd-member: no guard was listening at %s; started one", job->socket);
    if (job->failed) {
        log_warn("etcd-member: could not start etcd's guard: %s; retrying", job->err.text);
        (void)text_copy(child->last_error, sizeof(child->last_error), job->err.text);
    }
    free(job);
    source_arm_in(child->guard_timer, GUARD_CHECK_MS);
}

static void start_guard_spawn_job(struct etcd_child *child, bool if_missing)
{
    const struct config *config = child->spec.config;
    if (child->work != NULL)
        return;
    struct spawn_job *job = mem_struct(struct spawn_job);
    job->owner = child;
    job->if_missing = if_missing;
    bool fits = text_copy(job->program, sizeof(job->program), child->spec.guard_path) &&
                text_copy(job->dir, sizeof(job->dir), config->state_dir);
    (void)snprintf(job->socket, sizeof(job->socket), "%.900s/etcd-guard.sock", config->state_dir);
    (void)snprintf(job->lock, sizeof(job->lock), "%.900s/etcd.lock", config->state_dir);
    if (!fits)
        log_error(
            "etcd-member: the guard's path or pgvigil.state_dir is too long; use a shorter path");
    child->work = loop_work(child->spec.loop, spawn_guard, on_guard_spawned, free, job);
}

/* Starts another guard if the one that this sidecar started is lost, and etcd with it. */
static void check_own_guard(void *arg)
{
    struct etcd_child *child = arg;
    const struct guard_status *status = guard_client_status(child->guard);
    struct mono now = loop_now(child->spec.loop);
    if (status->connected || status->fenced)
        child->disconnected_since = now;
    bool lost = status->dead || mono_diff(now, child->disconnected_since) > GUARD_WAIT_MS;
    if (!status->connected && !status->fenced && lost && !child->stop_sent)
        start_guard_spawn_job(child, false);
    else
        source_arm_with_slack(child->guard_timer,
                              status->connected ? GUARD_WAIT_MS : GUARD_CHECK_MS,
                              status->connected ? GUARD_SLACK_MS : 0);
}

/* --- finding the etcd program and its version --- */

static void on_version_output(void *arg, const char *bytes, size_t len)
{
    struct etcd_child *child = arg;
    text_add_bytes(&child->output, bytes, len);
}

static void on_version_probe_done(void *arg, enum err_code code, int wait_status)
{
    struct etcd_child *child = arg;
    child->probing = false;
    bool missing = code == ERR_SYSTEM || code == ERR_INVALID;
    if (missing || (code == ERR_OK && WIFEXITED(wait_status) && WEXITSTATUS(wait_status) == 0)) {
        etcd_program_note(&child->program, missing ? NULL : text_str(&child->output));
        probe_version(child);
    } else {
        log_debug("etcd-member: checking the etcd version: %s", err_code_name(code));
        source_arm_in(child->probe_again, code == ERR_REFUSED ? PROBE_SOON_MS : PROBE_AGAIN_MS);
    }
    if (child->program.chosen) {
        child->last_error[0] = '\0';
        log_info("etcd-member: %s is version %s; learner limit is %d", child->program.path,
                 child->program.version, (int)etcd_child_max_learners(child));
    }
    notify_change(child);
}

static void probe_version(void *arg)
{
    struct etcd_child *child = arg;
    if (child->program.chosen || child->probing || !guard_client_status(child->guard)->connected)
        return;
    const char *const argv[] = { etcd_program_candidate(&child->program), "--version", NULL };
    if (argv[0] == NULL) {
        const char *bin = child->spec.config->managed.bin;
        (void)snprintf(child->last_error, sizeof(child->last_error),
                       "%s was not found by etcd's guard; install etcd or set pgvigil.etcd.bin",
                       bin != NULL ? bin : "etcd");
        source_arm_in(child->probe_again, PROBE_AGAIN_MS);
        return;
    }
    const char *env[ETCD_ENV_MAX + 1];
    (void)etcd_env(environ, env);
    child->probing = true;
    text_clear(&child->output);
    guard_run(child->guard, &(struct guard_run){
                                .argv = argv,
                                .env = env,
                                .cwd = "/",
                                .deadline = mono_add(clock_mono(), PROBE_MS),
                                .output = on_version_output,
                                .done = on_version_probe_done,
                                .arg = child,
                            });
}

size_t etcd_child_max_learners(const struct etcd_child *child)
{
    return member_series_parse(child->program.version) >= member_series_parse("3.6") ? 2 : 1;
}

/* --- the guard's status --- */

static void handle_etcd_exit(struct etcd_child *child, const struct guard_status *status)
{
    struct mono now = loop_now(child->spec.loop);
    child->answering_since = MONO_NEVER;
    if (child->stopping || status->stop_requested) {
        child->stopping = false;
        log_info("etcd-member: etcd stopped as requested");
        return;
    }
    int64_t pause_ms = PAUSE_MS;
    for (int failure = 0; failure < child->failures && pause_ms < PAUSE_MAX_MS; failure++)
        pause_ms *= 2;
    child->start_at = mono_add(now, pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS);
    child->failures++;
    child->data_failures++;
    /* A restarted guard does not know etcd's exit status. */
    bool status_known = status->guard_since.ms == child->guard_since.ms;
    bool exited = WIFEXITED(status->exit_status);
    child->clean_exits = status_known && status->exit_status == 0 ? child->clean_exits + 1 : 0;
    log_warn("etcd-member: etcd exited unexpectedly with %s %d; restarting it in %d ms",
             exited ? "exit status" : "signal",
             exited ? WEXITSTATUS(status->exit_status) : WTERMSIG(status->exit_status),
             (int)mono_diff(child->start_at, now));
}

static void on_guard_status(void *arg)
{
    struct etcd_child *child = arg;
    const struct guard_status *status = guard_client_status(child->guard);
    if (status->connected || child->was_connected)
        child->disconnected_since = loop_now(child->spec.loop);
    child->was_connected = status->connected;
    if (status->connected) {
        bool alive = status->child != GUARD_CHILD_NONE;
        if (alive != child->was_alive)
            child->changes++;
        if (child->was_alive && !alive)
            handle_etcd_exit(child, status);
        child->was_alive = alive;
        child->guard_since = status->guard_since;
        probe_version(child);
    } else {
        child->probing = false;
    }
    if (status->dead && child->own)
        source_arm_in(child->guard_timer, 0);
    notify_change(child);
}

void etcd_child_fill(const struct etcd_child *child, struct member_guard *ret_guard)
{
    const struct guard_status *status = guard_client_status(child->guard);
    *ret_guard = (struct member_guard){
        .connected = status->connected,
        .disconnected_ms = mono_diff(loop_now(child->spec.loop), child->disconnected_since),
        .alive = status->child != GUARD_CHILD_NONE || child->starting,
        .running = status->child == GUARD_CHILD_RUNNING || child->starting,
        .program_known = child->program.chosen,
        .series = member_series_parse(child->program.version),
        .failures = child->failures,
        .data_failures = child->data_failures,
        .clean_exits = child->clean_exits,
        .start_at = child->start_at,
    };
    (void)text_copy(ret_guard->last_error, sizeof(ret_guard->last_error), child->last_error);
}

uint64_t etcd_child_changes(const struct etcd_child *child)
{
    return child->changes;
}

void etcd_child_note_response(struct etcd_child *child)
{
    struct mono now = loop_now(child->spec.loop);
    if (mono_is_never(child->answering_since))
        child->answering_since = now;
    if (mono_diff(now, child->answering_since) > STEADY_MS) {
        child->failures = child->data_failures = child->clean_exits = 0;
        child->last_error[0] = '\0';
    }
}

bool etcd_child_stop_requested(const struct etcd_child *child)
{
    return guard_client_status(child->guard)->stop_requested;
}

/* --- starting and stopping etcd --- */

static void on_etcd_started(void *arg, enum err_code code, const struct err *err)
{
    struct etcd_child *child = arg;
    child->starting = false;
    if (code != ERR_OK) {
        log_warn("etcd-member: could not start etcd: %s", err->text);
        (void)text_copy(child->last_error, sizeof(child->last_error), err->text);
        child->failures++;
        child->start_at = mono_add(loop_now(child->spec.loop), PROBE_AGAIN_MS);
    }
    notify_change(child);
}

/* Makes a random --initial-cluster-token, so that each new cluster gets a unique ID (S6). */
static void make_cluster_token(const char *scope, char *to, size_t size)
{
    uint64_t random = 0;
    if (getrandom(&random, sizeof(random), GRND_NONBLOCK) != (ssize_t)sizeof(random))
        random = (uint64_t)clock_wall().ms;
    (void)snprintf(to, size, "%s-%016llx", scope, (unsigned long long)random);
}

void etcd_child_start(struct etcd_child *child, enum etcd_begin begin, enum member_listens listens,
                      const char *initial_cluster)
{
    char token[LIMIT_URL];
    make_cluster_token(child->spec.config->scope, token, sizeof(token));
    const struct etcd_argv_spec spec = {
        .program = child->program.path,
        .series = member_series_parse(child->program.version),
        .managed = &child->spec.config->managed,
        .begin = begin,
        .listens = listens,
        .ttl_ms = child->spec.ttl_ms,
        .token = token,
        .initial_cluster = initial_cluster,
        .learners_option = etcd_child_max_learners(child) > 1 ? learners_option : NULL,
    };
    struct etcd_argv argv;
    const char *env[ETCD_ENV_MAX + 1];
    etcd_argv_build(&spec, &argv);
    if (etcd_env(environ, env) == ETCD_ENV_MAX)
        log_warn("etcd-member: etcd inherits only the first %d environment variables; remove "
                 "those that it does not need",
                 ETCD_ENV_MAX);
    if (begin != ETCD_BEGIN_EXISTING)
        child->data_failures = child->clean_exits = 0;
    child->starting = true;
    child->answering_since = MONO_NEVER;
    guard_start(
        child->guard,
        &(struct guard_start){ .argv = (const char *const *)argv.args, .env = env, .cwd = "/" },
        on_etcd_started, child);
    etcd_argv_done(&argv);
}

void etcd_child_signal_stop(struct etcd_child *child, bool at_once)
{
    child->stopping = true;
    guard_signal(child->guard, at_once ? SIGKILL : SIGTERM, NULL, NULL);
}

bool etcd_child_stop(struct etcd_child *child)
{
    const struct guard_status *status = guard_client_status(child->guard);
    /* A guard in another container may have exited first, and its death is not reported to us. */
    bool unreachable = !child->own && mono_diff(loop_now(child->spec.loop),
                                                child->disconnected_since) > GUARD_WAIT_MS;
    if (!status->connected)
        return status->dead || child->stop_sent || status->child == GUARD_CHILD_NONE || unreachable;
    if (!child->stop_sent) {
        child->stop_sent = true;
        guard_stop(child->guard, NULL, NULL);
        guard_report_handover(child->guard, NULL, NULL);
    }
    return status->child == GUARD_CHILD_NONE && !child->starting;
}

/* --- creation and destruction --- */

struct etcd_child *etcd_child_new(const struct etcd_child_spec *spec)
{
    struct etcd_child *child = mem_struct(struct etcd_child);
    const char *socket = spec->config->etcd_socket;
    char own[LIMIT_PATH];
    child->spec = *spec;
    child->own = socket == NULL;
    child->answering_since = MONO_NEVER;
    child->disconnected_since = loop_now(spec->loop);
    child->guard_timer = loop_timer(spec->loop, check_own_guard, child);
    child->probe_again = loop_timer(spec->loop, probe_version, child);
    child->output = text_new(LIMIT_LOG_LINE);
    etcd_program_find(&child->program, spec->config->managed.bin,
                      child->own ? spec->guard_path : NULL);
    if (child->own) {
        (void)snprintf(own, sizeof(own), "%.900s/etcd-guard.sock", spec->config->state_dir);
        socket = own;
    }
    child->guard = guard_client_new(spec->loop, socket, on_guard_status, child);
    guard_client_set_identity(child->guard, spec->config->managed.data_dir, spec->config->prefix);
    if (child->own)
        start_guard_spawn_job(child, true);
    return child;
}

struct etcd_child *etcd_child_free(struct etcd_child *child)
{
    if (child == NULL)
        return NULL;
    source_free(child->work); /* the job frees itself */
    source_free(child->guard_timer);
    source_free(child->probe_again);
    guard_client_free(child->guard);
    text_done(&child->output);
    free(child);
    return NULL;
}
