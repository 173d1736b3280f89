#pragma once
/* Reads one Secret, and creates or patches it with the keys that a callback returns. Other keys are
 * never changed. Without an `owner`, the Secret survives an uninstall. */
#include "controller/kube/kube.h"

struct kube_secret;

/* Returns the keys to add or replace as a new JSON object of strings, or NULL for no change. `data`
 * is the decoded content, or NULL if the Secret does not exist. Called again after a write
 * conflict. */
typedef json_t *kube_secret_fn(void *arg, const json_t *data);
/* Receives the Secret's final content, borrowed. `data` is NULL if the Secret does not exist or
 * `err` is set. The callback may free the handle. */
typedef void kube_secret_done_fn(void *arg, const json_t *data, const struct err *err);

struct kube_secret_spec {
    struct kube *kube;
    const char *ns; /* copied, like all strings here */
    const char *name;
    const char *type; /* "Opaque", "kubernetes.io/tls" */
    /* An ownerReference to set on creation, or NULL. Borrowed until the handle is freed. */
    json_t *owner;
    kube_secret_fn *fn;
    kube_secret_done_fn *done; /* called exactly once, from the event loop */
    void *arg;
};

/* Starts reading the Secret at once; it is then written if `spec->fn` returns keys. */
struct kube_secret *kube_secret_new(const struct kube_secret_spec *spec);
/* Cancels any pending callback. Accepts NULL and returns NULL. */
struct kube_secret *kube_secret_free(struct kube_secret *secret);
/* Retry-After of the last response; 0: none. */
int64_t kube_secret_retry_ms(const struct kube_secret *secret);
