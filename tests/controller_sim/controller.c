/* Each request has the preconditions of the real one, which are taken from the watched objects. */
#include "controller/core/removal.h"
#include "tests/controller_sim/parts.h"

enum { EFFECT_MS = 2000, FAILURE_MS = 5000 };

/* Returns NULL if the pod has been replaced. */
static struct sim_pod *same_pod(struct world *world, const struct sim_controller *controller,
                                const struct pod *pod)
{
    int slot = observe_slot_of(pod);
    return world->api.pods[slot].uid == controller->api.pods[slot].uid ? &world->api.pods[slot]
                                                                       : NULL;
}

static void hold_or_release(struct world *world, const struct sim_controller *controller,
                            const struct rollout_decision *step)
{
    struct sim_pod *pod = same_pod(world, controller, step->pod);
    bool hold = step->replacement.action == REPLACEMENT_HOLD_POD;
    if (pod == NULL || (hold && pod->deleted_at != 0))
        return;
    *(step->replacement.refit ? &pod->refitting : &pod->replacing) = hold;
    if (hold && !step->replacement.refit)
        pod->source_uid = controller->api.pods[pod_ordinal("db", controller->cluster.leader)].uid;
}

static void replace(struct world *world, const struct sim_controller *controller,
                    const struct rollout_decision *decision)
{
    const struct replacement_step *step = &decision->replacement;
    enum sim_volume volume = step->kind == CLAIM_DATA ? DATA : ETCD;
    const struct sim_claim *seen = &controller->api.claims[step->ordinal][volume];
    struct sim_claim *claim = &world->api.claims[step->ordinal][volume];
    if (step->action == REPLACEMENT_HOLD_POD || step->action == REPLACEMENT_RELEASE_POD) {
        hold_or_release(world, controller, decision);
        return;
    }
    if (claim->uid != seen->uid || claim->version != seen->version)
        return;
    claim->version++;
    if (step->action == REPLACEMENT_ACCEPT) {
        claim->accepted_at = world->now;
        claim->accepted_timeline = controller->keys.timeline;
    } else if (step->action == REPLACEMENT_DELETE_CLAIM) {
        check_claim_deletion(world, step->ordinal, volume);
        claim->deleting = true;
    } else if (step->action == REPLACEMENT_UNPROTECT_CLAIM) {
        if (volume == DATA)
            check_claim_deletion(world, step->ordinal, volume);
        claim->unprotected = true;
    } else if (step->action == REPLACEMENT_CREATE_CLAIM) {
        kubernetes_create_claim(world, claim, (int)(step->bytes >> 30));
        claim->values_gb = controller->api.workloads.size_gb;
        claim->replaced_pod = step->refit ? 0 : controller->api.pods[step->ordinal].uid;
    } else if (step->action == REPLACEMENT_COMPLETE) {
        claim->replaced_pod = 0;
    } else {
        claim->replace = false;
    }
}

static void delete_pod(struct world *world, int slot)
{
    if (world->api.pods[slot].uid == 0 || world->api.pods[slot].deleted_at != 0)
        return;
    check_pod_deletion(world, slot);
    world->nodes[slot].deleted_by_controller = true;
    kubernetes_delete_pod(world, slot);
}

static void scale(struct world *world, const struct sim_controller *controller,
                  const struct rollout_decision *step)
{
    struct sim_workloads *set = &world->api.workloads;
    if (set->version != controller->api.workloads.version)
        return;
    set->version++;
    if (step->action == ROLLOUT_SCALE)
        set->retained = step->replicas - set->replicas;
    else
        set->witness_off = step->action == ROLLOUT_REMOVE_WITNESS;
    for (int slot = DATA_SLOTS; set->witness_off && slot < SLOTS; slot++)
        delete_pod(world, slot);
}

static void switch_over(struct world *world, struct sim_controller *controller,
                        const struct pod *to)
{
    check_switchover(world, observe_slot_of(to));
    database_switch_over(world, pod_ordinal("db", controller->cluster.leader), observe_slot_of(to));
    controller->busy_until = world->now + EFFECT_MS;
}

