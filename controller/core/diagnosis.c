#include "controller/core/diagnosis.h"

#include <stdio.h>
#include <string.h>

#include "controller/core/labels.h"
#include "controller/core/major_upgrade.h"
#include "controller/core/quorum.h"

#define KEEP_RUNNING "Do not stop or uninstall the release, or drain a node. "
#define RETAIN                                                                                     \
    "keep each volume: kubectl patch pv VOLUME -p '{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Retain\"}}'"

/* Returns the next free entry, which counts once `n` is raised. */
static struct problem *draft(struct diagnosis *diagnosis, enum problem_kind kind)
{
    diagnosis->problems[diagnosis->n] = (struct problem){ .kind = kind };
    return &diagnosis->problems[diagnosis->n];
}

/* A primary needs a successor on claims that stay. */
static bool may_give_up(const struct rollout_view *view, const struct pod *pod)
{
    const struct pod *primary = labels_primary(view->cluster, view->pods);
    const struct pod *witness = quorum_witness_pod(view->pods);
    for (int i = 0; i < view->replicas; i++) {
        const struct pod *other = rollout_pod_at(view, i);
        if (other != pod && (other == NULL || !other->ready || other->deleting))
            return false;
    }
    return primary != NULL && !view->cluster->paused &&
           (!view->witness_exists || (witness != NULL && witness->ready && !witness->deleting)) &&
           (pod != primary || rollout_switchover_target(view, false) != NULL);
}

/* Names one step at a time. The primary's pod is never deleted, because its claims would go even if
 * the handover failed. */
static void advise_rescue(const struct rollout_view *view, const struct pod *next,
                          struct problem *problem)
{
    if (next != NULL && view->replicas < 2) {
        problem_write(problem->remedy, KEEP_RUNNING
                      "Do not delete the pod, which has the only copy. First " RETAIN
                      ". Then bind the volumes to new claims; see docs/operate/volumes.md");
        return;
    }
    if (view->storage->shared_deleting[0] != '\0' || next == NULL) {
        problem_write(
            problem->remedy,
            KEEP_RUNNING
            "First " RETAIN
            ". No new pod can mount %s, so name another claim in the values, such as backup.volume.existingClaim. The rolling restart then saves the members' data; see docs/operate/volumes.md",
            view->storage->shared_deleting);
        return;
    }
    problem_write(
        problem->remedy,
        KEEP_RUNNING
        "A rolling restart saves the data: the standbys first, the primary after a switchover. \"pgvigilctl doctor\" names each step when it is safe%s",
        view->cluster->strict && view->replicas < 3
            ? ". Set replicas=3 first, or commits block during each clone"
            : "");
    if (!may_give_up(view, next))
        problem_write(problem->step,
                      ". It needs a primary, all other members, and no pause. Meanwhile, " RETAIN);
    else if (strcmp(next->name, view->cluster->leader) == 0)
        problem_write(
            problem->step,
            ". Now run: kubectl -n %s exec %s -c sidecar -- pgvigilctl switchover --leader %s --candidate %s --force",
            view->namespace, next->name, next->name, rollout_switchover_target(view, false)->name);
    else
        problem_write(problem->step, ". Now run: kubectl -n %s delete pod %s", view->namespace,
                      next->name);
}

/* The claims of a lost node or of a departing pod are deleted on purpose. */
static void find_deleted_claims(struct diagnosis *diagnosis, const struct rollout_view *view)
{
    const struct pod *next = NULL;
    const char *example = view->storage->shared_deleting;
    diagnosis->deleted_claims = example[0] != '\0';
    for (int i = 0; i < LIMIT_MEMBERS; i++) {
        const struct member_storage *member = &view->storage->members[i];
        const struct pod *pod = rollout_pod_at(view, i);
        if (pod == NULL || pod->deleting || pod->node_unreachable ||
            storage_deleted_claim(member) == NULL)
            continue;
        for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++)
            diagnosis->deleted_claims += member->claims[kind].deleting;
        if (next == NULL || !pod->ready || strcmp(next->name, view->cluster->leader) == 0) {
            next = pod;
            example = storage_deleted_claim(member)->name;
        }
    }
    if (diagnosis->deleted_claims == 0)
        return;
    struct problem *problem = draft(diagnosis, PROBLEM_CLAIM_DELETED);
    problem_write(problem->message,
                  "the claim %s%s been deleted; the data is lost when the pods are gone", example,
                  diagnosis->deleted_claims > 1 ? " and others have" : " has");
    advise_rescue(view, next, problem);
    diagnosis->n++;
}

