#include "sidecar/core/rejoin/repair.h"

#include <string.h>

#include "sidecar/core/decision.h"
#include "sidecar/core/health/replay_stall.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/view/cluster_kind.h"

/* Rewinds are limited because pg_rewind does nothing if two different timelines have the same
 * number. */
enum { REWINDS_MAX = 2 };
enum { REWIND_ERRORS_MAX = 3, CLONES_MAX = 2, SEARCH_AGAIN_MS = 30000 };

static const char rewind_is_off[] = "use_pg_rewind is off";

static bool can_search_wal(const struct view *view)
{
    const struct timeline *leader = history_of_leader(view);
    return leader != NULL && leader->tli > view->pg.timeline.tli &&
           history_fork_lsn(view) != LSN_NONE;
}

/* Is it time to repeat a search for WAL past the fork that failed or timed out (I2)? */
static bool wal_search_retry_is_due(const struct view *view)
{
    struct mono last = view->memory.wal_searched_at;
    return fork_search_result(view) != FORK_SEARCH_NOT_RUN &&
           mono_true_for(last, view->now, SEARCH_AGAIN_MS) && can_search_wal(view);
}

/* A diverged standby's replies count as confirmations (S10), and PostgreSQL would log an error at
 * every wal_retrieve_retry_interval. If the divergence is not certain, it keeps trying to stream. */
static bool disconnect_if_diverged(const struct view *view, struct decision *decision,
                                   enum history_verdict verdict)
{
    if (verdict != HISTORY_DIVERGED || view->pg.state != PG_UP ||
        view->pg.standby.upstream[0] == '\0')
        return false;
    decision->peer[0] = '\0';
    return true;
}

/* Reports that this member needs "pgvigilctl reinit". */
static bool decide_needs_reinit(const struct view *view, struct decision *decision,
                                enum history_verdict verdict, const char *why)
{
    bool disconnect = disconnect_if_diverged(view, decision, verdict);
    enum action otherwise = verdict == HISTORY_UNKNOWN && wal_search_retry_is_due(view)
                                ? read_wal_to(WAL_SEARCH_FORK, decision)
                                : ACT_WAIT;
    decision->needs_reinit = true;
    return set_decision(
        decision, disconnect ? ACT_FOLLOW : otherwise,
        "cannot follow %s: timelines %s diverged and %s%s; %srun \"pgvigilctl reinit %s%s\"",
        view->dcs.leader, verdict == HISTORY_DIVERGED ? "have" : "may have", why,
        repair_no_space_text(view), why == rewind_is_off ? "turn it on, or " : "", view->self,
        view->memory.clone_unproven || repair_clones_are_futile(view) ? " --from-leader" : "");
}

const char *repair_no_space_text(const struct view *view)
{
    return view->pg.no_space ? ", and there is no space to keep the old data" : "";
}

/* ---- the attempts so far ---- */

void repair_forget_leader(struct memory *memory)
{
    memory->rewind_failed = memory->rewind_checked = memory->clone_unproven = false;
    memory->rewinds = memory->rewind_errors = memory->clones = 0;
}

/* Remembers whether pg_rewind succeeded or failed. It is retried after a delay if the leader was
 * unreachable or the volume is full, and a few times after another error. If pg_rewind had already
 * begun to change the data, a marker file records that (pg.rewinding). */
static void record_rewind_result(struct view *view, const struct ended *end)
{
    bool retried = end->failure.code == ERR_UNREACHABLE || end->failure.code == ERR_LIMIT;
    if (end->plan == OUTCOME_FAILED && end->kind == STEP_RECOVER && end->failure.code == ERR_SYSTEM)
        view->memory.rewinds++;
    if (end->plan == OUTCOME_FAILED && end->kind == STEP_REWIND && end->failure.code == ERR_SYSTEM)
        retried = ++view->memory.rewind_errors < REWIND_ERRORS_MAX;
    view->memory.rewind_checked = end->plan == OUTCOME_COMPLETED;
    view->memory.rewind_failed =
        end->plan == OUTCOME_FAILED && end->kind == STEP_REWIND && !retried;
}

void repair_note_plan_end(struct view *view, const struct ended *end)
{
    struct memory *memory = &view->memory;
    if (end->action == ACT_REWIND && end->plan != OUTCOME_INTERRUPTED)
        record_rewind_result(view, end);
    if (end->plan != OUTCOME_COMPLETED)
        return;
    if (end->action == ACT_REWIND) {
        memory->rewinds++;
        memory->rewind_errors = 0;
    } else if (end->action == ACT_CLONE || end->action == ACT_RECLONE) {
        memory->clones++;
        memory->clone_unproven = true;
        memory->rewind_failed = false;
        memory->rewinds = memory->rewind_errors = 0;
    }
}

