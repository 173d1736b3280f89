#pragma once
/* The pods as a whole: the roll (core/roll.h), the switchover away from a cordoned node, and what is
 * left of members that were scaled in. Reads StatefulSet, Deployment and the primary's node at its
 * own pace; does one thing at a time. */
#include "controller/core/tls_gate.h"
#include "controller/core/view.h"
#include "controller/kube/events.h"
#include "controller/options.h"
#include "controller/rest.h"
#include "controller/roles.h"
#include "controller/store/store.h"
#include "controller/values.h"

struct fleet;

/* Everything is borrowed. */
struct fleet_spec {
    struct loop *loop;
    struct kube *kube;
    const char *ns;
    const struct options *options;
    struct pods *pods;           /* the fleet sets `cordoned` */
    const struct values *values; /* NULL: settings are not managed */
    struct roles *roles;         /* NULL: not managed */
    const struct rest *rest;
    struct kube_events *events; /* NULL: none are written */
    loop_fn *changed;           /* a step may be due */
    void *arg;
};

struct fleet *fleet_new(const struct fleet_spec *spec);
struct fleet *fleet_free(struct fleet *fleet);
/* Borrowed until the next call; NULL: there is none. Abandons a write to the previous one. */
void fleet_set_store(struct fleet *fleet, const struct store *store);
/* Whether this controller holds the Lease; only then does the fleet read anything. */
void fleet_set_active(struct fleet *fleet, bool active);
/* Called by the active controller in each cycle. */
void fleet_step(struct fleet *fleet, const struct cluster_view *cluster,
                const struct tls_gate *tls);
