#include "tests/sim/pooler.h"

#include <string.h>

#include "base/text.h"
#include "tests/sim/sim.h"

enum { PAUSE_MS = 2000, HOLD_MS = 30000, SLACK_MS = 500 };

static struct mono pooler_clock(const struct sim *sim)
{
    return (struct mono){ sim->now_us / 1000 + 1 };
}

/* It runs beside the witness, and is cut off with it. */
static bool reaches(const struct sim *sim, int node)
{
    return sim->pooler.mood != POOLER_DEAD && sim->host[node].alive && sim->node[node].alive &&
           sim->cut[WITNESS][node] == 0 && sim->cut[node][WITNESS] == 0;
}

static int64_t delay_us(struct sim *sim)
{
    struct rng *rng = &sim->pooler.rng;
    bool slow = !sim->quiet && rng_chance(rng, 10);
    return slow ? rng_tail(rng, MS(10), SECONDS(2)) : rng_range(rng, 150, 900);
}

/* ---- the pooler ---- */

static void on_poll(struct sim *sim, const struct event *event)
{
    int node = event->host;
    (void)poolers_register(&sim->pooler.member[node].roster, "pooler", event->arg[0],
                           node_clock(sim, node));
    if (event->arg[0] != 0)
        node_wake_now(sim, node);
}

static void poll(struct sim *sim, int node)
{
    const struct sim_pooler *pooler = &sim->pooler;
    bool drained = pooler->mood == POOLER_LYING ||
                   (pooler->mood == POOLER_PROMPT && sim->now_us >= pooler->drained_us);
    const struct event event = { .fn = on_poll,
                                 .host = node,
                                 .proc = PROC_SIDECAR,
                                 .arg = { drained ? follow_pause_to_acknowledge(&pooler->follow)
                                                  : 0 } };
    if (reaches(sim, node))
        sim_at(sim, delay_us(sim), &event);
}

static void on_drained(struct sim *sim, const struct event *)
{
    int node = node_index(sim->pooler.follow.target.member);
    if (node != NODE_NONE)
        poll(sim, node);
}

static void think(struct sim *sim)
{
    struct sim_pooler *pooler = &sim->pooler;
    enum intent before = pooler->follow.intent;
    enum target_change change = follow_apply_member_reports(
        &pooler->follow, pooler->sightings, (size_t)sim->n, pooler_clock(sim), HOLD_MS);
    bool holds = pooler->follow.intent == INTENT_HOLD;
    if (change != TARGET_SAME || pooler->follow.intent != before)
        say_line(sim, -1, "pooler: %s, primary %s", holds ? "holds" : "serves",
                 pooler->follow.target.member);
    if (!holds)
        pooler->held_us = 0;
    if (!holds || pooler->held_us != 0)
        return;
    int64_t drain_us = rng_tail(&pooler->rng, MS(1), MS(300));
    pooler->held_us = sim->now_us;
    pooler->drained_us = sim->now_us + drain_us;
    sim_at(sim, drain_us, &(struct event){ .fn = on_drained, .host = HOST_NONE });
}

static void on_report(struct sim *sim, const struct event *event)
{
    int node = (int)event->arg[0];
    struct member_report *sighting = &sim->pooler.sightings[node];
    if (sim->pooler.mood == POOLER_DEAD)
        return;
    sighting->at = pooler_clock(sim);
    sighting->report = (struct pooler_report){ .server = (enum pooler_server)event->arg[1],
                                               .pause = event->arg[2],
                                               .leader_revision = event->arg[3] };
    (void)text_copy(sighting->server.member, LIMIT_NAME, node_name(node));
    (void)text_copy(sighting->server.host, LIMIT_URL, node_name(node));
    think(sim);
    poll(sim, node);
}

/* ---- the members ---- */

void pooler_boot(struct sim *sim, int node)
{
    sim->pooler.member[node].roster.n = 0;
    sim->pooler.member[node].pausing_us = 0;
    sim->pooler.member[node].polled_us = -MS(POOLER_POLL_MS);
}

void pooler_fill(struct sim *sim, int node)
{
    struct view *view = &sim->node[node].view;
    view->policy.pooler_pause_ms = sim->pooler.exists ? PAUSE_MS : 0;
    view->poolers = poolers_expire_and_summarize(&sim->pooler.member[node].roster, view->now);
}

