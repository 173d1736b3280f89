#pragma once
/* Keeps track of all objects of one kind: a paginated list, then a watch with bookmarks from the
 * list's resource version. An interrupted watch resumes from its last version. The objects are
 * listed again if that version was compacted (410, as a status or an event), after repeated
 * failures, and after a long silence, because an API server whose etcd was restored from a
 * snapshot sends nothing for a version that it has not reached yet. Retries use backoff with jitter.
 *
 *     LISTING --last page--> WATCHING --end, loss--> WATCHING again
 *        ^--------------- 410, failures, silence ----------'
 */
#include "controller/kube/kube.h"

struct kube_watch;

enum kube_change {
    KUBE_CHANGE_LIST_BEGIN, /* a new list begins; every object will be reported again */
    KUBE_CHANGE_PUT,        /* this object exists, with this content */
    KUBE_CHANGE_DELETED,    /* this object was deleted */
    KUBE_CHANGE_LIST_END,   /* the list is complete; objects that were not in it do not exist */
};
/* Reports a change. `object` is borrowed, and NULL at the beginning and end of a list. The callback
 * must not free the watch. */
typedef void kube_watch_fn(void *arg, enum kube_change change, const json_t *object);

struct kube_watch_spec {
    struct loop *loop;
    struct kube *kube;
    const char *what;   /* for the log: "pods"; static */
    const char *path;   /* "/api/v1/namespaces/x/pods"; copied */
    const char *query;  /* encoded, "labelSelector=a%3Db"; "" or NULL: none; copied */
    const char *name;   /* instead of `query`: watch only the object with this name; copied */
    int64_t silence_ms; /* how long the watch may be silent before a new list; 0 means 90 s */
    kube_watch_fn *fn;
    void *arg;
};

struct kube_watch *kube_watch_new(const struct kube_watch_spec *spec);
/* Cancels any pending callback. Accepts NULL and returns NULL. */
struct kube_watch *kube_watch_free(struct kube_watch *watch);

/* Returns true if the last list succeeded, and a watch is open or a retry is near. The reported
 * objects are then current, unless the connection was lost unnoticed. */
bool kube_watch_is_current(const struct kube_watch *watch);

/* Lists the objects again unless the watch is new, because one that hangs looks like a quiet one. */
void kube_watch_doubt(struct kube_watch *watch);

/* Watches one object. `fn` receives each new state of it, or NULL if it was
 * deleted or is missing from a list. */
typedef void kube_object_fn(void *arg, const json_t *object);
struct kube_object {
    kube_object_fn *fn;
    void *arg;
    struct kube_watch *watch; /* the owner frees it */
    bool seen;                /* the object has been seen since the current list began */
    bool listed;              /* a list has completed, so its existence is known */
};
/* Starts watching spec.name. The caller has set `fn` and `arg` in `object`, not in `spec`. */
void kube_object_watch(struct kube_object *object, struct kube_watch_spec spec);
/* The same for the ConfigMap <release>-<what>. `what` is static. */
void kube_config_map_watch(struct kube_object *map, struct loop *loop, struct kube *kube,
                           const char *ns, const char *release, const char *what);
