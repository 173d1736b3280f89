#pragma once
/* GET /patroni?details=1, and GET /pgvigil/overview, which collects that reply from every member
 * for the status page. Members are queried only on a client's request, and etcd is never
 * queried. */
#include "sidecar/api/control_dcs.h"

struct overview;

/* `spec` is borrowed; its config and tls may change between requests. */
struct overview *overview_new(const struct control_dcs_spec *spec);
/* Waiting requests get no reply. Accepts NULL; returns NULL. */
struct overview *overview_free(struct overview *overview);
void overview_install(struct overview *overview, struct api_control *control);
