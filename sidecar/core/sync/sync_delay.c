#include "sidecar/core/sync/sync_delay.h"

#include "base/text.h"
#include "sidecar/core/sync/sync.h"

enum {
    SLOW_MS = 500,        /* more than a round trip between continents */
    BULK_BYTES = 2 << 20, /* a backlog that explains the lag by itself */
    LASTS_MS = 15000,
    LEAST_FLUSHES = 4,    /* a standby that stands still is sync-stalled's */
    FORGOTTEN_MS = 60000, /* without a commit that waits */
};

static bool is_slow(const struct view *view, const struct walsender *sender, int64_t lag_ms)
{
    return sender->sync && lag_ms >= SLOW_MS && sender->flush != LSN_NONE &&
           sender->flush + BULK_BYTES >= view->pg.position;
}

/* Returns the index of a slow WAL sender that commits cannot do without, or n_walsenders. In quorum mode,
 * the faster ones may be enough. */
static size_t find_delaying_sender(const struct view *view, const int64_t *lag_ms,
                                   const char *known)
{
    const struct pg_view *pg = &view->pg;
    size_t found = pg->n_walsenders;
    int others = 0;
    for (size_t i = 0; i < pg->n_walsenders; i++) {
        const struct walsender *sender = &pg->walsenders[i];
        if (!is_slow(view, sender, lag_ms[i]))
            others += sender->sync && lag_ms[i] < SLOW_MS;
        else if (view_peer(view, sender->name) != NULL &&
                 (found == pg->n_walsenders || text_equal(sender->name, known)))
            found = i;
    }
    int needed =
        sync_names_commit_rule(&pg->primary.sync_names_list, pg->primary.sync_names_any).needed;
    return others < needed ? found : pg->n_walsenders;
}

static const char *find_replacement(const struct view *view, const int64_t *lag_ms)
{
    for (size_t i = 0; i < view->pg.n_walsenders; i++) {
        const struct walsender *sender = &view->pg.walsenders[i];
        const struct peer *peer = view_peer(view, sender->name);
        if (peer != NULL && !sender->sync && lag_ms[i] < SLOW_MS && sync_may_join(view, peer))
            return sender->name;
    }
    return NULL;
}

#define DELAYS_COMMITS                                                                             \
    "standby %s delays every commit: it needs %d ms to confirm little WAL. Check its disk and network. "

static void raise_alarm(const struct sync_delay *delay, const struct view *view,
                        const int64_t *lag_ms, struct alarms *alarms)
{
    const char *name = delay->name, *replacement = find_replacement(view, lag_ms);
    int ms = (int)delay->lag_ms;
    if (replacement != NULL && view->policy.sync_on)
        alarm_raise(alarms, ALARM_SYNC_SLOW,
                    DELAYS_COMMITS
                    "To let %s replace it, run \"pgvigilctl stop %s\", and after the "
                    "repair \"pgvigilctl start %s\"",
                    name, ms, replacement, name, name);
    else if (view->policy.sync_on && (!view->policy.sync_strict || view->dcs.sync.standbys.n > 1))
        alarm_raise(alarms, ALARM_SYNC_SLOW,
                    DELAYS_COMMITS "No other standby can replace it. To continue with one copy "
                                   "fewer, run \"pgvigilctl stop %s\"",
                    name, ms, name);
    else
        alarm_raise(alarms, ALARM_SYNC_SLOW,
                    DELAYS_COMMITS "Do not stop it, because commits would then block", name, ms);
}

static void note_slow_commit(struct sync_delay *delay, const struct walsender *sender,
                             int64_t lag_ms, struct mono now)
{
    if (!text_equal(delay->name, sender->name)) {
        *delay = (struct sync_delay){ .since = now, .flush = sender->flush };
        copy_member_name(delay->name, sender->name);
    }
    delay->flushes += sender->flush > delay->flush && delay->flushes < LEAST_FLUSHES;
    delay->flush = sender->flush;
    delay->lag_ms = lag_ms;
    delay->seen_at = now;
}

/* PostgreSQL reports no lag for an idle standby, which proves nothing. */
static bool has_ended(const struct sync_delay *delay, const struct view *view,
                      const int64_t *lag_ms)
{
    const struct walsender *sender = view_walsender(view, delay->name);
    return sender == NULL || !sender->sync || lag_ms[sender - view->pg.walsenders] > 0 ||
           mono_diff(view->now, delay->seen_at) >= FORGOTTEN_MS;
}

void sync_delay_update(struct sync_delay *delay, const struct view *view,
                       const int64_t flush_lag_ms[LIMIT_MEMBERS], struct alarms *alarms)
{
    const struct pg_view *pg = &view->pg;
    bool primary = pg->state == PG_UP && !pg->in_recovery;
    size_t at = find_delaying_sender(view, flush_lag_ms, delay->name);
    if (!primary || (at == pg->n_walsenders && has_ended(delay, view, flush_lag_ms)))
        *delay = (struct sync_delay){ .flush = LSN_NONE };
    else if (at < pg->n_walsenders && pg->primary.waiters > 0)
        note_slow_commit(delay, &pg->walsenders[at], flush_lag_ms[at], view->now);
    if (delay->flushes >= LEAST_FLUSHES && mono_diff(delay->seen_at, delay->since) >= LASTS_MS)
        raise_alarm(delay, view, flush_lag_ms, alarms);
    else
        alarm_clear(alarms, ALARM_SYNC_SLOW);
}
