#include "pooler/core/adapt.h"

enum { GROWTH = 4, SLOW_STATEMENT_S = 2, AFTER_SLOW_STATEMENT_MS = 3000 };

void adapt_count_pool(struct pool_demand *demand, int64_t active, int64_t idle, int64_t waiting)
{
    demand->connections += active + idle;
    demand->pools += active + idle > 0;
    if (active + waiting == 0)
        return;
    for (int n = 0; n < ADAPT_POOL_SIZE_MAX && n < active + idle + waiting; n++)
        demand->wanting[n]++;
    if (active > demand->most_active)
        demand->most_active = active;
}

static int largest_size_that_fits(const struct pool_demand *demand, int64_t share)
{
    int size = 1;
    int64_t used = demand->wanting[0];
    while (size < ADAPT_POOL_SIZE_MAX && used + demand->wanting[size] <= share)
        used += demand->wanting[size++];
    return size;
}

bool adapt_pool_size(struct adapted *adapted, const struct pool_demand *demand, int64_t share)
{
    const struct adapted former = *adapted;
    int size = share > 0 ? largest_size_that_fits(demand, share) : 0;
    /* Grow in steps: a limited pool shows its demand only while clients wait. */
    if (former.pool_size > 0 && size > former.pool_size + GROWTH)
        size = former.pool_size + GROWTH;
    adapted->pool_size = size;
    adapted->recycle = size > 0 && size < ADAPT_POOL_SIZE_MAX && demand->most_active > size;
    return size != former.pool_size || adapted->recycle != former.recycle;
}

/* Many pools can grow quickly, so their databases then get equal parts. That never limits the busy
 * pools, and leaves a connection for look-ups. */
static int64_t limit_per_database(const struct pool_demand *demand, int64_t share, bool many)
{
    int64_t whole = share + ADAPT_LOOKUP_POOL_SIZE, needed = 1;
    for (int n = 0; n < ADAPT_POOL_SIZE_MAX; n++)
        needed += demand->wanting[n];
    if (!many || demand->databases < 2 || needed > whole)
        return whole;
    int64_t part = share / demand->databases;
    return part > needed ? part : needed;
}

/* At a database's limit, PgBouncer itself replaces the connection that has been idle longest. It has
 * no limit for all databases together, so a timeout does the rest. */
bool adapt_idle_limits(struct adapted *adapted, const struct pool_demand *demand, int64_t share)
{
    const struct adapted former = *adapted;
    bool many = demand->pools > share / 3;
    adapted->per_database = share > 0 ? limit_per_database(demand, share, many) : 0;
    adapted->crowded = share > 0 && demand->connections > (many ? share * 2 / 3 : share);
    return adapted->per_database != former.per_database || adapted->crowded != former.crowded;
}

bool adapt_sessions(struct adapted *adapted, int64_t share, bool planned_stop)
{
    bool changed = adapted->sessions != share || adapted->end_sessions != planned_stop;
    adapted->sessions = adapted->per_database = share;
    adapted->end_sessions = planned_stop;
    return changed;
}

/* PgBouncer counts idle time from a client's last request. It would close a connection right after
 * a slow statement, when the application's pool reuses it without a test. */
bool adapt_may_close_idle(struct mono *not_before, int64_t oldest_statement_s, struct mono now)
{
    if (not_before->ms == 0 || oldest_statement_s >= SLOW_STATEMENT_S)
        *not_before = mono_add(now, AFTER_SLOW_STATEMENT_MS);
    return !mono_before(now, *not_before);
}
