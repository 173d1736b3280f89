#include "controller/core/members.h"

#include <string.h>

#include "base/text.h"
#include "controller/core/budget.h"
#include "controller/core/labels.h"
#include "controller/core/major_upgrade.h"
#include "controller/core/quorum.h"
#include "controller/core/recovery.h"
#include "controller/core/refit.h"
#include "controller/core/removal.h"
#include "controller/core/replacement.h"
#include "controller/core/replacement_evidence.h"
#include "controller/core/scale_in.h"
#include "controller/core/witness.h"

enum { CORDON_MS = 60000 }; /* minimum interval between switchovers from cordoned nodes */

static const char replay_event[] = "SuccessorLagging";

void members_track(struct rollout_view *view)
{
    struct mono now = view->now;
    /* Pods stay ready for a while without etcd, and its first reply may name a fenced primary. */
    bool disturbed = mono_true_for(view->no_primary_since, now, ROLLOUT_DISTURBED_MS);
    mono_track_since(&view->healthy_since,
                     view->set_known && !disturbed && rollout_is_healthy(view), now);
    mono_track_since(&view->never_ready_since, rollout_was_never_ready(view), now);
    mono_track_since(&view->witness_waiting_since, rollout_witness_is_waiting(view), now);
    mono_track_since(&view->witness_blocking_since, witness_may_block_data_pod(view), now);
    mono_track_since(&view->witness_stopped_since, view->witness_stopped && view->replicas > 0,
                     now);
    mono_track_since(&view->stuck_since, recovery_is_stuck(view), now);
    mono_track_since(&view->no_primary_since, labels_primary(view->cluster, view->pods) == NULL,
                     now);
    mono_track_since(&view->scale_in_unsafe_since, scale_in_removes_needed_member(view), now);
    mono_track_since(&view->replacement_blocked_since, replacement_is_blocked(view), now);
    mono_track_since(&view->replacement_wanted_since, replacement_is_wanted(view), now);
    mono_track_since(&view->refit_stopped_since, refit_holds_stopped_pod(view), now);
    const struct pod *witness = quorum_witness_pod(view->pods);
    if (witness != NULL && witness->node[0] != '\0')
        memcpy(view->witness_node, witness->node, sizeof(view->witness_node));
    const struct pod *leader = pods_named(view->pods, view->cluster->leader);
    if (leader != NULL && !rollout_is_outdated(view, leader))
        view->replay_awaited_since = (struct mono){ 0 };
    stops_track(view);
    quorum_track(view);
    removal_track(view);
}

static void restart_recovery_delay(struct rollout_view *view)
{
    view->never_ready_since = view->stuck_since = (struct mono){ 0 };
}

void members_note_step(struct rollout_view *view, const struct rollout_decision *step)
{
    if (step->action == ROLLOUT_DELETE) {
        restart_recovery_delay(view);
        memcpy(view->deleted_uid, step->pod->uid, LIMIT_UID);
        view->deleted_until = mono_add(view->now, QUORUM_DOUBT_MS);
    }
    if (step->action == ROLLOUT_SWITCHOVER)
        view->switchovers++;
    if (step->event == replay_event)
        mono_track_since(&view->replay_awaited_since, true, view->now);
    if (step->action == ROLLOUT_REPLACE)
        view->switchovers = 0;
    if (step->action == ROLLOUT_RESTART) {
        view->restarted_at = view->now;
        (void)text_copy(view->restarted, sizeof(view->restarted), step->pod->name);
    }
}

void members_stand_by(struct rollout_view *view)
{
    restart_recovery_delay(view);
    memset(view->unconfirmed_since, 0, sizeof(view->unconfirmed_since));
    view->replacement_blocked_since = view->refit_stopped_since = (struct mono){ 0 };
}

static bool rule_refused(const struct rollout_view *view, struct rollout_decision *decision)
{
    *decision = (struct rollout_decision){ .action = ROLLOUT_WAIT, .reason = view->refusal };
    return view->refusal != NULL;
}

static bool rule_never_ready(const struct rollout_view *view, struct rollout_decision *decision)
{
    *decision = (struct rollout_decision){
        .action = ROLLOUT_DELETE,
        .pod = rollout_next_pod_to_recreate(view),
        .reason = "it is outdated and no data pod has ever been ready",
    };
    return decision->pod != NULL;
}

static bool rule_stuck(const struct rollout_view *view, struct rollout_decision *decision)
{
    *decision = (struct rollout_decision){
        .action = ROLLOUT_DELETE,
        .pod = recovery_next_pod_to_replace(view),
        .reason =
            "it is outdated, and the cluster has no primary or has not completed its bootstrap",
    };
    return decision->pod != NULL;
}

/* The first rule that returns true decides. Those that restore a member come first. */
static bool (*const rules[])(const struct rollout_view *, struct rollout_decision *) = {
    witness_rule_recreate,
    witness_rule_start,
    witness_rule_replace_idle,
    witness_rule_make_room,
    witness_rule_admit,
    scale_in_rule_retain,
    scale_in_rule_detach,
    scale_in_rule_resume,
    scale_in_rule_attach,
    scale_in_rule_switch_over,
    replacement_rule_continue,
    refit_rule,
    rule_refused,
    rule_never_ready,
    rule_stuck,
    replacement_rule_begin,
};

