#include "controller/rollout_runner.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "cluster/rest.h"
#include "controller/core/recovery.h"
#include "controller/rollout_runner_internal.h"
#include "etcd/table.h"

enum {
    EFFECT_MS = 2000, /* time for an action's effect to become visible */
    FAILURE_MS = 5000,
    DELETE_MS = 5000,
    CORDON_MS = 60000, /* minimum interval between switchovers from cordoned nodes */
};

/* ---- actions --------------------------------------------------------------------------------- */

/* Records the action in progress, and returns the fields for the log line that announces it. */
static struct log_fields begin_action(struct rollout_runner *runner, const char *action)
{
    runner->action = action;
    return (struct log_fields){ .action = action, .outcome = "started" };
}

static void finish_action(struct rollout_runner *runner, enum err_code code, const struct err *err)
{
    runner->call = http_call_free(runner->call);
    member_alarms_forget(runner->alarms);
    const struct log_fields fields = { .action = runner->action,
                                       .outcome = code == ERR_OK ? "completed" : "failed" };
    if (code == ERR_OK)
        log_with(LOG_LEVEL_INFO, fields, "fleet: %s completed", runner->action);
    else
        log_with(LOG_LEVEL_WARN, fields, "fleet: %s failed: %s; will retry", runner->action,
                 err->text);
    source_arm_in(runner->pause, code == ERR_OK ? EFFECT_MS : FAILURE_MS);
}

static void on_rest_response(void *arg, const struct http_result *result)
{
    struct rollout_runner *runner = arg;
    struct err err;
    finish_action(runner, rest_response_to_err_code(result, &err), &err);
}

/* Handles the response to a member's removal. A success is remembered and not requested again,
 * because a leader of an older version leaves one of the member's keys behind. */
static void on_member_removed(void *arg, const struct http_result *result)
{
    struct rollout_runner *runner = arg;
    struct err err = { .code = ERR_OK };
    /* The member never joined, or the response to an earlier removal was lost. */
    bool unknown = result->code == ERR_OK && result->status == 404;
    enum err_code code = unknown ? ERR_OK : rest_response_to_err_code(result, &err);
    if (code == ERR_OK)
        names_remove(&runner->leaving, runner->removed);
    else
        runner->removed[0] = '\0';
    finish_action(runner, code, &err);
}

static void on_kube_response(void *arg, const struct http_result *result)
{
    struct rollout_runner *runner = arg;
    struct err err;
    enum err_code code = kube_response_to_err_code(runner->spec.kube, result, &err);
    finish_action(runner, code == ERR_NOT_FOUND ? ERR_OK : code, &err);
    if (code == ERR_UNREACHABLE)
        source_arm_in(runner->pause, kube_retry_ms(result, FAILURE_MS));
}

/* Returns the leader's api_url, or "" if there is no leader or its member key is missing. */
static const char *leader_url(const struct cluster_view *cluster)
{
    const struct member *leader = cluster_member(cluster, cluster->leader);
    return cluster->known && leader != NULL ? leader->api_url : "";
}

static void switch_over(struct rollout_runner *runner, const struct cluster_view *cluster,
                        const char *candidate, const char *why)
{
    const char *leader = cluster->leader;
    auto_json json_t *body = json_pack("{s:s,s:s}", "leader", leader, "candidate", candidate);
    log_with(LOG_LEVEL_INFO, begin_action(runner, "switchover"),
             "fleet: %s; requesting a switchover from %s to %s", why, leader, candidate);
    const struct rest_request request = {
        .api_url = leader_url(cluster), .method = "POST", .path = REST_SWITCHOVER, .body = body
    };
    runner->call = rest_send(runner->spec.rest, &request, on_rest_response, runner);
}

/* Deletes the pod, with a UID precondition that protects a replacement with the same name. */
static void delete_pod(struct rollout_runner *runner, const struct pod *pod, const char *why)
{
    auto_text struct text path =
        text_newf(LIMIT_PATH, "/api/v1/namespaces/%s/pods/%s", runner->spec.ns, pod->name);
    auto_json json_t *body = json_pack("{s:s,s:s,s:{s:s}}", "apiVersion", "v1", "kind",
                                       "DeleteOptions", "preconditions", "uid", pod->uid);
    log_with(LOG_LEVEL_INFO, begin_action(runner, "pod deletion"),
             "fleet: deleting pod %s so that it is recreated: %s", pod->name, why);
    const struct kube_request request = {
        .method = "DELETE", .path = text_str(&path), .body = body, .timeout_ms = DELETE_MS
    };
    runner->call = kube_send(runner->spec.kube, &request, on_kube_response, runner);
}

