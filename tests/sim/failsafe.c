/* L6 on the models: writing /failsafe, and the messages of a round. The decisions are core/lease/failsafe.h's
 * and core/lease/failsafe_rounds.h's. */
#include "sidecar/core/lease/failsafe.h"

#include <string.h>

#include "tests/sim/sim.h"

/* ---- /failsafe ------------------------------------------------------------------------ */

static void on_written(struct sim *sim, int i, enum err_code code,
                       const struct lease_acquisition *applied)
{
    const struct lease *lease = &sim->node[i].keeper.lease;
    if (code != ERR_OK)
        return;
    write_doubt_note_applied(&sim->node[i].requests.failsafe_write);
    if (lease->inherited || mono_before(applied->now, lease->failsafe_until))
        fault_moment(sim, i, AFTER_NAMING);
}

bool failsafe_committed(const struct node *node)
{
    return !write_outcome_is_unknown(&node->requests.failsafe_write, node->cache.failsafe.mod);
}

static void publish_members(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    if (node->requests.call[SLOT_FAILSAFE].id != 0 || !view_is_primary(&node->view) ||
        !view_self_leads(&node->view) || !node->view.dcs.reachable)
        return;
    struct names names = failsafe_members_to_list(&node->view, false);
    if (set_of(&names) == node->cache.failsafe.names && failsafe_committed(node))
        return;
    struct txn txn;
    txn_init(&txn, node_name(i));
    txn_put_failsafe(&txn, &node->keeper.lease, node->cache.failsafe.mod);
    write_doubt_note_sent(&node->requests.failsafe_write, node->cache.failsafe.mod);
    struct request request = { .purpose = FOR_FAILSAFE,
                               .txn = &txn,
                               .given = { .failsafe = set_of(&names) } };
    txn_send(sim, i, SLOT_FAILSAFE, &request, mono_add(node_clock(sim, i), 2000), on_written);
    node->view.dcs.failsafe_committed = failsafe_committed(node);
}

/* ---- the round ------------------------------------------------------------------------ */

static void accepted_by_all(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    keeper_failsafe_acked(&node->keeper, node->requests.rounds.accepted,
                          node->requests.rounds.ttl_ms);
    if (node->keeper.effects.changed) {
        sim->counters.rounds++;
        say_line(sim, i, "failsafe: all of /failsafe accept");
    }
    keeper_run(sim, i);
    fault_moment(sim, i, AFTER_ROUND);
}

/* arg: the round's id, accepted or not. A timeout arrives as a refusal. */
static void on_answer(struct sim *sim, const struct event *event)
{
    int i = event->host;
    struct requests *requests = &sim->node[i].requests;
    if (requests->rounds.in_progress && requests->round == event->arg[0] &&
        failsafe_rounds_reply(&requests->rounds, event->arg[1] != 0, node_clock(sim, i)) ==
            FAILSAFE_CONFIRMED)
        accepted_by_all(sim, i);
}

/* arg: as for on_answer, then who asked and who answers. */
static void send_answer(struct sim *sim, const struct event *event)
{
    struct event answer = *event;
    answer.fn = on_answer;
    answer.host = (int)event->arg[2];
    net_send(sim, (int)event->arg[3], &answer);
}

/* arg: who asks, the round's id, the asker's create_revision, its ttl. */
static void on_asked(struct sim *sim, const struct event *event)
{
    int self = event->host, asker = (int)event->arg[0];
    struct node *node = &sim->node[self];
    char why[LIMIT_REASON];
    if (!node->alive)
        return;
    struct failsafe_request ask = { .create_revision = event->arg[2], .ttl_ms = event->arg[3] };
    memcpy(ask.name, node_name(asker), sizeof("n1"));
    node->view.now = node_clock(sim, self);
    node->view.lease = node->keeper.lease;
    enum action running = run_current_action(&node->machine.run);
    bool yes = failsafe_check_request(&node->view, running, &ask, why) == FAILSAFE_ACCEPTED;
    if (yes)
        node_send(sim, self,
                  &(struct machine_event){ MACHINE_FAILSAFE_ACKED,
                                           .failsafe_acked = { node->view.now, &ask } });
    int late_ms = sim->focus != NULL ? sim->focus->late_answer_ms : 0;
    struct event answer = { .fn = send_answer,
                            .host = HOST_NONE,
                            .proc = PROC_SIDECAR,
                            .arg = { event->arg[1], yes, asker, self } };
    sim_at(sim, late_ms > 0 ? rng_range(&sim->rng, 0, MS(late_ms)) : 0, &answer);
    if (yes)
        fault_moment(sim, self, AFTER_PROMISE);
}

static void ask_others(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    struct requests *requests = &node->requests;
    requests->round = ++requests->last_id;
    for (int p = 0; p < sim->n; p++) {
        struct event ask = { .fn = on_asked,
                             .host = p,
                             .proc = PROC_SIDECAR,
                             .arg = { i, requests->round, node->keeper.lease.create_revision,
                                      requests->rounds.ttl_ms } };
        if (requests->others >> p & 1)
            net_send(sim, i, &ask);
    }
    struct event timeout = {
        .fn = on_answer, .host = i, .proc = PROC_SIDECAR, .arg = { requests->round, false }
    };
    sim_at(sim, MS(failsafe_rounds_timeout_ms(&requests->rounds)), &timeout);
}

/* The timer beside the cycle. */
static void on_look(struct sim *sim, const struct event *event)
{
    int i = event->host;
    struct node *node = &sim->node[i];
    struct requests *requests = &node->requests;
    sim_at(sim, MS(node->view.policy.ttl_ms / 32), event);
    if (!requests->may_ask)
        return;
    enum failsafe_progress progress = failsafe_rounds_begin(
        &requests->rounds, &node->keeper.lease, keeper_failsafe_ttl_ms(&node->keeper),
        (size_t)__builtin_popcount(requests->others), node_clock(sim, i));
    if (progress == FAILSAFE_WAITING)
        ask_others(sim, i);
    if (progress == FAILSAFE_CONFIRMED)
        accepted_by_all(sim, i);
}

void failsafe_start(struct sim *sim, int i)
{
    struct event look = { .fn = on_look, .host = i, .proc = PROC_SIDECAR };
    if (sim->failsafe)
        sim_at(sim, MS(sim->ttl_ms / 32), &look);
}

void failsafe_cycle(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    struct requests *requests = &node->requests;
    struct names names;
    if (!sim->failsafe)
        return;
    publish_members(sim, i);
    bool may_ask =
        view_is_primary(&node->view) && failsafe_members_to_ask(&node->view, false, &names);
    node_set others = may_ask ? set_of(&names) : 0;
    if (may_ask != requests->may_ask || others != requests->others)
        failsafe_rounds_cancel(&requests->rounds);
    requests->may_ask = may_ask;
    requests->others = others;
}
