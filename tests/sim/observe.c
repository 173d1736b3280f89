/* The view, from what this node knows: its copy of the store, Postgres as last probed, the guard's
 * last word, what peers answered. */
#include <string.h>

#include "cluster/tested.h"
#include "sidecar/core/election/vote.h"
#include "tests/sim/cross_site.h"
#include "tests/sim/sim.h"
#include "tests/sim/site_promotion.h"

void put_name(char to[LIMIT_NAME], int node)
{
    const char *name = node_name(node);
    memcpy(to, name, strlen(name) + 1);
}

void put_set(struct names *to, node_set set)
{
    to->n = 0;
    for (int i = 0; i < DATA_MAX; i++)
        if (set >> i & 1)
            put_name(to->name[to->n++], i);
}

void put_timeline(const struct sim *sim, struct timeline *to, int branch)
{
    if (branch < 0) {
        to->tli = 0;
        to->n = 0;
        return;
    }
    const struct timeline *from = &sim->branch[branch].timeline;
    to->tli = from->tli;
    to->n = from->n;
    memcpy(to->entries, from->entries, from->n * sizeof(from->entries[0]));
}

/* ---- the store ------------------------------------------------------------------------ */

static struct lease_holder holder_of(const struct kv *kv)
{
    struct lease_holder holder = { .exists = kv->holder.exists,
                                   .lease_id = kv->holder.lease,
                                   .released = kv->holder.released,
                                   .crashed = kv->holder.crashed,
                                   .fencing_suspended = kv->holder.lifted,
                                   .mod_revision = kv->holder.mod,
                                   .race = kv->holder.race };
    put_name(holder.name, kv->holder.exists ? kv->holder.owner : NODE_NONE);
    holder.wal_token[0] = kv->holder.offers_wal ? 't' : '\0';
    return holder;
}

/* As on_change in observe/cluster.c. */
static void keys_changed(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct kv *kv = &node->cache;
    const struct key_progress progress = { node->loaded, kv->rev, kv->renewed,
                                           node->leader_deleted };
    struct dcs_view keys;
    keys.leader_exists = kv->leader.exists;
    keys.holder = holder_of(kv);
    keys.failover.mod_revision = kv->failover.mod;
    failover_timing_update(&node->failover, &keys, progress, node_clock(sim, i));
    holder_expiry_note_renewal(&node->expiry, kv->renewed, kv->renewed_ttl_ms, node_clock(sim, i));
    if (kv->sync.exists)
        node->sync_absent_rev = 0;
    else if (node->sync_absent_rev == 0)
        node->sync_absent_rev = kv->rev;
    node->cache_dirty = true;
}

static void forget_dcs(struct node *node)
{
    failover_timing_reset(&node->failover);
    holder_expiry_reset(&node->expiry);
    node->sync_absent_rev = node->leader_deleted = 0;
    node->cache_void = false;
}

/* `watched`: as events, which include the revision of a deletion. */
static void see_revision(struct sim *sim, int i, int64_t rev, bool watched)
{
    struct node *node = &sim->node[i];
    const struct kv *kv = dcs_at(sim, rev);
    if (kv == NULL || (node->loaded && rev <= node->cache.rev && !node->cache_void))
        return;
    if (rev > node->cache.rev || node->cache_void) {
        if (node->cache_void)
            forget_dcs(node);
        else if (kv->leader.deleted > node->cache.rev)
            node->leader_deleted = watched ? kv->leader.deleted : 0;
        node->cache_of = sim->dcs.cluster_id;
        node->heard_rev = rev;
        node->cache = *kv;
        keys_changed(sim, i);
    }
    node->word_us = sim->now_us;
    node_wake(sim, i);
}

void observe_dcs(struct sim *sim, int i, int64_t rev)
{
    see_revision(sim, i, rev, true);
}

void observe_no_leader(struct sim *sim, int i, int64_t rev)
{
    struct node *node = &sim->node[i];
    if (rev <= node->cache.rev || node->cache_void)
        return;
    node->cache.leader.exists = false;
    node->leader_deleted = rev;
    keys_changed(sim, i);
}

static void on_resynced(struct sim *sim, int i, int64_t, const struct reply *reply)
{
    struct node *node = &sim->node[i];
    node->resyncing = false;
    if (reply->code != ERR_OK) {
        observe_resync(sim, i);
        return;
    }
    observe_heard(sim, i, node->resync_sent_us, reply->rev);
    see_revision(sim, i, reply->rev, false);
    node->loaded = true;
    node->read_at = node->resync_sent;
    keys_changed(sim, i);
    node->resync = false;
    node->watch = reply->member;
    node_wake(sim, i);
}

