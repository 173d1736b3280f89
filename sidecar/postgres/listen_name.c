#include "sidecar/postgres/listen_name.h"

#include <string.h>

#include "base/log.h"
#include "http/own_address.h"
#include "sidecar/postgres/context.h"

static void set_local_host(struct postgres *postgres, const char *host)
{
    text_copy(postgres->paths.local_host, sizeof(postgres->paths.local_host), host);
}

static void on_address(void *arg, const char *address, const struct err *err)
{
    struct postgres *postgres = arg;
    struct listen_name *listen = &postgres->listen_name;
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
    bool unknown = strcmp(postgres->paths.local_host, listen->name) == 0;
    bool moved = listen->starting && !probe_state(postgres->probe)->queryable &&
                 strcmp(postgres->paths.local_host, address) != 0;
    if (!unknown && !moved)
        return;
    set_local_host(postgres, address);
    conf_compare(postgres);
    postgres_probe_now(postgres);
}

void listen_name_resolve(struct postgres *postgres, bool starting)
{
    struct listen_name *listen = &postgres->listen_name;
    char name[LIMIT_URL];
    listen->lookup = own_address_free(listen->lookup);
    if (postgres->paths.local_host[0] == '/' ||
        !config_listen_name(postgres->parts.config->postgresql.listen, name)) {
        listen->name[0] = '\0';
        return;
    }
    if (strcmp(name, listen->name) != 0)
        listen->address[0] = '\0';
    text_copy(listen->name, sizeof(listen->name), name);
    set_local_host(postgres, listen->address[0] != '\0' ? listen->address : name);
    listen->starting = starting;
    listen->lookup = own_address_start(postgres->parts.loop, name, on_address, postgres);
}

const char *listen_name_host(const struct postgres *postgres)
{
    const char *name = postgres->listen_name.name;
    return name[0] != '\0' ? name : postgres->paths.local_host;
}

void listen_name_end(struct postgres *postgres)
{
    postgres->listen_name.lookup = own_address_free(postgres->listen_name.lookup);
}
