#pragma once
/* Connects to PostgreSQL's guard and deals with its loss (G1, G3). Where none is configured, one of our
 * own is started detached, so that a killed sidecar does not take PostgreSQL with it. */
#include <stdbool.h>

#include "base/err.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/core/guard_watch.h"
#include "sidecar/guard_client/guard_client.h"

struct supervisor;

struct supervisor_spec {
    struct loop *loop;
    const char *program; /* of a guard of our own; borrowed */
    loop_fn *heard;      /* the guard's status is new */
    loop_fn *stale;      /* a cycle is due at the usual pace */
    void *arg;           /* of both */
};

/* Blocks while it starts a guard of our own. `config` is read during the call only. */
enum err_code supervisor_new(const struct supervisor_spec *spec, const struct config *config,
                             struct supervisor **ret_supervisor, struct err *err);
/* Frees the client, too. */
struct supervisor *supervisor_free(struct supervisor *supervisor);
struct guard_client *supervisor_client(const struct supervisor *supervisor);

/* In every cycle. */
void supervisor_observe(struct supervisor *supervisor, struct guard_view *ret_view);
struct guard_facts supervisor_facts(const struct supervisor *supervisor);
/* effects.guard_silent and effects.replace_guard. */
void supervisor_warn_silent(const struct supervisor *supervisor);
void supervisor_replace(struct supervisor *supervisor);
