#include "sidecar/core/remote/promotion.h"

#include <string.h>

#include "sidecar/core/decision.h"
#include "sidecar/core/election/archive_need.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/conflict.h"
#include "sidecar/core/remote/other_timelines.h"
#include "sidecar/core/remote/remote.h"

enum {
    BLOCKED_MS = 20000, /* the time without progress after which the alarm is raised */
    /* A streaming member's published position may be newer than this member's own, until the latter
     * has been unchanged for this long. */
    POSITION_STABLE_MS = 3000,
};

static bool remote_has_answered(const struct view *view)
{
    return view->drain.remote == REMOTE_IS_PRIMARY || view->drain.remote == REMOTE_IS_STANDBY;
}

static bool remote_has_other_wal(const struct view *view)
{
    return remote_has_answered(view) && (view->drain.foreign || view->remote.foreign);
}

/* Recovery has read all that it can, and stopped short of a record that has arrived. */
static bool replay_rejects_remote_wal(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    lsn_t end = view->drain.remote_end;
    return pg->position >= end && lsn_ends_record(end) && pg->standby.wal_exhausted &&
           pg->standby.replayed < end;
}

bool promotion_has_remote_wal(const struct view *view)
{
    if (remote_has_answered(view))
        return view->pg.timeline.tli >= view->drain.remote_timeline &&
               view->pg.position >= view->drain.remote_end && !remote_has_other_wal(view) &&
               !replay_rejects_remote_wal(view);
    return !view->policy.remote_streams ||
           (view->drain.remote == REMOTE_UNREACHABLE && !view->pg.standby.streaming);
}

static const char *remote_obstacle(const struct view *view)
{
    if (promotion_has_remote_wal(view))
        return NULL;
    if (remote_has_other_wal(view))
        return "the remote's timeline has the same number as this member's, but other WAL";
    if (remote_has_answered(view) && replay_rejects_remote_wal(view))
        return "the remote's WAL has arrived, but has not been replayed";
    if (remote_has_answered(view))
        return view->pg.standby.streaming
                   ? "the remote has WAL that has not arrived yet"
                   : "the remote has more WAL, and this member is not streaming it";
    if (view->drain.remote == REMOTE_REFUSES)
        return "the remote is running but refuses to report its WAL position";
    return "the remote has not reported its WAL position yet";
}

/* Returns why the archive may have more WAL, or NULL. It is not checked if the remote is a primary,
 * which has all WAL that its archive has. */
static const char *archive_obstacle(const struct view *view)
{
    static const char *const obstacles[] = {
        [ARCHIVE_UNCHECKED] = "restore_command has not shown the end of the archive yet",
        [ARCHIVE_HAS_MORE] = "the archive has WAL that has not been replayed yet",
        [ARCHIVE_HAS_GAP] = "restore_command delivers a later WAL file, but not the next one",
        [ARCHIVE_FAILS] = "restore_command fails or hangs",
        [ARCHIVE_UNPROVEN] = "restore_command does not even deliver WAL that was already replayed",
        [ARCHIVE_ENDS] = NULL,
    };
    if (view->archive.misled)
        return "recovery may be aiming at a dismissed timeline until \"pgvigilctl restart\"";
    if (!view->policy.remote_archive || view->drain.remote == REMOTE_IS_PRIMARY)
        return NULL;
    return obstacles[view->drain.archive];
}

static bool has_more_wal(const struct view *view, const struct peer *peer)
{
    const struct member *member = &peer->member;
    lsn_t end =
        member->receive_lsn > member->xlog_location ? member->receive_lsn : member->xlog_location;
    bool ahead =
        member->timeline == view->pg.timeline.tli
            ? end > view->pg.position
            : member->timeline > view->pg.timeline.tli && end != LSN_NONE && !member->unproven;
    return peer->has_key && ahead &&
           (!member->streaming || view->drain.idle_ms > POSITION_STABLE_MS);
}

