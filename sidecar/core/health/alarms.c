#include "sidecar/core/health/alarms.h"

#include <inttypes.h>

#include "base/text.h"
#include "sidecar/core/election/no_primary.h"
#include "sidecar/core/health/damage.h"
#include "sidecar/core/health/replay_stall.h"
#include "sidecar/core/health/stall.h"
#include "sidecar/core/remote/conflict.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/sync/site.h"
#include "sidecar/core/sync/stranger.h"
#include "sidecar/core/sync/sync.h"
#include "sidecar/core/upgrade/upgrade.h"

enum {
    DEBOUNCE_MS = 3000,
    HALT_SHOWN_MS = 60000, /* most halts are shorter than the interval of a monitoring system */
};

static void raise_halt_alarm(struct alarms *alarms, const struct view *view)
{
    struct mono at = view->memory.halted_at;
    if (at.ms != 0 && mono_diff(view->now, at) < HALT_SHOWN_MS && view_is_primary(view))
        alarm_raise(
            alarms, ALARM_POSTGRES_HALTED,
            "PostgreSQL %s halted, because this sidecar could neither reach the synchronous standby nor write to etcd within short_lease. "
            "Check the network, etcd's alarms and this sidecar's CPU time, or run \"pgvigilctl edit-config -s short_lease=0\" to wait for ttl instead",
            view->guard.halted ? "is" : "was briefly");
}

static void raise_sync_alarm(struct alarms *alarms, const struct view *view)
{
    const char *release =
        view->policy.sync_strict
            ? "A cancel does not release them. To continue with one copy, run \"pgvigilctl edit-config -s synchronous_mode_strict=false\", or set the Helm value synchronousMode to on"
            : "They are released when it is removed from /sync, which needs etcd";
    if (view->pg.state != PG_UP)
        return;
    const struct peer *stalled = sync_find_stalled_standby(view);
    const char *where = site_restriction_text(view);
    if (stalled != NULL && stalled->replay_owed)
        alarm_raise(
            alarms, ALARM_SYNC_STALLED,
            "standby %s is not replaying WAL that remote_apply commits wait for, so it cannot serve as a "
            "synchronous standby; resume its replay or cancel the query that blocks it",
            stalled->member.name);
    else if (where[0] != '\0' && view->policy.sync_strict &&
             (stalled != NULL || sync_commits_lack_any_standby(view)))
        alarm_raise(
            alarms, ALARM_SYNC_STALLED,
            "commits are waiting for a standby%s, as synchronous_cross_site and strict mode require; repair or start one, and check its key \"site\". "
            "A cancel does not release them. To accept a standby in any site, run \"pgvigilctl edit-config -s synchronous_cross_site=%s\"",
            where,
            view->policy.cross_site == CROSS_SITE_LOCAL_ONLY ? "prefer_local" : "prefer_remote");
    else if (stalled != NULL)
        alarm_raise(
            alarms, ALARM_SYNC_STALLED,
            "commits are waiting for standby %s, which is not confirming WAL; check its node, disk and network. %s",
            stalled->member.name, release);
    else if (sync_commits_lack_any_standby(view))
        alarm_raise(
            alarms, ALARM_SYNC_STALLED,
            "commits are waiting, because strict mode has no synchronous standby; repair or start one. %s",
            release);
}

void alarms_from_view(struct alarms *alarms, const struct view *view,
                      const struct decision *decision)
{
    if (decision->needs_source)
        alarm_raise(alarms, ALARM_OPERATION_FAILED, "%s", decision->reason);
    if (view->guard.log_blocked)
        alarm_raise(
            alarms, ALARM_LOG_BLOCKED,
            "PostgreSQL's log output is not read, or too slowly, so lines are dropped once the queue is full "
            "(%" PRId64 " so far), and a switchover to this member is refused. Restart the "
            "reader, such as journald or the container runtime, or make room for the log file",
            view->guard.log_lines_dropped);
    /* From an upgrade's pause until its clone, a standby has nothing to stream from. */
    if ((upgrade_holds_primary(view) || upgrade_data_is_superseded(view)) &&
        text_starts_with(alarms->message[ALARM_OPERATION_FAILED], ALARM_NOT_STREAMING))
        alarm_clear(alarms, ALARM_OPERATION_FAILED);
    if (restore_kept_data_was_moved_back(view))
        alarm_raise(alarms, ALARM_OPERATION_FAILED, RESTORE_MOVED_BACK);
    conflict_raise_alarm(alarms, view);
    promotion_raise_alarm(alarms, view);
    damage_raise_alarm(alarms, view, decision);
    raise_halt_alarm(alarms, view);
    stall_raise_alarm(alarms, view);
    if (decision->needs_reinit)
        alarm_raise(alarms, ALARM_REINIT_REQUIRED, "%s", decision->reason);
    replay_raise_alarm(alarms, view, decision);
    no_primary_raise_alarm(alarms, view, decision);
    stranger_raise_alarm(alarms, view);
    raise_sync_alarm(alarms, view);
}

bool alarm_is_superseded(const struct alarms *alarms, enum alarm_code code)
{
    if (alarm_active(alarms, ALARM_MANUAL_RESTORE))
        return code == ALARM_OPERATION_FAILED || code == ALARM_REINIT_REQUIRED;
    return code == ALARM_OPERATION_FAILED &&
           text_starts_with(alarms->message[code], ALARM_NOT_STREAMING) &&
           (alarm_active(alarms, ALARM_REINIT_REQUIRED) ||
            alarm_active(alarms, ALARM_REPLAY_STALLED));
}

enum alarm_change alarm_change(struct alarm_history *history, const struct alarms *alarms,
                               enum alarm_code code, struct mono now)
{
    bool active = alarm_active(alarms, code);
    if (active != history->active[code])
        history->changed_at[code] = now;
    history->active[code] = active;
    if (text_equal_ignoring_numbers(history->announced.message[code], alarms->message[code]))
        return ALARM_CHANGE_NONE;
    /* A failed operation usually succeeds on the next attempt, and a cleared alarm may return. */
    bool transient = !active || code == ALARM_OPERATION_FAILED;
    if (transient && mono_diff(now, history->changed_at[code]) < DEBOUNCE_MS)
        return ALARM_CHANGE_NONE;
    (void)text_copy(history->announced.message[code], ALARM_TEXT_MAX, alarms->message[code]);
    return active ? ALARM_CHANGE_RAISED : ALARM_CHANGE_CLEARED;
}
