/* The rules of a scale-in. The rollout uses only the predicates in scale_in.c. */
#include <string.h>

#include "controller/core/labels.h"
#include "controller/core/major_upgrade.h"
#include "controller/core/scale_in.h"

bool scale_in_rule_switch_over(const struct rollout_view *view, struct rollout_decision *decision)
{
    const struct pod *primary = labels_primary(view->cluster, view->pods);
    *decision =
        (struct rollout_decision){ .action = ROLLOUT_SWITCHOVER,
                                   .pod = rollout_switchover_target(view, false),
                                   .reason = "a scale-in removes the primary of a paused cluster" };
    return view->cluster->paused && primary != NULL && primary->deleting &&
           scale_in_is_surplus(view, primary->name) && decision->pod != NULL;
}

bool scale_in_rule_retain(const struct rollout_view *view, struct rollout_decision *decision)
{
    bool no_primary = mono_true_for(view->no_primary_since, view->now, SCALE_IN_NO_PRIMARY_MS);
    *decision = (struct rollout_decision){
        .action = ROLLOUT_SCALE,
        .replicas = scale_in_needed_replicas(view),
        .event = "ScaleInDelayed",
        .reason =
            "the primary or a synchronous standby is to be removed, but no remaining member "
            "has taken over; its pod is kept. Do not delete its claims. Resume a paused "
            "cluster, repair the standbys (pgvigilctl doctor), or restore the value of replicas",
    };
    return view->set_known && view->cluster->known &&
           mono_true_for(view->scale_in_unsafe_since, view->now, no_primary ? 0 : SCALE_IN_MOVE_MS);
}

static bool can_continue(const struct rollout_view *view)
{
    return !view->cluster->paused && !major_upgrade_is_running(view) &&
           labels_primary(view->cluster, view->pods) != NULL &&
           scale_in_has_remaining_standby(view) && !rollout_has_terminating_data_pod(view);
}

static bool is_within_spec_replicas(const struct rollout_view *view, const struct pod *pod)
{
    return pod->component == COMPONENT_DATA &&
           pod_ordinal(view->set, pod->name) < view->replicas + view->retained;
}

/* A StatefulSet stops creating pods at the first name that a detached pod has. */
static bool has_pods_to_create(const struct rollout_view *view)
{
    int existing = 0;
    for (size_t i = 0; i < view->pods->n; i++)
        existing += is_within_spec_replicas(view, &view->pods->pod[i]) && !view->pods->pod[i].ended;
    return existing < view->replicas + view->retained;
}

bool scale_in_rule_detach(const struct rollout_view *view, struct rollout_decision *decision)
{
    *decision = (struct rollout_decision){ .action = ROLLOUT_DETACH,
                                           .reason = "no remaining standby can take over yet" };
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (is_within_spec_replicas(view, pod) && scale_in_is_surplus(view, pod->name) &&
            !pod->detached && !pod->deleting)
            decision->pod = pod;
    }
    return decision->pod != NULL && view->set_known && view->can_detach &&
           !has_pods_to_create(view) && !can_continue(view);
}

static bool must_attach(const struct rollout_view *view, const struct pod *pod)
{
    return can_continue(view) || pod->ended || view->replicas == 0 ||
           !scale_in_is_surplus(view, pod->name) ||
           (is_within_spec_replicas(view, pod) && has_pods_to_create(view));
}

/* The leader goes last, because it needs /sync to have moved. */
bool scale_in_rule_attach(const struct rollout_view *view, struct rollout_decision *decision)
{
    *decision = (struct rollout_decision){ .action = ROLLOUT_ATTACH,
                                           .reason = "a pod no longer has to be kept" };
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (pod->detached && !pod->deleting && must_attach(view, pod) &&
            (decision->pod == NULL || strcmp(pod->name, view->cluster->leader) != 0))
            decision->pod = pod;
    }
    return decision->pod != NULL && view->set_known;
}

bool scale_in_rule_resume(const struct rollout_view *view, struct rollout_decision *decision)
{
    *decision = (struct rollout_decision){ .action = ROLLOUT_SCALE,
                                           .replicas = view->replicas,
                                           .reason = "the StatefulSet need not keep further pods" };
    return view->set_known && view->retained > 0 &&
           labels_primary(view->cluster, view->pods) != NULL &&
           (can_continue(view) || scale_in_needed_replicas(view) <= view->replicas);
}