void promotion_fill_member(const struct view *view, struct member *member)
{
    const struct pg_view *pg = &view->pg;
    if (!view->policy.standby_cluster || pg->system_id != view->dcs.initialize ||
        pg->down.rewinding)
        return;
    uint32_t tli = history_own_latest_timeline(pg);
    member->data_timeline = tli > member->timeline ? tli : 0;
}

static const char *member_ahead(const struct view *view)
{
    const char *other = other_timelines_member(view);
    if (other != NULL)
        return other;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (has_more_wal(view, &view->dcs.peers[i]) &&
            !names_has(&view->dcs.dismissed, view->dcs.peers[i].member.name))
            return view->dcs.peers[i].member.name;
    return NULL;
}

static const char *source_obstacle(const struct view *view)
{
    const char *obstacle = remote_obstacle(view);
    return obstacle != NULL ? obstacle : archive_obstacle(view);
}

static bool promotion_is_waiting_for_wal(const struct view *view)
{
    return view->policy.promoting && is_running_standby_leader(view);
}

bool promotion_waits_for_member(const struct view *view, const char *name)
{
    const struct peer *peer = view_peer(view, name);
    return promotion_is_waiting_for_wal(view) && peer != NULL && has_more_wal(view, peer);
}

/* Another wait can take hours, so the end of the archive counts only when it has just been seen. */
static bool must_check_archive_again(const struct view *view)
{
    return view->policy.remote_archive && view->drain.remote != REMOTE_IS_PRIMARY &&
           view->drain.outdated;
}

bool promotion_decide_wait(const struct view *view, struct decision *decision)
{
    const char *obstacle = source_obstacle(view);
    const char *ahead = member_ahead(view);
    const char *absent = other_timelines_unreported(view);
    if (conflict_of(view).kind != CONFLICT_NONE)
        return set_decision(
            decision, ACT_WAIT,
            "standby leader; the promotion waits: timeline %u is in conflict; see the alarm timeline-conflict",
            conflict_of(view).tli);
    if (obstacle != NULL)
        return set_decision(decision, ACT_WAIT, "standby leader; the promotion waits: %s",
                            obstacle);
    if (ahead != NULL)
        return set_decision(decision, ACT_WAIT,
                            "standby leader; the promotion waits: %s has more WAL", ahead);
    if (absent != NULL)
        return set_decision(decision, ACT_WAIT,
                            "standby leader; the promotion waits: %s has not reported its WAL",
                            absent);
    if (other_timelines_are_uncompared(view))
        return set_decision(
            decision, ACT_WAIT,
            "standby leader; the promotion waits: a member may be on another timeline");
    return set_decision(decision, ACT_WAIT, "standby leader; %s",
                        must_check_archive_again(view)
                            ? "the promotion waits: checking the archive once more"
                            : "all WAL has arrived for the promotion");
}

static bool has_all_wal(const struct view *view)
{
    bool of_sources = source_obstacle(view) == NULL && !must_check_archive_again(view) &&
                      conflict_of(view).kind == CONFLICT_NONE;
    return of_sources && member_ahead(view) == NULL && other_timelines_unreported(view) == NULL &&
           !other_timelines_are_uncompared(view);
}

bool promotion_wait_is_over(const struct view *view)
{
    return view->memory.promotion.cleared_for != 0;
}

/* Gives up the timeline that recovery aims at, if any. That takes a restart (core/rules/restart_causes.c). */
static bool awaits_restart(struct view *view)
{
    struct memory *memory = &view->memory;
    if (memory->promotion.given_up == 0 && view->archive.aim != 0) {
        memory->promotion.given_up = view->archive.aim;
        memory->restarted_for = 0;
    }
    return memory->promotion.given_up != 0 &&
           (memory->restarted_for != memory->promotion.given_up || memory->owes_start);
}

/* Unless its loss is accepted, a timeline that the archive delivers after all must be replayed. */
static void forget_given_up_timeline(struct view *view)
{
    bool returned = view->drain.archive == ARCHIVE_HAS_MORE && !view->requests.accept_loss;
    if (returned || !takeover_is_pending(view))
        view->memory.promotion.given_up = 0;
}

