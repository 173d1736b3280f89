/* N1 to N5 on the models: the requests, the rewrite and the probes. The decisions are
 * core/lease/short_lease.h's and core/lease/short_grant.h's. */
#include "sidecar/core/lease/short_grant.h"
#include "tests/sim/sim.h"

static void run_effects(struct sim *sim, int i);

int64_t short_lease_setting_ms(const struct sim *sim, int64_t ttl_ms)
{
    uint64_t kind = sim->focus != NULL && sim->focus->short_lease ? sim->seed % 8 : sim->seed % 23;
    if (kind < 3)
        return 2000;
    return kind < 20 && ttl_ms >= 4000 ? ttl_ms / 2 : 0;
}

/* ---- requests --------------------------------------------------------------------------- */

/* arg: the request's id, the answer, the grantor's process. */
static void on_answer(struct sim *sim, const struct event *event)
{
    int i = event->host;
    struct node *node = &sim->node[i];
    if (node->requests.short_request != event->arg[0])
        return;
    node->requests.short_request = 0;
    short_lease_on_reply(&node->keeper.short_lease, (enum short_answer)event->arg[1], event->arg[2],
                         node_clock(sim, i));
    run_effects(sim, i);
}

/* arg: as for on_answer, then who asked and who answers. */
static void send_answer(struct sim *sim, const struct event *event)
{
    struct event answer = *event;
    answer.fn = on_answer;
    answer.host = (int)event->arg[3];
    answer.proc = PROC_SIDECAR;
    if (answer.arg[5] ==
        sim->host[answer.host].epoch[PROC_SIDECAR]) /* a connection of that process */
        net_send(sim, (int)event->arg[4], &answer);
}

/* arg: the request's id; its sender, kind and the sender's epoch; then its other fields. */
static void on_asked(struct sim *sim, const struct event *event)
{
    int self = event->host, asker = (int)(event->arg[1] & 0xff);
    struct node *node = &sim->node[self];
    const struct short_request request = { (enum short_ask)(event->arg[1] >> 8 & 0xff),
                                           event->arg[2], event->arg[3], event->arg[4],
                                           event->arg[5] };
    if (!node->alive)
        return;
    int64_t seed = ((int64_t)sim->host[self].epoch[PROC_SIDECAR] * HOSTS + self + 1) << 20;
    bool agrees = short_grant_agrees(&node->view, seed, &request);
    if (agrees)
        node_send(sim, self,
                  &(struct machine_event){
                      MACHINE_SHORT_GRANTED,
                      .short_granted = { node_clock(sim, self), &request, node_name(asker) } });
    int late_ms = sim->focus != NULL ? sim->focus->late_answer_ms : 0;
    const struct event answer = { .fn = send_answer,
                                  .host = HOST_NONE,
                                  .arg = { event->arg[0], agrees ? SHORT_AGREED : SHORT_REFUSED,
                                           short_grant_process(&node->view, seed), asker, self,
                                           event->arg[1] >> 16 } };
    if (late_ms > 0)
        sim_at(sim, rng_range(&sim->rng, 0, MS(late_ms)), &answer);
    else
        send_answer(sim, &answer);
}

static void ask(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct short_lease *lease = &node->keeper.short_lease;
    const struct short_request *request = &lease->request;
    int64_t id = node->requests.short_request = ++node->requests.last_id;
    int64_t sender =
        i | (int64_t)request->ask << 8 | (int64_t)sim->host[i].epoch[PROC_SIDECAR] << 16;
    sim->counters.situation[SITUATION_SHORT_RETURNED] += request->ask == SHORT_RETURN;
    net_send(sim, i,
             &(struct event){ .fn = on_asked,
                              .host = node_index(lease->terms.grantor),
                              .proc = PROC_SIDECAR,
                              .arg = { id, sender, request->process, request->revision,
                                       request->lease_id, request->length_ms } });
    sim_at(sim, MS(short_lease_timeout_ms(lease)),
           &(struct event){
               .fn = on_answer, .host = i, .proc = PROC_SIDECAR, .arg = { id, SHORT_SILENT } });
}

/* ---- the rewrite ------------------------------------------------------------------------ */

static void on_rewritten(struct sim *sim, int, enum err_code code, const struct lease_acquisition *)
{
    sim->counters.situation[SITUATION_SHORT_REWRITTEN] += code == ERR_OK;
}

/* To one member at a time, which is only slower than the product. */
static void rewrite(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct short_lease *lease = &node->keeper.short_lease;
    struct txn txn;
    if (node->requests.call[SLOT_REWRITE].id != 0)
        return;
    txn_init(&txn, node_name(i));
    short_lease_rewrite_txn(lease, &node->keeper.lease, &txn);
    txn_send(sim, i, SLOT_REWRITE, &(struct request){ .purpose = FOR_REWRITE, .txn = &txn },
             mono_add(node_clock(sim, i), short_lease_timeout_ms(lease)), on_rewritten);
}

/* ---- the leader's timer and cycle ------------------------------------------------------- */

static void on_timer(struct sim *sim, const struct event *event)
{
    struct node *node = &sim->node[event->host];
    if (node->requests.short_timer != event->arg[0])
        return;
    short_lease_on_timer(&node->keeper.short_lease, node_clock(sim, event->host));
    run_effects(sim, event->host);
}

static void run_effects(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct short_lease *lease = &node->keeper.short_lease;
    const struct short_effects effects = short_lease_take_effects(&node->keeper.short_lease);
    if (lease->halt.revision != node->short_revision)
        say_line(sim, i, "short lease: revision %lld", (long long)lease->halt.revision);
    node->short_revision = lease->halt.revision;
    if (effects.send_deadline) {
        keeper_send_short_deadline(&node->keeper, node_clock(sim, i));
        keeper_run(sim, i);
    }
    if (effects.rewrite)
        rewrite(sim, i);
    if (effects.ask)
        ask(sim, i);
    if (!effects.arm)
        return;
    node->requests.short_timer = ++node->requests.last_id;
    sim_at(sim, MS(mono_diff(effects.timer, node_clock(sim, i))) + 999,
           &(struct event){ .fn = on_timer,
                            .host = i,
                            .proc = PROC_SIDECAR,
                            .arg = { node->requests.short_timer } });
}

void short_lease_cycle(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    short_lease_observe(&node->keeper.short_lease, &node->view, true);
    run_effects(sim, i);
}

/* ---- the grantor's probes --------------------------------------------------------------- */

unsigned short_lease_probe(struct sim *sim, int i, int leader)
{
    struct node *node = &sim->node[i];
    const struct host *host = &sim->host[leader];
    bool frozen = host->frozen[PROC_GUARD] && host->frozen[PROC_SIDECAR];
    bool answers = link_up(sim, i, leader) && link_up(sim, leader, i) && !frozen;
    if (node->probe_answered || !short_grant_probe_is_due(&node->view)) {
        node->leader_probes = 0;
        node->probe_answered = false;
    } else if (sim->now_us - node->probed_us >= MS(SYNC_PROBE_MS)) {
        node->leader_probes++;
        node->probed_us = sim->now_us;
        node->probe_answered = answers;
    }
    return node->leader_probes > 0 ? node->leader_probes - 1 : 0;
}
