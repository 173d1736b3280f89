#include "sidecar/state/state_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "settings/data_dir.h"
#include "sidecar/guard_client/guard_client_identity.h"
#include "sidecar/postgres/datadir/paths.h"
#include "sidecar/state/state_dir_fallback.h"
#include "sidecar/state/state_owner.h"
#include "json/json.h"

enum { LOCK_TRIES = 500, LOCK_RETRY_MS = 10 };

struct candidates {
    char own[LIMIT_PATH];    /* <data_dir>.pgvigil */
    char shared[LIMIT_PATH]; /* <parent>/pgvigil */
};

static void default_state_dirs(const char *data_dir, struct candidates *ret)
{
    int len = (int)strnlen(data_dir, PG_PATHS_MAX_LEN);
    while (len > 1 && data_dir[len - 1] == '/')
        len--;
    (void)snprintf(ret->own, LIMIT_PATH, "%.*s.pgvigil", len, data_dir);
    while (len > 0 && data_dir[len - 1] != '/')
        len--;
    (void)snprintf(ret->shared, LIMIT_PATH, "%.*spgvigil", len, data_dir);
}

static bool is_configured(const struct config *config, const char *key)
{
    return json_string_length(json_at_path(config->tree, key)) > 0;
}

static void set_path(char **field, const char *path)
{
    free(*field);
    *field = mem_strdup(path);
}

static void use_state_dir(struct config *config, const char *dir)
{
    char path[LIMIT_PATH];
    set_path(&config->state_dir, dir);
    if (!is_configured(config, "postgresql.pgpass"))
        set_path(&config->postgresql.pgpass, path_join(path, dir, "pgpass"));
}

/* Creates the directory and locks it, to serialize sidecars that start together. Returns the
 * descriptor that holds the lock. A failure to create the directory is reported when it is used. Its parents may also be those of a data directory with group access. */
static int lock_directory(const char *dir)
{
    char part[LIMIT_PATH];
    for (size_t len = 1; len <= strlen(dir); len++)
        if (dir[len] == '/' || dir[len] == '\0') {
            (void)snprintf(part, sizeof(part), "%.*s", (int)len, dir);
            (void)dir_make(part, dir[len + strspn(dir + len, "/")] == '\0' ? 0700 : 0750, NULL);
        }
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0;
         fd >= 0 && i < LOCK_TRIES && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
         i++)
        (void)poll(NULL, 0, LOCK_RETRY_MS);
    return fd;
}

static enum guard_serves query_guard_instance(const struct config *config, const char *socket,
                                              bool etcd)
{
    const struct guard_instance instance = {
        .data_dir = etcd ? config->managed.data_dir : state_owner_data_dir(config),
        .prefix = config->prefix,
        .scope = config->scope,
    };
    return socket != NULL && instance.data_dir != NULL ? guard_serves(socket, &instance)
                                                       : GUARD_SERVES_UNKNOWN;
}

static enum err_code check_guard_is_ours(const struct config *config, const char *socket, bool etcd,
                                         struct err *err)
{
    enum guard_serves serves = query_guard_instance(config, socket, etcd);
    if (serves == GUARD_SERVES_THIS || serves == GUARD_SERVES_UNKNOWN)
        return ERR_OK;
    return err_set(err, ERR_CONFLICT,
                   "the guard at %s serves another %s; give each instance its own data directory, "
                   "pgvigil.state_dir and guard sockets, or stop that guard first",
                   socket, serves == GUARD_SERVES_OTHER_DATA ? "data directory" : "scope");
}

/* Writes owner.json. A failure is only logged, so that a full volume cannot prevent startup. */
static void write_owner_file(const char *dir, const struct config *config)
{
    struct err err;
    if (state_owner_write(dir, config, &err) != ERR_OK)
        log_warn("state: could not record the owner of %s: %s", dir, err.text);
}

