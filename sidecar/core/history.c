#include "sidecar/core/history.h"

#include <string.h>

#include "base/text.h"
#include "sidecar/core/rules.h"

void text_into(char to[LIMIT_NAME], const char *from)
{
    (void)text_copy(to, LIMIT_NAME, from);
}

/* The leader's history where its content is known: it publishes it in `confirmed` (S7). */
static const struct timeline *leader_timeline(const struct view *view)
{
    const struct peer *leader = view_peer(view, view->store.leader);
    if (leader == NULL || leader->member.timeline == 0)
        return NULL;
    if (view->store.confirmed_exists && view->store.confirmed.tli == leader->member.timeline)
        return &view->store.confirmed;
    if (leader->timeline.tli == leader->member.timeline &&
        (leader->timeline.n > 0 || leader->timeline.tli == 1))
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

enum history_verdict history_against_leader(const struct view *view)
{
    const struct timeline *leader = leader_timeline(view);
    if (view->pg.rewinding)
        return HISTORY_DIVERGED;
    if (view->memory.rewind_checked)
        return HISTORY_SAME;
    if (leader == NULL || view->pg.timeline.tli == 0)
        return HISTORY_UNKNOWN;
    bool running = view->pg.state != PG_DOWN;
    if (timeline_equal(leader, &view->pg.timeline) || leader_trails(view, leader))
        return HISTORY_SAME;
    /* A stopped primary's last record begins at its position: it must lie before the fork. */
    bool last_record_begins = !running && view->pg.was_primary;
    lsn_t end = view->pg.position + (last_record_begins ? 1 : 0);
    if (!timeline_contains(leader, &view->pg.timeline, end))
        return HISTORY_DIVERGED;
    /* After a crash the control file does not tell where the WAL ends. */
    bool crashed = !running && view->pg.was_primary && !view->pg.clean_stop;
    bool ends_in_time = view->pg.ends_by != LSN_NONE && view->pg.ends_by <= history_fork(view);
    return crashed && !ends_in_time ? HISTORY_UNKNOWN : HISTORY_SAME;
}

/* Nobody has WAL for a standby that has diverged: asked all the same, Postgres logs a refusal at each
 * wal_retrieve_retry_interval. Where that is not certain it goes on asking. */
static bool stay_out(const struct view *view, struct decision *decision,
                     enum history_verdict verdict, const char *why)
{
    bool asks = view->pg.state == PG_UP && view->pg.upstream[0] != '\0';
    bool in_vain = asks && verdict == HISTORY_DIVERGED;
    if (in_vain)
        decision->peer[0] = '\0';
    decision->needs_reinit = true;
    return say(decision, in_vain ? ACT_FOLLOW : ACT_WAIT,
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

bool history_mend(const struct view *view, struct decision *decision, enum history_verdict verdict)
{
    const char *fact = verdict == HISTORY_DIVERGED ? "has diverged from" : "may have diverged from";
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
    /* PostgreSQL's word on a pg_rewind that did not get to its end: take a new base backup. */
    bool failed = view->memory.rewind_failed || view->pg.rewinding;
    if (view->policy.use_rewind && !failed)
        return say(decision, ACT_REWIND, "the local timeline %s that of %s", fact,
                   view->store.leader);
    const char *outcome = view->pg.rewinding ? "pg_rewind was interrupted" : "pg_rewind failed";
    if (failed && view->policy.clone_on_rewind_failure)
        return say(decision, ACT_RECLONE, "%s and the configuration allows a clone", outcome);
    if (!view->policy.use_rewind && view->policy.clone_on_divergence)
        return say(decision, ACT_RECLONE,
                   "the local timeline %s that of %s, and the configuration allows a clone", fact,
                   view->store.leader);
    const char *why = failed ? outcome : "use_pg_rewind is off";
    decision->keeps_data = failed && history_may_set_aside(view);
    if (decision->keeps_data)
        return say(decision, ACT_RECLONE, "%s; moving the old data aside (auto_reclone)", why);
    return stay_out(view, decision, verdict, why);
}