/* Everything is read again, and the watch opened there. */
void observe_resync(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    if (node->resyncing)
        return;
    node->resyncing = true;
    node->resync_sent_us = sim->now_us;
    node->resync_sent = node_clock(sim, i);
    struct request request = { .kind = REQ_READ,
                               .node = i,
                               .member = (int)rng_range(&sim->rng, 0, ETCD_MEMBERS - 1),
                               .timeout_us = MS(node->view.policy.ttl_ms / 8),
                               .done = on_resynced };
    dcs_send(sim, &request);
}

/* A linearizable answer. One that knows more than the watch has brought shows that the watch lags. */
void observe_heard(struct sim *sim, int i, int64_t sent_us, int64_t rev)
{
    struct node *node = &sim->node[i];
    if (sent_us > node->heard_us)
        node->heard_us = sent_us;
    /* Another cluster id, also where nothing is written there; or more than the watch has told. */
    if (node->cache_void ||
        (node->heard_rev > node->cache.rev && sim->now_us - node->word_us > MS(300)))
        observe_resync(sim, i);
    if (rev > node->heard_rev)
        node->heard_rev = rev;
}

static void on_ttl(struct sim *sim, int i, int64_t ctx, const struct reply *reply)
{
    struct node *node = &sim->node[i];
    node->holder_asked_us = sim->now_us;
    node->holder_asking = false;
    struct holder_lease_reply answer = { .lease_id = ctx,
                                         .record_revision = node->holder_asked_rev,
                                         .ttl_s = reply->ttl_s,
                                         .revision = reply->rev,
                                         .term = reply->term };
    for (int m = 0; m < ETCD_MEMBERS; m++)
        if (node->requests.known_term[m] > answer.known_term)
            answer.known_term = node->requests.known_term[m];
    if (reply->code == ERR_OK)
        (void)holder_expiry_note_lease_reply(&node->expiry, &answer);
    node_wake(sim, i);
}

static void ask_holder(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct kv *kv = &node->cache;
    if (!holder_expiry_needs_lease_query(&node->expiry, &node->view.dcs) || node->holder_asking ||
        sim->now_us - node->holder_asked_us < MS(100))
        return;
    int64_t late_us = source_delay_us(sim, i, SOURCE_HOLDER_LEASE);
    if (late_us < 0)
        return;
    node->holder_asking = true;
    node->holder_asked_rev = kv->holder.mod;
    struct request request = { .kind = REQ_TTL,
                               .node = i,
                               .member = (int)rng_range(&sim->rng, 0, ETCD_MEMBERS - 1),
                               .lease = kv->holder.lease,
                               .late_us = late_us,
                               .timeout_us = MS(node->view.policy.ttl_ms / 4),
                               .done = on_ttl,
                               .ctx = kv->holder.lease };
    dcs_send(sim, &request);
}

static void fill_peer(struct sim *sim, int i, int p, struct peer *peer)
{
    const struct node *node = &sim->node[i];
    const struct kv_member *member = &node->cache.member[p];
    put_name(peer->member.name, p);
    peer->has_key = member->exists;
    put_name(peer->member.api_url, p);
    copy_member_name(peer->member.site, member->exists ? cross_site_of(sim, p) : "");
    peer->member.state = member->state;
    peer->member.role = member->role;
    peer->member.pause = member->pause;
    peer->member.votes = member->votes;
    peer->member.stalled = member->stalled;
    peer->member.verified = member->verified;
    peer->member.resumes = member->resumes;
    peer->member.complete = member->complete;
    peer->member.unproven = member->unproven;
    peer->member.replay_waits = member->replay_waits;
    peer->member.replay_ms = member->replay_ms;
    peer->member.closed = member->closed;
    peer->member.upgrade =
        (struct upgrade_report){ 0, UPGRADE_FOUND_NOTHING, member->exists && member->superseded,
                                 member->exists && member->unfinished };
    peer->member.upgrade.newest_major = POSTGRES_NEWEST_TESTED;
    peer->member.streaming = member->streaming;
    peer->member.checkpoint_pending = member->checkpoint_pending;
    peer->member.xlog_location = member->location;
    peer->member.receive_lsn = member->received;
    peer->member.replay_lsn = member->replayed;
    peer->member.timeline = member->timeline;
    peer->member.tags.clonefrom = p == sim_clonefrom(sim);
    put_name(peer->member.tags.replicatefrom, sim_replicatefrom(sim, p));
    peer->member.tags.nosync = member->nosync;
    peer->member.tags.sync_priority = sim->seed % 4 == 3 ? 1 + p % 3 : 1;
    peer->member.tags.nofailover = member->nofailover;
    peer->data_id_revision = node->cache.data_id[p];
}

