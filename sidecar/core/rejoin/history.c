#include "sidecar/core/rejoin/history.h"

#include <string.h>

#include "base/text.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/view/cluster_kind.h"

/* Rewinds are limited because pg_rewind does nothing if two different timelines have the same
 * number. */
enum { REWINDS_MAX = 2 };
enum { CLONES_MAX = 2, SEARCH_AGAIN_MS = 30000 };

static const char rewind_is_off[] = "use_pg_rewind is off";

void copy_member_name(char to[LIMIT_NAME], const char *from)
{
    (void)text_copy(to, LIMIT_NAME, from);
}

/* The leader publishes it in pgvigil/confirmed (S7). */
const struct timeline *history_of_leader(const struct view *view)
{
    static const struct timeline first = { .tli = 1 };
    const struct peer *leader = view_peer(view, view->dcs.leader);
    if (leader == NULL || leader->member.timeline == 0)
        return NULL;
    if (leader->member.timeline == 1)
        return &first;
    if (view->dcs.confirmed_exists && view->dcs.confirmed.tli == leader->member.timeline)
        return &view->dcs.confirmed;
    if (leader->timeline.tli == leader->member.timeline && leader->timeline.n > 0)
        return &leader->timeline;
    return NULL;
}

/* Is the standby leader merely behind this member? It may not have reached a timeline switch that
 * this member has already received from the previous standby leader. */
static bool standby_leader_is_behind(const struct view *view, const struct timeline *timeline)
{
    const struct member *leader = &view_peer(view, view->dcs.leader)->member;
    return leader->role == MEMBER_ROLE_STANDBY_LEADER &&
           timeline_contains(&view->pg.timeline, timeline, leader->xlog_location);
}

uint32_t history_latest_timeline(const struct dcs_view *dcs)
{
    uint32_t next = dcs->history_end.tli + 1;
    return dcs->timeline > next ? dcs->timeline : next;
}

bool history_is_latest(const struct view *view)
{
    uint32_t own = view->pg.timeline.tli, latest = history_latest_timeline(&view->dcs);
    return own > latest || (own == latest && !history_key_is_outdated(view));
}

bool history_key_is_outdated(const struct view *view)
{
    const struct timeline *own = &view->pg.timeline;
    if (own->n == 0) /* timeline 1, possibly after a rewind: /history must be empty */
        return view->dcs.history_end.tli != 0;
    const struct timeline_entry *last = &own->entries[own->n - 1],
                                *published = &view->dcs.history_end;
    return last->tli != published->tli || last->switch_at != published->switch_at;
}

lsn_t history_fork_lsn(const struct view *view)
{
    const struct timeline *leader = history_of_leader(view);
    return leader != NULL ? timeline_divergence(leader, &view->pg.timeline) : LSN_NONE;
}

uint32_t history_last_common_timeline(const struct view *view)
{
    const struct timeline *leader = history_of_leader(view), *own = &view->pg.timeline;
    if (leader == NULL || !timeline_was_skipped(leader, own->tli))
        return 0;
    uint32_t n = own->n;
    while (n > 0 && timeline_was_skipped(leader, own->entries[n - 1].tli))
        n--;
    return n > 0 ? own->entries[n - 1].tli : 0;
}

/* May a standby discard unreplayed WAL that the leader lacks? Without use_pg_rewind or
 * remove_data_directory_on_diverged_timelines, that WAL is kept for an administrator. */
static bool may_trim_wal(const struct view *view)
{
    return !view->pg.held && !view->pg.down.was_primary && !view->pg.in_backup &&
           (view->policy.use_rewind || view->policy.clone_on_divergence);
}

/* Judges a member whose WAL position is past the point where the leader's timeline forked. That is
 * harmless if only a partial record lies there, because such a record is never replayed. */
static enum history_verdict verdict_past_fork(const struct view *view,
                                              const struct timeline *leader)
{
    const struct pg_view *pg = &view->pg;
    if (pg->state != PG_UP || pg->standby.replayed == LSN_NONE ||
        !timeline_contains(leader, &pg->timeline, pg->standby.replayed))
        return HISTORY_DIVERGED;
    if (pg->standby.wal_exhausted)
        return HISTORY_SAME;
    return may_trim_wal(view) ? HISTORY_DIVERGED_UNREPLAYED : HISTORY_DIVERGED;
}

static bool searched_at_other_fork(const struct view *view)
{
    lsn_t searched = view->pg.down.continues_at;
    return searched != LSN_NONE && searched != history_fork_lsn(view);
}

/* Judges a stopped server whose control file shows a position before the leader's fork. Unless it
 * is a cleanly stopped primary, its WAL may continue further, which only a search can show. */
