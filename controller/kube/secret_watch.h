#pragma once
/* Watches one Secret and reports when it is created, changed or deleted. */
#include "controller/kube/kube.h"

struct kube_secret_watch;

/* The strings are copied. `changed` must not free the watch. */
struct kube_secret_watch *kube_secret_watch_new(struct loop *loop, struct kube *kube,
                                                const char *ns, const char *name, loop_fn *changed,
                                                void *arg);
/* Accepts NULL and returns NULL. */
struct kube_secret_watch *kube_secret_watch_free(struct kube_secret_watch *watch);
