#include "sidecar/core/lease/short_grant.h"

#include "base/text.h"
#include "sidecar/core/election/candidate.h"
#include "sidecar/core/rules/restart_causes.h"

enum {
    PROBES_AFTER_RELOAD = 6, /* the first of them may have been sent before it */
    PROBES_AHEAD_MS = 1500,  /* time for them, and for a raft election before the reload */
};

/* --- requests --- */

int64_t short_grant_process(const struct view *view, int64_t seed)
{
    return seed + view->memory.grant.generation;
}

/* A revision never returns once a later one was granted, so a closed grant stays closed. */
bool short_grant_agrees(const struct view *view, int64_t seed, const struct short_request *request)
{
    const struct short_grant *grant = &view->memory.grant;
    if (view_distrusts_dcs(view))
        return false;
    if (request->ask == SHORT_IDENTIFY)
        return true;
    if (request->process != short_grant_process(view, seed) || request->revision < grant->revision)
        return false;
    bool is_over = grant->closed || (grant->returned && request->ask == SHORT_GRANT);
    return request->revision > grant->revision || !is_over;
}

void short_grant_record(struct short_grant *grant, const struct short_request *request,
                        struct mono at, const char *address)
{
    if (request->ask == SHORT_IDENTIFY)
        return;
    bool renews = request->revision == grant->revision;
    int64_t longest_ms = renews ? grant->length_ms : 0;
    *grant = (struct short_grant){
        .generation = grant->generation,
        .revision = request->revision,
        .lease_id = request->lease_id,
        .length_ms = request->length_ms > longest_ms ? request->length_ms : longest_ms,
        .began_at = renews ? grant->began_at : at,
        .heard_at = at,
        .returned = request->ask == SHORT_RETURN,
    };
    (void)text_copy(grant->address, sizeof(grant->address), address);
}

/* --- the evidence --- */

/* The view may still lack the granted revision. */
static bool is_outstanding(const struct view *view)
{
    const struct short_grant *grant = &view->memory.grant;
    return grant->revision != 0 && !grant->returned && view_other_leads(view) &&
           view->dcs.holder.mod_revision <= grant->revision;
}

bool short_grant_is_held_by(const struct view *view, const struct peer *peer)
{
    return is_outstanding(view) && text_equal(peer->member.name, view->dcs.leader);
}

static struct mono ends_at(const struct short_grant *grant)
{
    return mono_add(grant->heard_at, grant->length_ms);
}

static struct mono probes_begin_at(const struct short_grant *grant)
{
    int64_t ahead_ms = grant->length_ms * 3 / 4;
    return mono_add(ends_at(grant), ahead_ms < PROBES_AHEAD_MS ? -ahead_ms : -PROBES_AHEAD_MS);
}

bool short_grant_probe_is_due(const struct view *view)
{
    return is_outstanding(view) && !mono_before(view->now, probes_begin_at(&view->memory.grant));
}

struct mono short_grant_next_due(const struct view *view)
{
    const struct short_grant *grant = &view->memory.grant;
    if (!is_outstanding(view) || !mono_before(view->now, ends_at(grant)))
        return MONO_NEVER;
    return short_grant_probe_is_due(view) ? ends_at(grant) : probes_begin_at(grant);
}

static unsigned unanswered_probes(const struct view *view)
{
    const struct peer *leader = view_peer(view, view->dcs.leader);
    return leader != NULL && short_grant_probe_is_due(view) ? leader->unanswered_probes : 0;
}

/* etcd has answered between unanswered probes, so the silence is not an outage of the whole network. */
static bool node_is_lost(const struct view *view)
{
    unsigned before = view->memory.grant.probes_at_reload;
    return before != 0 && unanswered_probes(view) >= before + PROBES_AFTER_RELOAD;
}

/* A release without a successor would only end the leader's chance to continue. */
static bool would_succeed_leader(const struct view *view)
{
    const struct sync_state *sync = &view->dcs.sync;
    bool has_all_commits = sync->quorum == 0 && text_equal(sync->leader, view->dcs.leader) &&
                           names_has(&sync->standbys, view->self);
    return has_all_commits && view_standby_is_running(view) && !view_is_told_to_stop(view) &&
           restart_cause_before_leading(view) == NULL && candidate_would_race(view);
}

static bool release_is_due(const struct view *view)
{
    const struct short_grant *grant = &view->memory.grant;
    const struct lease_holder *holder = &view->dcs.holder;
    return node_is_lost(view) && !mono_before(view->now, ends_at(grant)) &&
           holder->mod_revision == grant->revision && holder->lease_id == grant->lease_id &&
           would_succeed_leader(view);
}

/* Its revisions cannot be compared with earlier ones (S6). A restore also shows in a read that lacks a
 * record which the leader had seen before. */
static bool etcd_was_replaced(const struct view *view)
{
    const struct short_grant *grant = &view->memory.grant;
    return view_distrusts_dcs(view) || (mono_before(grant->began_at, view->dcs.read_at) &&
                                        view->dcs.holder.mod_revision < grant->revision);
}

bool short_grant_update_memory(struct view *view)
{
    struct short_grant *grant = &view->memory.grant;
    if (grant->revision != 0 && etcd_was_replaced(view))
        *grant = (struct short_grant){ .generation = grant->generation + 1 };
    /* A later record has ended the lease, even if a restore of etcd brings this one back. */
    grant->returned |= grant->revision != 0 && view->dcs.holder.mod_revision > grant->revision;
    unsigned unanswered = unanswered_probes(view);
    mono_track_since(&grant->silent_since, unanswered > 0, view->now);
    if (unanswered == 0)
        grant->probes_at_reload = 0;
    else if (grant->probes_at_reload == 0 && mono_before(grant->silent_since, view->dcs.read_at))
        grant->probes_at_reload = unanswered;
    grant->closed |= release_is_due(view);
    return unanswered > 0 && grant->probes_at_reload == 0;
}

bool short_grant_may_release(const struct view *view)
{
    return view->memory.grant.closed && release_is_due(view);
}
