/* The invariants, looked at when something that they speak of changes. */
#include <stdarg.h>
#include <stdio.h>

#include "tests/sim/cross_site.h"
#include "tests/sim/sim.h"

enum { THAW_US = 250000 }; /* what a guard may need to be scheduled and to kill */

void check_broken(struct sim *sim, const char *invariant, const char *format, ...)
{
    if (sim->broken != NULL)
        return;
    sim->broken = invariant;
    va_list args;
    va_start(args, format);
    (void)vsnprintf(sim->broken_why, sizeof(sim->broken_why), format, args);
    va_end(args);
    say_line(sim, -1, "BROKEN %s: %s", invariant, sim->broken_why);
}

/* ---- I1 ------------------------------------------------------------------------------- */

/* "One exception: a node that was stopped as a whole and goes on may run for as long as its guard
 * needs to be scheduled." */
bool check_is_thawing(const struct sim *sim, int node)
{
    const struct host *host = &sim->host[node];
    if (host->frozen[PROC_GUARD] && host->frozen[PROC_POSTGRES])
        return true;
    return host->thawed_us != 0 && sim->now_us - host->thawed_us < THAW_US;
}

static bool accepts_writes(const struct sim *sim, int node)
{
    return pg_writable(&sim->pg[node]) && !sim->host[node].halted;
}

/* What a thawed node had begun while it led; its guard ends it. Another leads, or did last and its
 * key is gone already; where nobody has led since, nothing is excused. */
static bool begun_before(const struct sim *sim, int node)
{
    const struct kv *kv = dcs_now(sim);
    int leads = kv->leader.exists ? kv->leader.owner : sim->last_leader;
    return check_is_thawing(sim, node) && leads != NODE_NONE && leads != node;
}

/* A key that came back with a restored store is nobody's; its process does not take it for its own. */
static bool held(const struct sim *sim)
{
    const struct kv *kv = dcs_now(sim);
    return kv->leader.exists && (sim->restored_rev == 0 || kv->leader.create > sim->restored_rev);
}

void check_key(struct sim *sim)
{
    const struct kv *kv = dcs_now(sim);
    if (!held(sim))
        return;
    for (int i = 0; i < sim->n; i++)
        if (i != kv->leader.owner && accepts_writes(sim, i) && !check_is_thawing(sim, i))
            check_broken(sim, "I1", "%s holds the leader key while %s accepts writes",
                         node_name(kv->leader.owner), node_name(i));
}

static void check_owner(struct sim *sim, int node)
{
    const struct kv *kv = dcs_now(sim);
    if (held(sim) && kv->leader.owner != node && !check_is_thawing(sim, node))
        check_broken(sim, "I1", "%s begins to accept writes while %s holds the leader key",
                     node_name(node), node_name(kv->leader.owner));
    for (int i = 0; i < sim->n; i++)
        if (i != node && accepts_writes(sim, i) && !check_is_thawing(sim, i) &&
            !check_is_thawing(sim, node))
            check_broken(sim, "I1", "%s and %s accept writes", node_name(node), node_name(i));
}

void check_continued(struct sim *sim, int node)
{
    sim->counters.situation[SITUATION_CONTINUED]++;
    if (pg_writable(&sim->pg[node]))
        check_owner(sim, node);
}

/* The leader race begins now, so the former leader must not wait for another's key to be stopped. */
void check_released_as_lost(struct sim *sim)
{
    const struct kv *kv = dcs_now(sim);
    int former = kv->holder.owner;
    if (accepts_writes(sim, former) && !check_is_thawing(sim, former))
        check_broken(sim, "I1", "the key of %s is released while it accepts writes",
                     node_name(former));
    if (kv->config.setting[SETTING_PAUSE])
        check_broken(sim, "L8", "the key of %s is released while the cluster is paused",
                     node_name(former));
    if (kv->sync.standbys == 0 || kv->sync.quorum > 0)
        check_broken(sim, "N4", "the key of %s is released without a successor", node_name(former));
    if (sim->focus != NULL && sim->focus->alone)
        check_broken(sim, "N4", "the key of %s is released, but its node was never lost",
                     node_name(former));
}

static void on_thawed(struct sim *sim, const struct event *event)
{
    int node = (int)event->arg[0];
    const struct kv *kv = dcs_now(sim);
    if (held(sim) && kv->leader.owner != node && accepts_writes(sim, node) &&
        !check_is_thawing(sim, node))
        check_broken(sim, "I1", "%s was thawed and still accepts writes while %s leads",
                     node_name(node), node_name(kv->leader.owner));
}