/* A pod that has just got a node has its full time to start. */
static bool stays_absent(const struct rollout_view *view, struct absence *absence, bool expected,
                         const struct pod *pod)
{
    bool placed = pod != NULL && pod->node[0] != '\0' && !pod->deleting;
    if (placed && !absence->placed)
        absence->since = (struct mono){ 0 };
    absence->placed = placed;
    mono_track_since(&absence->since,
                     expected && view->replicas > 0 && (pod == NULL || !pod->ready), view->now);
    return mono_true_for(absence->since, view->now, ABSENCE_PATIENCE_MS);
}

static void find_missing_members(struct diagnosis *diagnosis, const struct rollout_view *view)
{
    for (int i = 0; i < LIMIT_MEMBERS; i++) {
        bool expected = i < view->replicas || i < view->chart_replicas;
        if (!stays_absent(view, &diagnosis->data[i], expected, rollout_pod_at(view, i)))
            continue;
        struct problem *problem = draft(diagnosis, PROBLEM_MEMBER_MISSING);
        (void)snprintf(problem->member, sizeof(problem->member), "%s-%d", view->set, i);
        diagnosis->n += absence_explain_data_member(view, i, problem);
    }
    bool has_witness =
        view->storage->wanted[CLAIM_ETCD].size_bytes > 0 && !rollout_is_single_instance(view);
    if (!stays_absent(view, &diagnosis->witness, has_witness, quorum_witness_pod(view->pods)))
        return;
    struct problem *problem = draft(diagnosis, PROBLEM_MEMBER_MISSING);
    (void)snprintf(problem->member, sizeof(problem->member), "%s-witness", view->set);
    diagnosis->n += absence_explain_witness(view, problem);
}

static void find_routing_problem(struct diagnosis *diagnosis, const struct diagnosis_input *input)
{
    const struct rollout_view *view = input->view;
    const struct member *leader = cluster_member(view->cluster, view->cluster->leader);
    bool serves = view->cluster->known && leader != NULL && leader->state == MEMBER_RUNNING &&
                  member_role_leads(leader->role);
    mono_track_since(&diagnosis->unrouted_since, serves && !input->routed, view->now);
    if (!mono_true_for(diagnosis->unrouted_since, view->now, DIAGNOSIS_ROUTING_MS))
        return;
    struct problem *problem = draft(diagnosis, PROBLEM_ROUTING);
    problem_write(problem->message, "the Service %s-primary does not lead to the primary %s",
                  view->set, view->cluster->leader);
    problem_write(
        problem->remedy,
        "Remove what stops the controller, such as a webhook or a changed Role. See: kubectl -n %s logs -l app.kubernetes.io/instance=%s,app.kubernetes.io/component=controller",
        view->namespace, view->set);
    diagnosis->n++;
}

static void find_shared_zone(struct diagnosis *diagnosis, const struct rollout_view *view)
{
    const struct pod *witness = quorum_witness_pod(view->pods);
    const struct pod *voters[] = { rollout_pod_at(view, 0), rollout_pod_at(view, 1), witness };
    for (size_t i = 0; i < 3 && witness != NULL; i++) {
        const struct pod *a = voters[i], *b = voters[(i + 1) % 3];
        if (a == NULL || b == NULL || a->zone[0] == '\0' || strcmp(a->zone, b->zone) != 0)
            continue;
        struct problem *problem = draft(diagnosis, PROBLEM_SHARED_ZONE);
        problem_write(problem->message,
                      "the etcd voters %s and %s are both in %s, whose loss would stop writes",
                      a->name, b->name, a->zone);
        problem_write(
            problem->remedy,
            "Provide nodes in three zones, and see \"Zones\" in docs/install/kubernetes-options.md");
        diagnosis->n++;
        return;
    }
}

