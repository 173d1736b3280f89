#include "sidecar/guard_client/supervisor.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "settings/data_dir.h"
#include "sidecar/guard_client/guard_client_identity.h"
#include "sidecar/guard_client/guard_client_spawn.h"

enum {
    TREE_GONE_MS = 30000,
    LOCK_POLL_TIMEOUT_MS = 500,
    LOCK_POLL_INTERVAL_MS = 5,
};

struct supervisor {
    struct supervisor_spec spec;
    struct guard_client *client;
    bool ours;
    char socket[LIMIT_PATH];
    char lock[LIMIT_PATH];     /* the guard's lock file, beside PGDATA */
    char lock_dir[LIMIT_PATH]; /* PGDATA if it cannot be renamed, else "" */
    struct source *job;        /* pool job that replaces the guard or polls the lock, or NULL */
    enum err_code code;        /* result of the job */
    struct err err;
    unsigned losses;     /* count of lost connections when the job began */
    bool lock_seen_held; /* the sidecar has found the lock file locked */
};

/* Starts a guard if none is listening, after killing the last one's processes (G1). Blocks. */
static enum err_code ensure_guard(const struct supervisor *supervisor, struct err *err)
{
    const struct guard_spawn guard = { .program = supervisor->spec.program,
                                       .socket_path = supervisor->socket,
                                       .lock_path = supervisor->lock,
                                       .lock_dir = supervisor->lock_dir[0] != '\0'
                                                       ? supervisor->lock_dir
                                                       : NULL };
    return guard_client_ensure_running(&guard, mono_add(clock_mono(), TREE_GONE_MS), err);
}

static enum err_code start_own_guard(const struct supervisor *supervisor, const char *state_dir,
                                     struct err *err)
{
    if (dir_make_all(state_dir, 0700, err) != ERR_OK)
        return err_wrap(err, "state_dir");
    if (guard_is_listening(supervisor->socket))
        log_info("guard: reconnecting to the running guard at %s", supervisor->socket);
    return ensure_guard(supervisor, err);
}

enum err_code supervisor_new(const struct supervisor_spec *spec, const struct config *config,
                             struct supervisor **ret_supervisor, struct err *err)
{
    struct supervisor *supervisor = mem_struct(struct supervisor);
    supervisor->spec = *spec;
    supervisor->ours = config->postgres_socket == NULL;
    (void)snprintf(supervisor->lock, LIMIT_PATH, "%s/lock", config->state_dir);
    if (!supervisor->ours) {
        (void)text_copy(supervisor->socket, LIMIT_PATH, config->postgres_socket);
    } else {
        (void)snprintf(supervisor->socket, LIMIT_PATH, "%s/guard.sock", config->state_dir);
        if (config->postgresql.data_dir != NULL &&
            data_dir_is_unrenamable(config->postgresql.data_dir))
            (void)text_copy(supervisor->lock_dir, LIMIT_PATH, config->postgresql.data_dir);
        enum err_code code = start_own_guard(supervisor, config->state_dir, err);
        if (code != ERR_OK) {
            free(supervisor);
            return code;
        }
    }
    supervisor->client =
        guard_client_new(spec->loop, supervisor->socket, spec->status_changed, spec->arg);
    guard_client_set_identity(supervisor->client, config->postgresql.data_dir, config->prefix);
    *ret_supervisor = supervisor;
    return ERR_OK;
}

struct supervisor *supervisor_free(struct supervisor *supervisor)
{
    if (supervisor == NULL)
        return NULL;
    source_free(supervisor->job);
    guard_client_free(supervisor->client);
    free(supervisor);
    return NULL;
}

struct guard_client *supervisor_client(const struct supervisor *supervisor)
{
    return supervisor->client;
}

static void replace_guard_work(void *arg)
{
    struct supervisor *supervisor = arg;
    supervisor->code = ensure_guard(supervisor, &supervisor->err);
}

static void replace_guard_done(void *arg)
{
    struct supervisor *supervisor = arg;
    supervisor->job = source_free(supervisor->job);
    if (supervisor->code == ERR_OK)
        log_info("guard: all processes of the previous guard have exited; started a new guard");
    else
        log_error("guard: could not replace the guard: %s; retrying", supervisor->err.text);
    supervisor->spec.request_cycle(supervisor->spec.arg);
}

