#pragma once
/* GET /pgvigil/installation: what this member has or lacks of the things that replication does not
 * copy. pgvigilctl doctor compares the replies, because only a difference from the primary is a fault.
 * The reply also names the clients without TLS, which anonymous routes must not.
 *
 * The server is asked, because the sidecar may be in another container. No library is loaded. */
#include "sidecar/api/control.h"
#include "sidecar/core/plan/poolers.h"
#include "sidecar/postgres/server.h"

struct installation *installation_new(const struct pg_server *server,
                                      const struct pooler_roster *poolers,
                                      struct api_control *control);
struct installation *installation_free(struct installation *installation);
