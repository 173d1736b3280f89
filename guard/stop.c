#include "guard/stop.h"

static int64_t min_ms(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

void stop_request(struct stop *stop, struct mono now, int64_t grace_ms)
{
    if (stop->requested)
        return;
    stop->requested = true;
    stop->fast_at = mono_add(now, grace_ms - min_ms(STOP_RESERVE_MS, grace_ms / 2));
    stop->kill_at = mono_add(now, grace_ms - min_ms(STOP_KILL_MS, grace_ms / 4));
}

/* Returns when to stop waiting for a sidecar to connect; MONO_NEVER while one is connected. */
static struct mono stop_sidecar_timeout_at(const struct stop_facts *facts)
{
    if (facts->connected)
        return MONO_NEVER;
    return mono_add(facts->disconnected_at, facts->etcd ? 0 : STOP_NO_SIDECAR_MS);
}

enum stop_step stop_step(const struct stop *stop, const struct stop_facts *facts)
{
    if (!stop->requested)
        return STOP_WAIT;
    bool proceed = stop->handed_over || !mono_before(facts->now, stop->fast_at) ||
                   !mono_before(facts->now, stop_sidecar_timeout_at(facts));
    if (!facts->child)
        return proceed ? STOP_EXIT : STOP_WAIT;
    if (!mono_before(facts->now, stop->kill_at))
        return STOP_KILL;
    return proceed ? STOP_FAST : STOP_WAIT;
}

struct mono stop_next_wakeup(const struct stop *stop, const struct stop_facts *facts)
{
    if (!stop->requested)
        return MONO_NEVER;
    struct mono next = MONO_NEVER;
    const struct mono points[] = { stop->fast_at, stop->kill_at, stop_sidecar_timeout_at(facts) };
    for (unsigned point = 0; point < sizeof(points) / sizeof(points[0]); point++)
        if (mono_before(facts->now, points[point]))
            next = mono_min(next, points[point]);
    return next;
}
