#pragma once
/* postgresql.callbacks: runs them in order, one at a time, and on_reload beside the others. No plan ever
 * waits for one. core/callback.h says which is due. */
#include "sidecar/core/machine.h"
#include "sidecar/guard_client/guard_client.h"
#include "sidecar/hooks/script.h"

struct callbacks;

struct callbacks_spec {
    struct scripts *scripts; /* these three are borrowed */
    const struct machine *machine;
    const struct guard_client *guard;
    loop_fn *changed; /* a cycle is due */
    void *arg;
};

struct callbacks *callbacks_new(const struct callbacks_spec *spec);
/* Kills a running callback, which the next process repeats. */
struct callbacks *callbacks_free(struct callbacks *callbacks);

/* In every cycle, before the running plan advances. `role`: of PostgreSQL. */
void callbacks_update(struct callbacks *callbacks, enum member_role role);
/* A plan has reloaded PostgreSQL. */
void callbacks_reloaded(struct callbacks *callbacks);
/* For a member that shuts down: has on_stop finished, or had its time? */
bool callbacks_drained(struct callbacks *callbacks);
