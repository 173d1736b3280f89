#include "tests/sim/archive.h"

#include "sidecar/core/election/basis.h"
#include "tests/sim/faults.h"
#include "tests/sim/pg_internal.h"

enum { PATIENCE_S = 8, WATCH_S = 25 };

bool archive_is_own(const struct sim *sim)
{
    return sim->seed % 8 > 2;
}

bool archive_is_repository(const struct sim *sim)
{
    return sim->seed % 8 < 2 || (sim->paused.repository && !archive_is_own(sim));
}

static bool archive_exists(const struct sim *sim)
{
    return archive_is_own(sim) || archive_is_repository(sim);
}

bool archive_is_read_by(const struct sim *sim, int node)
{
    const struct pg *pg = &sim->pg[node];
    return pg->postmaster && pg->in_recovery && !pg->without_archive &&
           (archive_is_own(sim) || pg->reads_repository);
}

/* ---- recovery --------------------------------------------------------------------------- */

/* Recovery leaves a timeline where the latest one has forked. */
static lsn_t end_of_branch(const struct sim *sim, int branch)
{
    lsn_t end = sim->branch[branch].archived;
    for (int later = branch + 1; later < sim->n_branches; later++)
        if (sim->branch[later].parent == branch && sim->branch[later].fork < end)
            end = sim->branch[later].fork;
    return end;
}

bool archive_restore(struct sim *sim, int node)
{
    struct pg *pg = &sim->pg[node];
    if (!archive_is_read_by(sim, node) || pg->connected)
        return true;
    if (pg->start == START_FAILS_WITH_ARCHIVE && archive_is_own(sim)) {
        pg->restore_exits++;
        pg_dead(sim, node);
        return false;
    }
    if (sim->archive_hangs && pg->restore_hung_us == 0)
        pg->restore_hung_us = sim->now_us;
    if (pg->restore_hung_us != 0)
        return false;
    if (pg->flush < end_of_branch(sim, pg->branch)) {
        sim->counters.situation[SITUATION_ARCHIVE_READ]++;
        replay_received(pg, end_of_branch(sim, pg->branch));
        replay_check_limits(sim, node);
    }
    return true;
}

static void end_outage(struct sim *sim)
{
    sim->archive_hangs = false;
    say_line(sim, -1, "the archive responds again");
    for (int i = 0; i < sim->n; i++)
        pg_restore_returns(sim, i);
}

void archive_tick(struct sim *sim)
{
    const struct kv *kv = dcs_now(sim);
    int64_t tick = sim->now_us / MS(100);
    bool has_primary = false;
    for (int i = 0; i < sim->n; i++) {
        struct pg *pg = &sim->pg[i];
        if (!sim_lives(sim, i, PROC_POSTGRES))
            continue;
        has_primary |= pg_writable(pg);
        if (pg_writable(pg) && archive_exists(sim) && !sim->archive_hangs && tick % 10 == 0)
            sim->branch[pg->branch].archived = pg->flush;
        bool stranded = pg->reads_repository || !kv->leader.exists;
        if (stranded && pg->recovered && !pg->stop_told && !pg->promoting && tick % 5 == 0)
            (void)archive_restore(sim, i);
    }
    /* An outage outlasts its fault, even the healing, while it holds up a candidate. */
    if (sim->archive_outages > 0)
        sim->archive_needed_us = sim->now_us;
    if (kv->leader.exists && !has_primary)
        sim->archive_needed_us = sim->now_us;
    if (sim->archive_hangs && sim->now_us - sim->archive_needed_us > SECONDS(5))
        end_outage(sim);
}

/* ---- the sidecar and the administrator -------------------------------------------------- */

struct archive_effects archive_observe(const struct sim *sim, int node, unsigned exits,
                                       struct archive_use *use, struct view *view)
{
    const struct pg *pg = &sim->node[node].seen;
    bool standby = pg->postmaster && pg->in_recovery;
    const struct archive_facts facts = {
        .exits = exits,
        .replayed = view->pg.standby.replayed,
        .stalled_ms = view->pg.standby.restore_stalled_ms,
        .streams = view->pg.standby.streaming,
        .has_repository = archive_is_repository(sim),
        .reads_archive = !use->access.bypassed,
        .lacks_command = standby && pg->without_archive && archive_is_own(sim),
    };
    view->pg.standby.archive = pg->state == PG_UP && archive_is_read_by(sim, node);
    return archive_use_update(use, &facts, view);
}

/* The last primary is back with all that it has written, and nothing keeps it from leading. */
static bool intact_primary_is_available(const struct sim *sim, int candidate)
{
    const struct kv *kv = dcs_now(sim);
    int last = kv->status.primary;
    if (kv->status.mod == 0 || last == NODE_NONE || last == candidate ||
        sim_hides_author(sim, last) || kv->reserved.mod > kv->status.mod ||
        kv->config.setting[SETTING_PAUSE] || sim->restored)
        return false;
    const struct pg *pg = &sim->pg[last];
    return sim->node[last].alive && pg->dir == DATA_DIR_VALID && !pg->lost && !pg->overflowed &&
           pg->branch == sim->n_branches - 1 && pg->flush >= kv->optime;
}