/* Peers whose key is gone and that nothing else names are not in the table. */
static bool peer_known(const struct kv *kv, int p)
{
    return kv->member[p].exists || kv->data_id[p] != 0;
}

static void fill_timeline_keys(const struct kv *kv, struct dcs_view *dcs)
{
    dcs->timeline = kv->timeline;
    bool reserved = kv->reserved.mod > kv->initialize.mod;
    dcs->reserved_timeline = reserved ? kv->reserved.timeline : 0;
    put_name(dcs->reserved_by, reserved ? kv->reserved.by : NODE_NONE);
    dcs->reserved_basis =
        reserved && kv->reserved.mod > kv->status.mod ? kv->reserved.basis : BASIS_UNKNOWN;
}

static void fill_status(const struct sim *sim, int i, struct dcs_view *dcs)
{
    const struct kv *kv = &sim->node[i].cache;
    bool named = kv->status.mod != 0 && kv->status.primary != NODE_NONE &&
                 !sim_hides_author(sim, kv->status.primary);
    dcs->optime = kv->optime;
    dcs->status_revision = kv->status.mod;
    dcs->own_status = named ? fact_of(kv->status.primary == i) : FACT_UNKNOWN;
}

static void fill_keys(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    struct dcs_view *dcs = &node->view.dcs;
    const struct kv *kv = &node->cache;
    dcs->leader_exists = kv->leader.exists;
    put_name(dcs->leader, kv->leader.exists ? kv->leader.owner : NODE_NONE);
    dcs->leader_lease = kv->leader.exists ? kv->leader.lease : 0;
    dcs->leader_create_revision = kv->leader.exists ? kv->leader.create : 0;
    dcs->leader_mod_revision = kv->leader.exists ? kv->leader.mod : 0;
    dcs->holder = holder_of(kv);
    dcs->self_paused = kv->member[i].exists && kv->member[i].pause;
    dcs->renewed_ttl_ms = kv->renewed_ttl_ms;
    dcs->renewed_mod_revision = kv->renewed;
    put_set(&dcs->failsafe, kv->failsafe.names);
    dcs->failsafe_mod_revision = kv->failsafe.mod;
    dcs->sync.exists = kv->sync.exists;
    put_name(dcs->sync.leader, kv->sync.exists ? kv->sync.leader : NODE_NONE);
    put_set(&dcs->sync.standbys, kv->sync.exists ? kv->sync.standbys : 0);
    dcs->sync.quorum = kv->sync.exists ? kv->sync.quorum : 0;
    dcs->sync.mod_revision = kv->sync.exists ? kv->sync.mod : 0;
    dcs->initialize_create_revision = kv->initialize.exists ? kv->initialize.create : 0;
    dcs->initialize_lease = kv->initialize.lease;
    dcs->initialize = kv->initialize.exists ? kv->initialize.system_id : 0;
    dcs->config_mod_revision = kv->config.exists ? kv->config.mod : 0;
    dcs->failover.exists = kv->failover.exists;
    dcs->failover.due = kv->failover.exists;
    put_name(dcs->failover.leader, kv->failover.exists ? kv->failover.leader : NODE_NONE);
    put_name(dcs->failover.candidate, kv->failover.exists ? kv->failover.candidate : NODE_NONE);
    dcs->failover.mod_revision = kv->failover.exists ? kv->failover.mod : 0;
    upgrade_get(kv, &dcs->upgrade);
    fill_status(sim, i, dcs);
    fill_timeline_keys(kv, dcs);
    dcs->confirmed_exists = kv->confirmed.exists;
    put_timeline(sim, &dcs->confirmed, kv->confirmed.exists ? kv->confirmed.branch : -1);
    dcs->confirmed_lsn = kv->confirmed.lsn;
    dcs->n_peers = 0;
    for (int p = 0; p < sim->n; p++)
        if (p != i && peer_known(kv, p))
            fill_peer(sim, i, p, &dcs->peers[dcs->n_peers++]);
}