/* A WAL receiver also counts as streaming while it waits for WAL that does not exist, and a remote's
 * history is not known meanwhile. Only replay shows that a clone fits the stream. */
void repair_update_memory(struct view *view)
{
    struct memory *memory = &view->memory;
    const struct pg_standby_view *standby = &view->pg.standby;
    if (!standby->streaming) {
        memory->streams_from = LSN_NONE;
        return;
    }
    if (memory->streams_from == LSN_NONE)
        memory->streams_from = standby->replayed;
    if (standby->replayed > memory->streams_from)
        memory->clones = 0;
    if (memory->clone_unproven && !history_has_diverged(view, HISTORY_OF_LEADER))
        memory->clone_unproven = false;
    if (standby_streams_steadily(view) && !replay_is_broken(view))
        memory->rewinds = 0;
    /* A standby cluster can diverge from its remote primary again under the same leader. */
    if (cluster_kind(view)->data_is_copy)
        memory->rewind_failed = memory->rewind_checked = false;
}

bool repair_clones_are_futile(const struct view *view)
{
    return view->memory.clones >= CLONES_MAX;
}

/* ---- the choice ---- */

/* V3 keeps the numbers of one cluster unique, but a standby leader has those of another site. */
static bool standby_leader_reuses_number(const struct view *view)
{
    const struct timeline *leader = history_of_leader(view);
    return cluster_kind(view)->data_is_copy && leader != NULL &&
           history_reuses_number(leader, &view->pg.timeline);
}

/* An interrupted pg_rewind counts as failed: the manual then recommends a new base backup. */
static bool rewind_has_failed(const struct view *view)
{
    return view->memory.rewind_failed || view->pg.down.rewinding ||
           view->memory.rewinds >= REWINDS_MAX;
}

/* pg_rewind cannot tell such timelines apart. A doubt about the remote is left to it anyway. */
static bool source_reuses_number(const struct view *view, enum repair_cause cause)
{
    if (!remote_is_wal_source(view))
        return standby_leader_reuses_number(view);
    return cause != REPAIR_FOR_DOUBT && remote_reuses_timeline_number(view);
}

static bool rewind_is_ruled_out(const struct view *view, enum repair_cause cause)
{
    return rewind_has_failed(view) ||
           (view->policy.use_rewind && source_reuses_number(view, cause));
}

/* Not if the last clone never streamed, because another one would only use more space. */
static bool may_move_data_aside(const struct view *view)
{
    return view->policy.auto_reclone && !view->pg.no_space && !view->memory.clone_unproven;
}

/* An archive may still deliver the WAL, so it rules out a deletion. If the last clone never streamed,
 * the source removes WAL faster than a clone completes, and another would only add load. */
static enum repair choose_for_missing_wal(const struct view *view)
{
    bool allowed = view->policy.clone_on_divergence || view->policy.clone_on_rewind_failure;
    if (allowed && !view->pg.standby.archive && !view->memory.clone_unproven)
        return REPAIR_DELETE;
    return may_move_data_aside(view) ? REPAIR_MOVE_ASIDE : REPAIR_NONE;
}

/* After an interrupted rewind with use_pg_rewind off, remove_data_directory_on_diverged_timelines
 * applies to a copy of the leader, but not `from_remote`. */
static enum repair choose_without_rewind(const struct view *view, bool failed, bool from_remote)
{
    const struct policy *policy = &view->policy;
    bool never_rewinds = !policy->use_rewind && !(failed && from_remote);
    if ((failed && policy->clone_on_rewind_failure) ||
        (never_rewinds && policy->clone_on_divergence))
        return REPAIR_DELETE;
    return failed && may_move_data_aside(view) ? REPAIR_MOVE_ASIDE : REPAIR_NONE;
}

enum repair repair_choose(const struct view *view, enum repair_cause cause)
{
    bool from_remote = remote_is_wal_source(view), failed = rewind_is_ruled_out(view, cause);
    if (cause != REPAIR_FOR_MISSING_WAL && view->policy.use_rewind && !failed)
        return REPAIR_REWIND;
    if (cause == REPAIR_FOR_DOUBT || (from_remote && !remote_can_be_copied(view, false)))
        return REPAIR_NONE;
    if (cause == REPAIR_FOR_MISSING_WAL)
        return choose_for_missing_wal(view);
    return repair_clones_are_futile(view) ? REPAIR_NONE
                                          : choose_without_rewind(view, failed, from_remote);
}

