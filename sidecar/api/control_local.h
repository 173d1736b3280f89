#pragma once
/* Control requests that this member executes through its own cycle: restart (immediate or
 * scheduled), reload, reinitialize and accept-loss. Each becomes an event for the state machine.
 * The outcome of a restart is polled from the API state until it is known or times out. */
#include "loop/loop.h"
#include "sidecar/api/control.h"
#include "sidecar/api/server.h"
#include "sidecar/core/machine.h"

struct control_local;

struct control_local_spec {
    struct loop *loop;
    const struct admin_requests *requests; /* the pending administrator's requests */
    machine_send_fn *send;
    api_state_fn *state;
    loop_fn *changed; /* requests a cycle after the scheduled restart has changed */
    loop_fn *reload;  /* rereads the configuration for POST /reload, as SIGHUP does; may be NULL */
    /* Returns why PostgreSQL could not start again, or "", from a check that is not older than
     * `since`; NULL while that runs. May be NULL. */
    const char *(*check_restart)(void *arg, struct mono since);
    void *arg; /* passed to the callbacks */
};

struct control_local *control_local_new(const struct control_local_spec *spec,
                                        struct api_control *control);
/* Call it before freeing the server. Requests in progress get no reply. */
struct control_local *control_local_free(struct control_local *local);

/* The scheduled restart as JSON, for api_state.scheduled_restart and the member key; NULL: none.
 * Valid until control returns to the loop. */
const char *control_local_scheduled_restart(const struct control_local *local);
