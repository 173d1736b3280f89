#include "tests/unit/support/settings_world.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "tests/unit/support/lossy_proxy.h"
#include "json/json.h"

struct controller_world world;
struct held_patch held_patch;
static struct lossy_proxy proxy;

void settings_world_setup(void)
{
    held_patch.arrived = false;
    world_setup(&world);
    lossy_proxy_start(&proxy, world.loop, world.dcs.servers[0].client_port);
    proxy.drops_watch_events = true;
    setenv("PGVIGIL_ETCD3_HOSTS", proxy.url, 1);
    setenv("PGVIGIL_MANAGE", "settings", 1);
    kube_api_put(world.api, "/config", json_pack("{s:i}", "ttl", 5));
}

void settings_world_teardown(void)
{
    lossy_proxy_stop(&proxy);
    world_teardown(&world);
}

void put_settings(const char *yaml)
{
    kube_api_put(world.api, "/api/v1/namespaces/x/configmaps/db-settings",
                 json_pack("{s:{s:s}}", "data", "config.yml", yaml));
}

void put_promoted_settings(const char *yaml)
{
    kube_api_put(world.api, "/api/v1/namespaces/x/configmaps/db-settings",
                 json_pack("{s:{s:{s:s}},s:{s:s}}", "metadata", "annotations", "pgvigil/promote",
                           "true", "data", "config.yml", yaml));
}

static int64_t argument(const char *head, const char *name)
{
    const char *at = strstr(head, name);
    ck_assert_ptr_nonnull(at);
    return strtoll(at + strlen(name), NULL, 10);
}

bool hold_first_patch(const char *head, int fd)
{
    if (held_patch.arrived || !text_starts_with(head, "PATCH /config"))
        return false;
    held_patch.fd = fd;
    held_patch.values_revision = argument(head, "values_revision=");
    held_patch.config_revision = argument(head, "config_revision=");
    held_patch.arrived = true;
    return true;
}