enum action repair_action(enum repair repair, struct decision *decision)
{
    decision->keeps_data = repair == REPAIR_MOVE_ASIDE;
    return repair == REPAIR_REWIND ? ACT_REWIND : ACT_RECLONE;
}

/* ---- a repair from the leader ---- */

static bool leader_is_ready(const struct view *view)
{
    const struct peer *leader = view_peer(view, view->dcs.leader);
    return leader != NULL && member_role_leads(leader->member.role) &&
           leader->member.state == MEMBER_RUNNING;
}

static bool standby_leader_has_earlier_timeline(const struct view *view)
{
    const struct member *leader = &view_peer(view, view->dcs.leader)->member;
    return leader->role == MEMBER_ROLE_STANDBY_LEADER &&
           leader->timeline < history_own_latest_timeline(&view->pg);
}

static bool standby_leader_may_lack_wal(const struct view *view)
{
    return standby_leader_has_earlier_timeline(view) ||
           (view->policy.standby_cluster &&
            history_compare(view, HISTORY_OF_LEADER) != HISTORY_SAME);
}

/* Could a repair from the standby leader discard WAL of the remote (I2)? A former primary wrote
 * its last WAL itself, and a search discards nothing. */
static bool disputes_standby_leader(const struct view *view, enum history_verdict verdict)
{
    const struct pg_down_view *down = &view->pg.down;
    if (view_peer(view, view->dcs.leader)->member.role != MEMBER_ROLE_STANDBY_LEADER ||
        down->rewinding)
        return false;
    bool ends_by_fork =
        verdict == HISTORY_UNKNOWN && fork_search_result(view) == FORK_SEARCH_NO_RECORD;
    return standby_leader_has_earlier_timeline(view) ||
           !(down->was_primary || ends_by_fork || verdict == HISTORY_NEEDS_SEARCH);
}

/* In strict mode the leader removes its last standby from /sync only if that standby asks it to,
 * which the reclone plan does. */
static bool awaits_removal_from_sync(const struct view *view)
{
    bool asks = view->policy.sync_strict && names_has(&view->dcs.sync.standbys, view->self);
    return sync_lists_member(&view->dcs.sync, view->self) && !asks;
}

bool repair_decide_wal_missing(const struct view *view, struct decision *decision)
{
    const struct pg_standby_view *standby = &view->pg.standby;
    if (!standby->wal_missing || strcmp(standby->upstream, view->dcs.leader) != 0)
        return false;
    bool etcd_trusted = view->dcs.same_cluster || view->accept_restored;
    bool leader_has_all =
        etcd_trusted && leader_is_ready(view) && !standby_leader_may_lack_wal(view);
    enum repair repair = repair_choose(view, REPAIR_FOR_MISSING_WAL);
    if (repair == REPAIR_NONE || !leader_has_all || awaits_removal_from_sync(view))
        return false;
    copy_member_name(decision->peer, view->dcs.leader);
    return set_decision(
        decision, repair_action(repair, decision),
        "%s no longer has the WAL that this member needs, and the configuration allows "
        "a clone",
        view->dcs.leader);
}

static const char *rewind_failure_text(const struct view *view)
{
    if (view->pg.down.rewinding)
        return "pg_rewind was interrupted or rejected";
    if (standby_leader_reuses_number(view))
        return "pg_rewind cannot repair timelines with the same number";
    return view->memory.rewinds >= REWINDS_MAX ? "pg_rewind did not help" : "pg_rewind failed";
}

static bool rewind_or_clone(const struct view *view, struct decision *decision,
                            enum history_verdict verdict, const char *relation)
{
    enum repair_cause cause =
        verdict == HISTORY_DIVERGED ? REPAIR_FOR_DIVERGENCE : REPAIR_FOR_DOUBT;
    enum repair repair = repair_choose(view, cause);
    bool failed = rewind_is_ruled_out(view, cause);
    const char *why =
        failed || standby_leader_reuses_number(view) ? rewind_failure_text(view) : rewind_is_off;
    if (repair == REPAIR_NONE)
        return decide_needs_reinit(view, decision, verdict, why);
    enum action action = repair_action(repair, decision);
    if (repair == REPAIR_MOVE_ASIDE)
        return set_decision(decision, action, "%s; moving the old data aside (auto_reclone)", why);
    if (failed && view->policy.clone_on_rewind_failure)
        return set_decision(decision, action, "%s and the configuration allows a clone", why);
    return set_decision(decision, action, "the local timeline %s that of %s%s", relation,
                        view->dcs.leader,
                        repair == REPAIR_DELETE ? ", and the configuration allows a clone" : "");
}

