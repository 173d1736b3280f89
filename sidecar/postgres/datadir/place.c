#include "sidecar/postgres/datadir/place.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "settings/data_dir.h"
#include "sidecar/postgres/datadir/files.h"

/* The directory of the socket: the first of unix_socket_directories of the local file. */
static bool choose_socket(const struct config *config, char *ret_host, size_t size)
{
    const json_t *value = option_get(config->postgresql.tree, "parameters.unix_socket_directories");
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

static enum err_code take_path(const char *from, const char *key, char *to, struct err *err)
{
    size_t len = from == NULL ? 0 : strlen(from);
    while (len > 1 && from[len - 1] == '/')
        len--;
    if (len < 2 || from[0] != '/')
        return err_set(err, ERR_INVALID, "%s: must be an absolute path", key);
    if (len > PLACE_MAX_PATH)
        return err_set(err, ERR_INVALID, "%s: longer than %d bytes", key, PLACE_MAX_PATH);
    memcpy(to, from, len);
    to[len] = '\0';
    return ERR_OK;
}

static enum err_code take_paths(const struct config *config, struct place *place, struct err *err)
{
    const struct config_postgresql *pg = &config->postgresql;
    const char *conf_dir = pg->config_dir != NULL ? pg->config_dir : pg->data_dir;
    enum err_code code = take_path(pg->data_dir, "postgresql.data_dir", place->data, err);
    if (code == ERR_OK)
        code = take_path(conf_dir, "postgresql.config_dir", place->conf_dir, err);
    if (code == ERR_OK)
        code = take_path(config->state_dir, "pgvigil.state_dir", place->state_dir, err);
    if (code == ERR_OK)
        code = take_path(pg->pgpass, "postgresql.pgpass", place->pgpass, err);
    return code;
}

bool place_take_address(const struct config *config, struct place *place)
{
    char hosts[LIMIT_URL];
    if (!config_split_address(config->postgresql.listen, 5432, hosts, &place->port))
        return false;
    if (!choose_socket(config, place->local_host, sizeof(place->local_host)))
        (void)config_local_address(hosts, place->local_host);
    return true;
}

enum err_code place_init(const struct config *config, struct place *ret_place, struct err *err)
{
    struct place place = { .port = 0 };
    enum err_code code = take_paths(config, &place, err);
    if (code != ERR_OK)
        return code;
    const char *slash = strrchr(place.data, '/');
    snprintf(place.parent, sizeof(place.parent), "%.*s",
             slash == place.data ? 1 : (int)(slash - place.data), place.data);
    place.fixed = data_dir_is_fixed(place.data);
    snprintf(place.fresh, sizeof(place.fresh), "%.*s%s", PLACE_MAX_PATH, place.data,
             place.fixed ? "/" PLACE_STAGING : ".new");
    path_join(place.fresh_data, place.fresh, "data");
    path_join(place.fresh_mark, place.fresh, "pgvigil");
    path_join(place.fresh_done, place.fresh, "complete");
    path_join(place.rewinding, place.state_dir, "rewinding");
    path_join(place.post_bootstrap, place.state_dir, "post_bootstrap");
    path_join(place.slots, place.state_dir, "slots");
    if (!place_take_address(config, &place))
        return err_set(err, ERR_INVALID, "postgresql.listen: expected host:port, not '%s'",
                       config->postgresql.listen);
    *ret_place = place;
    return ERR_OK;
}

const char *place_host_name(const char *address)
{
    bool loopback = text_starts_with(address, "127.") || strcmp(address, "::1") == 0;
    return loopback ? "localhost" : address;
}