static enum history_verdict verdict_stopped_before_fork(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    bool continues = pg->down.continues_at != LSN_NONE && !searched_at_other_fork(view);
    if (pg->held) /* admission.h decides */
        return HISTORY_UNKNOWN;
    /* pg_rewind needs it replayed: by crash recovery or, after a clean stop, by the standby. */
    if (continues && pg->down.changes_files)
        return pg->down.clean_stop ? HISTORY_SAME : HISTORY_DIVERGED;
    return continues && may_trim_wal(view) ? HISTORY_DIVERGED_UNREPLAYED : HISTORY_SAME;
}

static enum history_verdict compare_with_leader(const struct view *view)
{
    const struct timeline *leader = history_of_leader(view);
    const struct pg_view *pg = &view->pg;
    if (leader == NULL || pg->timeline.tli == 0 || !timeline_comparable(leader, &pg->timeline))
        return HISTORY_UNKNOWN;
    if (timeline_equal(leader, &pg->timeline) || standby_leader_is_behind(view, leader))
        return HISTORY_SAME;
    bool stopped = pg->state == PG_DOWN;
    if (!timeline_contains(leader, &pg->timeline, view_position_to_contain(view)))
        return verdict_past_fork(view, leader);
    return stopped ? verdict_stopped_before_fork(view) : HISTORY_SAME;
}

enum history_verdict history_compare_with_leader(const struct view *view)
{
    if (view->pg.down.rewinding)
        return HISTORY_DIVERGED;
    enum history_verdict verdict = compare_with_leader(view);
    bool checked = view->memory.rewind_checked && !view->pg.held;
    return verdict == HISTORY_UNKNOWN && checked ? HISTORY_SAME : verdict;
}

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
    return view->pg.down.fork_checked && last.ms != 0 &&
           mono_diff(view->now, last) >= SEARCH_AGAIN_MS && can_search_wal(view);
}

bool history_needs_wal_search(const struct view *view)
{
    return (!view->pg.down.fork_checked || searched_at_other_fork(view)) && can_search_wal(view) &&
           may_trim_wal(view) && history_compare_with_leader(view) == HISTORY_SAME;
}

/* Reports that this member needs "pgvigilctl reinit". A standby that has diverged is disconnected
 * from its upstream, because PostgreSQL would log an error at every wal_retrieve_retry_interval. If
 * the divergence is not certain, it keeps trying to stream. */
static bool decide_needs_reinit(const struct view *view, struct decision *decision,
                                enum history_verdict verdict, const char *why)
{
    bool has_upstream = view->pg.state == PG_UP && view->pg.standby.upstream[0] != '\0';
    bool disconnect = has_upstream && verdict == HISTORY_DIVERGED;
    enum action otherwise =
        verdict == HISTORY_UNKNOWN && wal_search_retry_is_due(view) ? ACT_READ_WAL : ACT_WAIT;
    if (disconnect)
        decision->peer[0] = '\0';
    decision->needs_reinit = true;
    return set_decision(
        decision, disconnect ? ACT_FOLLOW : otherwise,
        "cannot follow %s: timelines %s diverged and %s%s; %srun \"pgvigilctl reinit %s%s\"",
        view->dcs.leader, verdict == HISTORY_DIVERGED ? "have" : "may have", why,
        history_no_space_text(view), why == rewind_is_off ? "turn it on, or " : "", view->self,
        view->memory.clone_unproven || history_clones_are_futile(view) ? " --from-leader" : "");
}

const char *history_no_space_text(const struct view *view)
{
    return view->pg.no_space ? ", and there is no space to keep the old data" : "";
}

/* Not if the last clone never streamed, because another one would only use more space. */
bool history_may_move_data_aside(const struct view *view)
{
    return view->policy.auto_reclone && !view->pg.no_space && !view->memory.clone_unproven;
}

/* A WAL receiver also counts as streaming while it waits for WAL that does not exist, and a remote's
 * history is not known meanwhile. Only replay shows that a clone fits the stream. */
void history_update_memory(struct view *view)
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
    if (memory->clone_unproven && history_compare_with_leader(view) != HISTORY_DIVERGED)
        memory->clone_unproven = false;
}

bool history_clones_are_futile(const struct view *view)
{
    return view->memory.clones >= CLONES_MAX;
}

static bool leader_is_ready(const struct view *view)
{
    const struct peer *leader = view_peer(view, view->dcs.leader);
    return leader != NULL && member_role_leads(leader->member.role) &&
           leader->member.state == MEMBER_RUNNING;
}

bool history_decide_wal_missing(const struct view *view, struct decision *decision)
{
    bool removes = (view->policy.clone_on_divergence || view->policy.clone_on_rewind_failure) &&
                   !view->pg.standby.archive;
    bool etcd_trusted = view->dcs.same_cluster || view->accept_restored;
    /* In strict mode the leader removes its last standby from /sync only if that standby asks it
     * to, which the reclone plan does. */
    bool requests_removal =
        view->policy.sync_strict && names_has(&view->dcs.sync.standbys, view->self);
    bool awaits_removal = sync_lists_member(&view->dcs.sync, view->self) && !requests_removal;
    /* The last clone never streamed, so the leader removes WAL faster than a clone completes.
     * Another clone would fail in the same way and only add load. */
    if (view->memory.clone_unproven)
        return false;
    if (!view->pg.standby.wal_missing || strcmp(view->pg.standby.upstream, view->dcs.leader) != 0 ||
        !(removes || history_may_move_data_aside(view)) || !etcd_trusted ||
        !leader_is_ready(view) || awaits_removal)
        return false;
    copy_member_name(decision->peer, view->dcs.leader);
    decision->keeps_data = !removes;
    return set_decision(
        decision, ACT_RECLONE,
        "%s no longer has the WAL that this member needs, and the configuration allows "
        "a clone",
        view->dcs.leader);
}

