#include "tests/sim/refusal.h"

#include "tests/sim/archive.h"
#include "tests/sim/sim.h"

enum { TWIN_PERMILLE = 100, RESTART_PERMILLE = 5 };

static void ask_twin(struct sim *sim, int i, const struct machine_event *observed)
{
    static struct machine twin;
    static struct view view;
    const struct node *node = &sim->node[i];
    struct archive_use use = archive_use_new();
    twin = node->machine;
    twin.view = &view;
    view = node->view;
    machine_forget(&view, node->view.memory.started_at);
    state_record_recall_refusals(&twin.record, &view);
    (void)archive_observe(sim, i, 0, &use, &view);
    (void)machine_step(&twin, observed);
    sim->counters.situation[SITUATION_TWIN_ASKED]++;
    if (twin.decision.action == ACT_ACQUIRE)
        check_broken(sim, "I4", "a new sidecar of %s would lead, and this one says: %s",
                     node_name(i), node->machine.decision.reason);
}

void refusal_after_cycle(struct sim *sim, int i, const struct machine_event *observed)
{
    const struct node *node = &sim->node[i];
    if (!node->machine.decision.race_blocked)
        return;
    /* These only space the attempts: the twin would run the script, or the command, before S4. */
    bool retries = view_pre_promote_failed(&node->view) ||
                   (node->view.pg.standby.archive_fatal && archive_is_read_by(sim, i));
    if (!retries && rng_chance(&sim->rng, TWIN_PERMILLE))
        ask_twin(sim, i, observed);
    if (sim->healed_us == 0 && !sim->quiet && rng_chance(&sim->rng, RESTART_PERMILLE)) {
        sim->counters.situation[SITUATION_RESTARTED_IN_REFUSAL]++;
        sidecar_crash(sim, i, rng_range(&sim->rng, MS(100), MS(900)));
    }
}
