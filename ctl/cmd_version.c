/* version: prints the versions of pgvigilctl and of the members. */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/rest.h"
#include "ctl/ctl.h"

enum { VERSION_TIMEOUT_MS = 5000 };

static bool print_member(struct ctl *ctl, const json_t *member)
{
    const char *name = json_string_or_empty(member, "name");
    auto_json json_t *body =
        ctl_get_json(ctl, ctl_member_url(member), REST_PATRONI, VERSION_TIMEOUT_MS);
    if (body == NULL) {
        printf("%s: failed to get version\n", name);
        return false;
    }
    int64_t server = json_int_at(body, "server_version");
    printf("%s: Patroni %s", name,
           json_string_or_empty(json_object_get(body, "patroni"), "version"));
    if (server > 0)
        printf(" PostgreSQL %d.%d", (int)(server / 10000), (int)(server % 10000));
    puts("");
    return true;
}

int ctl_cmd_version(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    puts("pgvigilctl version " PGVIGIL_VERSION "\n");
    if (!ctl_cluster_require(ctl, &cluster))
        return CTL_FAILED;
    auto_json json_t *members = ctl_pick_members(ctl, &cluster);
    bool good = members != NULL;
    for (size_t i = 0; i < json_array_size(members); i++)
        good &= print_member(ctl, json_array_get(members, i));
    return good ? CTL_OK : CTL_FAILED;
}
