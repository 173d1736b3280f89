#pragma once
/* Decides whether the PostgreSQL at a member's published address can be that member's. A server does
 * not know its member's name, but it shows its cluster, its role and the slot that it streams with. */
#include "sidecar/core/view/view.h"

struct peer_identity {
    uint64_t system_id; /* 0: not known */
    enum member_role role;
    char slot[LIMIT_NAME];
};

struct peer_identity peer_identity_of(const struct view *view, const struct peer *peer);
/* Returns why another server has answered, or NULL. `answer` has psql's lines "name|value" for
 * systemid, in_hot_standby and primary_slot_name. A missing line proves nothing. */
const char *peer_identity_mismatch(const struct peer_identity *expected, const char *answer);