static void fill_survey(struct sim *sim, int i, struct dcs_view *dcs)
{
    enum reading reading = sim_moved(sim) ? source_read(sim, i, SOURCE_SURVEY) : READING_FRESH;
    if (reading == READING_LATE && sim->node[i].surveyed)
        return;
    sim->node[i].surveyed = true;
    put_name(dcs->with_data, NODE_NONE);
    put_name(dcs->unreported, NODE_NONE);
    for (int p = 0; sim_moved(sim) && p < sim->n; p++) {
        if (p == i)
            continue;
        if (reading != READING_FRESH || !sim_lives(sim, p, PROC_SIDECAR) || !sim->node[p].alive ||
            !link_up(sim, i, p))
            put_name(dcs->unreported, p);
        else if (sim->pg[p].dir == DATA_DIR_VALID)
            put_name(dcs->with_data, p);
    }
}

/* As observe/cluster_view.c reads /history. */
static void fill_history(const struct sim *sim, const struct kv *kv, struct dcs_view *dcs)
{
    dcs->history_end = (struct timeline_entry){ 0 };
    dcs->history.n = dcs->history.tli = 0;
    if (kv->history_mod == 0 || kv->history_branch < 0)
        return;
    const struct timeline *told = &sim->branch[kv->history_branch].timeline;
    put_timeline(sim, &dcs->history, kv->history_branch);
    if (told->n > 0)
        dcs->history_end = told->entries[told->n - 1];
    for (size_t k = 0; k < dcs->n_peers; k++) {
        struct peer *peer = &dcs->peers[k];
        if (!peer->answered && node_index(peer->member.name) == kv->history_author &&
            peer->member.timeline == told->tli)
            put_timeline(sim, &peer->timeline, kv->history_branch);
    }
}

static void fill_dcs(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    struct dcs_view *dcs = &node->view.dcs;
    if (node->cache_dirty)
        fill_keys(sim, i);
    node->cache_dirty = false;
    dcs->reachable =
        node->heard_us >= 0 && sim->now_us - node->heard_us <= MS(node->view.policy.ttl_ms / 2);
    dcs->loaded = node->loaded && !node->resync;
    dcs->read_at = node->read_at;
    dcs->age_ms = (sim->now_us - node->word_us) / 1000;
    dcs->holder.lease_gone = !mono_before(
        node->view.now, holder_expiry_time(&node->expiry, dcs, node->view.policy.ttl_ms));
    failover_timing_fill(&node->failover, dcs, node->view.now);
    for (size_t k = 0; k < dcs->n_peers; k++) {
        struct peer *peer = &dcs->peers[k];
        const struct poll *poll = &node->poll[node_index(peer->member.name)];
        bool fresh = poll->asked && sim->now_us - poll->sent_us <= SECONDS(2);
        peer->asked =
            fresh && (poll->answered || poll->in_vain || sim->now_us - poll->sent_us >= SECONDS(1));
        peer->answered = fresh && poll->answered;
        peer->in_recovery = poll->in_recovery;
        peer->position = poll->position;
        peer->replayed = poll->replayed;
        peer->awaits_wal = poll->replayed == poll->position;
        peer->vote = poll->vote;
        put_timeline(sim, &peer->timeline, peer->answered ? poll->branch : -1);
    }
    fill_history(sim, &node->cache, dcs);
    dcs->failsafe_committed = failsafe_committed(node);
    fill_survey(sim, i, dcs);
    ask_holder(sim, i);
}

/* ---- peers ---------------------------------------------------------------------------- */

static void on_peer_answer(struct sim *sim, const struct event *event)
{
    struct poll *poll = &sim->node[event->host].poll[event->arg[0]];
    const struct pg *pg = &sim->pg[event->arg[0]];
    if (poll->sent_us != event->arg[1] || sim->now_us - poll->sent_us > SECONDS(1))
        return;
    poll->answered = true;
    poll->in_recovery = event->arg[2] & 1;
    poll->position = (lsn_t)event->arg[3];
    poll->vote.revision = event->arg[2] >> 1;
    poll->vote.position = poll->vote.revision != 0 ? poll->position : LSN_NONE;
    poll->branch = pg->branch;
    poll->replayed = pg->in_recovery ? pg_replayed(pg) : LSN_NONE;
    node_wake(sim, event->host);
}

static void on_peer_asked(struct sim *sim, const struct event *event)
{
    int asker = (int)event->arg[0], self = event->host;
    const struct pg *pg = &sim->pg[self];
    if (!sim->node[self].alive ||
        (pg->state != PG_UP && !view_standby_is_closed(&sim->node[self].view)))
        return; /* an answer without a position is none */
    struct vote vote = vote_own_final_position(&sim->node[self].view);
    if (sim_cannot_vote(sim, self)) /* as observe/peer_answer.c */
        vote = (struct vote){ VOTE_OF_PATRONI,
                              pg->in_recovery && !pg->connected ? pg_position(pg) : LSN_NONE };
    bool votes = vote.position != LSN_NONE;
    struct event answer = { .fn = on_peer_answer,
                            .host = asker,
                            .proc = PROC_SIDECAR,
                            .arg = { self, event->arg[1],
                                     pg->in_recovery | (votes ? vote.revision * 2 : 0),
                                     (int64_t)(votes ? vote.position : pg_position(pg)) } };
    int64_t late_us = source_delay_us(sim, asker, SOURCE_PEERS);
    if (late_us == 0)
        net_send(sim, self, &answer);
    else if (late_us > 0 && link_up(sim, self, asker))
        sim_at(sim, late_us, &answer);
}