static void find_copies_in_one_zone(struct diagnosis *diagnosis, const struct rollout_view *view)
{
    const struct pod *primary = labels_primary(view->cluster, view->pods);
    if (primary == NULL || primary->zone[0] == '\0' || !sync_mode_is_active(&view->cluster->sync))
        return;
    const struct commit_rule rule = sync_state_commit_rule(&view->cluster->sync);
    struct names beside = { .n = 0 };
    for (size_t i = 0; i < rule.names.n; i++) {
        const struct pod *pod = pods_named(view->pods, rule.names.name[i]);
        if (pod != NULL && pod != primary && strcmp(pod->zone, primary->zone) == 0)
            names_add(&beside, pod->name);
    }
    if (beside.n == 0 || (int)beside.n < rule.needed)
        return;
    char names[LIMIT_MEMBERS * LIMIT_NAME];
    struct problem *problem = draft(diagnosis, PROBLEM_COPIES_IN_ONE_ZONE);
    problem_write(
        problem->message,
        "the primary %s and enough standbys to confirm a commit (%s) are in %s, whose loss would allow no failover",
        primary->name, names_join(&beside, names, sizeof(names)), primary->zone);
    problem_write(problem->remedy, "Move a member to another zone");
    if ((int)beside.n + 1 < view->replicas)
        problem_write(problem->remedy, ", or raise settings.synchronous_node_count to %zu",
                      beside.n + 1);
    problem_write(problem->remedy, "; see \"Zones\" in docs/install/kubernetes-options.md");
    diagnosis->n++;
}

static void find_old_image(struct diagnosis *diagnosis, const struct rollout_view *view)
{
    diagnosis->old_image = major_upgrade_is_rolled_back(view);
    if (!diagnosis->old_image)
        return;
    struct problem *problem = draft(diagnosis, PROBLEM_OLD_IMAGE);
    problem_write(
        problem->message,
        "postgres.image is %s, which cannot read the upgraded data, so a recreated pod stays down",
        view->image);
    problem_write(
        problem->remedy,
        "Restore the new image, with another helm rollback or by repeating the upgrade's command");
    diagnosis->n++;
}

static void add_skipped_restore(struct diagnosis *diagnosis)
{
    struct problem *problem = draft(diagnosis, PROBLEM_RESTORE_SKIPPED);
    problem_write(
        problem->message,
        "the release was reinstalled on its claims, so it kept their data and did not restore "
        "again. If restore.source was edited after the restore, the data is the former source's");
    problem_write(
        problem->remedy,
        "If that is what you want, run helm upgrade with --reuse-values --set restore.enabled=false. "
        "To restore again, install under another name");
    diagnosis->n++;
}

void diagnosis_update(struct diagnosis *diagnosis, const struct diagnosis_input *input)
{
    diagnosis->n = 0;
    find_deleted_claims(diagnosis, input->view);
    find_routing_problem(diagnosis, input);
    find_old_image(diagnosis, input->view);
    find_shared_zone(diagnosis, input->view);
    find_copies_in_one_zone(diagnosis, input->view);
    if (input->restore_skipped)
        add_skipped_restore(diagnosis);
    if (input->pods_known)
        find_missing_members(diagnosis, input->view);
    if (input->watch_failure == NULL)
        return;
    struct problem *problem = draft(diagnosis, PROBLEM_WATCH);
    problem_write(problem->message,
                  "the controller reacts late or not at all, because it cannot watch %s",
                  input->watch_failure);
    problem_write(
        problem->remedy,
        "Check the API server. Restore a changed Role with: helm upgrade RELEASE CHART --reuse-values (Helm 4: --force-conflicts)");
    diagnosis->n++;
}
