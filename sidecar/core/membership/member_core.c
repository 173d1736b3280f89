/* The order of the rules, and the facts that they share. */
#include "sidecar/core/membership/member_core.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "sidecar/core/membership/member_rules.h"

enum when { ALWAYS, DOWN, RUNNING };

/* The first that applies wins. What a person ordered and what keeps data safe comes first. */
static const struct {
    const char *name;
    member_rule_fn *applies;
    enum when when;
} rules[] = {
    { "stopping", member_rule_stopping, ALWAYS },
    { "guard-away", member_rule_guard_away, ALWAYS },
    { "disk", member_rule_disk, ALWAYS },
    { "recover", member_rule_recover, ALWAYS },
    { "ending", member_rule_ending, ALWAYS },

    { "program", member_rule_program, DOWN },
    { "superseded", member_rule_superseded, DOWN },
    { "disputed", member_rule_disputed, DOWN },
    { "removed", member_rule_removed, DOWN },
    { "spoilt", member_rule_spoilt, DOWN },
    { "pause", member_rule_pause, DOWN },
    { "half-founded", member_rule_half_founded, DOWN },
    { "other-cluster", member_rule_other_cluster, DOWN },
    { "restart", member_rule_restart, DOWN },
    { "join", member_rule_join, DOWN },
    { "found", member_rule_found, DOWN },
    { "formation", member_rule_formation, DOWN },
    { "nothing-left", member_rule_nothing_left, DOWN },
    { "ask", member_rule_ask, DOWN },

    { "outlived", member_rule_outlived, RUNNING },
    { "silent", member_rule_silent, RUNNING },
    { "remember", member_rule_remember, RUNNING },
    { "no-quorum", member_rule_no_quorum, RUNNING },
    { "learner", member_rule_learner, RUNNING },
    { "promote", member_rule_promote, RUNNING },
    { "again", member_rule_again, RUNNING },
    { "add", member_rule_add, RUNNING },
    { "replace", member_rule_replace, RUNNING },
    { "url", member_rule_url, RUNNING },
    { "compact", member_rule_compact, RUNNING },
    { "shrink", member_rule_shrink, RUNNING },
    { "disarm", member_rule_disarm, RUNNING },
    { "no-space", member_rule_no_space, RUNNING },
    { "move", member_rule_move, RUNNING },
    { "defragment", member_rule_defrag, RUNNING },
    { "beside", member_rule_beside, RUNNING },
    { "replace-waits", member_rule_replace_waits, RUNNING },
    { "calm", member_rule_calm, RUNNING }, /* the last of each half always applies */
};

enum { N_RULES = sizeof(rules) / sizeof(rules[0]) };

struct member_decision member_decide(const struct member_view *view)
{
    struct member_decision decision = { .action = MEMBER_WAIT, .rule = "none" };
    for (size_t rule = 0; rule < N_RULES; rule++) {
        bool fits =
            rules[rule].when == ALWAYS || (rules[rule].when == RUNNING) == view->guard.alive;
        if (!fits || !rules[rule].applies(view, &decision))
            continue;
        decision.rule = rules[rule].name;
        return decision;
    }
    return decision;
}

const char *member_rule_name(size_t index)
{
    return index < N_RULES ? rules[index].name : NULL;
}

const char *member_action_name(enum member_action action)
{
#define MEMBER_ACTION_TEXT(name, text) [MEMBER_##name] = (text),
    static const char *const names[] = { MEMBER_ACTIONS(MEMBER_ACTION_TEXT) };
#undef MEMBER_ACTION_TEXT
    return action < MEMBER_ACTION_MAX ? names[action] : "?";
}

/* --- what rules say --- */

__attribute__((format(printf, 2, 0))) static void say_words(struct member_decision *decision,
                                                            const char *format, va_list args)
{
    (void)vsnprintf(decision->reason, sizeof(decision->reason), format, args);
}

bool member_say(struct member_decision *decision, enum member_action action, const char *format,
                ...)
{
    va_list args;
    va_start(args, format);
    say_words(decision, format, args);
    va_end(args);
    decision->action = action;
    return true;
}

bool member_warn(struct member_decision *decision, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    say_words(decision, format, args);
    va_end(args);
    decision->action = MEMBER_WAIT;
    decision->trouble = true;
    return true;
}

