#pragma once
/* Maintains the EndpointSlices of the primary's Service, one per address family. With `routing:
 * slice`, each is rewritten in one request and created if it is missing. With `routing: label`,
 * they are deleted. */
#include "controller/core/view.h"
#include "controller/kube/kube.h"
#include "controller/kube/lease.h"

struct slices;

struct slices_spec {
    struct loop *loop;
    struct kube *kube;
    const struct kube_lease *lease; /* writes time out before this Lease expires */
    const char *ns;                 /* borrowed, like all strings here */
    const char *service;            /* "db-primary" */
    int port;
};

struct slices *slices_new(const struct slices_spec *spec);
struct slices *slices_free(struct slices *slices);

/* Makes the Service, which may be NULL, the owner of the slices. */
void slices_set_service(struct slices *slices, const json_t *object);
/* Routes the Service to `primary`. NULL empties the slices, but only after three seconds without a
 * primary, so call this every second. An endpoint that the API recently confirmed is not sent
 * again. */
void slices_route_to_primary(struct slices *slices, const struct pod *primary);
/* Returns true if the API server has not confirmed the wanted endpoint. */
bool slices_are_behind(const struct slices *slices);
/* Deletes the slices left over from `routing: slice`. kube-proxy merges all slices of a Service,
 * and these would keep pointing to a former primary. Call every second, like
 * slices_route_to_primary. */
void slices_remove(struct slices *slices);
/* Discards the cached state of the slices, because another controller may have written them. */
void slices_discard_cached_state(struct slices *slices);
