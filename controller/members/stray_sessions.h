#pragma once
/* Asks a former primary to end the sessions that the primary's Service has led to it after its return
 * as a standby (core/labels.h). */
#include "controller/core/labels.h"
#include "controller/members/rest.h"
#include "loop/loop.h"

struct stray_sessions;

/* Everything is borrowed. */
struct stray_sessions_spec {
    struct loop *loop;
    const struct rest *rest;
    struct pods *pods;
    loop_fn *changed;
    void *arg;
};

struct stray_sessions *stray_sessions_new(const struct stray_sessions_spec *spec);
struct stray_sessions *stray_sessions_free(struct stray_sessions *strays);
/* Call in each reconciliation. `routed` is the primary's pod if this controller holds the Lease and
 * the Service leads to that pod alone, and otherwise NULL. */
void stray_sessions_step(struct stray_sessions *strays, const struct cluster_view *cluster,
                         const struct pod *routed);