/* A recovery to a target can leave an entry without any WAL; see timeline_normalize(). */
static bool has_wal_on_timeline(const struct timeline *history, uint32_t tli)
{
    const struct timeline_span span = timeline_span_of(history, tli);
    return history->tli == tli || (span.begin != LSN_NONE && span.end > span.begin);
}

bool history_reuses_number(const struct timeline *source, const struct timeline *own)
{
    /* pg_rewind would keep an ancestor's WAL files, and recovery take them for the source's. */
    for (uint32_t i = 1; i < own->n; i++) {
        uint32_t tli = own->entries[i].tli;
        lsn_t begin = timeline_span_of(source, tli).begin;
        if (has_wal_on_timeline(own, tli) && has_wal_on_timeline(source, tli) &&
            begin != LSN_NONE && begin != own->entries[i - 1].switch_at)
            return true;
    }
    return has_wal_on_timeline(source, own->tli) && timeline_comparable(source, own) &&
           !timeline_contains(source, own, LSN_NONE);
}

/* V3 keeps the numbers of one cluster unique, but a standby leader has those of another site. */
static bool standby_leader_reuses_number(const struct view *view)
{
    const struct timeline *leader = history_of_leader(view);
    return cluster_kind(view)->data_is_copy && leader != NULL &&
           history_reuses_number(leader, &view->pg.timeline);
}

/* An interrupted pg_rewind counts as failed: the manual then recommends a new base backup. */
bool history_rewind_failed(const struct view *view)
{
    return view->memory.rewind_failed || view->pg.down.rewinding ||
           view->memory.rewinds >= REWINDS_MAX;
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
    bool reused = standby_leader_reuses_number(view);
    bool failed = history_rewind_failed(view) || (reused && view->policy.use_rewind);
    if (view->policy.use_rewind && !failed)
        return set_decision(decision, ACT_REWIND, "the local timeline %s that of %s", relation,
                            view->dcs.leader);
    const char *outcome = rewind_failure_text(view);
    const char *why = failed || reused ? outcome : rewind_is_off;
    if (verdict != HISTORY_DIVERGED || history_clones_are_futile(view))
        return decide_needs_reinit(view, decision, verdict, why);
    if (failed && view->policy.clone_on_rewind_failure)
        return set_decision(decision, ACT_RECLONE, "%s and the configuration allows a clone",
                            outcome);
    if (!view->policy.use_rewind && view->policy.clone_on_divergence)
        return set_decision(
            decision, ACT_RECLONE,
            "the local timeline %s that of %s, and the configuration allows a clone", relation,
            view->dcs.leader);
    decision->keeps_data = failed && history_may_move_data_aside(view);
    if (decision->keeps_data)
        return set_decision(decision, ACT_RECLONE, "%s; moving the old data aside (auto_reclone)",
                            why);
    return decide_needs_reinit(view, decision, verdict, why);
}

/* This member's timeline began at a recovery target, and the leader's history does not show that
 * the cluster has been on it. An unknown history is no evidence for discarding that data. */
static bool was_recovered_to_target_by_hand(const struct view *view)
{
    const struct timeline *own = &view->pg.timeline;
    lsn_t fork = history_fork_lsn(view);
    return own->targeted && own->n > 0 && !cluster_kind(view)->data_is_copy &&
           (fork == LSN_NONE || fork <= own->entries[own->n - 1].switch_at);
}

bool history_decide_repair(const struct view *view, struct decision *decision,
                           enum history_verdict verdict)
{
    const char *relation =
        verdict == HISTORY_UNKNOWN ? "may have diverged from" : "has diverged from";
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
            decision, ACT_WAIT,
            "the local timeline %s that of %s; waiting because /sync still names this member",
            relation, view->dcs.leader);
    if (was_recovered_to_target_by_hand(view))
        return decide_needs_reinit(
            view, decision, verdict,
            "this member was recovered to a target by hand. Its data is kept: see "
            "docs/backup/restore.md to go back in time, or discard it");
    if (verdict == HISTORY_DIVERGED_UNREPLAYED)
        return set_decision(decision, ACT_TRIM_WAL,
                            "this standby has received WAL that %s lacks, and has not replayed it",
                            view->dcs.leader);
    return rewind_or_clone(view, decision, verdict, relation);
}
