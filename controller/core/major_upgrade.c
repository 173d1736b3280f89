#include "controller/core/major_upgrade.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "controller/core/labels.h"
#include "controller/core/quorum.h"

bool major_upgrade_is_running(const struct rollout_view *view)
{
    const struct cluster_view *cluster = view->cluster;
    return cluster->known && upgrade_is_active(&cluster->upgrade) &&
           (strcmp(cluster->leader, cluster->upgrade.leader) == 0 ||
            (cluster->upgrade.restore.leaderless && upgrade_is_pending(&cluster->upgrade)));
}

const struct pod_upgrade *major_upgrade_versions(const struct rollout_view *view)
{
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (pod->upgrade.to != 0 && strcmp(pod->revision, view->revision) == 0)
            return &pod->upgrade;
    }
    return NULL;
}

/* Returns 0 if it is unknown. The record is newer than a poll, but does not outlast a rebuilt etcd. */
static int data_major(const struct rollout_view *view)
{
    const struct upgrade *record = &view->cluster->upgrade;
    if (upgrade_known_major(record) > view->leader_major)
        return record->to;
    return view->leader_major;
}

static const char *short_name(const char *image)
{
    image += text_starts_with(image, "docker.io/") ? strlen("docker.io/") : 0;
    return image + (text_starts_with(image, "library/") ? strlen("library/") : 0);
}

static bool is_same_image(const char *a, const char *b)
{
    return strcmp(short_name(a), short_name(b)) == 0;
}

bool major_upgrade_is_rolled_back(const struct rollout_view *view)
{
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod_upgrade *pod = &view->pods->pod[i].upgrade;
        if (pod->from < pod->to && pod->to <= data_major(view) &&
            is_same_image(pod->old_image, view->image))
            return true;
    }
    return false;
}

const char *major_upgrade_superseded_image(const struct rollout_view *view)
{
    const struct upgrade *record = &view->cluster->upgrade;
    int major = major_upgrade_is_running(view) ? record->to : data_major(view);
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod_upgrade *pod = &view->pods->pod[i].upgrade;
        if (pod->from < pod->to && pod->to <= major)
            return pod->old_image;
    }
    return major != 0 || record->phase != UPGRADE_NONE ? "" : NULL;
}

/* Returns true if new pods would have only the new version, although the data may still be old. */
static bool lacks_old_programs(const struct rollout_view *view)
{
    int major = data_major(view);
    for (size_t i = 0; view->upgrade.attempt == 0 && i < view->pods->n; i++) {
        const struct pod_upgrade *pod = &view->pods->pod[i].upgrade;
        if (pod->from < pod->to && (major == 0 || major == pod->from) &&
            is_same_image(pod->new_image, view->image))
            return true;
    }
    return false;
}

/* A rollback can bring back an attempt before the recorded one. */
static bool was_attempted(const struct rollout_view *view, int major)
{
    char prefix[LIMIT_NAME];
    size_t length = (size_t)snprintf(prefix, sizeof(prefix), MAJOR_UPGRADE_ID, major);
    const char *id = upgrade_last_id(&view->cluster->upgrade);
    return strncmp(id, prefix, length) == 0 &&
           strtol(id + length, NULL, 10) >= view->upgrade.attempt;
}

static bool recreates_data_pod(const struct rollout_decision *step)
{
    return step->action == ROLLOUT_DELETE ||
           (step->action == ROLLOUT_REPLACE && step->replacement.action == REPLACEMENT_HOLD_POD);
}

/* After the commit, the upgrade may be waiting for the repair of a member that does not work. */
static bool is_repair(const struct rollout_view *view, const struct rollout_decision *step)
{
    const struct member *member = cluster_member(view->cluster, step->pod->name);
    if (upgrade_is_pending(&view->cluster->upgrade))
        return false;
    if (strcmp(step->pod->name, view->cluster->leader) == 0)
        return labels_primary(view->cluster, view->pods) == NULL &&
               names_has(&view->failed, step->pod->name);
    bool new_claims =
        step->action == ROLLOUT_REPLACE || step->pod->replacing || step->pod->refitting;
    return !step->pod->ready &&
           (new_claims || member == NULL || member->state != MEMBER_CREATING_REPLICA);
}

