#pragma once
/* Control requests that write to etcd. Any member handles PATCH and PUT of /config, switchover,
 * failover and their cancellation, even if its PostgreSQL is down. Only the leader handles the
 * removal of a member. This module also owns the overview (overview.h), which uses the same
 * connections and configuration. */
#include "etcd/etcd.h"
#include "http/http.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/api/control.h"
#include "sidecar/api/server.h"
#include "sidecar/core/machine.h"
#include "sidecar/observe/cluster.h"

struct control_dcs;

struct control_dcs_spec {
    struct loop *loop;
    struct etcd *etcd;
    struct cluster *cluster;     /* the cache that successful writes update */
    struct http *http;           /* used to query the candidates */
    const struct http_tls *tls;  /* for the candidates' REST APIs; may be NULL */
    const struct config *config; /* used to validate new settings; replaced on reload */
    const struct machine *machine;
    machine_send_fn *send;
    api_state_fn *state;
    loop_fn *changed; /* requests a cycle after a write */
    /* Drops the slot that this primary created for a member, and returns false if there is none.
     * May be NULL. */
    bool (*drop_slot)(void *arg, const char *member);
    void *arg; /* passed to the callbacks */
};

struct control_dcs *control_dcs_new(const struct control_dcs_spec *spec);
/* Call it before freeing the server, the etcd client and the HTTP client. */
struct control_dcs *control_dcs_free(struct control_dcs *control_dcs);
void control_dcs_install(struct control_dcs *control_dcs, struct api_control *control);
/* Called after a configuration reload. The arguments are borrowed. */
void control_dcs_set_config(struct control_dcs *control_dcs, const struct config *config,
                            const struct http_tls *tls);
