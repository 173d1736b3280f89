#pragma once
/* POST /pgvigil/accept (S6): asks every known member whether it leads, and accepts the current etcd
 * cluster only if no response forbids it (core/operations/accept.h). The body is {"dead": [name, …]}, the
 * members whose PostgreSQL the administrator knows to be down. */
#include "http/http.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/api/control.h"
#include "sidecar/api/server.h"
#include "sidecar/core/machine.h"
#include "sidecar/core/operations/accept.h"
#include "sidecar/observe/cluster.h"

struct control_accept;

struct control_accept_spec {
    struct loop *loop;
    struct http *http;
    const struct http_tls *tls; /* the settings for calls to peers; NULL: none; borrowed */
    api_state_fn *state;
    void (*members)(void *arg,
                    struct known_members *list); /* fills an empty list with the other members */
    loop_fn *accepted;
    loop_fn *reverts; /* called instead, for a request to revert an upgrade */
    void *arg;        /* passed to the callbacks */
};

struct control_accept *control_accept_new(const struct control_accept_spec *spec,
                                          struct api_control *control);
/* Call it before freeing the server and the HTTP client. */
struct control_accept *control_accept_free(struct control_accept *accept);

/* Fills an empty list with every other data member known from etcd, the state file or the
 * configuration. POST /pgvigil/accept contacts them. `own_url` is this member's api_url. */
void control_accept_list_members(const struct machine *machine, const struct cluster *cluster,
                                 const struct config *config, const char *own_url,
                                 struct known_members *list);