bool promotion_update_memory(struct view *view)
{
    struct promotion_memory *memory = &view->memory.promotion;
    view->requests.accept_loss &= takeover_is_pending(view);
    if (!view->lease.owns_key || memory->cleared_for != view->lease.create_revision ||
        (view->policy.standby_cluster && !view->policy.promoting))
        memory->cleared_for = 0;
    other_timelines_remember(view);
    forget_given_up_timeline(view);
    /* A member that returns gets the whole time to compare its WAL. */
    mono_track_since(&memory->waits_since,
                     promotion_is_waiting_for_wal(view) && other_timelines_unreported(view) == NULL,
                     view->now);
    if (!promotion_is_waiting_for_wal(view) || !view->no_time_jump || promotion_wait_is_over(view))
        return false;
    if (!view->requests.accept_loss && !has_all_wal(view))
        return false;
    if (awaits_restart(view))
        return false;
    memory->cleared_for = view->lease.create_revision;
    memory->complete = view->policy.remote_archive || remote_has_answered(view);
    return true;
}

static void raise_alarm_for_member(struct alarms *alarms, const struct view *view)
{
    const char *ahead = member_ahead(view), *absent = other_timelines_unreported(view);
    if (other_timelines_member(view) != NULL)
        alarm_raise(
            alarms, ALARM_PROMOTION_BLOCKED,
            "the standby cluster is not promoted, because %s has another timeline. Either member may be "
            "the diverged one, so check this one's rows. If they are right, run \"pgvigilctl dismiss member %s\". "
            "Otherwise run \"pgvigilctl stop %s\" while the other's sidecar runs, and then "
            "\"pgvigilctl failover --candidate %s\" unless it takes over",
            ahead, ahead, view->self, ahead);
    else if (ahead != NULL)
        alarm_raise(
            alarms, ALARM_PROMOTION_BLOCKED,
            "the standby cluster is not promoted, because %s has more WAL. Run \"pgvigilctl "
            "switchover --candidate %s\" or, to give up that WAL, \"pgvigilctl dismiss member %s\"",
            ahead, ahead, ahead);
    else if (absent != NULL)
        alarm_raise(
            alarms, ALARM_PROMOTION_BLOCKED,
            "the standby cluster is not promoted, because %s has not reported its WAL, and may have "
            "more than this member. Start it or, to give up what only it has, run "
            "\"pgvigilctl dismiss member %s\"",
            absent, absent);
}

static const char *const give_up = "run \"pgvigilctl promote-cluster --accept-loss\"";

static void raise_alarm_for_archive(struct alarms *alarms, const struct view *view)
{
    bool lasts = mono_true_for(view->memory.no_primary_since, view->now, BLOCKED_MS);
    if (view->pg.standby.restore_stalled_ms > BLOCKED_MS)
        alarm_raise(alarms, ALARM_PROMOTION_BLOCKED,
                    "restore_command does not return, and the archive may have commits that this "
                    "member lacks, so the cluster has no primary. Repair the archive or, to give "
                    "up its WAL, %s",
                    give_up);
    else if (lasts && archive_need_replay_stands(view) && archive_need_has_later_timeline(view))
        alarm_raise(
            alarms, ALARM_PROMOTION_BLOCKED,
            "replay stands before a later timeline that the archive may have, so the "
            "cluster has no primary. On this member, %s or, to give up that timeline, %s",
            view->pg.standby.replay_wait == REPLAY_PAUSED
                ? "run SELECT pg_wal_replay_resume()"
                : "delete recovery_min_apply_delay from postgresql.auto.conf and run SELECT pg_reload_conf()",
            give_up);
}

