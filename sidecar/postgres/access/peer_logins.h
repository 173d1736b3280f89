#pragma once
/* Tests the logins that this member needs once another one leads: for streaming and for pg_rewind.
 * An open stream shows neither, and a primary uses neither. Also tests who answers at the addresses
 * that the others publish. Raises peer-login-failing. */
#include "http/http.h"
#include "sidecar/postgres/server.h"

struct peer_logins;

struct peer_logins *peer_logins_new(const struct pg_server *server, struct http *http,
                                    const struct http_tls *tls);
struct peer_logins *peer_logins_free(struct peer_logins *logins);

/* Call in every cycle, once the view is complete. */
void peer_logins_update(struct peer_logins *logins, const struct view *view);