void check_thawed(struct sim *sim, int host)
{
    struct event event = { .fn = on_thawed, .host = HOST_NONE, .arg = { host } };
    sim_at(sim, THAW_US + MS(1), &event);
}

/* ---- S1, S4, S7, what was acknowledged -------------------------------------------------- */

bool check_keeps_commits(const struct sim *sim)
{
    return sim->sync_on && !sim->tainted;
}

static bool has(const struct sim *sim, int node, int branch, lsn_t lsn)
{
    const struct pg *pg = &sim->pg[node];
    bool kept = pg->dir == DATA_DIR_EMPTY && pg->upgrade.flush != LSN_NONE &&
                pg->upgrade.files.stage != STAGE_NONE; /* U6 */
    kept |= pg->upgrade.committed;                     /* T1 */
    return lsn == LSN_NONE || wal_contains(sim, kept ? pg->upgrade.branch : pg->branch,
                                           kept ? pg->upgrade.flush : pg->flush, branch, lsn);
}

static node_set named(const struct kv *kv)
{
    return kv->sync.exists ? kv->sync.standbys | (node_set)(1u << kv->sync.leader) : 0;
}

/* S1: the leader that /sync names has the commit, and at most `quorum` of its standbys lack it. Returns a
 * member that is one too many. */
static int lacking_in_sync(const struct sim *sim, int branch, lsn_t lsn)
{
    const struct kv *kv = dcs_now(sim);
    int lacking = 0;
    for (int i = 0; i < sim->n; i++) {
        if (!(named(kv) >> i & 1) || sim->pg[i].lost || has(sim, i, branch, lsn))
            continue;
        if (i == kv->sync.leader || ++lacking > kv->sync.quorum)
            return i;
    }
    return NODE_NONE;
}

/* Once commits may have been lost, with synchronous mode off for one, S1 still holds for those of the leader
 * that /sync names. */
static bool sync_covers(const struct sim *sim, int branch)
{
    const struct kv *kv = dcs_now(sim);
    if (sim->restored) /* the /sync of long ago speaks of nobody now */
        return false;
    if (check_keeps_commits(sim))
        return true;
    return kv->sync.exists && pg_writable(&sim->pg[kv->sync.leader]) &&
           sim->pg[kv->sync.leader].branch == branch;
}

bool check_acked(struct sim *sim, int node, lsn_t lsn)
{
    int branch = sim->pg[node].branch;
    /* A person gave up what this node has while it stood still. */
    if (sim->loss_forgiven && check_is_thawing(sim, node))
        return false;
    int i = sync_covers(sim, branch) ? lacking_in_sync(sim, branch, lsn) : NODE_NONE;
    if (i != NODE_NONE)
        check_broken(sim, "S1",
                     "%s acknowledged %llu, which %s in /sync lacks (it has %llu; quorum %d)",
                     node_name(node), (unsigned long long)lsn, node_name(i),
                     (unsigned long long)sim->pg[i].flush, dcs_now(sim)->sync.quorum);
    return true;
}

void check_sync(struct sim *sim)
{
    for (int b = 0; b < sim->n_branches; b++) {
        int i = sync_covers(sim, b) ? lacking_in_sync(sim, b, sim->branch[b].acked) : NODE_NONE;
        if (i != NODE_NONE)
            check_broken(sim, "S1", "/sync names %s, which lacks acknowledged %llu (quorum %d)",
                         node_name(i), (unsigned long long)sim->branch[b].acked,
                         dcs_now(sim)->sync.quorum);
    }
}

/* S7: a position that the members of /sync lack would keep all of them from being promoted. */
void check_published(struct sim *sim)
{
    const struct kv *kv = dcs_now(sim);
    int i =
        sim->restored ? NODE_NONE : lacking_in_sync(sim, kv->confirmed.branch, kv->confirmed.lsn);
    if (i != NODE_NONE)
        check_broken(sim, "S7", "%llu is published as confirmed, but %s in /sync has only %llu",
                     (unsigned long long)kv->confirmed.lsn, node_name(i),
                     (unsigned long long)sim->pg[i].flush);
}