void promotion_raise_alarm(struct alarms *alarms, const struct view *view)
{
    if (view->lease.owns_key && archive_need_exists(view))
        raise_alarm_for_archive(alarms, view);
    if (promotion_is_waiting_for_wal(view) && remote_has_other_wal(view)) {
        alarm_raise(
            alarms, ALARM_PROMOTION_BLOCKED,
            "the standby cluster is not promoted, because %s. This cluster may lack every commit "
            "that the remote has made on it. To get them, run \"pgvigilctl demote-cluster --host REMOTE\", "
            "and follow any reinit-required; to give them up, %s",
            remote_obstacle(view), give_up);
        return;
    }
    if (!promotion_is_waiting_for_wal(view) || view->drain.stalled_ms <= BLOCKED_MS)
        return;
    const char *obstacle = source_obstacle(view);
    char conflict[ALARM_TEXT_MAX];
    if (conflict_of(view).kind != CONFLICT_NONE) {
        conflict_describe(view, conflict);
        alarm_raise(alarms, ALARM_PROMOTION_BLOCKED,
                    "the standby cluster is not promoted, because %s", conflict);
        return;
    }
    if (obstacle != NULL && view->pg.held)
        alarm_raise(
            alarms, ALARM_PROMOTION_BLOCKED,
            "the standby cluster is not promoted, because %s. This member crashed as a "
            "primary or has diverged, and replays no later timeline. To keep such a timeline's commits, "
            "switch over to another member or restore a backup; to give them up, %s",
            obstacle, give_up);
    else if (obstacle != NULL)
        alarm_raise(alarms, ALARM_PROMOTION_BLOCKED,
                    "the standby cluster is not promoted, because %s. See the server log, and "
                    "check that replay is not paused; to give up the missing WAL, %s",
                    obstacle, give_up);
    else
        raise_alarm_for_member(alarms, view);
}

/* --- the records --- */

void promotion_notice(struct journal *journal, const struct view *view)
{
    int64_t revision = view->dcs.config_mod_revision;
    if (view->policy.promoting && !takeover_is_done(view) &&
        journal_pending(journal, OPERATION_PROMOTE_CLUSTER, false) == NULL &&
        journal_at_revision(journal, revision) == NULL)
        (void)journal_begin(journal, OPERATION_PROMOTE_CLUSTER, "", revision);
}

static void end_with_primary(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    copy_member_name(entry->record.new_leader, cycle->view->dcs.leader);
    journal_end(cycle->journal, entry, OPERATION_SUCCEEDED, "%s is the primary",
                cycle->view->dcs.leader);
}

static void report_progress(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    const char *obstacle =
        server_alarm_or(cycle->server, ALARM_PROMOTION_BLOCKED, cycle->decision->reason);
    if (cycle->run->running)
        journal_set_phase(cycle->journal, entry, step_name(run_current_step(cycle->run)->kind), "");
    else
        journal_set_phase(cycle->journal, entry, "waiting", obstacle);
}

void promotion_advance(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    const struct view *view = cycle->view;
    entry->acting = view_self_leads(view);
    if (takeover_is_done(view))
        end_with_primary(cycle, entry);
    else if (view->policy.standby_cluster && !view->policy.promoting)
        journal_end(cycle->journal, entry, OPERATION_CANCELED, "standby_cluster was set again");
    else if (entry->acting)
        report_progress(cycle, entry);
    else if (!view->dcs.leader_exists)
        journal_set_phase(cycle->journal, entry, "waiting", "the cluster has no leader");
}

void promotion_advance_consent(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    struct view *view = cycle->view;
    if (takeover_is_done(view) && view_self_leads(view)) {
        end_with_primary(cycle, entry);
    } else if (!view->requests.accept_loss) {
        journal_end(cycle->journal, entry, entry->inherited ? OPERATION_LOST : OPERATION_CANCELED,
                    "%s, which ends the consent to the loss; check \"pgvigilctl list\", and repeat "
                    "the request if it is still needed",
                    entry->inherited       ? "the sidecar restarted"
                    : view->lease.owns_key ? "standby_cluster was set again"
                                           : "this member is no longer the leader");
    } else if (journal_has_expired(cycle->journal, entry) && !cycle->run->running &&
               cycle->decision->action != ACT_PROMOTE) {
        view->requests.accept_loss = false;
        view->memory.promotion.cleared_for = 0;
        journal_end(cycle->journal, entry, OPERATION_EXPIRED,
                    "the promotion could not begin within %d minutes: %s", CONSENT_MS / 60000,
                    cycle->decision->reason);
    } else {
        report_progress(cycle, entry);
    }
}
