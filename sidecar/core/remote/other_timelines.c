#include "sidecar/core/remote/other_timelines.h"

#include "sidecar/core/rejoin/history.h"

enum { DISPUTE_MS = 10000 };

static uint32_t timeline_of_data(const struct member *member)
{
    return member->data_timeline != 0 ? member->data_timeline : member->timeline;
}

/* A held member with delayed replay has not reached the fork yet. */
static bool has_diverged(const struct view *view, const struct member *member)
{
    const struct timeline *own = &view->pg.timeline;
    lsn_t end = timeline_span_of(own, member->timeline).end;
    bool past_fork = member->replay_lsn > end || (member->unproven && member->replay_waits);
    return member->disputes || (member->timeline < own->tli && end != LSN_NONE && past_fork);
}

/* Remembers the name until this member has reached that timeline. */
static void remember(struct promotion_memory *memory, const char *name, uint32_t tli)
{
    names_add(&memory->later_members, name);
    memory->later_timeline = tli > memory->later_timeline ? tli : memory->later_timeline;
}

/* A member that disputes the leader's timeline can succeed it, after a mere restart of its pod. */
static void remember_disputed_leader(struct view *view)
{
    if (!view->policy.standby_cluster || !view_leader_is_primary(view))
        return;
    if (view->memory.disputes_since.ms != 0)
        remember(&view->memory.promotion, view->dcs.leader,
                 history_own_latest_timeline(&view->pg) + 1);
    else if (view->pg.state == PG_UP && history_of_leader(view) != NULL &&
             timeline_equal(history_of_leader(view), &view->pg.timeline))
        names_remove(&view->memory.promotion.later_members, view->dcs.leader);
}

uint32_t other_timelines_highest(const struct view *view)
{
    bool own_system = view->pg.system_id == view->dcs.initialize;
    uint32_t highest = own_system ? history_own_latest_timeline(&view->pg) : 0;
    if (view->memory.promotion.given_up > highest)
        highest = view->memory.promotion.given_up;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (timeline_of_data(&view->dcs.peers[i].member) > highest)
            highest = timeline_of_data(&view->dcs.peers[i].member);
    return highest;
}

uint32_t other_timelines_to_reserve(const struct view *view)
{
    uint32_t highest = other_timelines_highest(view);
    bool is_new = highest > 1 && highest > view->dcs.reserved_timeline;
    return view->policy.standby_cluster && view->dcs.initialize != 0 && is_new ? highest : 0;
}

/* A member's key vanishes whenever its sidecar restarts, so only evidence removes its name. */
void other_timelines_remember(struct view *view)
{
    struct promotion_memory *memory = &view->memory.promotion;
    uint32_t own = view->pg.timeline.tli;
    if (!view->policy.standby_cluster || own >= memory->later_timeline) {
        memory->later_members.n = 0;
        memory->later_timeline = 0;
    }
    bool leads = view->lease.owns_key && view->policy.standby_cluster;
    for (size_t i = 0; own != 0 && i < view->dcs.n_peers; i++) {
        const struct member *member = &view->dcs.peers[i].member;
        uint32_t tli = timeline_of_data(member);
        if (!view->dcs.peers[i].has_key || tli == 0)
            continue;
        bool differs = tli > own || has_diverged(view, member);
        if (differs && leads)
            remember(memory, member->name, tli > own ? tli : own + 1);
        else if (!differs && tli == own && (member->streaming || member->tags.nostream))
            names_remove(&memory->later_members, member->name);
    }
    remember_disputed_leader(view);
}

static bool is_dismissed(const struct view *view, const char *name)
{
    return names_has(&view->dcs.dismissed, name);
}

/* Only a remote primary shows that this leader is not the diverged member. Prefers a member that is
 * present, because it can take over. */
const char *other_timelines_member(const struct view *view)
{
    const struct names *later = &view->memory.promotion.later_members;
    bool confirmed = view->drain.remote == REMOTE_IS_PRIMARY;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct member *member = &view->dcs.peers[i].member;
        bool differs = member->disputes || (!confirmed && names_has(later, member->name));
        if (view->dcs.peers[i].has_key && differs && !is_dismissed(view, member->name))
            return member->name;
    }
    for (size_t i = 0; !confirmed && i < later->n; i++)
        if (!is_dismissed(view, later->name[i]))
            return later->name[i];
    return NULL;
}

/* A stopped server's key shows at most a timeline, and a new sidecar's not even that. */
static bool has_reported(const struct peer *peer)
{
    const struct member *member = &peer->member;
    bool has_no_data =
        member->role == MEMBER_ROLE_UNINITIALIZED || member->state == MEMBER_CREATING_REPLICA;
    return peer->has_key && (has_no_data || (view_peer_is_running(peer) && member->timeline != 0));
}

/* Every member of a standby cluster has a data ID, which outlasts its key (act/remote_key.h). */
const char *other_timelines_unreported(const struct view *view)
{
    for (size_t i = 0; view->drain.remote != REMOTE_IS_PRIMARY && i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (!has_reported(peer) && !is_dismissed(view, peer->member.name))
            return peer->member.name;
    }
    return NULL;
}

/* A member on an earlier timeline may have to search its WAL before it can dispute, and a diverged
 * one with the same number must first see this leader. One that has just started shows its WAL only as
 * it replays it. The wait is limited, because each may just as well be broken or delayed. */
static bool may_yet_dispute(const struct view *view, const struct peer *peer)
{
    const struct member *member = &peer->member;
    uint32_t tli = timeline_of_data(member), own = view->pg.timeline.tli;
    if (!peer->has_key || tli == 0 || is_dismissed(view, member->name))
        return false;
    bool follows = !member->unproven && (member->streaming || member->tags.nostream);
    return (tli < own || (tli == own && !follows)) && view->drain.remote != REMOTE_IS_PRIMARY &&
           !mono_true_for(view->memory.promotion.waits_since, view->now, DISPUTE_MS);
}

bool other_timelines_are_uncompared(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (may_yet_dispute(view, &view->dcs.peers[i]))
            return true;
    return false;
}