static void check_lost(struct sim *sim, int node)
{
    /* A volume that was set back to after the confirmed position: what came later is lost with it. */
    bool whole = true;
    for (int b = 0; b < sim->n_branches; b++)
        whole &= has(sim, node, b, sim->branch[b].acked);
    sim->tainted |= sim->pg[node].lost && !whole;
    sim->pg[node].lost &= !whole;
    /* It writes other records at the lost positions, which no standby can be expected to have yet. */
    struct branch *own = &sim->branch[sim->pg[node].branch];
    if (sim->pg[node].lost && own->acked > sim->pg[node].flush)
        own->acked = sim->pg[node].flush;
    for (int b = 0; check_keeps_commits(sim) && b < sim->n_branches; b++)
        if (!has(sim, node, b, sim->branch[b].acked))
            check_broken(sim, "lost",
                         "%s accepts writes and lacks acknowledged %llu of timeline %u",
                         node_name(node), (unsigned long long)sim->branch[b].acked,
                         sim->branch[b].timeline.tli);
}

static bool looks_contained(const struct sim *sim, int node)
{
    const struct kv *kv = dcs_now(sim);
    return timeline_contains(&sim->branch[sim->pg[node].branch].timeline,
                             &sim->branch[kv->confirmed.branch].timeline, kv->confirmed.lsn);
}

static void check_confirmed(struct sim *sim, int node)
{
    const struct kv *kv = dcs_now(sim);
    /* Where a loss was accepted two timelines may look alike (repl.c); S7 compares what they look like. */
    bool alike = !check_keeps_commits(sim) || sim->loss_forgiven;
    if (kv->confirmed.exists && kv->confirmed.mod != sim->forgiven_mod &&
        !(alike && looks_contained(sim, node)) &&
        !has(sim, node, kv->confirmed.branch, kv->confirmed.lsn))
        check_broken(sim, "S7", "%s becomes primary without the confirmed position %llu",
                     node_name(node), (unsigned long long)kv->confirmed.lsn);
}

/* V3. A restored etcd has forgotten the reserved number, as has a reverted upgrade. */
void check_new_timeline(struct sim *sim, int branch)
{
    const struct branch *own = &sim->branch[branch];
    for (int at = 0; at < branch && !sim->restored && !sim->upgraded; at++) {
        const struct branch *other = &sim->branch[at];
        if (other->promoted != NODE_NONE && other->promoted != own->promoted &&
            other->system_id == own->system_id && other->timeline.tli == own->timeline.tli)
            check_broken(sim, "V3", "%s begins timeline %u, as %s did", node_name(own->promoted),
                         own->timeline.tli, node_name(other->promoted));
    }
}

/* L4: the guard has acknowledged a deadline for the lease of the key. */
static void check_guarded(struct sim *sim, int node)
{
    const struct guard *guard = &sim->guard[node];
    const struct deadline *deadline = guard->blind ? &guard->former : &guard->deadline;
    if (guard->alive && !sim->pg[node].unmanaged && !deadline->is_set && !deadline->passed &&
        !deadline->fencing_suspended) /* L8 */
        check_broken(sim, "L4", "%s becomes primary without a deadline in its guard",
                     node_name(node));
}

void check_writable(struct sim *sim, int node)
{
    check_owner(sim, node);
    if (begun_before(sim, node))
        return;
    upgrade_check_start(sim, node, true);
    const struct wal_place *kept = &sim->paused.kept;
    if (!has(sim, node, kept->branch, kept->lsn))
        check_broken(sim, "V4",
                     "%s accepts writes without %llu, which a standby or the repository has",
                     node_name(node), (unsigned long long)kept->lsn);
    check_lost(sim, node);
    check_confirmed(sim, node);
    check_guarded(sim, node);
}

void check_promoting(struct sim *sim, int node)
{
    const struct kv *kv = dcs_now(sim);
    if (sim->sync_on && !sim->tainted && !begun_before(sim, node) &&
        (!kv->sync.exists || kv->sync.leader != node || kv->sync.standbys != 0))
        check_broken(sim, "S4", "%s promotes while /sync is not {leader: %s, no standbys}",
                     node_name(node), node_name(node));
}

/* L2: a healthy holding does not look as if it ran out, whatever became of the settings. */
void check_demoted(struct sim *sim, int node)
{
    const struct lease *lease = &sim->node[node].keeper.lease;
    int64_t left_ms = lease_left_ms(lease, node_clock(sim, node));
    if (left_ms > lease->held_ms / 2)
        check_broken(sim, "L2", "%s demotes with %lld of %lld ms left", node_name(node),
                     (long long)left_ms, (long long)lease->held_ms);
}

