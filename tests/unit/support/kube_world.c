#include "kube_world.h"

#include <check.h>

#include "base/clean.h"
#include "base/text.h"
#include "until.h"

static void ignore_change(void *)
{
}

void kube_world_setup(struct kube_world *world)
{
    json_setup();
    http_setup();
    *world = (struct kube_world){ .loop = loop_new(), .warnings.topic = "test" };
    world->api = kube_api_new(world->loop);
    world->http = http_new(world->loop, 5000);
    ck_assert_int_eq(kube_new(world->loop, world->http, &world->kube, NULL), ERR_OK);
    world->warnings.events = kube_events_new(&(struct kube_events_spec){
        .loop = world->loop, .kube = world->kube, .ns = "x", .instance = "c-0", .release = "db" });
    world->claims = (struct claims){
        .loop = world->loop, .kube = world->kube, .ns = "x", .set = "db", .changed = ignore_change
    };
}

void kube_world_teardown(struct kube_world *world)
{
    http_call_free(world->call);
    json_decref(world->set);
    claims_done(&world->claims);
    kube_events_free(world->warnings.events);
    kube_free(world->kube);
    http_free(world->http);
    kube_api_free(world->api);
    loop_free(world->loop);
}

void kube_world_merge(struct kube_world *world, const char *path, json_t *changes)
{
    const json_t *present = kube_api_get(world->api, path);
    json_t *object = present != NULL ? json_deep_copy(present) : json_object();
    ck_assert_int_eq(json_object_update_recursive(object, changes), 0);
    json_decref(changes);
    kube_api_put(world->api, path, object);
}

const char *kube_world_text(const struct kube_world *world, const char *path, const char *field)
{
    return json_text_at_path(kube_api_get(world->api, path), field);
}

const json_t *kube_world_event(const struct kube_world *world, const char *reason)
{
    return kube_api_find(world->api, "/api/v1/namespaces/x/events", "reason", reason);
}

void kube_world_on_response(void *arg, const struct http_result *result)
{
    struct kube_world *world = arg;
    world->status = result->code == ERR_OK ? result->status : 0;
    world->call = http_call_free(world->call);
}

int kube_world_await(struct kube_world *world, struct http_call *call)
{
    ck_assert_ptr_nonnull(call);
    world->call = call;
    WAIT_UNTIL(world->loop, world->call == NULL);
    return world->status;
}

void kube_world_claim(struct kube_world *world, const char *name, const char *size)
{
    auto_text struct text path = text_newf(LIMIT_PATH, WORLD_CLAIMS "%s", name);
    kube_api_put(world->api, text_str(&path),
                 json_pack("{s:{s:s+,s:[s]},s:{s:s,s:{s:{s:s}}},s:{s:{s:s}}}", "metadata", "uid",
                           "u-", name, "finalizers", CLAIM_PROTECTION, "spec", "storageClassName",
                           "standard", "resources", "requests", "storage", size, "status",
                           "capacity", "storage", size));
}

static bool are_claims_known(struct kube_world *world)
{
    claims_update(&world->claims, world->set);
    return world->claims.view.known;
}

void kube_world_watch_claims(struct kube_world *world, const char *storage)
{
    json_decref(world->set);
    world->set = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", "pgvigil/storage", storage);
    WAIT_UNTIL(world->loop, are_claims_known(world));
}

void kube_world_await_claim(struct kube_world *world, int ordinal, enum claim_kind kind)
{
    auto_text struct text path =
        text_newf(LIMIT_PATH, WORLD_CLAIMS "%s-db-%d", claim_kind_name(kind), ordinal);
    const struct claim *claim = &world->claims.view.members[ordinal].claims[kind];
    WAIT_UNTIL(world->loop,
               text_equal(claim->version,
                          kube_world_text(world, text_str(&path), "metadata.resourceVersion")));
}
