#include "sidecar/hooks/callbacks.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "sidecar/core/upkeep/callback.h"
#include "sidecar/hooks/callback_file.h"

enum {
    /* A running callback is killed to make way for the next, but no sooner than this after its
     * event. Events can follow each other within milliseconds, and Patroni gives on_stop as much
     * time in a switchover. */
    MIN_RUN_MS = 2000,
    DRAIN_MS = 10000,
    QUEUE_MAX = 8,
};

struct due_callback {
    enum callback_kind kind;
    struct callback_state after;
    struct mono at;
};

/* Belongs to the thread pool while a file operation runs. */
struct file_job {
    struct callbacks *callbacks; /* used only on the loop thread */
    char state_dir[LIMIT_PATH];
    struct callback_record record;
    struct err err;
};

struct callbacks {
    struct callbacks_spec spec;
    bool loaded;
    struct callback_state state;
    struct callback_reload reload;
    size_t n;
    struct due_callback queue[QUEUE_MAX];
    struct script *running; /* the script of queue[0] */
    struct script *reloading;
    struct source *timer;
    struct source *file;          /* NULL: no file operation runs */
    struct callback_record saved; /* the record most recently passed to a write */
    struct mono drained_by;       /* deadline for callbacks at shutdown; 0: not shutting down */
};

static const struct config *config_of(const struct callbacks *callbacks)
{
    return *callbacks->spec.scripts->config;
}

static const char *command_of(const struct callbacks *callbacks, enum callback_kind kind)
{
    const struct config_scripts *scripts = &config_of(callbacks)->scripts;
    const char *const commands[CALLBACK_MAX] = {
        [CALLBACK_START] = scripts->on_start,
        [CALLBACK_STOP] = scripts->on_stop,
        [CALLBACK_RESTART] = scripts->on_restart,
        [CALLBACK_RELOAD] = scripts->on_reload,
        [CALLBACK_ROLE_CHANGE] = scripts->on_role_change,
    };
    return commands[kind];
}

static bool any_callback_configured(const struct callbacks *callbacks)
{
    for (enum callback_kind kind = 0; kind < CALLBACK_MAX; kind++)
        if (command_of(callbacks, kind) != NULL)
            return true;
    return false;
}

/* ---- callbacks.json ---- */

static void start_file_job(struct callbacks *callbacks, loop_fn *work, loop_fn *done)
{
    struct file_job *job = mem_struct(struct file_job);
    job->callbacks = callbacks;
    job->record = callbacks->saved;
    (void)text_copy(job->state_dir, LIMIT_PATH, config_of(callbacks)->state_dir);
    callbacks->file = loop_work(callbacks->spec.scripts->loop, work, done, free, job);
}

static void end_file_job(struct file_job *job)
{
    struct callbacks *callbacks = job->callbacks;
    callbacks->file = source_free(callbacks->file);
    callbacks->spec.changed(callbacks->spec.arg);
    free(job);
}

static void read_callback_file(void *arg)
{
    struct file_job *job = arg;
    job->record.state = callback_file_take_over(job->state_dir);
}

static void on_callback_file_read(void *arg)
{
    struct file_job *job = arg;
    job->callbacks->state = job->callbacks->saved.state = job->record.state;
    job->callbacks->loaded = true;
    end_file_job(job);
}

static void write_callback_file(void *arg)
{
    struct file_job *job = arg;
    (void)callback_file_write(job->state_dir, &job->record, &job->err);
}

static void on_callback_file_written(void *arg)
{
    struct file_job *job = arg;
    if (job->err.code != ERR_OK)
        log_warn("script: %s; a restart of the sidecar may repeat callbacks", job->err.text);
    end_file_job(job);
}

static bool same_record(const struct callback_record *a, const struct callback_record *b)
{
    return a->pid == b->pid && a->state.phase == b->state.phase && a->state.role == b->state.role &&
           a->state.unfinished == b->state.unfinished &&
           a->state.server.guard_since_ms == b->state.server.guard_since_ms &&
           a->state.server.child == b->state.server.child;
}

/* Writes callbacks.json if needed. Waiting callbacks are omitted: a new sidecar queues them
 * again. */
static void save_if_changed(struct callbacks *callbacks)
{
    struct callback_record record = { .state = callbacks->state };
    if (callbacks->n > 0) {
        record.state = callbacks->queue[0].after;
        record.state.unfinished = callbacks->queue[0].kind;
        record.pid = callbacks->running != NULL ? script_pid(callbacks->running) : 0;
    }
    if (callbacks->file != NULL || same_record(&record, &callbacks->saved) ||
        !any_callback_configured(callbacks))
        return;
    callbacks->saved = record;
    start_file_job(callbacks, write_callback_file, on_callback_file_written);
}

/* ---- the queue ---- */