/* ---- a guard in another container ------------------------------------------------------------ */

/* Runs in the thread pool. Polls the lock briefly, because the guard's descendants exit shortly
 * after its container does. */
static void poll_lock_work(void *arg)
{
    struct supervisor *supervisor = arg;
    struct mono give_up =
        mono_add(clock_mono(), supervisor->lock_seen_held ? LOCK_POLL_TIMEOUT_MS : 0);
    while ((supervisor->code = guard_client_check_lock_free(supervisor->lock, &supervisor->err)) ==
               ERR_CONFLICT &&
           mono_before(clock_mono(), give_up))
        (void)poll(NULL, 0, LOCK_POLL_INTERVAL_MS);
}

static void poll_lock_done(void *arg)
{
    struct supervisor *supervisor = arg;
    supervisor->job = source_free(supervisor->job);
    if (supervisor->code == ERR_OK && supervisor->lock_seen_held) {
        log_info("guard: the guard has exited and no process holds %s; PostgreSQL is down",
                 supervisor->lock);
        guard_client_set_all_exited(supervisor->client, supervisor->losses);
    } else if (supervisor->code == ERR_CONFLICT) {
        supervisor->lock_seen_held = true;
        supervisor->spec.request_cycle(supervisor->spec.arg);
    }
}

/* Starts polling the lock file of a guard in another container. That guard and its descendants hold
 * the lock until they exit (G3), so after a disconnection a free lock proves that they are gone
 * (G1). This is trusted only if the guard last reported holding the lock, and the sidecar has seen
 * it held, which proves that both use the same file. */
static void start_lock_poll(struct supervisor *supervisor, const struct guard_status *status)
{
    if (!status->lock_held || status->connected == supervisor->lock_seen_held ||
        supervisor->job != NULL)
        return;
    supervisor->losses = status->disconnect_count;
    supervisor->job =
        loop_work(supervisor->spec.loop, poll_lock_work, poll_lock_done, NULL, supervisor);
}

void supervisor_update_view(struct supervisor *supervisor, struct guard_view *ret_view)
{
    const struct guard_status *status = guard_client_status(supervisor->client);
    if (!supervisor->ours)
        start_lock_poll(supervisor, status);
    *ret_view = (struct guard_view){
        .connected = status->connected,
        .dead = status->dead,
        .tree_alive = status->child != GUARD_CHILD_NONE,
        .exiting = status->connected && status->exiting,
        .gone = status->gone,
        .has_deadline = status->has_deadline,
        .deadline = status->deadline,
        .fencing_suspended = status->fencing_suspended && !status->dead,
        .lease_id = status->cookie.lease_id,
        .create_revision = status->cookie.create_revision,
        .stop_requested = status->stop_requested,
        .stop_by = status->stop_by,
        .can_halt = status->connected && status->can_halt && !status->watchdog_armed,
        .halted = status->connected && status->halted,
        .halt_revision = status->halt_revision,
        .log_blocked = status->connected && status->log_blocked,
        .log_lines_dropped = (int64_t)status->log_lines_dropped,
    };
}

struct guard_facts supervisor_facts(const struct supervisor *supervisor)
{
    return (struct guard_facts){
        .ours = supervisor->ours,
        .dying = guard_client_status(supervisor->client)->child == GUARD_CHILD_DYING,
    };
}

void supervisor_warn_exit_unconfirmed(const struct supervisor *supervisor)
{
    log_warn("guard: %s; suspending lease renewal until the guard confirms that PostgreSQL "
             "has exited",
             guard_client_status(supervisor->client)->connected
                 ? "PostgreSQL processes have not exited after SIGKILL"
                 : "the guard is not responding");
}

void supervisor_replace_guard(struct supervisor *supervisor)
{
    if (supervisor->job != NULL)
        return;
    log_error("guard: the guard exited unexpectedly; killing its child processes and "
              "starting a new guard");
    supervisor->job =
        loop_work(supervisor->spec.loop, replace_guard_work, replace_guard_done, NULL, supervisor);
}