/* Asks the member to restart PostgreSQL if it still has a pending restart. */
static void restart_member(struct rollout_runner *runner, const struct cluster_view *cluster,
                           const struct pod *pod)
{
    const struct member *member = cluster_member(cluster, pod->name);
    auto_json json_t *body = json_pack("{s:b}", "restart_pending", 1);
    log_with(LOG_LEVEL_INFO, begin_action(runner, "restart"),
             "fleet: restarting PostgreSQL on %s to apply changed parameters", pod->name);
    runner->restarted_at = loop_now(runner->spec.loop);
    (void)text_copy(runner->restarted, sizeof(runner->restarted), pod->name);
    const struct rest_request request = {
        .api_url = member->api_url, .method = "POST", .path = REST_RESTART, .body = body
    };
    runner->call = rest_send(runner->spec.rest, &request, on_rest_response, runner);
}

/* ---- progress for pgvigilctl rollout --------------------------------------------------------- */

static void on_progress_written(void *arg, const struct etcd_write_result *result)
{
    struct rollout_runner *runner = arg;
    runner->write = etcd_call_free(runner->write);
    if (result->outcome.code != ERR_OK)
        runner->last_written[0] = '\0';
}

static void publish_rollout_progress(struct rollout_runner *runner,
                                     const struct rollout_decision *decision)
{
    auto_text struct text summary =
        text_newf(sizeof(runner->last_written) - 1, "%s %s %s", runner->revision,
                  runner->chart_revision, decision->reason);
    if (runner->write != NULL || !runner->set_known ||
        strcmp(text_str(&summary), runner->last_written) == 0)
        return;
    (void)text_copy(runner->last_written, sizeof(runner->last_written), text_str(&summary));
    auto_json json_t *json =
        json_pack("{s:s,s:s,s:b,s:s}", "revision", runner->chart_revision, "pods", runner->revision,
                  "done", decision->action == ROLLOUT_DONE, "text", decision->reason);
    runner->write = dcs_put(runner->dcs, KEY_ROLLOUT, json, on_progress_written, runner);
    if (decision->action == ROLLOUT_WAIT)
        log_info("fleet: rollout is waiting: %s", decision->reason);
}

/* ---- rollout --------------------------------------------------------------------------------- */

static struct rollout_view build_view(struct rollout_runner *runner,
                                      const struct cluster_view *cluster)
{
    struct rollout_view view = {
        .now = loop_now(runner->spec.loop),
        .cluster = cluster,
        .pods = runner->spec.pods,
        .set = runner->spec.options->release,
        .set_known = runner->set_known,
        .replicas = runner->replicas,
        .witness_known = runner->witness_known,
        .witness_exists = runner->witness_exists,
        .witness_complete = runner->witness_complete,
    };
    const struct values *values = runner->spec.values;
    view.settings_current =
        cluster->known &&
        (values == NULL || values_have_taken_effect(values, runner->chart_revision, view.now));
    if (values != NULL && view.settings_current)
        values_pending_restarts(values, cluster, &view.pending_restarts);
    memcpy(view.restarted, runner->restarted, sizeof(view.restarted));
    view.restarted_at = runner->restarted_at;
    memcpy(view.revision, runner->revision, sizeof(view.revision));
    memcpy(view.chart_revision, runner->chart_revision, sizeof(view.chart_revision));
    memcpy(view.witness_chart_revision, runner->witness_chart_revision,
           sizeof(view.witness_chart_revision));
    if (runner->voters != NULL)
        view.voters = voters_current_view(runner->voters, view.now);
    mono_track_since(&runner->healthy_since, view.set_known && rollout_is_healthy(&view), view.now);
    mono_track_since(&runner->never_ready_since, rollout_was_never_ready(&view), view.now);
    view.healthy_since = runner->healthy_since;
    view.never_ready_since = runner->never_ready_since;
    mono_track_since(&runner->broken_since, rollout_has_unready_outdated_standby(&view), view.now);
    view.broken_since = runner->broken_since;
    mono_track_since(&runner->witness_waiting_since, rollout_witness_is_waiting(&view), view.now);
    view.witness_waiting_since = runner->witness_waiting_since;
    mono_track_since(&runner->stuck_since, recovery_is_stuck(&view), view.now);
    view.stuck_since = runner->stuck_since;
    if (values != NULL)
        view.settings_modified = values_modification_time(values);
    member_alarms_fill_rollout_view(runner->alarms, &view);
    return view;
}