static bool disturbs_upgrade(const struct rollout_view *view, const struct rollout_decision *step)
{
    if (recreates_data_pod(step))
        return !is_repair(view, step);
    const struct pod *witness = quorum_witness_pod(view->pods);
    if (step->action == ROLLOUT_REMOVE_WITNESS)
        return witness != NULL && !witness->deleting && quorum_pod_votes(view, witness);
    return step->action == ROLLOUT_SWITCHOVER || step->action == ROLLOUT_RESTART;
}

static struct rollout_decision wait_for(const char *event, const char *reason)
{
    return (struct rollout_decision){ .action = ROLLOUT_WAIT, .event = event, .reason = reason };
}

static struct rollout_decision request_if_due(const struct rollout_view *view,
                                              struct rollout_decision done)
{
    const struct pod_upgrade *versions = major_upgrade_versions(view);
    if (versions == NULL || data_major(view) == 0)
        return wait_for(NULL, "waiting for the pods to report their versions of PostgreSQL");
    if (data_major(view) >= versions->to)
        return done;
    if (was_attempted(view, versions->to))
        return wait_for(
            "UpgradeFailed",
            "the major upgrade was undone, and the old version serves. Remove the cause and "
            "raise upgrade.attempt, or roll back to the last revision without upgrade.from");
    /* A drain that the rollout has delayed goes first. */
    const struct pod *primary = labels_primary(view->cluster, view->pods);
    if (primary == NULL || primary->cordoned ||
        !mono_true_for(view->healthy_since, view->now, ROLLOUT_HEALTHY_MS))
        return wait_for(
            NULL,
            "the major upgrade needs pods that have been ready for 10 s, and a primary whose node is not cordoned");
    if (mono_before(view->now, view->upgrade.retry_at))
        return wait_for(NULL, view->upgrade.obstacle);
    return (struct rollout_decision){ .action = ROLLOUT_UPGRADE,
                                      .reason = "requesting the major upgrade" };
}

struct rollout_decision major_upgrade_review(const struct rollout_view *view,
                                             struct rollout_decision step)
{
    bool idle = step.action == ROLLOUT_DONE || step.action == ROLLOUT_WAIT;
    if (major_upgrade_is_rolled_back(view) && (idle || recreates_data_pod(&step)))
        return wait_for(
            "UpgradeIrreversible",
            "postgres.image cannot read the data, which has been upgraded to a newer major version. The "
            "running pods are kept, but a recreated pod cannot start PostgreSQL. Restore the new "
            "image now, for example with another helm rollback");
    if ((upgrade_is_active(&view->cluster->upgrade) && step.action == ROLLOUT_DONE) ||
        (major_upgrade_is_running(view) && (idle || disturbs_upgrade(view, &step))))
        return wait_for(NULL, upgrade_is_restore(&view->cluster->upgrade)
                                  ? "a restore is in progress"
                                  : "a major upgrade is in progress");
    bool incomplete = lacks_old_programs(view);
    if (incomplete && data_major(view) == 0 && recreates_data_pod(&step) && step.pod->was_ready &&
        step.pod->upgrade.to != 0)
        return wait_for(
            NULL,
            "waiting for the leader to report its version of PostgreSQL; if it cannot, restore "
            "upgrade.from with upgrade.check.enabled=false");
    if (incomplete && data_major(view) != 0 && (idle || recreates_data_pod(&step)))
        return wait_for(
            "UpgradeIncomplete",
            "the data has not been upgraded, so postgres.image cannot read it without upgrade.from. "
            "The running pods are kept. Restore upgrade.from, or the old image");
    return step.action == ROLLOUT_DONE && view->upgrade.attempt > 0 ? request_if_due(view, step)
                                                                    : step;
}