/* G2: by itself, within the grace; whoever stood still could not. */
void check_stopped(struct sim *sim, int node)
{
    const struct host *host = &sim->host[node];
    bool stood = host->frozen[PROC_GUARD] || host->thawed_us > sim->guard[node].stop_began_us;
    if (guard_has_child(sim, node) && !stood)
        check_broken(sim, "G2", "the grace of %s is over and Postgres still runs", node_name(node));
}

/* S2: "a member clones only while /sync does not name it". */
void check_replaced(struct sim *sim, int node)
{
    if (sim->restored) /* the /sync of long ago speaks of nobody now */
        return;
    if (named(dcs_now(sim)) >> node & 1)
        check_broken(sim, "S2", "the data of %s are replaced while /sync names it",
                     node_name(node));
}

/* Part 6: nothing is removed for a leader that only its keys still tell of. */
void check_leader_lived(struct sim *sim, int node)
{
    const struct runner *runner = &sim->node[node].runner;
    int leader = runner->peer;
    const struct pg *pg = &sim->pg[leader];
    bool leads = pg->state == PG_UP && !pg->in_recovery;
    if (!leads && pg->since_us < runner->began_us)
        check_broken(sim, "kept", "the data of %s are removed, and the server of %s is no more",
                     node_name(node), node_name(leader));
}

/* The person who asked for this failover gave up what the new leader lacks. */
void check_forgive(struct sim *sim, int node)
{
    const struct pg *pg = &sim->pg[node];
    sim->forgiven_mod = dcs_now(sim)->confirmed.mod;
    sim->loss_forgiven = true;
    sim->counters.forgiven++;
    for (int b = 0; b < sim->n_branches; b++) {
        struct branch *branch = &sim->branch[b];
        if (has(sim, node, b, branch->acked))
            continue;
        lsn_t common = wal_common(sim, pg->branch, pg->flush, b, branch->acked);
        branch->acked = common > branch->fork ? common : LSN_NONE;
    }
}

void check_taken(struct sim *sim, const struct request *request)
{
    int node = request->node;
    const struct kv *kv = dcs_now(sim);
    /* L6, L8: a primary takes anew what vanished. As it was sent: nothing calls it back on its way,
     * and where the guard ends Postgres meanwhile nobody has raced, if it was the last leader. */
    bool anew = request->given.retake && sim->last_leader == node;
    sim->counters.retakes += anew;
    if (kv->config.exists && kv->config.setting[SETTING_PAUSE] && !kv->failover.exists && !anew)
        check_broken(sim, "L8", "%s takes the key while the cluster is paused", node_name(node));
    /* A voter whose volume was set back reports less than it has confirmed; only S7 limits the loss. */
    for (int i = 0; i < sim->n && kv->sync.quorum > 0; i++)
        if ((named(kv) >> i & 1) && sim->pg[i].lost && sim->pg[i].dir == DATA_DIR_VALID)
            sim->tainted = true;
    if (sim->last_leader != node && sim->last_leader != NODE_NONE)
        sim->counters.leader_changes++;
    sim->last_leader = node;
    say_line(sim, -1, "etcd: %s leads", node_name(node));
}

/* ---- liveness --------------------------------------------------------------------------- */

static int leading_primary(const struct sim *sim)
{
    const struct kv *kv = dcs_now(sim);
    if (!kv->leader.exists)
        return NODE_NONE;
    const struct pg *pg = &sim->pg[kv->leader.owner];
    return accepts_writes(sim, kv->leader.owner) && pg->postmaster && pg->state == PG_UP
               ? kv->leader.owner
               : NODE_NONE;
}

/* The bounds of S5 need a server that the sidecar manages and can query. */
static bool is_supervised(const struct sim *sim, int i)
{
    return !sim->pg[i].unmanaged && !source_is_impaired(sim, i, SOURCE_SQL);
}

/* S5: "losing the standby stalls writes for at most ttl + 1 s plus the checkpointer's reload". */
static void check_stall(struct sim *sim)
{
    int primary = leading_primary(sim);
    for (int i = 0; i < sim->n; i++) {
        const struct pg *pg = &sim->pg[i];
        const struct node *node = &sim->node[i];
        bool stuck = i == primary && is_supervised(sim, i) && pg->n_waiters > 0 &&
                     !node->view.policy.sync_strict && node->alive && node->view.dcs.reachable &&
                     sim_lives(sim, i, PROC_SIDECAR) && sim->now_us > pg->checkpointer_busy_us &&
                     sim->now_us - pg->moved_us > MS(node->view.policy.ttl_ms) &&
                     sim->loss_permille == 0;
        if (!stuck)
            sim->stalled_us[i] = sim->now_us;
        else if (sim->now_us - sim->stalled_us[i] > SECONDS(20))
            check_broken(sim, "S5", "writes on %s have been waiting for %lld s", node_name(i),
                         (long long)((sim->now_us - pg->moved_us) / 1000000));
    }
}

