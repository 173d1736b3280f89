#include "sidecar/postgres/listen_name.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "http/own_address.h"

struct listen_name {
    struct pg_server *server;
    loop_fn *moved;
    void *arg;
    char name[LIMIT_URL];    /* the host name in postgresql.listen; "": it has an IP address */
    char address[LIMIT_URL]; /* result of the last lookup of `name`; "": none yet */
    struct own_address *lookup;
    bool starting; /* the lookup is for a server that this process starts */
    bool warned;
};

static void set_local_host(struct listen_name *listen, const char *host)
{
    text_copy(listen->server->paths.local_host, sizeof(listen->server->paths.local_host), host);
}

static void on_address(void *arg, const char *address, const struct err *err)
{
    struct listen_name *listen = arg;
    if (address == NULL) {
        if (!listen->warned)
            log_warn("postgresql.listen: %s; PostgreSQL cannot start until it does resolve. Check "
                     "DNS or /etc/hosts, or add an IP address",
                     err->text);
        listen->warned = true;
        return;
    }
    listen->warned = false;
    text_copy(listen->address, sizeof(listen->address), address);
    /* A running server keeps its address, even if the name now resolves to another one. */
    bool unknown = strcmp(listen->server->paths.local_host, listen->name) == 0;
    bool moved = listen->starting && !probe_state(listen->server->probe)->queryable &&
                 strcmp(listen->server->paths.local_host, address) != 0;
    if (!unknown && !moved)
        return;
    set_local_host(listen, address);
    listen->moved(listen->arg);
    probe_run_now(listen->server->probe);
}

static void start_lookup(struct listen_name *listen, bool starting)
{
    char name[LIMIT_URL];
    listen->lookup = own_address_free(listen->lookup);
    if (listen->server->paths.local_host[0] == '/' ||
        !config_listen_host_name(listen->server->config->postgresql.listen, name)) {
        listen->name[0] = '\0';
        return;
    }
    if (strcmp(name, listen->name) != 0)
        listen->address[0] = '\0';
    text_copy(listen->name, sizeof(listen->name), name);
    set_local_host(listen, listen->address[0] != '\0' ? listen->address : name);
    listen->starting = starting;
    listen->lookup = own_address_start(listen->server->loop, name, on_address, listen);
}

void listen_name_use_configured(struct listen_name *listen)
{
    (void)pg_paths_set_address(listen->server->config, &listen->server->paths); /* validated */
    start_lookup(listen, true);
}

void listen_name_load(struct listen_name *listen, const struct conf_state *recorded)
{
    struct pg_paths *paths = &listen->server->paths;
    /* A running server listens at the address that it was started with, even if the configuration
     * has changed since. */
    if (listen->server->running && recorded->local_port != 0) {
        set_local_host(listen, recorded->local_host);
        paths->port = recorded->local_port;
    }
    /* While the name in postgresql.listen is not resolved, the recorded address is used. */
    const char *address =
        text_is_address(recorded->local_host) ? recorded->local_host : listen->address;
    if (address[0] != '\0' && strcmp(paths->local_host, listen->name) == 0)
        set_local_host(listen, address);
}

const char *listen_name_host(const struct listen_name *listen)
{
    const char *name = listen->name;
    return name[0] != '\0' ? name : listen->server->paths.local_host;
}

struct listen_name *listen_name_new(struct pg_server *server, loop_fn *moved, void *arg)
{
    struct listen_name *listen = mem_struct(struct listen_name);
    *listen = (struct listen_name){ .server = server, .moved = moved, .arg = arg };
    start_lookup(listen, false);
    return listen;
}

void listen_name_free(struct listen_name *listen)
{
    own_address_free(listen->lookup);
    free(listen);
}
