#include "sidecar/core/sync/quorum.h"

#include <stdio.h>

#include "sidecar/core/sync/site.h"
#include "sidecar/core/sync/sync.h"

static int min_int(int a, int b)
{
    return a < b ? a : b;
}

bool quorum_in_use(const struct view *view)
{
    return view->policy.sync_quorum || view->dcs.sync.quorum > 0 ||
           view->pg.primary.sync_names_any > 0 || view->pg.sync_names_disk_any > 0;
}

/* ---- choosing the voters ---- */

static bool can_lead(const struct peer *peer)
{
    return peer->has_key && !peer->member.tags.nofailover;
}

/* Can this standby lead and vote, and does it keep up? Any voter can be the only one with a commit,
 * or be needed for its vote. One that cannot lead or does not vote would therefore block a
 * failover, unless commits wait for all voters. */
static bool is_regular_voter(const struct view *view, const struct peer *peer)
{
    return can_lead(peer) && peer->member.votes && !sync_standby_lags(view, peer);
}

static int count_regular_voters(const struct view *view, const struct names *names)
{
    int count = 0;
    for (size_t i = 0; i < names->n; i++)
        count += is_regular_voter(view, view_peer(view, names->name[i]));
    return count;
}

static lsn_t peer_flush_lsn(const struct view *view, const struct peer *peer)
{
    const struct walsender *sender = view_walsender(view, peer->member.name);
    return sender != NULL ? sender->flush : LSN_NONE;
}

/* Is `a` a better choice than `b` when there are too few preferred voters? */
static bool is_better_extra_voter(const struct view *view, const struct peer *a,
                                  const struct peer *b)
{
    const struct names *voters = &view->dcs.sync.standbys;
    if (sync_standby_lags(view, a) != sync_standby_lags(view, b))
        return sync_standby_lags(view, b);
    if (can_lead(a) != can_lead(b))
        return can_lead(a);
    if (sync_is_last_resort(view, a) != sync_is_last_resort(view, b))
        return sync_is_last_resort(view, b);
    if (site_is_preferred(view, a) != site_is_preferred(view, b))
        return site_is_preferred(view, a);
    if (names_has(voters, a->member.name) != names_has(voters, b->member.name))
        return names_has(voters, a->member.name);
    return peer_flush_lsn(view, a) > peer_flush_lsn(view, b);
}

static struct names preferred_voters(const struct view *view, const struct names *pool)
{
    struct names preferred = { .n = 0 };
    for (size_t i = 0; i < pool->n; i++) {
        const struct peer *peer = view_peer(view, pool->name[i]);
        if (is_regular_voter(view, peer) && !sync_is_last_resort(view, peer) &&
            site_is_preferred(view, peer))
            names_add(&preferred, pool->name[i]);
    }
    return preferred;
}

/* Is this a voter that has not opened, without which commits would wait for a slower one? */
static bool is_not_replaced_yet(const struct view *view, const struct peer *peer,
                                const struct names *others)
{
    if (!sync_is_last_resort(view, peer) || !names_has(&view->dcs.sync.standbys, peer->member.name))
        return false;
    if (!is_regular_voter(view, peer) || count_regular_voters(view, others) < (int)others->n)
        return false;
    int as_far = 0;
    for (size_t i = 0; i < others->n; i++)
        as_far +=
            peer_flush_lsn(view, view_peer(view, others->name[i])) >= peer_flush_lsn(view, peer);
    return as_far < view->policy.sync_count;
}

/*
 * Returns all preferred voters in the pool, filled up with others to synchronous_node_count, and
 * the voters that those cannot replace yet. Every name in the pool must be a peer.
 */
static struct names choose_voters(const struct view *view, const struct names *pool)
{
    struct names chosen = preferred_voters(view, pool);
    while ((int)chosen.n < view->policy.sync_count) {
        const struct peer *best = NULL;
        for (size_t i = 0; i < pool->n; i++) {
            const struct peer *peer = view_peer(view, pool->name[i]);
            if (!names_has(&chosen, pool->name[i]) &&
                (best == NULL || is_better_extra_voter(view, peer, best)))
                best = peer;
        }
        if (best == NULL)
            break;
        names_add(&chosen, best->member.name);
    }
    const struct names ranked = chosen;
    for (size_t i = 0; i < pool->n; i++)
        if (is_not_replaced_yet(view, view_peer(view, pool->name[i]), &ranked))
            names_add(&chosen, pool->name[i]);
    return chosen;
}