/* Performs the next step of the rollout. Returns true if it started an action. */
static bool step_rollout(struct rollout_runner *runner, const struct cluster_view *cluster,
                         const struct tls_gate *tls)
{
    struct rollout_view view = build_view(runner, cluster);
    struct rollout_decision decision = rollout_decide(&view);
    const char *unapplied = NULL;
    if (decision.action == ROLLOUT_DONE)
        unapplied = roles_wait_reason(runner->spec.roles, runner->chart_revision, runner->dcs,
                                      cluster->leader);
    if (unapplied != NULL)
        decision = (struct rollout_decision){ .action = ROLLOUT_WAIT, .reason = unapplied };
    if (tls->refusal != NULL)
        decision = (struct rollout_decision){ .action = ROLLOUT_WAIT, .reason = tls->refusal };
    else if (decision.action == ROLLOUT_DONE && tls->pending != NULL)
        decision = (struct rollout_decision){ .action = ROLLOUT_WAIT, .reason = tls->pending };
    publish_rollout_progress(runner, &decision);
    switch (decision.action) {
    case ROLLOUT_DONE:
    case ROLLOUT_WAIT:
        return false;
    case ROLLOUT_DELETE:
        delete_pod(runner, decision.pod, decision.reason);
        return true;
    case ROLLOUT_SWITCHOVER:
        switch_over(runner, cluster, decision.pod->name, decision.reason);
        return true;
    case ROLLOUT_RESTART:
        restart_member(runner, cluster, decision.pod);
        return true;
    }
    return false;
}

/* Replaces a pod when the ordinary rollout cannot run. Returns true if it started a deletion. */
static bool recover_stuck_cluster(struct rollout_runner *runner, const struct cluster_view *cluster)
{
    struct rollout_view view = build_view(runner, cluster);
    const struct pod *pod = rollout_next_pod_to_recreate(&view);
    const char *why = "it is outdated and no data pod has ever been ready";
    if (pod == NULL) {
        pod = recovery_next_pod_to_replace(&view);
        why = "it is outdated, and the cluster has no primary or has not completed its bootstrap";
    }
    if (pod == NULL)
        return false;
    runner->never_ready_since = (struct mono){ 0 }; /* wait for the effect before the next one */
    runner->stuck_since = (struct mono){ 0 };
    delete_pod(runner, pod, why);
    return true;
}

static bool switch_over_if_cordoned(struct rollout_runner *runner,
                                    const struct cluster_view *cluster)
{
    const struct pod *primary = labels_primary(cluster, runner->spec.pods);
    struct mono now = loop_now(runner->spec.loop);
    /* During a round of polling, one node's cordon may be known while another's is not yet. */
    if (runner->poll_call != NULL || runner->throttled || primary == NULL || !primary->cordoned ||
        cluster->paused ||
        (runner->cordon_switchover_at.ms != 0 &&
         mono_diff(now, runner->cordon_switchover_at) < CORDON_MS))
        return false;
    struct rollout_view view = build_view(runner, cluster);
    const struct pod *pod = rollout_switchover_target(&view, true);
    if (pod == NULL)
        return false;
    runner->cordon_switchover_at = now;
    switch_over(runner, cluster, pod->name, "the primary's node is cordoned");
    return true;
}

/* ---- scale-in -------------------------------------------------------------------------------- */

static bool has_pod(const struct rollout_runner *runner, const char *name)
{
    return pods_named(runner->spec.pods, name) != NULL;
}

/* Returns true if a scale-in has deleted the member's pod and the member can be removed. Removal is
 * refused while the member is the leader or its member key's lease has not expired. */
static bool is_scaled_in(const struct rollout_runner *runner, const struct cluster_view *cluster,
                         const char *member)
{
    if (pod_ordinal(runner->spec.options->release, member) < runner->replicas ||
        has_pod(runner, member) || strcmp(member, runner->removed) == 0 ||
        strcmp(member, cluster->leader) == 0 || strlen(member) >= LIMIT_NAME)
        return false;
    auto_text struct text key = text_newf(LIMIT_PATH, KEY_MEMBERS "%s", member);
    const struct etcd_entry *entry = dcs_get(runner->dcs, text_str(&key));
    return entry == NULL || entry->lease == 0;
}

/* Removes the member's keys and replication slot. Its PVC is left to the administrator. */
static void remove_member(struct rollout_runner *runner, const struct cluster_view *cluster,
                          const char *member)
{
    auto_text struct text path = text_newf(LIMIT_PATH, REST_MEMBERS "%s", member);
    log_with(LOG_LEVEL_INFO, begin_action(runner, "member removal"),
             "fleet: removing member %s from the cluster after scale-in", member);
    (void)text_copy(runner->removed, sizeof(runner->removed), member);
    const struct rest_request request = { .api_url = leader_url(cluster),
                                          .method = "DELETE",
                                          .path = text_str(&path) };
    runner->call = rest_send(runner->spec.rest, &request, on_member_removed, runner);
}

