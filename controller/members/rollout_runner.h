#pragma once
/* Carries out the decisions of core/members.h, one action at a time. */
#include "controller/config/options.h"
#include "controller/core/rollout.h"
#include "controller/core/tls_gate.h"
#include "controller/dcs/dcs.h"
#include "controller/kube/events.h"
#include "controller/members/rest.h"
#include "controller/members/values.h"
#include "controller/secrets/roles.h"

struct rollout_runner;

struct rollout_runner_spec { /* everything is borrowed */
    struct loop *loop;
    struct kube *kube;
    const char *ns;
    const struct options *options;
    struct pods *pods;           /* this module sets `cordoned` */
    const struct values *values; /* NULL: settings are not managed */
    struct roles *roles;         /* NULL if roles are not managed */
    const struct rest *rest;
    struct kube_events *events; /* NULL if no Events are written */
    loop_fn *changed;           /* called when a step may be due */
    void *arg;
};

struct rollout_runner *rollout_runner_new(const struct rollout_runner_spec *spec);
struct rollout_runner *rollout_runner_free(struct rollout_runner *runner);
/* Sets the etcd view, which may be NULL and is borrowed until the next call. Cancels any write
 * through the previous one. */
void rollout_runner_set_dcs(struct rollout_runner *runner, const struct dcs *dcs);
/* Call instead of rollout_runner_step without the Lease, or while the pods are not known. */
void rollout_runner_stand_by(struct rollout_runner *runner, const struct cluster_view *cluster);
/* Starts the next rollout, switchover or scale-in action, if one is due. Needs the Lease. */
void rollout_runner_step(struct rollout_runner *runner, const struct cluster_view *cluster,
                         const struct tls_gate *tls);
/* The input of the last step or stand-by, valid for as long as the `cluster` of that call. */
const struct rollout_view *rollout_runner_view(const struct rollout_runner *runner);
/* Returns the number of claims that should grow and cannot. Accepts NULL. */
int rollout_runner_blocked_volumes(const struct rollout_runner *runner);
