#include "tests/sim/sources.h"

#include "tests/sim/dcs_internal.h"
#include "tests/sim/faults.h"

/* The sidecar discards a probe's or a search's result after 5 s. */
enum { LATE_MAX_MS = 5000 };

const char *source_name(enum source_kind source)
{
#define SOURCE_TEXT(name, text) [SOURCE_##name] = (text),
    static const char *const texts[] = { SOURCES(SOURCE_TEXT) };
    return texts[source];
}

bool source_is_impaired(const struct sim *sim, int node, enum source_kind source)
{
    return sim->source[node][source].effect != READING_FRESH;
}

enum reading source_read(struct sim *sim, int node, enum source_kind source)
{
    struct source_fault *fault = &sim->source[node][source];
    if (fault->effect == READING_LATE && sim->now_us >= fault->next_us) {
        fault->next_us = sim->now_us + fault->delay_us;
        return READING_FRESH;
    }
    sim->counters.impaired[source] += fault->effect != READING_FRESH;
    return fault->effect;
}

int64_t source_delay_us(struct sim *sim, int node, enum source_kind source)
{
    const struct source_fault *fault = &sim->source[node][source];
    sim->counters.impaired[source] += fault->effect != READING_FRESH;
    return fault->effect == READING_UNKNOWN ? -1 : fault->delay_us;
}

/* a: the sources, b: the nodes. Each source is late or unknown by itself. */
bool fault_sources(struct sim *sim, struct fault *fault)
{
    fault->a = rng_range(&sim->rng, 1, (1 << SOURCE_MAX) - 1);
    fault->b = rng_chance(&sim->rng, 300) ? (1 << sim->n) - 1 : 1 << fault->target;
    for (int source = 0; source < SOURCE_MAX; source++) {
        if (!(fault->a >> source & 1))
            continue;
        struct source_fault drawn = { .effect = READING_UNKNOWN };
        if (rng_chance(&sim->rng, 500))
            drawn = (struct source_fault){ READING_LATE, MS(rng_range(&sim->rng, 100, LATE_MAX_MS)),
                                           0 };
        say_line(sim, fault->target, "FAULT: %s: %s%s", source_name((enum source_kind)source),
                 drawn.effect == READING_LATE ? "late" : "unknown",
                 fault->b == 1 << fault->target ? "" : " on every node");
        for (int i = 0; i < sim->n; i++)
            if (fault->b >> i & 1)
                sim->source[i][source] = drawn;
    }
    return true;
}

void fault_sources_end(struct sim *sim, const struct fault *fault)
{
    for (int i = 0; i < sim->n; i++) {
        if (!(fault->b >> i & 1))
            continue;
        for (int source = 0; source < SOURCE_MAX; source++)
            if (fault->a >> source & 1)
                sim->source[i][source] = (struct source_fault){ .effect = READING_FRESH };
        guard_tell(sim, i);
        dcs_watch_send(sim, i);
    }
}