static const char *find_scaled_in_by_prefix(const struct rollout_runner *runner,
                                            const struct cluster_view *cluster, const char *prefix)
{
    const struct etcd_entry *entry = NULL;
    while ((entry = dcs_next(runner->dcs, prefix, entry ? entry->name : "")) != NULL)
        if (is_scaled_in(runner, cluster, entry->name + strlen(prefix)))
            return entry->name + strlen(prefix);
    return NULL;
}

static void remember_scaled_in_pods(struct rollout_runner *runner)
{
    const struct pods *pods = runner->spec.pods;
    for (size_t i = 0; i < pods->n; i++)
        if (pod_ordinal(runner->spec.options->release, pods->pod[i].name) >= runner->replicas)
            names_add(&runner->leaving, pods->pod[i].name);
}

/* Returns the next member to remove, or NULL. After its member key has expired, a member is found
 * by its key under KEY_DATA. One that reused an earlier member's volumes has no such key, and is
 * known only because its pod was seen. */
static const char *next_scaled_in(const struct rollout_runner *runner,
                                  const struct cluster_view *cluster)
{
    const char *member = find_scaled_in_by_prefix(runner, cluster, KEY_MEMBERS);
    if (member == NULL)
        member = find_scaled_in_by_prefix(runner, cluster, KEY_DATA);
    for (size_t i = 0; i < runner->leaving.n && member == NULL; i++)
        if (is_scaled_in(runner, cluster, runner->leaving.name[i]))
            member = runner->leaving.name[i];
    return member;
}

static bool remove_next_scaled_in(struct rollout_runner *runner, const struct cluster_view *cluster)
{
    if (has_pod(runner, runner->removed))
        runner->removed[0] = '\0';
    if (!runner->set_known || runner->replicas <= 0)
        return false;
    remember_scaled_in_pods(runner);
    const char *member = next_scaled_in(runner, cluster);
    if (member != NULL)
        remove_member(runner, cluster, member);
    return member != NULL;
}

/* Polls which etcd members vote. That matters only while a data pod is outdated. */
static void poll_etcd_voters(struct rollout_runner *runner)
{
    const struct pods *pods = runner->spec.pods;
    bool outdated = false;
    for (size_t i = 0; i < pods->n; i++)
        outdated |= pods->pod[i].component == COMPONENT_DATA &&
                    strcmp(pods->pod[i].revision, runner->revision) != 0;
    if (outdated && runner->set_known && runner->witness_exists && runner->voters != NULL)
        voters_poll(runner->voters, loop_now(runner->spec.loop));
}

void rollout_runner_step(struct rollout_runner *runner, const struct cluster_view *cluster,
                         const struct tls_gate *tls)
{
    const struct options *options = runner->spec.options;
    if (options->manages_rollout)
        poll_etcd_voters(runner);
    if (runner->call != NULL || source_armed(runner->pause) ||
        (options->manages_rollout && tls->refusal == NULL &&
         recover_stuck_cluster(runner, cluster)))
        return;
    if (!cluster->known)
        return;
    if (options->manages_rollout)
        member_alarms_poll(runner->alarms, cluster, loop_now(runner->spec.loop));
    bool has_leader = leader_url(cluster)[0] != '\0';
    if (switch_over_if_cordoned(runner, cluster))
        return;
    if (has_leader && options->manages_scale && remove_next_scaled_in(runner, cluster))
        return;
    if (options->manages_rollout)
        (void)step_rollout(runner, cluster, tls);
}

struct rollout_runner *rollout_runner_new(const struct rollout_runner_spec *spec)
{
    struct rollout_runner *runner = mem_struct(struct rollout_runner);
    runner->spec = *spec;
    runner->alarms = member_alarms_new(spec->rest);
    runner->timer = loop_timer(spec->loop, rollout_poll_begin, runner);
    runner->pause = loop_timer(spec->loop, spec->changed, spec->arg);
    source_arm_in(runner->timer, 0);
    return runner;
}

void rollout_runner_set_dcs(struct rollout_runner *runner, const struct dcs *dcs)
{
    runner->write = etcd_call_free(runner->write);
    runner->last_written[0] = '\0';
    runner->dcs = dcs;
    voters_free(runner->voters);
    runner->voters = dcs != NULL ? voters_new(dcs_etcd(dcs)) : NULL;
}

void rollout_runner_set_active(struct rollout_runner *runner, bool active)
{
    if (!active) /* another controller may overwrite pgvigil/rollout meanwhile */
        runner->last_written[0] = '\0';
    runner->active = active;
}

struct rollout_runner *rollout_runner_free(struct rollout_runner *runner)
{
    if (runner == NULL)
        return NULL;
    member_alarms_free(runner->alarms);
    voters_free(runner->voters);
    http_call_free(runner->poll_call);
    http_call_free(runner->call);
    etcd_call_free(runner->write);
    source_free(runner->timer);
    source_free(runner->pause);
    free(runner);
    return NULL;
}