static bool can_change_sync(const struct sim *sim, int i)
{
    return i != NODE_NONE && is_supervised(sim, i) && sim->node[i].alive &&
           sim->node[i].view.dcs.reachable && sim_lives(sim, i, PROC_SIDECAR) &&
           sim->loss_permille == 0;
}

/* S13: what a restart has shown reaches the standbys of /sync, or they leave it. */
static void check_shown(struct sim *sim)
{
    int i = leading_primary(sim);
    bool able = can_change_sync(sim, i) && sync_covers(sim, sim->pg[i].branch);
    int lacking = able ? lacking_in_sync(sim, sim->pg[i].branch, sim->pg[i].shown) : NODE_NONE;
    if (lacking == NODE_NONE)
        sim->exposed_us = sim->now_us;
    else if (sim->now_us - sim->exposed_us > SECONDS(20))
        check_broken(sim, "S13", "%s shows %llu since its start, which %s in /sync lacks",
                     node_name(i), (unsigned long long)sim->pg[i].shown, node_name(lacking));
}

/* With a replay backlog, the sidecar cannot tell this from a remote_apply commit; check_stall applies. */
static bool waits_in_vain(const struct sim *sim, const struct pg *pg)
{
    node_set standbys = dcs_now(sim)->sync.standbys;
    int needed = __builtin_popcount(standbys) - dcs_now(sim)->sync.quorum;
    int overlooked = 0;
    for (int i = 0; i < sim->n; i++)
        overlooked += (standbys >> i & 1) && pg->sender[i].overlooked &&
                      !pg->sender[i].has_backlog && pg->sender[i].flush >= pg->flush;
    return overlooked >= needed && pg->n_waiters > 0 && pg->sync_names.kind == SYNC_NAMES_LIST &&
           pg->sync_names.names == standbys && repl_needed(&pg->sync_names) == needed;
}

/* A sidecar that has the key. It does one thing at a time, and only a checkpoint gives way. */
static bool may_wake(const struct sim *sim, int i)
{
    const struct node *node = &sim->node[i];
    const struct step *step = run_current_step(&node->machine.run);
    bool busy = step != NULL && step->kind != STEP_CHECKPOINT && step->kind != STEP_AWAIT_REPLAY;
    return is_supervised(sim, i) && node->alive && sim_lives(sim, i, PROC_SIDECAR) &&
           node->keeper.lease.owns_key && !busy;
}

/* S5: a standby that returns and "has every waiting commit already is asked for a new answer". The
 * asking must begin; how long a step takes is up to the dice. */
static void check_woken(struct sim *sim)
{
    int i = leading_primary(sim);
    if (i == NODE_NONE || !may_wake(sim, i) || !waits_in_vain(sim, &sim->pg[i]))
        sim->overlooked_us = sim->now_us;
    else if (sim->now_us - sim->overlooked_us > SECONDS(1))
        check_broken(sim, "S5", "writes on %s wait for a standby that has them", node_name(i));
}

static void check_healed(struct sim *sim)
{
    int64_t since = sim->now_us - sim->healed_us;
    int64_t most = MS(3 * sim->ttl_ms) + sim_grace_us(sim->longest_ms - sim->ttl_ms);
    bool copies = !sim->sync_on || dcs_now(sim)->config.setting[SETTING_SYNC_OFF] ||
                  dcs_now(sim)->sync.standbys != 0;
    sim->healed_primary = sim->healed_primary || leading_primary(sim) != NODE_NONE;
    sim->healed_copies = sim->healed_copies || copies;
    if (since > most + SECONDS(30) && !sim->healed_primary)
        check_broken(sim, "liveness", "no primary accepts writes %lld s after healing",
                     (long long)(since / 1000000));
    if (since > most + SECONDS(55) && !sim->healed_copies)
        check_broken(sim, "liveness", "no synchronous standby %lld s after healing",
                     (long long)(since / 1000000));
}

void check_tick(struct sim *sim)
{
    check_stall(sim);
    check_shown(sim);
    check_woken(sim);
    cross_site_check(sim, can_change_sync(sim, leading_primary(sim)));
    if (sim->healed_us != 0 && !sim->paused.began)
        check_healed(sim);
}
