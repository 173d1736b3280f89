#pragma once
/* Runs postgresql.callbacks in order, one at a time; only on_reload may run concurrently with the
 * others. No plan waits for a callback. core/upkeep/callback.h decides which one is due. */
#include "sidecar/core/machine.h"
#include "sidecar/guard_client/guard_client.h"
#include "sidecar/hooks/script.h"

struct callbacks;

struct callbacks_spec {
    struct scripts *scripts; /* these three are borrowed */
    const struct machine *machine;
    const struct guard_client *guard;
    loop_fn *changed; /* requests a cycle */
    void *arg;
};

struct callbacks *callbacks_new(const struct callbacks_spec *spec);
/* Kills a running callback, which the next process repeats. */
struct callbacks *callbacks_free(struct callbacks *callbacks);

/* Queues the callbacks due for PostgreSQL's `role`. Call in every cycle, before the plan
 * advances. */
void callbacks_update(struct callbacks *callbacks, enum member_role role);
/* Runs on_reload if it is due. Call it after a plan has reloaded PostgreSQL. */
void callbacks_notify_reload(struct callbacks *callbacks);
/* During shutdown: true once the queued callbacks, such as on_stop, have finished or timed out. */
bool callbacks_drained(struct callbacks *callbacks);
