/* Whether another member's copy can be relied on (H2). It depends on no other decision. */
#include "sidecar/core/plan/gate.h"

struct gate gate_for_survivor(const struct view *view, const char *name)
{
    const struct peer *peer = view_peer(view, name);
    if (peer == NULL || !peer->has_key)
        return (struct gate){ GATE_CLOSED, "the other member is gone" };
    if (peer->member.damaged)
        return (struct gate){ GATE_CLOSED, "the other member's data is damaged" };
    return (struct gate){ GATE_OPEN };
}