/* The administrator waits, and gives up the archive only if there is no other way to a primary. */
void archive_before_cycle(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct pg *pg = &sim->pg[i];
    const struct archive_effects effects =
        archive_observe(sim, i, pg->restore_exits, &node->archive, &node->view);
    sim->counters.situation[SITUATION_ARCHIVE_FATAL] += effects.fatal;
    if (effects.fetching)
        evidence_for_fetching(sim, i);
    bool blocked =
        node->view.lease.owns_key && pg->postmaster && pg->restore_hung_us != 0 &&
        sim->now_us - pg->restore_hung_us > SECONDS(PATIENCE_S) + MS(node->view.policy.ttl_ms / 3);
    if (!blocked || node->view.requests.accept_loss)
        return;
    int last = dcs_now(sim)->status.primary;
    if (!intact_primary_is_available(sim, i))
        node_send(sim, i, &(struct machine_event){ .kind = MACHINE_ACCEPT_LOSS });
    else if ((sim->node[last].view.memory.pre_promote_failed_at.ms != 0 ||
              basis_has_failed_to_lead(&sim->node[last].view)) &&
             dcs_now(sim)->failover.mod < dcs_now(sim)->leader.create)
        operator_failover(sim, NODE_NONE, last); /* it does not offer itself again */
}

/* ---- faults ----------------------------------------------------------------------------- */

/* One outage takes both. */
bool fault_archive_hangs(struct sim *sim, struct fault *fault)
{
    if (!archive_exists(sim))
        return false;
    sim->archive_hangs = true;
    sim->archive_outages++;
    fault->b = rng_chance(&sim->rng, 700) && fault_node_killed(sim, fault);
    return true;
}

void fault_archive_may_return(struct sim *sim, const struct fault *fault)
{
    sim->archive_outages--;
    if (fault->b)
        fault_node_back(sim, fault);
}

/* Its sidecar may live on. A leader that keeps its key is checked only by S7, and is left out. */
static bool lose_last_wal(struct sim *sim, int node)
{
    const struct kv *kv = dcs_now(sim);
    struct pg *pg = &sim->pg[node];
    if (pg_tree_alive(pg) || !pg->was_primary || pg->dir != DATA_DIR_VALID || pg->lost ||
        (kv->leader.exists && kv->leader.owner == node) || sim->node[node].machine.run.running ||
        pg->branch != kv->status.branch || pg->branch != sim->n_branches - 1 ||
        kv->optime > pg->flush)
        return false;
    lsn_t end = kv->optime - (lsn_t)rng_range(&sim->rng, 1, 3) * RECORD;
    if (end < sim->branch[pg->branch].fork + 2 * RECORD || end < pg->min_recovery)
        return false;
    sim->branch[pg->branch].archived = pg->flush;
    pg->flush = end;
    pg->control = pg->control < end ? pg->control : end;
    pg->clean_stop = false;
    pg->lost = true;
    pg->since_us = sim->now_us;
    sim->counters.situation[SITUATION_LOST_ARCHIVED_WAL]++;
    say_line(sim, node, "FAULT: the data loses WAL that the archive keeps, from %llu",
             (unsigned long long)end);
    return true;
}

static void on_candidate_returns(struct sim *sim, const struct event *event)
{
    host_up(sim, (int)event->arg[0]);
}

/* arg: until when, and whether the former primary then loses WAL. */
static void on_watch_for_candidate(struct sim *sim, const struct event *event)
{
    const struct kv *kv = dcs_now(sim);
    int owner = kv->leader.owner;
    if (sim->now_us > event->arg[0] || sim->healed_us != 0)
        return;
    if (!kv->leader.exists || kv->reserved.mod > kv->leader.create || !sim->pg[owner].in_recovery ||
        !sim->host[owner].alive || kv->config.setting[SETTING_STANDBY_CLUSTER]) {
        sim_at(sim, MS(2), event);
        return;
    }
    sim->counters.situation[SITUATION_CANDIDATE_KILLED]++;
    say_line(sim, owner, "FAULT: the candidate dies before S4");
    host_down(sim, owner);
    sim_at(sim, rng_range(&sim->rng, SECONDS(1), SECONDS(20)),
           &(struct event){ .fn = on_candidate_returns, .host = HOST_NONE, .arg = { owner } });
    for (int i = 0; i < sim->n && event->arg[1]; i++)
        (void)lose_last_wal(sim, i);
}

/* After a switchover, a crash or the loss of the leader's node. */
bool fault_candidate_killed(struct sim *sim, struct fault *fault)
{
    const struct kv *kv = dcs_now(sim);
    if (!kv->leader.exists || sim->restored || sim->upgraded)
        return false;
    fault->target = kv->leader.owner;
    bool loses = archive_exists(sim) && rng_chance(&sim->rng, 700);
    sim_at(sim, MS(1),
           &(struct event){ .fn = on_watch_for_candidate,
                            .host = HOST_NONE,
                            .arg = { sim->now_us + SECONDS(WATCH_S), loses } });
    int64_t cause = rng_range(&sim->rng, 0, 2);
    fault->b = cause == 0 && fault_node_killed(sim, fault);
    return fault->b ||
           (cause == 1 ? fault_postmaster_killed(sim, fault) : fault_switchover(sim, fault));
}

void fault_leader_back(struct sim *sim, const struct fault *fault)
{
    if (fault->b)
        fault_node_back(sim, fault);
}

/* arg: until when. */
static void on_watch_for_former_primary(struct sim *sim, const struct event *event)
{
    bool done = sim->now_us > event->arg[0] || sim->healed_us != 0;
    for (int i = 0; i < sim->n && !done; i++)
        done = lose_last_wal(sim, i);
    if (!done)
        sim_at(sim, MS(100), event);
}

bool fault_former_primary_loses_wal(struct sim *sim, struct fault *)
{
    if (!archive_exists(sim) || sim->restored || sim->upgraded)
        return false;
    sim_at(sim, MS(1),
           &(struct event){ .fn = on_watch_for_former_primary,
                            .host = HOST_NONE,
                            .arg = { sim->now_us + SECONDS(WATCH_S) } });
    return true;
}
