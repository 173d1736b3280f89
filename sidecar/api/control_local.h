#pragma once
/* Control requests that this member executes through its own cycle: restart (immediate or
 * scheduled), reload, reinitialize and accept-loss. Each becomes an event for the state machine.
 * The reply waits until the operation's record is saved or, for a restart, has its outcome. */
#include "loop/loop.h"
#include "sidecar/api/control.h"
#include "sidecar/api/server.h"
#include "sidecar/core/machine.h"

struct control_local;

struct control_local_spec {
    struct loop *loop;
    const struct machine *machine;
    machine_send_fn *send;
    api_state_fn *state;
    bool (*reload)(void *arg, struct text *report); /* as sidecar_reload; may be NULL */
    bool (*save)(void *arg); /* saves the journal; false while that is in progress */
    void *arg;               /* passed to the callbacks */
};

struct control_local *control_local_new(const struct control_local_spec *spec,
                                        struct api_control *control);
/* Call it before freeing the server. Requests in progress get no reply. */
struct control_local *control_local_free(struct control_local *local);

/* The scheduled restart as JSON, for api_state.scheduled_restart and the member key; NULL: none.
 * Valid until control returns to the loop. */
const char *control_local_scheduled_restart(struct control_local *local);
