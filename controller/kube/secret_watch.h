#pragma once
/* Tells when one Secret was created, changed or deleted. */
#include "controller/kube/kube.h"

struct kube_secret_watch;

/* The texts are copied. `changed` may not free the watch. */
struct kube_secret_watch *kube_secret_watch_new(struct loop *loop, struct kube *kube,
                                                const char *ns, const char *name, loop_fn *changed,
                                                void *arg);
/* NULL is fine; returns NULL. */
struct kube_secret_watch *kube_secret_watch_free(struct kube_secret_watch *watch);
