#include "sidecar/core/history.h"

#include <string.h>

#include "base/text.h"
#include "sidecar/core/rules.h"

/* pg_rewind finds nothing to do between two different timelines of one number. */
enum { REWINDS_MAX = 2 };
enum { SEARCH_AGAIN_MS = 30000 };

void text_into(char to[LIMIT_NAME], const char *from)
{
    (void)text_copy(to, LIMIT_NAME, from);
}

/* The leader's history where its content is known: it publishes it in `confirmed` (S7). */
static const struct timeline *leader_timeline(const struct view *view)
{
    static const struct timeline first = { .tli = 1 };
    const struct peer *leader = view_peer(view, view->store.leader);
    if (leader == NULL || leader->member.timeline == 0)
        return NULL;
    if (leader->member.timeline == 1)
        return &first;
    if (view->store.confirmed_exists && view->store.confirmed.tli == leader->member.timeline)
        return &view->store.confirmed;
    if (leader->timeline.tli == leader->member.timeline && leader->timeline.n > 0)
        return &leader->timeline;
    return NULL;
}

/* A standby leader may have yet to reach a timeline switch that its predecessor passed on to us. */
static bool leader_trails(const struct view *view, const struct timeline *timeline)
{
    const struct member *leader = &view_peer(view, view->store.leader)->member;
    return leader->role == MEMBER_ROLE_STANDBY_LEADER &&
           timeline_contains(&view->pg.timeline, timeline, leader->xlog_location);
}

bool history_is_told(const struct view *view)
{
    return leader_timeline(view) != NULL;
}

lsn_t history_fork(const struct view *view)
{
    const struct timeline *leader = leader_timeline(view);
    return leader != NULL ? timeline_divergence(leader, &view->pg.timeline) : LSN_NONE;
}

/* Without either setting, WAL that the leader lacks is kept for an administrator. */
static bool may_trim(const struct view *view)
{
    return !view->pg.was_primary && !view->pg.in_backup &&
           (view->policy.use_rewind || view->policy.clone_on_divergence);
}

/* The position is past the fork. A record that is only partly here is never replayed. */
static enum history_verdict past_the_fork(const struct view *view, const struct timeline *leader)
{
    const struct pg_view *pg = &view->pg;
    if (pg->state != PG_UP || pg->replayed == LSN_NONE ||
        !timeline_contains(leader, &pg->timeline, pg->replayed))
        return HISTORY_DIVERGED;
    if (pg->wal_exhausted)
        return HISTORY_SAME;
    return may_trim(view) ? HISTORY_SURPLUS : HISTORY_DIVERGED;
}

/* The control file of a crashed primary or of a standby does not tell where the WAL ends. */
static enum history_verdict stopped_before_the_fork(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    lsn_t fork = history_fork(view);
    bool continues = pg->continues_at != LSN_NONE && pg->continues_at >= fork;
    if (!pg->was_primary)
        return continues && may_trim(view) ? HISTORY_SURPLUS : HISTORY_SAME;
    if (pg->clean_stop || (pg->ends_by != LSN_NONE && pg->ends_by <= fork))
        return HISTORY_SAME;
    return continues ? HISTORY_DIVERGED : HISTORY_UNKNOWN;
}

static enum history_verdict compare(const struct view *view)
{
    const struct timeline *leader = leader_timeline(view);
    const struct pg_view *pg = &view->pg;
    if (leader == NULL || pg->timeline.tli == 0 || !timeline_comparable(leader, &pg->timeline))
        return HISTORY_UNKNOWN;
    if (timeline_equal(leader, &pg->timeline) || leader_trails(view, leader))
        return HISTORY_SAME;
    /* A stopped primary's last record begins at its position: it must lie before the fork. */
    bool stopped = pg->state == PG_DOWN;
    if (!timeline_contains(leader, &pg->timeline, pg->position + (stopped && pg->was_primary)))
        return past_the_fork(view, leader);
    return stopped ? stopped_before_the_fork(view) : HISTORY_SAME;
}