/* Starts the callback's script. Returns NULL if none is configured. */
static struct script *launch_callback(struct callbacks *callbacks, enum callback_kind kind,
                                      enum member_role role, step_done_fn *done)
{
    const char *const args[] = { callback_name(kind), member_role_name(role),
                                 config_of(callbacks)->scope, NULL };
    const struct script_spec spec = {
        .slot = kind == CALLBACK_RELOAD ? SCRIPT_RELOAD : SCRIPT_CALLBACK,
        .name = args[0],
        .command = command_of(callbacks, kind),
        .args = args,
        .done = done,
        .arg = callbacks,
    };
    if (spec.command == NULL)
        return NULL;
    log_info("script: running %s for the role %s", args[0], args[1]);
    return script_start(callbacks->spec.scripts, &spec);
}

static void drop_oldest_callback(struct callbacks *callbacks)
{
    callbacks->running = script_free(callbacks->running);
    callbacks->n--;
    memmove(callbacks->queue, callbacks->queue + 1, callbacks->n * sizeof(callbacks->queue[0]));
}

static void on_callback_done(void *arg, enum err_code, const struct err *)
{
    struct callbacks *callbacks = arg;
    drop_oldest_callback(callbacks);
    source_arm_in(callbacks->timer, 0);
}

static void advance_queue(void *arg)
{
    struct callbacks *callbacks = arg;
    struct mono now = loop_now(callbacks->spec.scripts->loop);
    while (callbacks->n > 0) {
        const struct due_callback *first = &callbacks->queue[0];
        struct mono until = mono_add(first->at, MIN_RUN_MS);
        bool superseded = callbacks->n > 1 && !mono_before(now, until);
        if (!superseded && callbacks->running == NULL)
            callbacks->running =
                launch_callback(callbacks, first->kind, first->after.role, on_callback_done);
        if (superseded || callbacks->running == NULL) {
            drop_oldest_callback(callbacks);
            continue;
        }
        if (callbacks->n > 1)
            source_arm_at(callbacks->timer, until);
        break;
    }
    save_if_changed(callbacks);
    callbacks->spec.changed(callbacks->spec.arg);
}

/* Queues a callback. It starts after this cycle, so that it cannot delay releasing the leader
 * key. */
static void enqueue_callback(struct callbacks *callbacks, enum callback_kind kind)
{
    if (command_of(callbacks, kind) == NULL)
        return;
    if (callbacks->n == QUEUE_MAX)
        drop_oldest_callback(callbacks);
    callbacks->queue[callbacks->n++] =
        (struct due_callback){ kind, callbacks->state, callbacks->spec.machine->view->now };
    source_arm_in(callbacks->timer, 0);
}

void callbacks_update(struct callbacks *callbacks, enum member_role role)
{
    const struct machine *machine = callbacks->spec.machine;
    const struct guard_status *guard = guard_client_status(callbacks->spec.guard);
    struct member member = { .role = role };
    callback_note_reload_trigger(&callbacks->reload, machine->view);
    if (!callbacks->loaded)
        return;
    machine_fill_member(machine, &member);
    const struct callback_facts facts = { { guard->guard_since.ms, (int64_t)guard->children },
                                          member.role,
                                          run_current_action(&machine->run) };
    enum callback_kind kind;
    while ((kind = callback_next(&callbacks->state, machine->view, &facts)) != CALLBACK_NONE)
        enqueue_callback(callbacks, kind);
    save_if_changed(callbacks);
}

static void on_reload_script_done(void *arg, enum err_code, const struct err *)
{
    struct callbacks *callbacks = arg;
    callbacks->reloading = script_free(callbacks->reloading);
}

void callbacks_notify_reload(struct callbacks *callbacks)
{
    bool due = callbacks->reload.wanted && callbacks->state.phase == CALLBACK_RUNNING;
    callbacks->reload.wanted = false;
    if (!due)
        return;
    script_free(callbacks->reloading);
    callbacks->reloading =
        launch_callback(callbacks, CALLBACK_RELOAD, callbacks->state.role, on_reload_script_done);
}

bool callbacks_drained(struct callbacks *callbacks)
{
    struct mono now = loop_now(callbacks->spec.scripts->loop);
    if (callbacks->drained_by.ms == 0)
        callbacks->drained_by = mono_add(now, DRAIN_MS);
    if (callbacks->n > 0 && !mono_before(now, callbacks->drained_by)) {
        while (callbacks->n > 0)
            drop_oldest_callback(callbacks);
        save_if_changed(callbacks);
    }
    bool saves =
        callbacks->file != NULL && mono_before(now, mono_add(callbacks->drained_by, MIN_RUN_MS));
    return callbacks->n == 0 && !saves;
}

struct callbacks *callbacks_new(const struct callbacks_spec *spec)
{
    struct callbacks *callbacks = mem_struct(struct callbacks);
    callbacks->spec = *spec;
    callbacks->timer = loop_timer(spec->scripts->loop, advance_queue, callbacks);
    callbacks->loaded = !any_callback_configured(callbacks);
    if (!callbacks->loaded)
        start_file_job(callbacks, read_callback_file, on_callback_file_read);
    return callbacks;
}

struct callbacks *callbacks_free(struct callbacks *callbacks)
{
    if (callbacks == NULL)
        return NULL;
    script_free(callbacks->running);
    script_free(callbacks->reloading);
    source_free(callbacks->timer);
    source_free(callbacks->file);
    free(callbacks);
    return NULL;
}
