#include "cluster/upgrade.h"

#define PHASE_NAME(name, text) [UPGRADE_##name] = (text),

const char *upgrade_phase_name(enum upgrade_phase phase)
{
    static const char *const names[] = { UPGRADE_PHASES(PHASE_NAME) };
    return names[phase];
}