/* Only a sound primary that nothing else is about to remove can postpone its switchover. */
static bool primary_can_wait(const struct rollout_view *view)
{
    const struct pod *primary = labels_primary(view->cluster, view->pods);
    if (primary == NULL || primary->deleting || primary->cordoned ||
        scale_in_is_surplus(view, primary->name))
        return false;
    const struct member *leader = cluster_member(view->cluster, primary->name);
    return leader != NULL && !leader->damaged && !leader->stalled;
}

/* The standby bounds this wait. No other reason for a switchover is subject to it. */
static struct rollout_decision unless_successor_is_warming(const struct rollout_view *view,
                                                           struct rollout_decision step)
{
    if (step.action != ROLLOUT_SWITCHOVER || !primary_can_wait(view) ||
        !cluster_member(view->cluster, step.pod->name)->warming)
        return step;
    return (struct rollout_decision){ .action = ROLLOUT_WAIT,
                                      .reason = "the next primary is warming its cache" };
}

/* The primary itself waits for a shorter replay. A standby leader has no writes to interrupt. */
static struct rollout_decision unless_successor_lags(const struct rollout_view *view,
                                                     struct rollout_decision step)
{
    const struct cluster_view *cluster = view->cluster;
    if (step.action != ROLLOUT_SWITCHOVER || !primary_can_wait(view) ||
        cluster_member(cluster, cluster->leader)->role != MEMBER_ROLE_PRIMARY ||
        cluster_member(cluster, step.pod->name)->replay_ms <= REPLAY_LONG_MS ||
        mono_true_for(view->replay_awaited_since, view->now, REPLAY_ROLLOUT_MS))
        return step;
    return (struct rollout_decision){
        .action = ROLLOUT_WAIT,
        .event = replay_event,
        .reason =
            "the next primary needs more than 5 s to replay its WAL, and writes would stop for that long. The switchover waits for up to two minutes; less write load helps"
    };
}

static struct rollout_decision decide_step(const struct rollout_view *view)
{
    struct rollout_decision decision;
    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++)
        if (rules[i](view, &decision))
            return decision;
    return unless_successor_lags(view, unless_successor_is_warming(view, rollout_decide(view)));
}

/* A deleted claim lasts only as long as its pod, and no new pod can mount it. */
static struct rollout_decision unless_it_loses_data(const struct rollout_view *view,
                                                    struct rollout_decision step)
{
    if (step.action != ROLLOUT_DELETE || view->storage == NULL || step.pod->node[0] == '\0')
        return step;
    const struct member_storage *member = replacement_storage_of(view, step.pod);
    const struct pod *primary = labels_primary(view->cluster, view->pods);
    bool last_copy = member != NULL && storage_deleted_claim(member) != NULL &&
                     (primary == NULL || primary == step.pod || primary->deleting);
    if (!last_copy && (view->storage->shared_deleting[0] == '\0' || !step.pod->was_ready))
        return step;
    return (struct rollout_decision){
        .action = ROLLOUT_WAIT,
        .reason = "a claim in use was deleted; follow the Event ClaimDeleted"
    };
}

/* An interrupted rewind costs a clone. A pod that gets new claims is cloned anyway. */
static struct rollout_decision unless_it_interrupts_rewind(const struct rollout_view *view,
                                                           struct rollout_decision step)
{
    if (step.action != ROLLOUT_DELETE || step.pod->replacing || step.pod->refitting ||
        !step.pod->has_running_container || !names_has(&view->rewinding, step.pod->name))
        return step;
    return (struct rollout_decision){
        .action = ROLLOUT_WAIT,
        .reason = names_has(&view->unchecked, step.pod->name)
                      ? "waiting for the next member to report its state"
                      : "the next member is being rewound; deleting its pod now would cost a clone"
    };
}

static struct rollout_decision unless_it_loses_slot(const struct rollout_view *view,
                                                    struct rollout_decision step)
{
    if (step.action != ROLLOUT_SWITCHOVER || view->accept_slot_loss || !primary_can_wait(view) ||
        cluster_member(view->cluster, step.pod->name)->lacks_slot[0] == '\0')
        return step;
    return (struct rollout_decision){
        .action = ROLLOUT_WAIT,
        .event = "SlotNotCopied",
        .reason =
            "the switchover would lose a logical slot, of which the standby has no copy yet. Let the consumer read a new change, and see slot-failing in pgvigilctl doctor. controller.acceptSlotLoss=true gives the slot up"
    };
}

static const struct pod *successor_of_cordoned_primary(const struct rollout_view *view)
{
    const struct pod *primary = labels_primary(view->cluster, view->pods);
    bool recent = view->cordon_switchover_at.ms != 0 &&
                  mono_diff(view->now, view->cordon_switchover_at) < CORDON_MS;
    if (!view->cordons_known || primary == NULL || !primary->cordoned || primary->deleting ||
        view->cluster->paused || recent || major_upgrade_is_running(view))
        return NULL;
    return rollout_switchover_target(view, true);
}

struct members_plan members_decide(const struct rollout_view *view)
{
    struct rollout_decision step = major_upgrade_review(view, decide_step(view));
    step = unless_it_interrupts_rewind(view, unless_it_loses_data(view, step));
    step = unless_it_loses_slot(view, step);
    return (struct members_plan){ .step = step,
                                  .stops = stops_decide(view),
                                  .budget_exempt = budget_exempt_pod(view),
                                  .blocked = witness_blocked_pod(view),
                                  .uncordoned = successor_of_cordoned_primary(view),
                                  .removed = removal_next_member(view) };
}
