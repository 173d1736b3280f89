#include "sidecar/postgres/datadir/paths.h"

#include <stdio.h>
#include <string.h>

#include "base/file.h"
#include "base/text.h"
#include "settings/data_dir.h"
#include "json/json.h"

/* Finds the socket directory: the first entry of unix_socket_directories in the local configuration
 * file. */
static bool find_socket_directory(const struct config *config, char *ret_host, size_t size)
{
    const json_t *value =
        json_at_path(config->postgresql.tree, "parameters.unix_socket_directories");
    const char *directories = json_string_value(value);
    if (!config->postgresql.use_unix_socket)
        return false;
    if (directories == NULL)
        directories = "/var/run/postgresql";
    size_t len = strcspn(directories, ", ");
    if (len == 0 || len >= size || directories[0] != '/')
        return false;
    memcpy(ret_host, directories, len);
    ret_host[len] = '\0';
    return true;
}

static enum err_code copy_absolute_path(const char *from, const char *key, char *to,
                                        struct err *err)
{
    size_t len = from == NULL ? 0 : strlen(from);
    while (len > 1 && from[len - 1] == '/')
        len--;
    if (len < 2 || from[0] != '/')
        return err_set(err, ERR_INVALID, "%s: must be an absolute path", key);
    if (len > PG_PATHS_MAX_LEN)
        return err_set(err, ERR_INVALID, "%s: longer than %d bytes", key, PG_PATHS_MAX_LEN);
    memcpy(to, from, len);
    to[len] = '\0';
    return ERR_OK;
}

static enum err_code copy_configured_paths(const struct config *config, struct pg_paths *paths,
                                           struct err *err)
{
    const struct config_postgresql *pg = &config->postgresql;
    const char *conf_dir = pg->config_dir != NULL ? pg->config_dir : pg->data_dir;
    enum err_code code = copy_absolute_path(pg->data_dir, "postgresql.data_dir", paths->data, err);
    if (code == ERR_OK)
        code = copy_absolute_path(conf_dir, "postgresql.config_dir", paths->conf_dir, err);
    if (code == ERR_OK)
        code = copy_absolute_path(config->state_dir, "pgvigil.state_dir", paths->state_dir, err);
    if (code == ERR_OK)
        code = copy_absolute_path(pg->pgpass, "postgresql.pgpass", paths->pgpass, err);
    char usual[LIMIT_PATH];
    paths->own_pgpass[0] = '\0';
    if (code != ERR_OK || text_equal(paths->pgpass, path_join(usual, paths->state_dir, "pgpass")))
        return code;
    struct text own = text_newf(2 * LIMIT_PATH, "%s.pgvigil", paths->pgpass);
    code = copy_absolute_path(text_str(&own), "postgresql.pgpass", paths->own_pgpass, err);
    text_done(&own);
    return code;
}

bool pg_paths_set_address(const struct config *config, struct pg_paths *paths)
{
    char hosts[LIMIT_URL];
    if (!config_split_address(config->postgresql.listen, 5432, hosts, &paths->port))
        return false;
    if (!find_socket_directory(config, paths->local_host, sizeof(paths->local_host)))
        (void)config_local_address(hosts, paths->local_host);
    return true;
}

enum err_code pg_paths_init(const struct config *config, struct pg_paths *ret_paths,
                            struct err *err)
{
    struct pg_paths paths = { .port = 0 };
    enum err_code code = copy_configured_paths(config, &paths, err);
    if (code != ERR_OK)
        return code;
    const char *slash = strrchr(paths.data, '/');
    snprintf(paths.parent, sizeof(paths.parent), "%.*s",
             slash == paths.data ? 1 : (int)(slash - paths.data), paths.data);
    paths.fixed = data_dir_is_unrenamable(paths.data);
    snprintf(paths.staging, sizeof(paths.staging), "%.*s%s", PG_PATHS_MAX_LEN, paths.data,
             paths.fixed ? "/" STAGING_DIR_NAME : ".new");
    path_join(paths.staging_data, paths.staging, "data");
    path_join(paths.staging_marker, paths.staging, "pgvigil");
    path_join(paths.staging_done, paths.staging, "complete");
    path_join(paths.rewinding, paths.state_dir, "rewinding");
    path_join(paths.post_bootstrap, paths.state_dir, "post_bootstrap");
    path_join(paths.slots, paths.state_dir, "slots");
    if (!pg_paths_set_address(config, &paths))
        return err_set(err, ERR_INVALID, "postgresql.listen: expected host:port, not '%s'",
                       config->postgresql.listen);
    *ret_paths = paths;
    return ERR_OK;
}

const char *local_tls_host_name(const char *address)
{
    bool loopback = text_starts_with(address, "127.") || strcmp(address, "::1") == 0;
    return loopback ? "localhost" : address;
}