static const char *why_not_preferred(const struct view *view, const struct peer *peer)
{
    if (sync_standby_lags(view, peer))
        return "lags more than maximum_lag_on_syncnode";
    if (is_regular_voter(view, peer) && !site_is_preferred(view, peer))
        return "is not in a site that synchronous_cross_site prefers";
    return "cannot take part in a failover";
}

struct names quorum_voters_to_keep(const struct view *view, char ret_why[LIMIT_REASON])
{
    const struct names *voters = &view->dcs.sync.standbys;
    struct names working = { .n = 0 };
    for (size_t i = 0; i < voters->n; i++)
        if (sync_standby_fault(view, voters->name[i]) == NULL)
            names_add(&working, voters->name[i]);
    struct names keep = choose_voters(view, &working);
    ret_why[0] = '\0';
    for (size_t i = 0; i < voters->n; i++) {
        const char *name = voters->name[i];
        if (names_has(&keep, name))
            continue;
        const char *why = sync_standby_fault(view, name);
        if (why == NULL)
            why = why_not_preferred(view, view_peer(view, name));
        (void)snprintf(ret_why, LIMIT_REASON, "%s %s", name, why);
    }
    return keep;
}

/* ---- the k of "ANY k" ---- */

int quorum_size_for_standbys(const struct view *view, const struct names *kept)
{
    if (!view->policy.sync_quorum)
        return 0;
    return min_int(min_int(view->policy.sync_count, (int)kept->n),
                   sync_state_commit_rule(&view->dcs.sync).needed);
}

int quorum_size_in_sync_key(const struct view *view)
{
    const struct sync_state *sync = &view->dcs.sync;
    return view->policy.sync_quorum || sync->quorum > 0 ? sync_state_commit_rule(sync).needed : 0;
}

static bool may_become_voter(const struct view *view, const struct peer *peer)
{
    return sync_may_join(view, peer) && sync_standby_fault(view, peer->member.name) == NULL;
}

/* Returns the voters that stay and the standbys that may join them. */
static struct names voter_pool(const struct view *view)
{
    char why[LIMIT_REASON];
    struct names pool = quorum_voters_to_keep(view, why);
    bool too_few = count_regular_voters(view, &pool) < view->policy.sync_count;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (may_become_voter(view, peer) && !sync_is_last_resort(view, peer) &&
            (too_few || !sync_on_probation(view, peer->member.name)))
            names_add(&pool, peer->member.name);
    }
    for (size_t i = 0; i < view->dcs.n_peers && (int)pool.n < view->policy.sync_count; i++)
        if (may_become_voter(view, &view->dcs.peers[i]))
            names_add(&pool, view->dcs.peers[i].member.name);
    return pool;
}

bool quorum_rule_with_new_standbys(const struct view *view, struct commit_rule *ret_rule)
{
    const struct names pool = voter_pool(view);
    struct commit_rule expanded = { .names = choose_voters(view, &pool) };
    /* Commits would stall if they had to wait for a voter that is far behind. */
    int caught_up = 0;
    for (size_t i = 0; i < expanded.names.n; i++)
        caught_up += sync_may_join(view, view_peer(view, expanded.names.name[i]));
    expanded.needed = quorum_size_for_standbys(view, &expanded.names);
    if (caught_up > expanded.needed)
        expanded.needed = min_int(caught_up, view->policy.sync_count);
    const struct commit_rule present = sync_state_commit_rule(&view->dcs.sync);
    if (expanded.names.n == 0 || commit_rule_equal(&expanded, &present))
        return false;
    *ret_rule = expanded;
    return true;
}

/* ---- changing the rule ---- */

struct commit_rule quorum_interim_rule(const struct view *view, const struct commit_rule *target)
{
    struct commit_rule interim = sync_state_commit_rule(&view->dcs.sync);
    if (commit_rule_implies(target, &interim))
        return interim;
    if (commit_rule_implies(&interim, target))
        return *target;
    for (size_t i = 0; i < target->names.n; i++)
        names_add(&interim.names, target->names.name[i]);
    interim.needed = min_int(interim.needed, target->needed);
    return interim;
}