void observe_poll(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    node->polled_us = sim->now_us;
    for (int p = 0; p < sim->n; p++) {
        bool asking = node->poll[p].asked && !node->poll[p].answered &&
                      sim->now_us - node->poll[p].sent_us < SECONDS(1);
        if (p == i || !peer_known(&node->cache, p) || asking)
            continue;
        bool in_vain = node->poll[p].asked && !node->poll[p].answered &&
                       sim->now_us - node->poll[p].sent_us < SECONDS(3);
        node->poll[p] = (struct poll){ .asked = true, .in_vain = in_vain, .sent_us = sim->now_us };
        struct event ask = {
            .fn = on_peer_asked, .host = p, .proc = PROC_SIDECAR, .arg = { i, sim->now_us }
        };
        net_send(sim, i, &ask);
    }
}

/* ---- all of it ------------------------------------------------------------------------ */

static struct dcs_identity dcs_identity(const struct node *node)
{
    return (struct dcs_identity){
        .cluster_id = (uint64_t)node->cache_of,
        .sync_revision = node->cache.sync.exists ? node->cache.sync.mod : node->sync_absent_rev,
    };
}

struct machine_event observe_fill(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    struct view *view = &node->view;
    view->now = node_clock(sim, i);
    view->policy.ttl_ms = sim_ttl_ms(sim, &node->cache);
    view->policy.short_lease_ms = short_lease_setting_ms(sim, view->policy.ttl_ms);
    view->policy.callbacks = sim->seed % 29 == 0 && i == 0;
    view->policy.pause = node->cache.config.setting[SETTING_PAUSE];
    view->policy.sync_on = sim->sync_on && !node->cache.config.setting[SETTING_SYNC_OFF];
    site_promotion_fill_policy(sim, i);
    view->policy.failsafe = sim->failsafe && !node->cache.config.setting[SETTING_FAILSAFE_OFF];
    const int64_t *setting = node->cache.config.setting;
    view->policy.sync_strict = view->policy.sync_on && sim->strict != setting[SETTING_OTHER_STRICT];
    view->policy.sync_quorum = view->policy.sync_on && sim->quorum != setting[SETTING_OTHER_MODE];
    view->policy.sync_count =
        setting[SETTING_SYNC_COUNT] != 0 ? (int)setting[SETTING_SYNC_COUNT] : sim_sync_count(sim);
    view->policy.cross_site = cross_site_rule(sim);
    copy_member_name(view->site, cross_site_of(sim, i));
    keeper_before_cycle(sim, i);
    view->lease = node->keeper.lease;
    view->guard = node->guard_seen;
    if (!sim->guard[i].alive) { /* its socket is closed; its tree is ours to look after */
        view->guard.connected = view->guard.can_halt = view->guard.halted = false;
        view->guard.tree_alive = pg_tree_alive(&sim->pg[i]);
        view->guard.dead = !sim->guard[i].apart;
        view->guard.gone = sim->guard[i].apart && !view->guard.tree_alive;
    }
    view->tags.nofailover = sim->no_failover[i];
    /* In some seeds, the administrator also stops the member that is tagged. */
    view->policy.stopped = sim->no_failover[i] && sim->seed % 97 == 0;
    fill_dcs(sim, i);
    observe_pg(sim, i);
    site_promotion_fill_view(sim, i);
    upgrade_observe(sim, i);
    view->policy.pre_promote = view->policy.before_stop = !sim->quiet && sim->seed % 8 == 3;
    view->guard.watchdog_failed =
        sim->healed_us == 0 && sim->seed % 16 == 5 && (sim->now_us / SECONDS(9) + i) % 4 == 3;
    stall_observe(sim, i);
    pooler_fill(sim, i);
    const struct guard_facts guard = { .ours = !sim->guard[i].apart,
                                       .dying = node->guard_seen_dying };
    return (struct machine_event){ MACHINE_OBSERVED,
                                   .observed = { .dcs = dcs_identity(node), .guard = guard } };
}
