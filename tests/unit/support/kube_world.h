#pragma once
/* For tests of one part of the controller: the fake Kubernetes API and a client, without etcd. The
 * release is "db" in the namespace "x". */
#include "controller/kube/claims.h"
#include "controller/status/warnings.h"
#include "tests/fake/kube_api.h"

#define WORLD_CLAIMS "/api/v1/namespaces/x/persistentvolumeclaims/"

struct kube_world {
    struct loop *loop;
    struct kube_api *api;
    struct http *http;
    struct kube *kube;
    struct warnings warnings; /* writes Events */
    struct claims claims;     /* not watched until kube_world_watch_claims */
    json_t *set;              /* the StatefulSet that it has set */
    struct http_call *call;   /* see kube_world_await */
    int status;
};

void kube_world_setup(struct kube_world *world);
void kube_world_teardown(struct kube_world *world);

/* Replaces the object by a copy with these changes, which it frees; creates it if there is none. */
void kube_world_merge(struct kube_world *world, const char *path, json_t *changes);
/* A field of an object; "" if either does not exist. */
const char *kube_world_text(const struct kube_world *world, const char *path, const char *field);
/* An Event with this reason, or NULL. */
const json_t *kube_world_event(const struct kube_world *world, const char *reason);

/* The callback of a request; `arg` is the world. */
void kube_world_on_response(void *arg, const struct http_result *result);
/* Waits for that callback, frees `call`, and returns the HTTP status; 0 if there was no response. */
int kube_world_await(struct kube_world *world, struct http_call *call);

/* A bound claim of the class "standard", whose UID is "u-" and its name. */
void kube_world_claim(struct kube_world *world, const char *name, const char *size);
/* `storage` is the annotation pgvigil/storage. Returns once the claims are known. */
void kube_world_watch_claims(struct kube_world *world, const char *storage);
/* Waits until the view has the API's present version of this claim, or its absence. */
void kube_world_await_claim(struct kube_world *world, int ordinal, enum claim_kind kind);