static void carry_out(struct world *world, struct sim_controller *controller,
                      const struct rollout_decision *step)
{
    struct sim_pod *pod = step->pod != NULL ? same_pod(world, controller, step->pod) : NULL;
    switch (step->action) {
    case ROLLOUT_DONE:
    case ROLLOUT_WAIT:
    case ROLLOUT_RESTART:
        break;
    case ROLLOUT_DELETE:
        if (pod != NULL)
            delete_pod(world, observe_slot_of(step->pod));
        controller->busy_until = world->now + EFFECT_MS;
        break;
    case ROLLOUT_SWITCHOVER:
        switch_over(world, controller, step->pod);
        break;
    case ROLLOUT_REMOVE_WITNESS:
    case ROLLOUT_CREATE_WITNESS:
    case ROLLOUT_SCALE:
        scale(world, controller, step);
        break;
    case ROLLOUT_ADMIT_WITNESS:
    case ROLLOUT_DETACH:
    case ROLLOUT_ATTACH:
        if (pod != NULL) {
            pod->gated = false;
            pod->detached = step->action == ROLLOUT_DETACH;
        }
        break;
    case ROLLOUT_UPGRADE:
        check_upgrade_request(world, controller->api.workloads.data.revision);
        database_request_upgrade(world, controller->api.workloads.data.revision);
        controller->busy_until = world->now + EFFECT_MS;
        break;
    case ROLLOUT_REPLACE:
        replace(world, controller, step);
        break;
    }
}

static void publish_stops(struct world *world, const struct stop_plan *plan)
{
    struct sim_keys *keys = &world->keys;
    for (int slot = 0; slot <= DATA_SLOTS; slot++) {
        bool waits = names_has(&plan->waiting, observe_member_name(slot));
        if (keys->waiting[slot] && !waits && slot < DATA_SLOTS)
            check_release(world, slot);
        if (keys->waiting[slot] != waits || plan->held != NULL)
            keys->waiting_written_at = world->now;
        keys->waiting[slot] = waits;
    }
}

static void patch_labels(struct world *world, const struct sim_controller *controller,
                         const struct members_plan *plan)
{
    for (size_t i = 0; i < controller->pods.n; i++) {
        const struct pod *seen = &controller->pods.pod[i];
        struct sim_pod *pod = same_pod(world, controller, seen);
        if (pod == NULL)
            continue;
        pod->exempt = seen == plan->budget_exempt;
        if (controller->cluster.known)
            pod->labelled = seen->component == COMPONENT_DATA &&
                            controller->keys.members[observe_slot_of(seen)].running;
    }
}

static void act(struct world *world, struct sim_controller *controller,
                const struct members_plan *plan)
{
    const struct rollout_decision *step = &plan->step;
    if (step->action != ROLLOUT_DONE && step->action != ROLLOUT_WAIT) {
        world_note(world, "controller: action %d.%d on %s: %s", step->action,
                   step->replacement.action, step->pod != NULL ? step->pod->name : "the release",
                   step->reason);
        members_note_step(&controller->view, step);
        bool fails = world->faulty && rng_chance(&world->rng, 100);
        if (!fails || rng_chance(&world->rng, 500)) /* or only the response is lost */
            carry_out(world, controller, step);
        if (fails)
            controller->busy_until = world->now + FAILURE_MS;
    } else if (plan->uncordoned != NULL) {
        controller->view.cordon_switchover_at.ms = world->now;
        switch_over(world, controller, plan->uncordoned);
    } else if (plan->removed != NULL) {
        int slot = pod_ordinal("db", plan->removed);
        world_note(world, "controller: removes %s", plan->removed);
        check_member_removal(world, slot);
        world->keys.members[slot].registered = false;
        removal_note_done(&controller->view, observe_member_name(slot));
        controller->busy_until = world->now + EFFECT_MS;
    }
}

void controller_tick(struct world *world, struct sim_controller *controller)
{
    if (world->now < world->controller_down_until) {
        controller->started = world->reports_done = false;
        return;
    }
    observe(world, controller);
    members_track(&controller->view);
    const struct members_plan plan = members_decide(&controller->view);
    if (plan.step.reason != controller->reason && plan.step.action == ROLLOUT_WAIT)
        world_note(world, "controller: waits: %s", plan.step.reason);
    controller->reason = plan.step.reason;
    world->reports_done = plan.step.action == ROLLOUT_DONE;
    if (world->reports_done && controller->api.workloads.version == world->api.workloads.version)
        check_completion(world);
    if (controller->cluster.known)
        publish_stops(world, &plan.stops);
    patch_labels(world, controller, &plan);
    if (world->now >= controller->busy_until)
        act(world, controller, &plan);
}
