#include "controller/kube/secret_watch.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"
#include "controller/kube/watch.h"

struct kube_secret_watch {
    struct kube_watch *watch;
    loop_fn *changed;
    void *arg;
};

static void on_watch_event(void *arg, enum kube_change change, const json_t *object)
{
    struct kube_secret_watch *watch = arg;
    (void)object;
    if (change != KUBE_CHANGE_LIST_BEGIN)
        watch->changed(watch->arg);
}

struct kube_secret_watch *kube_secret_watch_new(struct loop *loop, struct kube *kube,
                                                const char *ns, const char *name, loop_fn *changed,
                                                void *arg)
{
    struct kube_secret_watch *watch = mem_struct(struct kube_secret_watch);
    auto_text struct text path = text_new(LIMIT_PATH);
    auto_text struct text query = text_new(LIMIT_PATH);
    text_addf(&path, "/api/v1/namespaces/%s/secrets", ns);
    text_add(&query, "fieldSelector=metadata.name%3D"); /* required by RBAC resourceNames */
    kube_add_query(&query, name);
    watch->changed = changed;
    watch->arg = arg;
    watch->watch = kube_watch_new(&(struct kube_watch_spec){ .loop = loop,
                                                             .kube = kube,
                                                             .what = "secrets",
                                                             .path = text_str(&path),
                                                             .query = text_str(&query),
                                                             .fn = on_watch_event,
                                                             .arg = watch });
    return watch;
}

struct kube_secret_watch *kube_secret_watch_free(struct kube_secret_watch *watch)
{
    if (watch == NULL)
        return NULL;
    kube_watch_free(watch->watch);
    free(watch);
    return NULL;
}
