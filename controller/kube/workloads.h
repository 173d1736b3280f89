#pragma once
/* Watches and scales the data pods' StatefulSet and the witness's Deployment. An annotation marks
 * each replica count that the controller has set, so that another controller can undo it. */
#include "controller/core/rollout.h"
#include "controller/kube/kube.h"

struct workloads;

struct workloads_spec { /* everything is borrowed */
    struct loop *loop;
    struct kube *kube;
    const char *ns;
    const char *release;
    loop_fn *changed;
    http_done_fn *patched; /* receives the response to each request below */
    void *arg;
};

struct workloads *workloads_new(const struct workloads_spec *spec);
struct workloads *workloads_free(struct workloads *workloads);

/* Returns true once both objects have been read, or found to be absent. */
bool workloads_are_listed(const struct workloads *workloads);
void workloads_fill_view(const struct workloads *workloads, struct rollout_view *view);
const json_t *workloads_set(const struct workloads *workloads); /* NULL without a StatefulSet */
/* Returns the chart's request for a major upgrade as a new reference, or NULL. */
json_t *workloads_upgrade_request(const struct workloads *workloads);

/* These requests fail with a conflict if the object has changed since it was read. */
struct http_call *workloads_scale_witness(struct workloads *workloads, int replicas);
struct http_call *workloads_scale_data(struct workloads *workloads, int replicas);
/* Tells the chart which image to refuse; "" is none. Returns NULL if that is recorded already, or if
 * `image` is NULL. */
struct http_call *workloads_record_superseded_image(struct workloads *workloads, const char *image);
/* Removes what workloads_scale_data has left behind: an annotation that no longer applies, and the
 * ownership of spec.replicas, which would fail the next server-side apply. Returns NULL if there is
 * nothing to remove. */
struct http_call *workloads_clean_up(struct workloads *workloads);
