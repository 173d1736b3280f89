#include "sidecar/core/health/lag.h"

#include <string.h>

void lag_note_primary(struct lag *lag, const struct view *view, lsn_t sent)
{
    lsn_t position = view->dcs.optime > sent ? view->dcs.optime : sent;
    if (position == LSN_NONE ||
        (lag->n > 0 && mono_diff(view->now, lag->sample[lag->n - 1].at) < LAG_SAMPLE_MS))
        return;
    if (lag->n == sizeof(lag->sample) / sizeof(lag->sample[0]))
        memmove(lag->sample, lag->sample + 1, --lag->n * sizeof(lag->sample[0]));
    lag->sample[lag->n++] = (struct lag_sample){ view->now, position };
}

lsn_t lag_primary_position(const struct lag *lag, const struct view *view, int64_t ms)
{
    size_t at = 0;
    while (at + 1 < lag->n && mono_diff(view->now, lag->sample[at + 1].at) >= ms)
        at++;
    return lag->n > 0 ? lag->sample[at].position : LSN_NONE;
}

bool lag_is_sustained(const struct lag *lag, const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    return pg->state == PG_UP && pg->in_recovery && !view_self_leads(view) &&
           lag_primary_position(lag, view, LAG_SUSTAINED_MS) >
               pg->standby.replayed + (lsn_t)view->policy.max_lag_on_failover;
}