static enum err_code check_guards_and_write_owner(const struct config *config, struct err *err)
{
    char path[LIMIT_PATH];
    const char *dir = config->state_dir;
    enum err_code code =
        check_guard_is_ours(config, path_join(path, dir, "guard.sock"), false, err);
    if (code == ERR_OK)
        code = check_guard_is_ours(config, path_join(path, dir, "etcd-guard.sock"), true, err);
    if (code == ERR_OK)
        write_owner_file(dir, config);
    return code;
}

static enum err_code claim_configured_dir(const struct config *config, struct err *err)
{
    auto_close int lock = lock_directory(config->state_dir);
    (void)lock;
    if (state_owner_read(config->state_dir, config) == STATE_OWNER_OTHER)
        return err_set(
            err, ERR_CONFLICT,
            "pgvigil.state_dir: %s belongs to another data directory (see owner.json in it); "
            "choose another directory, or delete that file if its instance no longer exists",
            config->state_dir);
    return check_guards_and_write_owner(config, err);
}

static bool may_use_shared_dir(const char *dir, const struct config *config)
{
    char path[LIMIT_PATH];
    enum state_owner owner = state_owner_read(dir, config);
    if (owner == STATE_OWNER_THIS)
        return true;
    if (owner == STATE_OWNER_OTHER || owner == STATE_OWNER_COPIED)
        return false;
    bool neighbour = owner == STATE_OWNER_NONE && config->postgres_socket == NULL &&
                     state_owner_is_other_instance(dir, config);
    enum guard_serves serves =
        query_guard_instance(config, path_join(path, dir, "guard.sock"), false);
    return serves == GUARD_SERVES_UNKNOWN ? !neighbour : serves != GUARD_SERVES_OTHER_DATA;
}

static bool socket_path_fits(const char *dir)
{
    return strlen(dir) + sizeof("/etcd-guard.sock") <= sizeof((struct sockaddr_un){ 0 }.sun_path);
}

static enum err_code claim_fallback_dir(struct config *config, struct err *err)
{
    char dir[LIMIT_PATH];
    enum err_code code = state_dir_fallback(state_owner_data_dir(config), dir, err);
    if (code != ERR_OK)
        return code;
    use_state_dir(config, dir);
    return claim_configured_dir(config, err);
}

static enum err_code claim_default_dir(struct config *config, struct err *err)
{
    struct candidates dirs;
    const char *data_dir = state_owner_data_dir(config);
    default_state_dirs(data_dir, &dirs);
    if (!file_exists(dirs.own) && state_dir_fallback_exists(data_dir))
        return claim_fallback_dir(config, err);
    bool shared = !file_exists(dirs.own) && !state_dir_is_inside_data_dir(dirs.shared, data_dir) &&
                  (file_exists(dirs.shared) || config->postgres_socket != NULL ||
                   !socket_path_fits(dirs.own));
    auto_close int shared_lock = shared ? lock_directory(dirs.shared) : -1;
    shared = shared_lock >= 0 && may_use_shared_dir(dirs.shared, config);
    /* Existing state is not abandoned merely because its volume is read-only at the moment. */
    bool stays = file_exists(dirs.own) ||
                 (shared && (access(dirs.shared, W_OK) == 0 ||
                             state_owner_read(dirs.shared, config) != STATE_OWNER_NONE));
    if (!stays && data_dir_is_unrenamable(data_dir) && !path_has_writable_parent(dirs.own))
        return claim_fallback_dir(config, err);
    auto_close int own_lock = shared ? -1 : lock_directory(dirs.own);
    (void)own_lock;
    use_state_dir(config, shared ? dirs.shared : dirs.own);
    return check_guards_and_write_owner(config, err);
}

static void claim_marker_dir(struct config *config)
{
    char path[LIMIT_PATH];
    struct candidates dirs;
    default_state_dirs(config->managed.data_dir, &dirs);
    auto_close int lock = file_exists(dirs.own) ? -1 : lock_directory(dirs.shared);
    /* This instance's state directory already has an owner.json, so a state.json in a directory
     * without one belongs to another instance. */
    bool foreign = state_owner_read(dirs.shared, config) == STATE_OWNER_NONE &&
                   file_exists(path_join(path, dirs.shared, "state.json"));
    bool shared = lock >= 0 && (strcmp(dirs.shared, config->state_dir) == 0 ||
                                (!foreign && may_use_shared_dir(dirs.shared, config)));
    if (shared)
        write_owner_file(dirs.shared, config);
    set_path(&config->managed.marker_dir, shared ? dirs.shared : dirs.own);
}

