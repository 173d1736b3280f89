#pragma once
/* Connects to PostgreSQL's guard and handles its loss (G1, G3). If no guard socket is configured,
 * the sidecar starts a detached guard, so that PostgreSQL survives when the sidecar is killed. */

#include "base/err.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/core/lease/guard_watch.h"
#include "sidecar/guard_client/guard_client.h"

struct supervisor;

struct supervisor_spec {
    struct loop *loop;
    const char *program;     /* path of pgvigil-guard, if the sidecar must start it; borrowed */
    loop_fn *status_changed; /* called when the guard's status has changed */
    loop_fn *request_cycle;  /* called to request a non-urgent cycle */
    void *arg;               /* passed to both callbacks */
};

/* Connects to the guard, and blocks if it has to start one. `config` is not kept. */
enum err_code supervisor_new(const struct supervisor_spec *spec, const struct config *config,
                             struct supervisor **ret_supervisor, struct err *err);
struct supervisor *supervisor_free(struct supervisor *supervisor); /* frees the client, too */
struct guard_client *supervisor_client(const struct supervisor *supervisor);

/* Fills in the guard's part of the view. Call in every cycle. */
void supervisor_update_view(struct supervisor *supervisor, struct guard_view *ret_view);
struct guard_facts supervisor_facts(const struct supervisor *supervisor);
/* Log that PostgreSQL's exit is still unconfirmed, and replace a dead guard, respectively. */
void supervisor_warn_exit_unconfirmed(const struct supervisor *supervisor);
void supervisor_replace_guard(struct supervisor *supervisor);