enum history_verdict history_against_leader(const struct view *view)
{
    if (view->pg.rewinding)
        return HISTORY_DIVERGED;
    enum history_verdict verdict = compare(view);
    return verdict == HISTORY_UNKNOWN && view->memory.rewind_checked ? HISTORY_SAME : verdict;
}

static bool can_search(const struct view *view)
{
    const struct timeline *leader = leader_timeline(view);
    return leader != NULL && leader->tli > view->pg.timeline.tli && history_fork(view) != LSN_NONE;
}

/* I2: a search without a result, after a read error or a timeout, must not decide for ever. */
static bool search_is_due_again(const struct view *view)
{
    struct mono last = view->memory.wal_searched_at;
    return view->pg.end_sought && last.ms != 0 && mono_diff(view->now, last) >= SEARCH_AGAIN_MS &&
           can_search(view);
}

bool history_needs_search(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (pg->end_sought || !can_search(view))
        return false;
    enum history_verdict verdict = history_against_leader(view);
    return pg->was_primary ? verdict == HISTORY_UNKNOWN : verdict == HISTORY_SAME && may_trim(view);
}

/* Nobody has WAL for a standby that has diverged: asked all the same, Postgres logs a refusal at each
 * wal_retrieve_retry_interval. Where that is not certain it goes on asking. */
static bool stay_out(const struct view *view, struct decision *decision,
                     enum history_verdict verdict, const char *why)
{
    bool asks = view->pg.state == PG_UP && view->pg.upstream[0] != '\0';
    bool in_vain = asks && verdict == HISTORY_DIVERGED;
    enum action otherwise =
        verdict == HISTORY_UNKNOWN && search_is_due_again(view) ? ACT_READ_WAL : ACT_WAIT;
    if (in_vain)
        decision->peer[0] = '\0';
    decision->needs_reinit = true;
    return say(decision, in_vain ? ACT_FOLLOW : otherwise,
               "cannot follow %s: timelines %s diverged and %s%s; run \"pgvigilctl reinit %s\"",
               view->store.leader, verdict == HISTORY_DIVERGED ? "have" : "may have", why,
               history_room_note(view), view->self);
}

const char *history_room_note(const struct view *view)
{
    return view->pg.no_room ? ", and there is no space to keep the old data" : "";
}

/* If the last clone never streamed, another one would only use more space. */
bool history_may_set_aside(const struct view *view)
{
    return view->policy.auto_reclone && !view->pg.no_room && !view->memory.clone_unproven;
}

static bool leader_is_ready(const struct view *view)
{
    const struct peer *leader = view_peer(view, view->store.leader);
    return leader != NULL && member_role_leads(leader->member.role) &&
           leader->member.state == MEMBER_RUNNING;
}

bool history_wal_missing(const struct view *view, struct decision *decision)
{
    bool removes = (view->policy.clone_on_divergence || view->policy.clone_on_rewind_failure) &&
                   !view->pg.archive;
    bool known_store = view->store.same_cluster || view->accept_restored; /* S6 */
    /* In strict mode the leader removes its last standby only on request, which the plan makes. */
    bool asks_out = view->policy.sync_strict && names_has(&view->store.sync.standbys, view->self);
    bool awaits_removal = sync_names(&view->store.sync, view->self) && !asks_out;
    /* The leader removes WAL faster than a clone takes: the next one would fare no better, and load it again. */
    if (view->memory.clone_unproven)
        return false;
    if (!view->pg.wal_missing || strcmp(view->pg.upstream, view->store.leader) != 0 ||
        !(removes || history_may_set_aside(view)) || !known_store || !leader_is_ready(view) ||
        awaits_removal)
        return false;
    text_into(decision->peer, view->store.leader);
    decision->keeps_data = !removes;
    return say(decision, ACT_RECLONE,
               "%s no longer has the WAL that this member needs, and the configuration allows "
               "a clone",
               view->store.leader);
}

