#include "sidecar/core/rejoin/cascade.h"

#include "sidecar/core/view/cluster_kind.h"

#include <string.h>

enum {
    /* After a failover, every standby needs a moment to stream on the new timeline. */
    UPSTREAM_GRACE_MS = 5000,
    /* How long a standby streams from the leader after its upstream has failed to supply WAL. It is
     * long enough to find out that the leader lacks the WAL too (postgres_upstream.c). */
    LEADER_FALLBACK_MS = 60000,
};

/* This member or a peer, as a source of WAL. */
struct source_member {
    const struct tags *tags; /* NULL: it has no member key */
    bool running;
    bool standby;
    bool streaming;
    uint32_t timeline;
};

static bool same_name(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

static struct source_member find_member(const struct view *view, const char *name)
{
    const struct pg_view *pg = &view->pg;
    if (same_name(name, view->self))
        return (struct source_member){ &view->tags, pg->state == PG_UP, pg->in_recovery,
                                       pg->standby.streaming, pg->timeline.tli };
    const struct peer *peer = view_peer(view, name);
    if (peer == NULL || !peer->has_key)
        return (struct source_member){ .tags = NULL };
    const struct member *member = &peer->member;
    return (struct source_member){ &member->tags, member->state == MEMBER_RUNNING,
                                   member->role == MEMBER_ROLE_REPLICA, member->streaming,
                                   member->timeline };
}

/* Returns the upstream that the replicatefrom tag of `name` selects, or "". */
static const char *tagged_upstream(const struct view *view, const char *name)
{
    const struct tags *tags = find_member(view, name).tags;
    bool has_none = tags == NULL || tags->nostream || same_name(name, view->dcs.leader);
    return has_none ? "" : tags->replicatefrom;
}

/* Do the replicatefrom tags lead from `name` back to itself? The members of such a cycle stream
 * from the leader. A member that is only downstream of a cycle is not part of it. */
static bool is_in_replicatefrom_cycle(const struct view *view, const char *name)
{
    const char *next = name;
    for (size_t hops = 0; hops <= view->dcs.n_peers; hops++) {
        next = tagged_upstream(view, next);
        if (same_name(next, name))
            return true;
    }
    return false;
}

/* Is `name` the candidate of a switchover in asynchronous mode? It must then stream from the leader
 * directly, or it could miss the last WAL. */
static bool is_async_switchover_candidate(const struct view *view, const char *name)
{
    return view->dcs.failover.exists && same_name(view->dcs.failover.candidate, name) &&
           !sync_mode_is_active(&view->dcs.sync);
}

/* Returns the running standby that `name` should stream from, or NULL. */
static const char *cascading_source(const struct view *view, const char *name)
{
    const char *relay = tagged_upstream(view, name);
    struct source_member source = find_member(view, relay);
    if (!source.running || !source.standby || same_name(relay, view->dcs.leader))
        return NULL;
    return is_in_replicatefrom_cycle(view, name) || is_async_switchover_candidate(view, name)
               ? NULL
               : relay;
}

/* Does the standby `relay` receive the leader's WAL? Also true while the leader's server is down,
 * because the leader would be no better as a source. */
static bool receives_wal(const struct view *view, const char *relay)
{
    struct source_member leader = find_member(view, view->dcs.leader);
    struct source_member source = find_member(view, relay);
    if (!leader.running)
        return true;
    return source.timeline == leader.timeline && (source.streaming || source.tags->nostream);
}

const char *cascade_upstream(const struct view *view, const char *name)
{
    const struct tags *tags = find_member(view, name).tags;
    if (!view->dcs.leader_exists || same_name(name, view->dcs.leader) ||
        (tags != NULL && tags->nostream))
        return "";
    const char *relay = cascading_source(view, name);
    return relay != NULL && receives_wal(view, relay) ? relay : view->dcs.leader;
}

bool cascade_streams_from_leader(const struct view *view, const char *name)
{
    return same_name(cascade_upstream(view, name), view->dcs.leader);
}

const char *cascade_own_upstream(const struct view *view)
{
    const struct cascade_memory *memory = &view->memory.cascade;
    if (!view_other_leads(view))
        return cluster_kind(view)->leader_upstream;
    /* Commits would wait for a synchronous standby that left before the leader removed it (S5). */
    if (names_has(&view->dcs.sync.standbys, view->self))
        return view->dcs.leader;
    const char *relay = cascading_source(view, view->self);
    if (relay != NULL && mono_before(view->now, memory->detour_until))
        return view->dcs.leader;
    if (relay != NULL && same_name(view->pg.standby.upstream, relay) &&
        mono_before(view->now, memory->grace_until))
        return relay;
    return cascade_upstream(view, view->self);
}

/* Should this standby stream from the leader because `relay` fails to supply WAL? A relay that
 * reads only the archive (nostream) is often behind, so this standby waits for it. */
static bool needs_leader_fallback(const struct view *view, const char *relay)
{
    if (view->pg.standby.wal_missing)
        return true;
    return view->pg.standby.follow_stuck && same_name(view->pg.standby.upstream, relay) &&
           !find_member(view, relay).tags->nostream;
}

void cascade_update_memory(struct view *view)
{
    struct cascade_memory *memory = &view->memory.cascade;
    const char *relay = cascading_source(view, view->self);
    if (relay == NULL) {
        *memory = (struct cascade_memory){ 0 };
        return;
    }
    if (receives_wal(view, relay))
        memory->grace_until = mono_add(view->now, UPSTREAM_GRACE_MS);
    if (view_other_leads(view) && needs_leader_fallback(view, relay))
        memory->detour_until = mono_add(view->now, LEADER_FALLBACK_MS);
}
