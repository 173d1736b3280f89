#pragma once
/* Handles a postgresql.listen that has only host names. The first name is resolved outside the loop
 * at each start of the server, and its address becomes local_host. postgresql.conf records it, so
 * neither a connection nor a restarted sidecar needs DNS. Until the address is known, local_host is
 * the name, and sessions fail without a DNS lookup. */
#include "sidecar/postgres/server.h"

struct listen_name;

/* Keeps server->paths.local_host up to date. `moved` is called when a lookup has changed it. */
struct listen_name *listen_name_new(struct pg_server *server, loop_fn *moved, void *arg);
void listen_name_free(struct listen_name *listen);

/* Call before a server starts: switches to the address in postgresql.listen. */
void listen_name_use_configured(struct listen_name *listen);
/* Restores the server's address from postgresql.conf, if it runs or the name is unresolved. */
void listen_name_load(struct listen_name *listen, const struct conf_state *recorded);
/* Returns the host for programs that connect to the local server and may check its certificate. */
const char *listen_name_host(const struct listen_name *listen);