/* PostgreSQL's word on a pg_rewind that did not get to its end: take a new base backup. */
bool history_rewind_failed(const struct view *view)
{
    return view->memory.rewind_failed || view->pg.rewinding || view->memory.rewinds >= REWINDS_MAX;
}

static bool rewind_or_clone(const struct view *view, struct decision *decision,
                            enum history_verdict verdict, const char *fact)
{
    bool useless = view->memory.rewinds >= REWINDS_MAX;
    bool failed = history_rewind_failed(view);
    if (view->policy.use_rewind && !failed)
        return say(decision, ACT_REWIND, "the local timeline %s that of %s", fact,
                   view->store.leader);
    const char *outcome = view->pg.rewinding ? "pg_rewind was interrupted"
                          : useless          ? "pg_rewind did not help"
                                             : "pg_rewind failed";
    const char *why = failed ? outcome : "use_pg_rewind is off";
    if (verdict != HISTORY_DIVERGED)
        return stay_out(view, decision, verdict, why);
    if (failed && view->policy.clone_on_rewind_failure)
        return say(decision, ACT_RECLONE, "%s and the configuration allows a clone", outcome);
    if (!view->policy.use_rewind && view->policy.clone_on_divergence)
        return say(decision, ACT_RECLONE,
                   "the local timeline %s that of %s, and the configuration allows a clone", fact,
                   view->store.leader);
    decision->keeps_data = failed && history_may_set_aside(view);
    if (decision->keeps_data)
        return say(decision, ACT_RECLONE, "%s; moving the old data aside (auto_reclone)", why);
    return stay_out(view, decision, verdict, why);
}

/* Our timeline began at a recovery target, and the cluster has never been on it. */
static bool recovered_by_hand(const struct view *view)
{
    const struct timeline *own = &view->pg.timeline;
    lsn_t fork = history_fork(view);
    return own->targeted && own->n > 0 && !view->policy.standby_cluster && fork != LSN_NONE &&
           fork <= own->entries[own->n - 1].switch_at;
}

bool history_mend(const struct view *view, struct decision *decision, enum history_verdict verdict)
{
    const char *fact = verdict == HISTORY_UNKNOWN ? "may have diverged from" : "has diverged from";
    if (view->store.recording)
        return say(decision, ACT_WAIT,
                   "the local timeline %s that of %s; waiting for the latest /sync revision to be "
                   "saved to the state file",
                   fact, view->store.leader);
    /* S6: keys of yesterday may name a leader that lacks what only we have. */
    if (!view->store.same_cluster && !view->accept_restored)
        return say(decision, ACT_WAIT,
                   "the local timeline %s that of %s, but etcd may have been replaced or "
                   "restored; not rewinding until you run \"pgvigilctl accept MEMBER\" for this "
                   "member, which discards its diverged commits",
                   fact, view->store.leader);
    text_into(decision->peer, view->store.leader);
    if (!leader_is_ready(view))
        return say(decision, ACT_WAIT, "the local timeline %s that of %s, which is not ready yet",
                   fact, view->store.leader);
    if (sync_names(&view->store.sync, view->self))
        return say(
            decision, ACT_WAIT,
            "the local timeline %s that of %s; waiting because /sync still names this member", fact,
            view->store.leader);
    if (recovered_by_hand(view))
        return stay_out(view, decision, verdict,
                        "this member was recovered to a target by hand. Its data is kept: see "
                        "docs/restore.md to go back in time, or discard it");
    if (verdict == HISTORY_SURPLUS)
        return say(decision, ACT_TRIM_WAL,
                   "this standby has received WAL that %s lacks, and has not replayed it",
                   view->store.leader);
    return rewind_or_clone(view, decision, verdict, fact);
}
