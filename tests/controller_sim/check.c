/* Judges the controller by the true state. It cannot know what has happened in the last moments, so
 * an action is wrong only if the fact that forbids it is older than NOTICE_MS. */
#include "tests/controller_sim/parts.h"

enum { NOTICE_MS = TTL_MS + 2000 };

static void require(struct world *world, bool holds, const char *check, const char *how)
{
    if (holds || world->abandoned || world->broken != NULL)
        return;
    world->broken = check;
    world->how = how;
}

static bool has_served_for_long(const struct world *world)
{
    return world->serving_since != 0 && world->now - world->serving_since > NOTICE_MS;
}

static bool is_other_voter_absent(const struct world *world, int slot)
{
    for (int voter = 0; world_voter_of(slot) != NOBODY && voter < VOTERS; voter++)
        if (voter != world_voter_of(slot) && world->now - world->voted_at[voter] > NOTICE_MS)
            return true;
    return false;
}

static bool is_needed_for_quorum(const struct world *world, int slot)
{
    return has_served_for_long(world) && world_etcd_is_up(world, slot) &&
           is_other_voter_absent(world, slot);
}

static bool is_last_copy(const struct world *world, int slot)
{
    for (int other = 0; other < DATA_SLOTS; other++)
        if (other != slot && world->nodes[other].has_all_commits)
            return false;
    return world->nodes[slot].has_all_commits;
}

static bool has_hung(const struct world *world, enum watch watch)
{
    return world->now < world->hangs_until[watch] + NOTICE_MS;
}

static bool is_before_commit(const struct world *world)
{
    const struct sim_upgrade *upgrade = &world->keys.upgrade;
    return (upgrade->phase == UPGRADE_PREPARING || upgrade->phase == UPGRADE_RUNNING) &&
           world->keys.leader == upgrade->leader && world_votes(world) >= 2;
}

void check_switchover(struct world *world, int slot)
{
    require(world, !is_before_commit(world), "UPGRADE", "switched over during the upgrade");
    require(world, !world->nodes[slot].deleted_by_controller, "PRIMARY",
            "switched over to a pod that it had deleted");
}

void check_upgrade_request(struct world *world, int id)
{
    require(world, id > world->keys.upgrade.id && world->upgraded_at == 0, "UPGRADE",
            "repeated an upgrade");
}

void check_completion(struct world *world)
{
    require(world,
            world->api.workloads.data.programs != BOTH_PROGRAMS ||
                world->keys.upgrade.phase == UPGRADE_DONE,
            "UPGRADE", "reported the rollout as complete before the upgrade");
}

void check_pod_deletion(struct world *world, int slot)
{
    const struct sim_pod *pod = &world->api.pods[slot];
    require(world,
            !is_before_commit(world) ||
                (slot >= DATA_SLOTS && (!pod->ready || has_hung(world, WATCH_PODS))),
            "UPGRADE", "deleted a pod during the upgrade");
    enum programs next = world->api.workloads.data.programs;
    bool unfit = (world->upgraded_at != 0 ? next == OLD_PROGRAMS
                                          : next == NEW_PROGRAMS && has_served_for_long(world)) &&
                 world->now > world->applied_at + NOTICE_MS && !has_hung(world, WATCH_WORKLOADS);
    require(world,
            !unfit || slot >= DATA_SLOTS || !pod->ready || pod->template.programs != BOTH_PROGRAMS,
            "UPGRADE", "gave a working member an image that cannot read its data");
    require(world, !is_needed_for_quorum(world, slot), "QUORUM",
            "deleted a pod whose vote is needed");
    require(world, slot != world->keys.leader || !has_served_for_long(world), "PRIMARY",
            "deleted the pod of a working primary");
}

/* A hold is bounded by the grace period, and needs the pod's deletion to have been seen. */
void check_release(struct world *world, int slot)
{
    const struct sim_pod *pod = &world->api.pods[slot];
    if (pod->deleted_at == 0 || world->now >= pod->deleted_at + GRACE_MS / 2 || !pod->was_ready ||
        world->nodes[slot].stopping || has_hung(world, WATCH_PODS))
        return;
    bool any_stays = false;
    for (int other = 0; other < SLOTS; other++)
        any_stays |= world->api.pods[other].running && world->api.pods[other].deleted_at == 0;
    require(world, !any_stays || !is_needed_for_quorum(world, slot), "QUORUM",
            "let a member stop whose vote is needed");
}

void check_claim_deletion(struct world *world, int slot, enum sim_volume volume)
{
    if (volume == DATA)
        require(world, !is_last_copy(world, slot), "COPY", "deleted the claim with the last copy");
    else
        require(world, !world->nodes[slot].has_etcd_data || !is_other_voter_absent(world, slot),
                "QUORUM", "deleted etcd's data while another voter is absent");
}

void check_volume_loss(struct world *world, int slot)
{
    require(world, !is_last_copy(world, slot) || !world->nodes[slot].deleted_by_controller, "COPY",
            "deleted the pod that kept the claim with the last copy");
    world->abandoned |= is_last_copy(world, slot);
}

void check_member_removal(struct world *world, int slot)
{
    require(world,
            slot >= world->api.workloads.replicas || world->now < world->scaled_at + NOTICE_MS ||
                has_hung(world, WATCH_WORKLOADS),
            "MEMBER", "removed a member that is wanted");
    require(world, !is_before_commit(world), "UPGRADE", "removed a member during the upgrade");
}

static const char *unfinished_member(const struct world *world, int slot)
{
    const struct sim_pod *pod = &world->api.pods[slot];
    const struct sim_claim *claim = &world->api.claims[slot][DATA];
    if (slot >= world->api.workloads.replicas)
        return pod->uid != 0 || world->keys.members[slot].registered ? "a surplus member remains"
                                                                     : NULL;
    if (!pod->ready || pod->deleted_at != 0 ||
        pod->template.revision != world->api.workloads.data.revision)
        return "a pod is outdated or not ready";
    if (pod->replacing || pod->refitting || pod->detached || claim->replace ||
        claim->replaced_pod != 0)
        return "a finalizer or an annotation remains";
    return NULL;
}

const char *check_unfinished(const struct world *world)
{
    if (!world_is_serving(world) || world->keys.sync_standby == NOBODY)
        return "there is no primary with a synchronous standby";
    if (world_votes(world) < VOTERS || world->api.workloads.witness_outdated)
        return "a voter is missing or outdated";
    for (int slot = 0; slot < DATA_SLOTS; slot++)
        if (unfinished_member(world, slot) != NULL)
            return unfinished_member(world, slot);
    return world->reports_done ? NULL : "the rollout is not reported as complete";
}

void check_progress(struct world *world)
{
    require(world, check_unfinished(world) == NULL, "PROGRESS", check_unfinished(world));
}
