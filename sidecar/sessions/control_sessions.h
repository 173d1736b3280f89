#pragma once
/* POST /pgvigil/end-sessions: a standby ends its clients' sessions. A Service can lead to a former
 * primary after it has returned as a standby, and a pool would keep such a connection. */
#include "sidecar/api/control.h"
#include "sidecar/postgres/server.h"

struct control_sessions;

/* Both arguments are borrowed. */
struct control_sessions *control_sessions_new(const struct pg_server *server,
                                              struct api_control *control);
struct control_sessions *control_sessions_free(struct control_sessions *sessions);
