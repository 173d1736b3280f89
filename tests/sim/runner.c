/* Carries out the machine's effects on the models, as sidecar_send does in the product. */
#include "sidecar/core/election/basis.h"
#include "tests/sim/sim.h"

/* "Crashes between any two plan steps". */
static bool crashes_here(struct sim *sim)
{
    return !sim->quiet && sim->healed_us == 0 && sim->now_us > SECONDS(15) &&
           rng_chance(&sim->rng, 2);
}

static void on_restart(struct sim *sim, const struct event *event)
{
    if (sim->host[event->arg[0]].alive)
        node_boot(sim, (int)event->arg[0]);
}

void sidecar_crash(struct sim *sim, int i, int64_t back_us)
{
    node_die(sim, i);
    struct event event = { .fn = on_restart, .host = HOST_NONE, .arg = { i } };
    sim_at(sim, back_us, &event);
}

void runner_cancel(struct sim *sim, int i)
{
    step_dcs_drop(sim, i);
    sim->node[i].runner.op++;
    sim->node[i].tool = 0;
}

static void end_step(struct sim *sim, int i, const struct ended *end)
{
    runner_cancel(sim, i);
    if (end->plan == OUTCOME_COMPLETED && end->action == ACT_RECLONE)
        sim->evidence[i].reinit = false;
    if (end->plan == OUTCOME_FAILED)
        say_line(sim, i, "plan: %s stopped at \"%s\"", action_name(end->action),
                 step_name(end->kind));
    if (end->plan == OUTCOME_INTERRUPTED)
        say_line(sim, i, "plan: %s dropped for %s", action_name(end->action),
                 action_name(sim->node[i].machine.decision.action));
}

static void begin_plan(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    struct runner *runner = &node->runner;
    const struct decision *decision = &node->machine.decision;
    runner->began_us = sim->now_us;
    runner->peer = node_index(decision->peer);
    sim->evidence[i].reached = false;
    runner->accepts_loss = decision->accepts_loss;
    sim->counters.situation[SITUATION_YIELDED] +=
        decision->action == ACT_RELEASE && basis_yields_to(&node->view) != NULL;
    step_dcs_plan_began(sim, i);
    say_line(sim, i, "plan: %s%s", action_name(decision->action),
             decision->accepts_loss ? ", accepting loss" : "");
}

static void start_step(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct step *step = run_current_step(&node->machine.run);
    if (node->machine.run.at > 0 && crashes_here(sim)) {
        sim->counters.fault[0]++;
        sidecar_crash(sim, i, rng_range(&sim->rng, MS(100), MS(900)));
        return;
    }
    node->runner.op++;
    node->wants_out |= step->kind == STEP_REQUEST_SYNC_REMOVAL;
    sim->counters.step[step->kind]++;
    say_line(sim, i, "  step: %s", step_name(step->kind));
    if (!step_dcs(sim, i, step) && !step_postgres(sim, i, step))
        node_send(sim, i, &(struct machine_event){ .kind = MACHINE_NO_OPERATION });
}

static void on_recorded(struct sim *sim, const struct event *event)
{
    int i = event->host;
    struct node *node = &sim->node[i];
    bool succeeded = sim->healed_us != 0 || !rng_chance(&sim->rng, 5);
    if (succeeded)
        node->state_file = node->machine.record.writing;
    node_send(
        sim, i,
        &(struct machine_event){ MACHINE_RECORDED, .recorded = { node_clock(sim, i), succeeded } });
}

/* effects.replace_guard needs nothing here: the fault that ends a guard also starts the next one. */
void node_send(struct sim *sim, int i, const struct machine_event *event)
{
    struct node *node = &sim->node[i];
    const struct effects effects = machine_step(&node->machine, event);
    evidence_note_event(sim, i, event);
    if (effects.guard_silent)
        say_line(sim, i, "guard: silent -> renewal is suspended");
    if (effects.write_record)
        sim_at(sim, rng_tail(&sim->rng, MS(1), MS(40)),
               &(struct event){ .fn = on_recorded, .host = i, .proc = PROC_SIDECAR });
    if (effects.ended.step != OUTCOME_NONE)
        end_step(sim, i, &effects.ended);
    if (effects.withdraw_nosync)
        node->wants_out = false;
    if (effects.plan_began)
        begin_plan(sim, i);
    if (effects.start_step)
        start_step(sim, i);
    if (!node->alive)
        return;
    if (effects.reload_dcs)
        observe_resync(sim, i);
    if (effects.poll_peers_ms != 0 && sim->now_us - node->polled_us > MS(effects.poll_peers_ms))
        observe_poll(sim, i);
    if (effects.cycle_now)
        node_wake_now(sim, i);
}

void runner_op_done(struct sim *sim, int i, uint32_t op, enum err_code code)
{
    struct node *node = &sim->node[i];
    if (!node->alive || !node->machine.run.running || node->runner.op != op)
        return;
    node->tool = 0;
    node->seen_us = 0; /* looked at anew */
    node_send(sim, i, &(struct machine_event){ MACHINE_OPERATION_ENDED, .operation = { code } });
}
