#include "sidecar/core/health/peer_identity.h"

#include <stdio.h>
#include <string.h>

struct peer_identity peer_identity_of(const struct view *view, const struct peer *peer)
{
    struct peer_identity identity = { .system_id = view->pg.system_id, .role = peer->member.role };
    member_slot_name(peer->member.name, identity.slot);
    return identity;
}

static bool has_other_value(const char *answer, const char *label, const char *expected)
{
    const char *line = strstr(answer, label);
    if (line == NULL)
        return false;
    const char *value = line + strlen(label);
    size_t len = strcspn(value, "\n");
    return len > 0 && (len != strlen(expected) || memcmp(value, expected, len) != 0);
}

const char *peer_identity_mismatch(const struct peer_identity *expected, const char *answer)
{
    char system_id[LIMIT_NAME];
    bool primary = expected->role == MEMBER_ROLE_PRIMARY;
    (void)snprintf(system_id, sizeof(system_id), "%llu", (unsigned long long)expected->system_id);
    if (expected->system_id != 0 && has_other_value(answer, "systemid|", system_id))
        return "its address is used by another cluster";
    if (has_other_value(answer, "in_hot_standby|", primary ? "off" : "on"))
        return primary ? "its address is used by a standby" : "its address is used by a primary";
    if (!member_role_leads(expected->role) &&
        has_other_value(answer, "primary_slot_name|", expected->slot))
        return "its address is used by another standby";
    return NULL;
}