/* P1. A process that was frozen ends the step in its first cycle, before this looks. */
static void check_pause(struct sim *sim, int node)
{
    const struct run *run = &sim->node[node].machine.run;
    int64_t *since_us = &sim->pooler.member[node].pausing_us;
    if (!run->running || run_current_step(run)->kind != STEP_PAUSE_POOLERS) {
        *since_us = 0;
        return;
    }
    enum action wanted = sim->node[node].machine.decision.action;
    if (*since_us == 0)
        *since_us = sim->now_us;
    if (sim->now_us - *since_us > MS(PAUSE_MS + SLACK_MS))
        check_broken(sim, "P1", "%s has waited for a pooler for %lld ms", node_name(node),
                     (long long)((sim->now_us - *since_us) / 1000));
    if (wanted == ACT_DEMOTE || wanted == ACT_FENCE)
        check_broken(sim, "P1", "%s waits for a pooler although it must %s", node_name(node),
                     action_name(wanted));
}

void pooler_after_cycle(struct sim *sim, int node)
{
    if (!sim->pooler.exists)
        return;
    check_pause(sim, node);
    __auto_type member = &sim->pooler.member[node];
    struct pooler_report report =
        poolers_build_report(&sim->node[node].view, &sim->node[node].machine.run);
    bool news = report.server != member->told.server || report.pause != member->told.pause ||
                report.leader_revision != member->told.leader_revision;
    bool due = sim->now_us - member->polled_us >= MS(POOLER_POLL_MS - CYCLE_IDLE_MS);
    if (!reaches(sim, node) || !(news || due))
        return;
    int64_t at_us = sim->now_us + delay_us(sim);
    member->told = report;
    member->polled_us = sim->now_us;
    member->due_us = at_us > member->due_us ? at_us : member->due_us;
    const struct event event = {
        .fn = on_report,
        .host = HOST_NONE,
        .arg = { node, report.server, report.pause, report.leader_revision },
    };
    sim_at(sim, member->due_us - sim->now_us, &event);
}

/* ---- time ---- */

static int serving_primary(const struct sim *sim)
{
    for (int i = 0; i < sim->n; i++) {
        const struct node *node = &sim->node[i];
        if (reaches(sim, i) && sim_lives(sim, i, PROC_SIDECAR) && pg_writable(&sim->pg[i]) &&
            node->view.pg.state == PG_UP && view_holds_lease(&node->view) &&
            !node->machine.run.running)
            return i;
    }
    return NODE_NONE;
}

/* P2. A report that is under way, or stale, may mislead it for a few seconds. */
static void check_resumed(struct sim *sim)
{
    struct sim_pooler *pooler = &sim->pooler;
    int primary = serving_primary(sim);
    if (pooler->held_us != 0 && sim->now_us - pooler->held_us > MS(HOLD_MS + SLACK_MS))
        check_broken(sim, "P2", "the pooler has held transactions for more than %d ms", HOLD_MS);
    if (primary == NODE_NONE ||
        (pooler->held_us == 0 && node_index(pooler->follow.target.member) == primary))
        pooler->astray_us = sim->now_us;
    else if (sim->now_us - pooler->astray_us > MS(2 * POOLER_VALID_MS))
        check_broken(sim, "P2", "the pooler does not serve from the primary %s",
                     node_name(primary));
}

static void change_mood(struct sim *sim)
{
    struct sim_pooler *pooler = &sim->pooler;
    pooler->mood = (enum pooler_mood)rng_range(&pooler->rng, 0, POOLER_MOODS - 1);
    if (pooler->mood != POOLER_DEAD)
        return;
    /* Its successor knows only the primary in PgBouncer's configuration. */
    memset(pooler->sightings, 0, sizeof(pooler->sightings));
    pooler->follow = follow_initial_state(&pooler->follow.target, pooler_clock(sim));
    pooler->held_us = 0;
}

void pooler_tick(struct sim *sim)
{
    if (!sim->pooler.exists)
        return;
    if (rng_chance(&sim->pooler.rng, sim->pooler.mood == POOLER_DEAD ? 30 : 5))
        change_mood(sim);
    think(sim);
    check_resumed(sim);
}

void pooler_init(struct sim *sim)
{
    struct sim_pooler *pooler = &sim->pooler;
    memset(pooler, 0, sizeof(*pooler));
    pooler->exists = sim->seed % 7 < 2;
    pooler->rng = rng_seed(~sim->seed);
    pooler->follow = follow_initial_state(&(struct target){ .port = 0 }, pooler_clock(sim));
}
