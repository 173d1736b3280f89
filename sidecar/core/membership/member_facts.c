/* What the rules share: filling in a decision, and facts derived from the view. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "sidecar/core/membership/member_rules.h"

/* --- filling in a decision --- */

__attribute__((format(printf, 2, 0))) static void format_reason(struct member_decision *decision,
                                                                const char *format, va_list args)
{
    (void)vsnprintf(decision->reason, sizeof(decision->reason), format, args);
}

bool member_set_decision(struct member_decision *decision, enum member_action action,
                         const char *format, ...)
{
    va_list args;
    va_start(args, format);
    format_reason(decision, format, args);
    va_end(args);
    decision->action = action;
    return true;
}

bool member_warn(struct member_decision *decision, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    format_reason(decision, format, args);
    va_end(args);
    decision->action = MEMBER_WAIT;
    decision->is_warning = true;
    return true;
}

/* --- facts --- */

const struct member_peer *member_own_peer(const struct member_view *view)
{
    return &view->peers[view->self];
}

const struct member_listed *member_entry_by_id(const struct member_view *view, uint64_t id)
{
    for (size_t at = 0; at < view->list.n; at++) {
        if (view->list.members[at].id == id)
            return &view->list.members[at];
    }
    return NULL;
}

const struct member_listed *member_entry_of_peer(const struct member_view *view,
                                                 const struct member_peer *peer)
{
    const struct member_list *list = &view->list;
    for (size_t at = 0; at < list->n; at++) {
        if (strcmp(list->members[at].peer_url, peer->peer_url) == 0)
            return &list->members[at];
    }
    for (size_t at = 0; at < list->n; at++) {
        if (strcmp(list->members[at].name, peer->name) == 0)
            return &list->members[at];
    }
    return NULL;
}

const struct member_peer *member_peer_of_entry(const struct member_view *view,
                                               const struct member_listed *listed)
{
    for (size_t at = 0; at < view->n; at++) {
        if (member_entry_of_peer(view, &view->peers[at]) == listed)
            return &view->peers[at];
    }
    return NULL;
}

bool member_has_started(const struct member_listed *listed)
{
    return listed->name[0] != '\0';
}

bool member_is_raft_leader(const struct member_view *view)
{
    return view->me.answers && view->me.id != 0 && view->me.leader == view->me.id &&
           view->list.current;
}

/* Returns this member's quorum generation, including a rebuild that was requested here: the local
 * data may already belong to the rebuilt quorum. */
static int64_t our_generation(const struct member_view *view)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    return us->requested > us->generation ? us->requested : us->generation;
}

const struct member_peer *member_with_newer_generation(const struct member_view *view)
{
    const struct member_peer *newer = NULL;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at == view->self || !peer->answered ||
            peer->status.generation <= our_generation(view) ||
            (!peer->status.data && !peer->status.running)) /* a marker file alone forms no quorum */
            continue;
        if (peer->status.voter)
            return peer;
        if (newer == NULL)
            newer = peer;
    }
    return newer;
}

/* The raft leader must differ too, because members of one quorum learn the generation after it. */
const struct member_peer *member_in_other_quorum(const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at != view->self && peer->answered && peer->status.voter &&
            peer->status.leader != view->me.leader &&
            peer->status.generation != our_generation(view))
            return peer;
    }
    return NULL;
}

bool member_others_have_quorum(const struct member_view *view)
{
    bool vote = view->list.current;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        vote = vote || (at != view->self && peer->answered && peer->status.voter);
    }
    return vote;
}

int64_t member_generation(const struct member_view *view)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    int64_t highest = us->generation;
    if (member_is_raft_leader(view) && view->list.n == 1)
        /* A requested rebuild has taken effect only if this is the sole member. */
        highest = our_generation(view);
    else if (!us->data || (view->me.leader != 0 && us->member_id != view->me.id))
        highest = 0; /* The marker predates our joining, and may be from another quorum. */
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        /* A separate quorum may have the same cluster ID, so compare the raft leaders instead. */
        bool ours = view->me.leader != 0 ? peer->status.leader == view->me.leader
                                         : member_entry_by_id(view, peer->status.leader) != NULL;
        if (at != view->self && peer->answered && peer->status.voter && ours &&
            peer->status.generation > highest)
            highest = peer->status.generation;
    }
    return highest;
}

struct member_marker member_marker(const struct member_view *view, enum member_action action)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    const struct member_peer *other_voter = member_in_other_quorum(view);
    if (action == MEMBER_WRITE_MARKER)
        return (struct member_marker){ view->me.cluster_id, view->me.id, member_generation(view),
                                       0 };
    if (action == MEMBER_WRITE_JOIN_MARKER)
        return (struct member_marker){ view->list.cluster_id, 0, member_generation(view), 0 };
    return (struct member_marker){
        .cluster_id = us->data ? us->cluster_id : 0,
        .member_id = us->data ? us->member_id : 0,
        .generation = other_voter != NULL ? other_voter->status.generation : us->generation,
        .requested =
            view->request == MEMBER_REQUEST_REBUILD ? view->new_generation : our_generation(view),
    };
}

/* Does or did a cluster exist that this member has left or never joined? */
static bool cluster_exists(const struct member_view *view)
{
    if (view->list.current || member_own_peer(view)->status.marker)
        return true;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at != view->self && peer->answered &&
            (peer->status.data || peer->status.marker || peer->status.running))
            return true;
    }
    return false;
}

bool member_wants_to_join(const struct member_view *view)
{
    if (!view->disk_known || member_own_peer(view)->status.data || view->guard.alive ||
        view->stopping)
        return false;
    return view->self != 0 || cluster_exists(view);
}