/* Refuses state and etcd directories inside an unrenamable data directory, like a mount point. */
static enum err_code check_dirs_outside_pgdata(const struct config *config, struct err *err)
{
    const char *data_dir = config->postgresql.data_dir;
    const struct {
        const char *key, *path;
    } rows[] = { { "pgvigil.state_dir", config->state_dir },
                 { "pgvigil.etcd.data_dir", config->managed.data_dir } };
    if (data_dir == NULL || !data_dir_is_unrenamable(data_dir))
        return ERR_OK;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (is_configured(config, rows[i].key) &&
            state_dir_is_inside_data_dir(rows[i].path, data_dir))
            return err_set(err, ERR_INVALID,
                           "%s: %s is inside the data directory, which a clone replaces; choose "
                           "a directory outside it",
                           rows[i].key, rows[i].path);
    return ERR_OK;
}

enum err_code state_dir_claim(struct config *config, struct err *err)
{
    enum err_code code = check_dirs_outside_pgdata(config, err);
    if (code == ERR_OK)
        code = check_guard_is_ours(config, config->postgres_socket, false, err);
    if (code == ERR_OK)
        code = check_guard_is_ours(config, config->etcd_socket, true, err);
    if (code == ERR_OK)
        code = is_configured(config, "pgvigil.state_dir") ? claim_configured_dir(config, err)
                                                          : claim_default_dir(config, err);
    if (code != ERR_OK)
        return code;
    if (config->managed.name != NULL)
        claim_marker_dir(config);
    log_info("state: using directory %s", config->state_dir);
    return ERR_OK;
}

/* Returns the state directory in which this instance's guards would be running, or NULL. */
static const char *find_existing_dir(const struct config *config, struct candidates *dirs)
{
    const char *data_dir = state_owner_data_dir(config);
    if (is_configured(config, "pgvigil.state_dir"))
        return config->state_dir;
    if (data_dir == NULL)
        return NULL;
    default_state_dirs(data_dir, dirs);
    if (file_exists(dirs->own))
        return dirs->own;
    if (state_dir_fallback_exists(data_dir))
        return state_dir_fallback(data_dir, dirs->own, NULL) == ERR_OK ? dirs->own : NULL;
    return may_use_shared_dir(dirs->shared, config) ? dirs->shared : NULL;
}

enum err_code state_dir_check_guards(const struct config *config, struct err *err)
{
    struct candidates dirs;
    char postgres[LIMIT_PATH], etcd[LIMIT_PATH];
    const char *dir = find_existing_dir(config, &dirs);
    const char *sockets[] = { config->postgres_socket, config->etcd_socket,
                              dir != NULL ? path_join(postgres, dir, "guard.sock") : NULL,
                              dir != NULL ? path_join(etcd, dir, "etcd-guard.sock") : NULL };
    for (size_t i = 0; i < sizeof(sockets) / sizeof(sockets[0]); i++)
        if (sockets[i] != NULL && guard_is_unusable(sockets[i]))
            return err_set(
                err, ERR_REFUSED,
                "the guard at %s is older than pgvigil 1.2.0, or has no /proc. If every sidecar runs 1.2.0, restart this whole member. Otherwise upgrade to 1.2.0 first, or stop every member (docs/upgrading-earlier.md)",
                sockets[i]);
    return ERR_OK;
}

void state_dir_keep_on_reload(const struct config *running, struct config *config)
{
    if (!is_configured(config, "pgvigil.state_dir") && !is_configured(running, "pgvigil.state_dir"))
        use_state_dir(config, running->state_dir);
    set_path(&config->managed.marker_dir, running->managed.marker_dir);
}
