/* members/<name>: what the others read of this node. */
#include <string.h>

#include "sidecar/core/remote/remote.h"
#include "tests/sim/sim.h"

static void fill_state(const struct node *node, const struct pg *pg, struct kv_member *member)
{
    member->role =
        pg->in_recovery || pg->state == PG_DOWN ? MEMBER_ROLE_REPLICA : MEMBER_ROLE_PRIMARY;
    if (is_running_standby_leader(&node->view))
        member->role = MEMBER_ROLE_STANDBY_LEADER;
    switch (pg->state) {
    case PG_DOWN:
        member->state = node->tool != 0 ? MEMBER_CREATING_REPLICA : MEMBER_STOPPED;
        if (pg->dir != DATA_DIR_VALID)
            member->role = MEMBER_ROLE_UNINITIALIZED;
        break;
    case PG_STARTING:
        member->state = MEMBER_STARTING;
        break;
    case PG_UP:
        member->state = MEMBER_RUNNING;
        break;
    case PG_STOPPING:
        member->state = MEMBER_STOPPING;
        break;
    }
}

static struct kv_member member_now(const struct sim *sim, int i)
{
    const struct node *node = &sim->node[i];
    const struct pg *pg =
        node->view.pg.down.unmanaged_primary != FACT_UNKNOWN ? &sim->pg[i] : &node->seen;
    struct kv_member member = { .exists = true, .lease = node->keeper.lease.id };
    fill_state(node, pg, &member);
    struct member shown = { .pause = false };
    machine_fill_member(&node->machine, &shown);
    member.nosync = node->wants_out || shown.tags.nosync;
    member.nofailover = shown.tags.nofailover;
    member.pause = shown.pause;
    member.stalled = shown.stalled;
    member.verified = shown.verified;
    member.resumes = shown.resumes;
    member.complete = shown.complete;
    member.unproven = shown.unproven;
    member.replay_waits = shown.replay_waits;
    member.replay_ms = shown.replay_ms;
    member.closed = shown.closed;
    member.received = shown.receive_lsn;
    member.votes = shown.votes && !sim_cannot_vote(sim, i);
    member.checkpoint_pending = shown.checkpoint_pending;
    member.superseded = shown.upgrade.superseded;
    member.unfinished = shown.upgrade.unfinished;
    if (pg->state != PG_UP || member.superseded)
        return member;
    member.timeline = pg->branch < 0 ? 0 : sim->branch[pg->branch].timeline.tli;
    member.streaming = pg->in_recovery && pg->connected;
    member.location = pg_position(pg);
    member.received = pg->in_recovery ? member.location : LSN_NONE;
    member.replayed = pg->in_recovery ? pg_replayed(pg) : LSN_NONE;
    return member;
}

static bool differs(const struct kv_member *a, const struct kv_member *b)
{
    return a->exists != b->exists || a->lease != b->lease || a->state != b->state ||
           a->role != b->role || a->nosync != b->nosync || a->nofailover != b->nofailover ||
           a->stalled != b->stalled || a->verified != b->verified || a->pause != b->pause ||
           a->closed != b->closed || a->replay_ms != b->replay_ms || a->unproven != b->unproven ||
           a->replay_waits != b->replay_waits || a->resumes != b->resumes ||
           a->complete != b->complete || a->votes != b->votes || a->timeline != b->timeline ||
           a->streaming != b->streaming || a->superseded != b->superseded ||
           a->unfinished != b->unfinished || a->checkpoint_pending != b->checkpoint_pending;
}

static void on_published(struct sim *sim, int i, int64_t ctx, const struct reply *reply)
{
    struct node *node = &sim->node[i];
    node->publishing = false;
    if (reply->code == ERR_OK) {
        node->published = node->publishing_now;
        node->published_us = sim->now_us;
        observe_dcs(sim, i, reply->rev);
        node_wake(sim, i);
    } else if (reply->code == ERR_NOT_FOUND) {
        keeper_lease_not_found(&node->keeper, ctx, node_clock(sim, i));
        keeper_run(sim, i);
    }
}

void publish(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    if (node->publishing || node->keeper.lease.id == 0 || !node->view.dcs.reachable ||
        !node->loaded)
        return;
    struct kv_member member = member_now(sim, i);
    /* Against what is there: a late write of our own may have taken a newer one back. */
    const struct kv_member *there = &node->cache.member[i];
    bool moved =
        member.location != there->location && sim->now_us - node->published_us > SECONDS(4);
    if (!differs(&member, there) && !moved)
        return;
    node->publishing = true;
    node->publishing_now = member;
    struct request request = { .kind = REQ_PUT_MEMBER,
                               .node = i,
                               .member = node->endpoint,
                               .lease = member.lease,
                               .published = member,
                               .timeout_us = SECONDS(1),
                               .done = on_published,
                               .ctx = member.lease };
    dcs_send(sim, &request);
}