/* --- facts --- */

const struct member_peer *member_us(const struct member_view *view)
{
    return &view->peers[view->self];
}

const struct member_listed *member_listed_id(const struct member_view *view, uint64_t id)
{
    for (size_t at = 0; at < view->list.n; at++) {
        if (view->list.members[at].id == id)
            return &view->list.members[at];
    }
    return NULL;
}

const struct member_listed *member_listed_peer(const struct member_view *view,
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

const struct member_peer *member_peer_listed(const struct member_view *view,
                                             const struct member_listed *listed)
{
    for (size_t at = 0; at < view->n; at++) {
        if (member_listed_peer(view, &view->peers[at]) == listed)
            return &view->peers[at];
    }
    return NULL;
}

bool member_started(const struct member_listed *listed)
{
    return listed->name[0] != '\0';
}

bool member_leads(const struct member_view *view)
{
    return view->me.answers && view->me.id != 0 && view->me.leader == view->me.id &&
           view->list.fresh;
}

/* Our data may be of the quorum that was ordered. */
static int64_t our_generation(const struct member_view *view)
{
    const struct member_word *us = &member_us(view)->word;
    return us->ordered > us->generation ? us->ordered : us->generation;
}

const struct member_peer *member_newer(const struct member_view *view)
{
    const struct member_peer *newer = NULL;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at == view->self || !peer->answered || peer->word.generation <= our_generation(view) ||
            (!peer->word.data && !peer->word.running)) /* its mark alone never leads */
            continue;
        if (peer->word.voter)
            return peer;
        if (newer == NULL)
            newer = peer;
    }
    return newer;
}

/* Members of one quorum have one generation soon after they have one leader. */
const struct member_peer *member_beside(const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at != view->self && peer->answered && peer->word.voter &&
            peer->word.leader != view->me.leader && peer->word.generation != our_generation(view))
            return peer;
    }
    return NULL;
}

bool member_others_vote(const struct member_view *view)
{
    bool vote = view->list.fresh;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        vote = vote || (at != view->self && peer->answered && peer->word.voter);
    }
    return vote;
}

int64_t member_generation(const struct member_view *view)
{
    const struct member_word *us = &member_us(view)->word;
    int64_t most = us->generation;
    if (member_leads(view) && view->list.n == 1)
        most = our_generation(view); /* nothing came of the order where others are members, too */
    else if (!us->data || (view->me.leader != 0 && us->member_id != view->me.id))
        most = 0; /* the mark is of before we were let in, perhaps by another quorum */
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        /* One beside ours, or beside the one that lets us in, may have the same cluster's id. */
        bool ours = view->me.leader != 0 ? peer->word.leader == view->me.leader
                                         : member_listed_id(view, peer->word.leader) != NULL;
        if (at != view->self && peer->answered && peer->word.voter && ours &&
            peer->word.generation > most)
            most = peer->word.generation;
    }
    return most;
}

struct member_mark member_mark(const struct member_view *view, enum member_action action)
{
    const struct member_word *us = &member_us(view)->word;
    const struct member_peer *beside = member_beside(view);
    if (action == MEMBER_REMEMBER)
        return (struct member_mark){ view->me.cluster_id, view->me.id, member_generation(view), 0 };
    if (action == MEMBER_ENTER)
        return (struct member_mark){ view->list.cluster_id, 0, member_generation(view), 0 };
    return (struct member_mark){
        .cluster_id = us->data ? us->cluster_id : 0,
        .member_id = us->data ? us->member_id : 0,
        .generation = beside != NULL ? beside->word.generation : us->generation,
        .ordered = view->order == MEMBER_ORDER_FOUND ? view->founding : our_generation(view),
    };
}

/* Is there, or was there, a cluster that we lost or never joined? */
static bool cluster_exists(const struct member_view *view)
{
    if (view->list.fresh || member_us(view)->word.mark)
        return true;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at != view->self && peer->answered &&
            (peer->word.data || peer->word.mark || peer->word.running))
            return true;
    }
    return false;
}

bool member_wants(const struct member_view *view)
{
    if (!view->disk_known || member_us(view)->word.data || view->guard.alive || view->stopping)
        return false;
    return view->self != 0 || cluster_exists(view);
}
