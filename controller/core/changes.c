#include "controller/core/changes.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "controller/core/labels.h"

enum {
    /* How long a pod may be unreachable or past its grace period before NodeLost. */
    LOST_MS = 10000,
    EVENT_DELAY_MS = 5000, /* a sidecar's event can arrive after the step has ended */
};

static struct change *add_change(struct change_list *list, const char *reason, bool warning,
                                 const char *pod)
{
    if (list->n == CHANGES_MAX)
        return NULL; /* further changes are dropped */
    struct change *change = &list->change[list->n++];
    *change = (struct change){ .reason = reason, .warning = warning };
    (void)text_copy(change->pod, sizeof(change->pod), pod);
    return change;
}

static void set_change_text(struct change *change, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void set_change_text(struct change *change, const char *format, ...)
{
    if (change == NULL)
        return;
    va_list args;
    va_start(args, format);
    (void)vsnprintf(change->text, sizeof(change->text), format, args);
    va_end(args);
}

static struct watched_pod *find_or_add_pod(struct changes *changes, const char *name)
{
    for (size_t i = 0; i < changes->n; i++)
        if (strcmp(changes->pods[i].name, name) == 0)
            return &changes->pods[i];
    if (changes->n == LIMIT_PODS)
        return NULL;
    struct watched_pod *pod = &changes->pods[changes->n++];
    *pod = (struct watched_pod){ 0 };
    (void)text_copy(pod->name, sizeof(pod->name), name);
    return pod;
}

static bool is_streaming(const struct cluster_view *cluster, const char *name)
{
    const struct member *member = cluster_member(cluster, name);
    return member != NULL && member->state == MEMBER_RUNNING &&
           member->role == MEMBER_ROLE_REPLICA && member->streaming;
}

static bool lacks_sync_standby(const struct cluster_view *cluster)
{
    return sync_mode_is_active(&cluster->sync) && cluster->sync.standbys.n == 0;
}

/* A standby that is about to restart first asks to leave /sync. */
static void track_planned_step(struct watched_pod *watch, const struct pod *pod,
                               const struct cluster_view *cluster, struct mono now)
{
    const struct member *member = cluster_member(cluster, pod->name);
    bool restarts = member != NULL && (member->state == MEMBER_RESTARTING ||
                                       (member->pending_restart && member->tags.nosync));
    bool leaving = restarts || (pod->deleting && !pod->node_unreachable);
    bool serves = strcmp(cluster->leader, pod->name) == 0 || is_streaming(cluster, pod->name);
    if (leaving && !watch->leaving)
        watch->planned_until = mono_add(now, CHANGES_PLANNED_MS);
    else if (!leaving && serves && !lacks_sync_standby(cluster))
        watch->planned_until = mono_min(watch->planned_until, mono_add(now, EVENT_DELAY_MS));
    watch->leaving = leaving;
}

static bool planned_step_is_running(const struct changes *changes, struct mono now)
{
    for (size_t i = 0; i < changes->n; i++)
        if (mono_before(now, changes->pods[i].planned_until))
            return true;
    return false;
}

static void detect_lasting_one_copy(struct changes *changes, const struct changes_view *view,
                                    struct change_list *list)
{
    changes->one_copy_excused &= lacks_sync_standby(view->cluster);
    if (!changes->one_copy_excused || planned_step_is_running(changes, view->now))
        return;
    changes->one_copy_excused = false;
    set_change_text(
        add_change(list, "OneCopy", true, view->cluster->sync.leader),
        "no synchronous standby has returned after a planned step; new commits can be lost if this primary is lost");
}

bool changes_note_sidecar_event(struct changes *changes, const char *kind, struct mono now)
{
    static const char *const good[] = { "two-copies", "switchover", "promoted", "standby-back",
                                        "backup-completed" };
    for (size_t i = 0; i < changes->n; i++) {
        struct watched_pod *pod = &changes->pods[i];
        if (text_equal(kind, "switchover") && pod->streamed)
            pod->planned_until = mono_add(now, CHANGES_PLANNED_MS);
        if (text_equal(kind, "failover"))
            pod->planned_until = (struct mono){ 0 };
    }
    if (text_equal(kind, "one-copy")) {
        changes->one_copy_excused = planned_step_is_running(changes, now);
        return !changes->one_copy_excused;
    }
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
        if (text_equal(good[i], kind))
            return false;
    return true;
}

/* Reports a standby that has stopped streaming for one ttl, and its return. Nothing is reported as
 * lost while there is no primary to stream from, or while an upgrade clones it. */
static void detect_standby_change(struct watched_pod *pod, const struct cluster_view *cluster,
                                  const struct pod *primary, struct mono now,
                                  struct change_list *list)
{
    bool leads = strcmp(cluster->leader, pod->name) == 0;
    if (leads || is_streaming(cluster, pod->name)) {
        if (pod->standby_lost_reported)
            set_change_text(add_change(list, "StandbyBack", false, pod->name), "%s is %s again",
                            pod->name, leads ? "the leader" : "streaming");
        pod->streamed = true;
        pod->not_streaming_since = (struct mono){ 0 };
        pod->standby_lost_reported = false;
        return;
    }
    const struct member *member = cluster_member(cluster, pod->name);
    bool upgrading = upgrade_is_active(&cluster->upgrade) && member != NULL &&
                     (member->upgrade.superseded || member->upgrade.unfinished);
    if (!pod->streamed || primary == NULL || upgrading)
        return;
    mono_track_since(&pod->not_streaming_since, true, now);
    if (pod->standby_lost_reported || mono_before(now, pod->planned_until) ||
        !mono_true_for(pod->not_streaming_since, now, cluster->ttl_ms))
        return;
    pod->standby_lost_reported = true;
    set_change_text(add_change(list, "StandbyLost", true, pod->name),
                    "%s has not streamed for %d s; see kubectl logs %s -c sidecar", pod->name,
                    (int)(mono_diff(now, pod->not_streaming_since) / 1000), pod->name);
}

/* A node is presumed lost if it stays unreachable or its pod is stuck terminating. */
static bool is_node_lost(struct watched_pod *watch, const struct pod *pod, struct mono now)
{
    mono_track_since(&watch->unreachable_since, pod->node_unreachable, now);
    return (pod->deleting && !pod->replacing && !pod->refitting &&
            !(pod->ended && pod->foreign_finalizer[0] != '\0') && pod->overdue_ms >= LOST_MS) ||
           mono_true_for(watch->unreachable_since, now, LOST_MS);
}

/* Replaces a truncated message, because a truncated command could name another claim or node. */
static void drop_truncated_commands(struct change *change, const struct pod *pod, const char *what)
{
    if (change != NULL && strlen(change->text) == sizeof(change->text) - 1)
        set_change_text(change,
                        "pod %s %s on node %s, which may be lost; see docs/operate/failover.md",
                        pod->name, what, pod->node);
}

static void detect_lost_node(struct watched_pod *watch, const struct pod *pod, struct mono now,
                             struct change_list *list)
{
    bool reported = watch->node_lost_reported;
    watch->node_lost_reported = is_node_lost(watch, pod, now);
    if (reported || !watch->node_lost_reported)
        return;
    struct change *change = add_change(list, "NodeLost", true, pod->name);
    const char *what = pod->node_unreachable ? "is unreachable" : "is stuck terminating";
    if (pod->claims[0] == '\0') {
        set_change_text(
            change,
            "pod %s %s on node %s, which may be lost. The pod has no volume and is recreated on another node. If the node is permanently lost, run: kubectl delete node %s",
            pod->name, what, pod->node, pod->node);
        return;
    }
    set_change_text(
        change,
        "pod %s %s on node %s, which may be lost. If the node is permanently lost, make sure it is powered off. With network storage, run: kubectl taint nodes %s node.kubernetes.io/out-of-service=nodeshutdown:NoExecute. With local disks, run: kubectl cordon %s, then kubectl delete pvc %s --wait=false -n %s, then kubectl delete pod %s --force --grace-period=0 -n %s. Finally run: kubectl delete node %s",
        pod->name, what, pod->node, pod->node, pod->node, pod->claims, pod->namespace, pod->name,
        pod->namespace, pod->node);
    drop_truncated_commands(change, pod, what);
}

static void detect_witness_replacement(struct changes *changes, const struct pod *pod,
                                       struct change_list *list)
{
    if (pod->deleting || !pod->ready || strcmp(changes->witness, pod->uid) == 0)
        return;
    if (changes->witness[0] != '\0')
        set_change_text(add_change(list, "WitnessReplaced", false, pod->name),
                        "the witness is now %s on node %s", pod->name, pod->node);
    (void)text_copy(changes->witness, sizeof(changes->witness), pod->uid);
}

static const char *restore_target_text(const struct restore_request *restore)
{
    if (restore_is_undo(restore))
        return "the original data";
    if (text_equal(restore->kind, "backup"))
        return restore->backup;
    return restore->target[0] != '\0' ? restore->target : "the end of the archive";
}

static void detect_upgrade_progress(struct changes *changes, const struct upgrade *upgrade,
                                    struct change_list *list)
{
    static const char *const reasons[] = {
        [UPGRADE_PREPARING] = "UpgradeStarted",   [UPGRADE_RUNNING] = "UpgradeRunning",
        [UPGRADE_COMMITTED] = "UpgradeCommitted", [UPGRADE_DONE] = "UpgradeCompleted",
        [UPGRADE_FAILED] = "UpgradeFailed",       [UPGRADE_REVERTED] = "UpgradeReverted",
    };
    static const char *const of_restore[] = {
        [UPGRADE_PREPARING] = "RestoreStarted",   [UPGRADE_RUNNING] = "RestoreRunning",
        [UPGRADE_COMMITTED] = "RestoreCommitted", [UPGRADE_DONE] = "RestoreCompleted",
        [UPGRADE_FAILED] = "RestoreFailed",       [UPGRADE_REVERTED] = "RestoreFailed",
    };
    bool changed = upgrade->phase != changes->upgrade_phase ||
                   upgrade->requested_ms != changes->upgrade_requested_ms;
    bool undone = upgrade->phase == UPGRADE_FAILED || upgrade->phase == UPGRADE_REVERTED;
    bool reports = changes->compared && changed && upgrade->phase != UPGRADE_NONE;
    if (reports && upgrade_is_restore(upgrade))
        set_change_text(add_change(list, of_restore[upgrade->phase], undone, ""),
                        "restore to %s: %s", restore_target_text(&upgrade->restore),
                        upgrade->reason);
    else if (reports)
        set_change_text(add_change(list, reasons[upgrade->phase], undone, ""),
                        "PostgreSQL %d to %d: %s", upgrade->from, upgrade->to, upgrade->reason);
    changes->compared = true;
    changes->upgrade_phase = upgrade->phase;
    changes->upgrade_requested_ms = upgrade->requested_ms;
}

static void forget_deleted_pods(struct changes *changes)
{
    size_t kept = 0;
    for (size_t i = 0; i < changes->n; i++)
        if (changes->pods[i].seen || changes->pods[i].streamed)
            changes->pods[kept++] = changes->pods[i];
    changes->n = kept;
}

struct change_list changes_detect(struct changes *changes, const struct changes_view *view)
{
    struct change_list list = { 0 };
    const struct cluster_view *cluster = view->cluster;
    const struct pods *pods = view->pods;
    if (!cluster->known)
        return list;
    detect_upgrade_progress(changes, &cluster->upgrade, &list);
    const struct pod *primary = labels_primary(cluster, pods);
    for (size_t i = 0; i < changes->n; i++)
        changes->pods[i].seen = false;
    for (size_t i = 0; i < pods->n; i++) {
        const struct pod *pod = &pods->pod[i];
        if (pod->component == COMPONENT_WITNESS)
            detect_witness_replacement(changes, pod, &list);
        if (pod->component != COMPONENT_DATA && pod->component != COMPONENT_WITNESS)
            continue;
        struct watched_pod *watch = find_or_add_pod(changes, pod->name);
        if (watch == NULL)
            continue;
        watch->seen = true;
        detect_lost_node(watch, pod, view->now, &list);
        if (pod->component != COMPONENT_DATA)
            continue;
        track_planned_step(watch, pod, cluster, view->now);
        detect_standby_change(watch, cluster, primary, view->now, &list);
    }
    detect_lasting_one_copy(changes, view, &list);
    forget_deleted_pods(changes);
    return list;
}
