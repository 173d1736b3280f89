/* The guard of Postgres: the one that is configured, or one of our own that we start detached, so that
 * a killed sidecar does not take Postgres with it (design part 3). */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "sidecar/guard/guard_client_identity.h"
#include "sidecar/guard/guard_client_spawn.h"
#include "sidecar/sidecar_internal.h"

enum {
    TREE_GONE_MS = 30000,
    SEEK_MS = 500,
    SEEK_PAUSE_MS = 5,
};

/* Where nobody listens: what a former one left behind ends first (G1). It blocks. */
static enum err_code ensure_guard(const struct sidecar *sidecar, struct err *err)
{
    const struct guard_spawn guard = { .program = sidecar->options.guard_path,
                                       .socket_path = sidecar->guard_socket,
                                       .lock_path = sidecar->guard_care.lock };
    return guard_client_ensure(&guard, mono_add(clock_mono(), TREE_GONE_MS), err);
}

static enum err_code make_folder(const char *path, struct err *err)
{
    char part[LIMIT_PATH];
    if (!text_copy(part, sizeof(part), path))
        return err_set(err, ERR_LIMIT, "state_dir: path is too long: %s", path);
    for (char *slash = strchr(part + 1, '/');; slash = strchr(slash + 1, '/')) {
        if (slash != NULL)
            *slash = '\0';
        if (mkdir(part, 0700) != 0 && errno != EEXIST)
            return err_errno(err, errno, "state_dir: could not create directory %s", part);
        if (slash == NULL)
            return ERR_OK;
        *slash = '/';
    }
}

static enum err_code own_guard(const struct sidecar *sidecar, struct err *err)
{
    enum err_code code = make_folder(sidecar->config->state_dir, err);
    if (code != ERR_OK)
        return code;
    if (guard_client_listens(sidecar->guard_socket))
        log_info("guard: reconnecting to the running guard at %s", sidecar->guard_socket);
    return ensure_guard(sidecar, err);
}

enum err_code sidecar_guard_new(struct sidecar *sidecar, loop_fn *says, struct err *err)
{
    const struct config *config = sidecar->config;
    (void)snprintf(sidecar->guard_care.lock, LIMIT_PATH, "%s/lock", config->state_dir);
    if (config->postgres_socket != NULL) {
        (void)text_copy(sidecar->guard_socket, LIMIT_PATH, config->postgres_socket);
    } else {
        (void)snprintf(sidecar->guard_socket, LIMIT_PATH, "%s/guard.sock", config->state_dir);
        enum err_code code = own_guard(sidecar, err);
        if (code != ERR_OK)
            return code;
    }
    sidecar->guard = guard_client_new(sidecar->loop, sidecar->guard_socket, says, sidecar);
    guard_client_identify(sidecar->guard, config->postgresql.data_dir, config->prefix);
    return ERR_OK;
}

static void mend(void *arg)
{
    struct sidecar *sidecar = arg;
    sidecar->guard_care.code = ensure_guard(sidecar, &sidecar->guard_care.err);
}

static void mend_done(void *arg)
{
    struct sidecar *sidecar = arg;
    struct guard_care *care = &sidecar->guard_care;
    care->job = source_free(care->job);
    if (care->code == ERR_OK)
        log_info("guard: all processes of the previous guard have exited; started a new guard");
    else
        log_error("guard: could not replace the guard: %s; retrying", care->err.text);
    sidecar_stale(sidecar);
}

/* ---- a guard in another container --------------------------------------------------------------- */

/* In the pool. What the guard started ends with its container, in a moment. */
static void seek_tree(void *arg)
{
    struct guard_care *care = &((struct sidecar *)arg)->guard_care;
    struct mono give_up = mono_add(clock_mono(), care->locks ? SEEK_MS : 0);
    while ((care->code = guard_client_tree_gone(care->lock, &care->err)) == ERR_CONFLICT &&
           mono_before(clock_mono(), give_up))
        (void)poll(NULL, 0, SEEK_PAUSE_MS);
}

static void seek_done(void *arg)
{
    struct sidecar *sidecar = arg;
    struct guard_care *care = &sidecar->guard_care;
    care->job = source_free(care->job);
    if (care->code == ERR_OK && care->locks) {
        log_info("guard: the guard has exited and no process holds %s; PostgreSQL is down",
                 care->lock);
        guard_client_gone(sidecar->guard, care->losses);
    } else if (care->code == ERR_CONFLICT) {
        care->locks = true;
        sidecar_stale(sidecar);
    }
}

/* It cannot be killed or started from here. But it keeps the lock until it ends, and everything that it ever
 * started holds it as well (G3): where it had the lock when it was last heard, a free one is the word that
 * is missing (G1). Only once the lock was seen held: that tells that it is the same file. */
static void look_for_tree(struct sidecar *sidecar, const struct guard_status *status)
{
    struct guard_care *care = &sidecar->guard_care;
    if (!status->lock_held || status->connected == care->locks || care->job != NULL)
        return;
    care->losses = status->losses;
    care->job = loop_work(sidecar->loop, seek_tree, seek_done, NULL, sidecar);
}

void sidecar_guard_look(struct sidecar *sidecar)
{
    if (sidecar->config->postgres_socket != NULL)
        look_for_tree(sidecar, guard_client_status(sidecar->guard));
}

struct guard_facts sidecar_guard_facts(const struct sidecar *sidecar)
{
    return (struct guard_facts){
        .ours = sidecar->config->postgres_socket == NULL,
        .dying = guard_client_status(sidecar->guard)->child == GUARD_CHILD_DYING,
    };
}

void sidecar_guard_warn_silent(const struct sidecar *sidecar)
{
    log_warn("guard: %s; suspending lease renewal until the guard confirms that PostgreSQL "
             "has exited",
             guard_client_status(sidecar->guard)->connected
                 ? "PostgreSQL processes have not exited after SIGKILL"
                 : "the guard is not responding");
}

void sidecar_guard_replace(struct sidecar *sidecar)
{
    if (sidecar->guard_care.job != NULL)
        return;
    log_error("guard: the guard exited unexpectedly; killing its child processes and "
              "starting a new guard");
    sidecar->guard_care.job = loop_work(sidecar->loop, mend, mend_done, NULL, sidecar);
}
