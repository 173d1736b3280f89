#include "sidecar/core/upkeep/password_rotation.h"

enum password_action password_action(const struct password_facts *facts)
{
    if (facts->in_force)
        return PASSWORD_ACCEPT;
    if (!facts->leads)
        return PASSWORD_FOLLOW;
    if (facts->changed && (facts->from_file || facts->has_previous))
        return PASSWORD_SET;
    if (!facts->from_file || facts->foreign)
        return PASSWORD_LEAVE;
    return facts->differs_ms >= PASSWORD_PROPAGATION_MS ? PASSWORD_SET : PASSWORD_WAIT;
}