/* This member's timeline began at a recovery target, and the leader's history does not show that
 * the cluster has been on it. An unknown history is no evidence for discarding that data. */
static bool was_recovered_to_target_by_hand(const struct view *view)
{
    const struct timeline *own = &view->pg.timeline;
    lsn_t fork = history_fork_lsn(view);
    if (!own->targeted || own->n == 0 || cluster_kind(view)->data_is_copy)
        return false;
    return fork == LSN_NONE || fork <= own->entries[own->n - 1].switch_at;
}

static bool decide_search(const struct view *view, struct decision *decision)
{
    decision->keeps_data = false;
    return set_decision(
        decision, read_wal_to(WAL_STOP_FOR_SEARCH, decision),
        "this standby has received WAL that %s lacks; stopping it to search that WAL",
        view->dcs.leader);
}

/* The alarm leaves the remote time to answer. */
static bool keep_disputed_timeline(const struct view *view, struct decision *decision,
                                   enum history_verdict verdict)
{
    decision->needs_reinit =
        mono_true_for(view->memory.disputes_since, view->now, view->policy.ttl_ms);
    return set_decision(
        decision, disconnect_if_diverged(view, decision, verdict) ? ACT_FOLLOW : ACT_WAIT,
        "no remote primary confirms the standby leader's timeline, so this member may have the last "
        "copy of some commits; see the runbook to keep them, or run \"pgvigilctl reinit %s\"",
        view->self);
}

bool repair_decide(const struct view *view, struct decision *decision, enum history_verdict verdict)
{
    const char *relation =
        verdict == HISTORY_DIVERGED ? "has diverged from" : "may have diverged from";
    if (view->dcs.recording)
        return set_decision(
            decision, ACT_WAIT,
            "the local timeline %s that of %s; waiting for the latest /sync revision to be "
            "saved to the state file",
            relation, view->dcs.leader);
    /* A restored etcd may name a leader that lacks commits which only this member has (S6). */
    if (!view->dcs.same_cluster && !view->accept_restored)
        return set_decision(
            decision, ACT_WAIT,
            "the local timeline %s that of %s, but etcd may have been replaced or "
            "restored; not rewinding until you run \"pgvigilctl accept MEMBER\" for this "
            "member, which discards its diverged commits",
            relation, view->dcs.leader);
    copy_member_name(decision->peer, view->dcs.leader);
    if (!leader_is_ready(view))
        return set_decision(decision, ACT_WAIT,
                            "the local timeline %s that of %s, which is not ready yet", relation,
                            view->dcs.leader);
    if (sync_lists_member(&view->dcs.sync, view->self))
        return set_decision(
            decision, disconnect_if_diverged(view, decision, verdict) ? ACT_FOLLOW : ACT_WAIT,
            "the local timeline %s that of %s; waiting because /sync still names this member",
            relation, view->dcs.leader);
    decision->disputes = disputes_standby_leader(view, verdict);
    if (decision->disputes && !history_of_leader_is_confirmed(view))
        return keep_disputed_timeline(view, decision, verdict);
    if (was_recovered_to_target_by_hand(view))
        return decide_needs_reinit(
            view, decision, verdict,
            "this member was recovered to a target by hand. Its data is kept: see "
            "docs/backup/restore.md to go back in time, or discard it");
    if (verdict == HISTORY_NEEDS_SEARCH)
        return decide_search(view, decision);
    rewind_or_clone(view, decision, verdict, relation);
    /* Only the files can confirm a timeline that the control file does not have. A server whose data
     * will not be replaced keeps running, so that its rows can be saved. */
    bool replaces = decision->action == ACT_REWIND || decision->action == ACT_RECLONE;
    if (replaces && verdict == HISTORY_DIVERGED && view->pg.standby.control_lags && !view->pg.held)
        return decide_search(view, decision);
    return true;
}

bool repair_asks_to_leave_sync(const struct view *view)
{
    return names_has(&view->dcs.sync.standbys, view->self) && view_leader_is_primary(view) &&
           (history_has_diverged(view, HISTORY_OF_LEADER) ||
            admission_of(view) == ADMISSION_DIVERGED);
}
