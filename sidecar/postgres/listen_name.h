#pragma once
/* Handles a postgresql.listen that has only host names. The first name is resolved outside the loop
 * at each start of the server, and its address becomes local_host. postgresql.conf records it, so
 * neither a connection nor a restarted sidecar needs DNS. Until the address is known, local_host is
 * the name, and sessions fail without a DNS lookup. */
#include <stdbool.h>

#include "base/limits.h"

struct postgres;

struct listen_name {
    char name[LIMIT_URL];    /* "": the configuration has an address */
    char address[LIMIT_URL]; /* result of the last lookup of `name`; "": none yet */
    struct own_address *lookup;
    bool starting; /* the lookup is for a server that this process starts */
    bool warned;
};

/* Call after pg_paths_set_address. `starting` means that a server is about to start, and will
 * resolve the name itself. */
void listen_name_resolve(struct postgres *postgres, bool starting);
/* The host for a program that connects to the local server, and may check its certificate. */
const char *listen_name_host(const struct postgres *postgres);
void listen_name_end(struct postgres *postgres);
