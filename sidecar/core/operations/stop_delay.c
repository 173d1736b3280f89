#include "sidecar/core/operations/stop_delay.h"

bool stop_delay_update(struct stop_delay *delay, bool listed, int64_t revision, struct mono now)
{
    if (!delay->started || revision != delay->revision)
        delay->until = mono_add(now, delay->started ? STOP_DELAY_NEXT_MS : STOP_DELAY_FIRST_MS);
    delay->started = true;
    delay->revision = revision;
    delay->over |= !listed || !mono_before(now, delay->until);
    return !delay->over;
}
