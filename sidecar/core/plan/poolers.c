#include "sidecar/core/plan/poolers.h"

#include <string.h>

#include "base/text.h"

static size_t find_pooler(const struct pooler_roster *roster, const char *name)
{
    size_t i = 0;
    while (i < roster->n && strcmp(roster->entries[i].name, name) != 0)
        i++;
    return i;
}

struct pooler_entry *poolers_register(struct pooler_roster *roster, const char *name,
                                      int64_t paused, struct mono now)
{
    size_t i = find_pooler(roster, name);
    if (i == LIMIT_POOLERS)
        return NULL;
    struct pooler_entry *entry = &roster->entries[i];
    if (i == roster->n) {
        roster->n++;
        *entry = (struct pooler_entry){ .paused = 0 };
        (void)text_copy(entry->name, sizeof(entry->name), name);
    }
    entry->polled_at = now;
    if (paused != 0)
        entry->paused = paused;
    return entry;
}

void poolers_remove(struct pooler_roster *roster, const char *name)
{
    size_t i = find_pooler(roster, name);
    if (i < roster->n)
        roster->entries[i] = roster->entries[--roster->n];
}

struct poolers_view poolers_expire_and_summarize(struct pooler_roster *roster, struct mono now)
{
    for (size_t i = roster->n; i > 0; i--)
        if (mono_diff(now, roster->entries[i - 1].polled_at) > POOLER_VALID_MS)
            roster->entries[i - 1] = roster->entries[--roster->n];
    struct poolers_view view = { .registered = (unsigned)roster->n };
    for (size_t i = 0; i < roster->n; i++)
        view.paused =
            i == 0 || view.paused == roster->entries[i].paused ? roster->entries[i].paused : 0;
    return view;
}

/* A fifth is left for direct clients and the password look-ups. */
int64_t poolers_share(const struct pooler_roster *roster, int64_t connections)
{
    if (connections <= 0)
        return 0;
    int64_t share = connections * 4 / 5 / (roster->n > 0 ? (int64_t)roster->n : 1);
    return share > 0 ? share : 1;
}

/* Returns the server state to report to the poolers. They hold their clients only if the server is
 * certainly unavailable; one that cannot be probed may still be serving. */
static enum pooler_server server_state(const struct view *view, enum action running)
{
    const struct pg_view *pg = &view->pg;
    if (running == ACT_DEMOTE || running == ACT_FENCE)
        return POOLER_SERVER_UNAVAILABLE;
    if (pg->state == PG_STARTING && !pg->crashed)
        return POOLER_SERVER_UNKNOWN;
    if (pg->state != PG_UP || pg->in_recovery)
        return POOLER_SERVER_UNAVAILABLE;
    return view_holds_lease(view) ? POOLER_SERVER_PRIMARY : POOLER_SERVER_UNKNOWN;
}

struct pooler_report poolers_build_report(const struct view *view, const struct run *run)
{
    struct pooler_report report = { .server = server_state(view, run_current_action(run)) };
    if (view_holds_lease(view))
        report.leader_revision = view->lease.create_revision;
    if (report.server == POOLER_SERVER_PRIMARY && run->running)
        report.pause = run->memory.pause;
    const struct upgrade *record = &view->dcs.upgrade;
    bool stopped = record->phase == UPGRADE_RUNNING && !view->guard.tree_alive;
    report.restore =
        upgrade_is_restore(record) && stopped ? record->requested_ms : record->restored.id;
    if (record->phase == UPGRADE_COMMITTED &&
        !upgrade_is_restore(record)) /* PgBouncer remembers server_version */
        report.reconnect = record->requested_ms;
    return report;
}
