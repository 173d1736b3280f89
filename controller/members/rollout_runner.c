#include "controller/members/rollout_runner.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "cluster/rest.h"
#include "controller/core/major_upgrade.h"
#include "controller/core/members.h"
#include "controller/core/removal.h"
#include "controller/dcs/stops_key.h"
#include "controller/dcs/voters.h"
#include "controller/kube/cordons.h"
#include "controller/kube/detach.h"
#include "controller/kube/pods.h"
#include "controller/kube/retention.h"
#include "controller/kube/workloads.h"
#include "controller/members/member_status.h"
#include "controller/members/replacer.h"
#include "controller/members/resizer.h"
#include "controller/status/warnings.h"
#include "etcd/table.h"

enum {
    EFFECT_MS = 2000,      /* time for an action's effect to become visible */
    PATCH_EFFECT_MS = 200, /* the same for a patch, which is harmless if it is repeated */
    FAILURE_MS = 5000,
    REFUSED_MS = 30000,
    REQUEST_MS = 5000,
};

struct rollout_runner {
    struct rollout_runner_spec spec;
    const struct dcs *dcs;
    struct workloads *workloads;
    struct cordons *cordons;
    struct member_status status;
    bool settings_were_current; /* when etcd was last read */
    struct voters *voters;      /* NULL while there is no etcd client */
    struct rollout_view view;   /* its pointers are valid only during a step */
    struct stops_key stops;
    struct detach detach;
    struct warnings warnings;
    struct claims claims;
    struct resizer *resizer;
    struct replacer replacer;
    struct retention retention;

    struct source *pause; /* delays the next action until the last one's effect is visible */
    struct http_call *call;
    const char *action;                /* name of the action, for the log; static */
    char removing[LIMIT_NAME];         /* the member whose removal was requested last */
    struct etcd_call *write;           /* write of pgvigil/rollout in flight */
    char last_written[LIMIT_LOG_LINE]; /* summary of the value last written to pgvigil/rollout */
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

static void on_member_removed(void *arg, const struct http_result *result)
{
    struct rollout_runner *runner = arg;
    struct err err = { .code = ERR_OK };
    /* The member never joined, or the response to an earlier removal was lost. */
    bool unknown = result->code == ERR_OK && result->status == 404;
    enum err_code code = unknown ? ERR_OK : rest_response_to_err_code(result, &err);
    if (code == ERR_OK)
        removal_note_done(&runner->view, runner->removing);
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

/* After a conflict, the watch delivers the newer object and the decision is made again. */
static void on_patched(void *arg, const struct http_result *result)
{
    struct rollout_runner *runner = arg;
    struct err err;
    enum err_code code = kube_response_to_err_code(runner->spec.kube, result, &err);
    bool failed = code != ERR_OK && code != ERR_CONFLICT && code != ERR_NOT_FOUND;
    if (failed)
        log_warn("fleet: could not update a pod, claim or workload: %s; will retry", err.text);
    source_arm_in(runner->pause, kube_retry_ms(result, failed ? FAILURE_MS : PATCH_EFFECT_MS));
    runner->call = http_call_free(runner->call);
}

static void patch_pod(struct rollout_runner *runner, const struct pod *pod, const json_t *body)
{
    auto_text struct text path =
        text_newf(LIMIT_PATH, "/api/v1/namespaces/%s/pods/%s?fieldManager=" KUBE_FIELD_MANAGER,
                  runner->spec.ns, pod->name);
    const struct kube_request request = { .method = "PATCH",
                                          .path = text_str(&path),
                                          .body = body,
                                          .strategic = true,
                                          .timeout_ms = REQUEST_MS };
    runner->call = kube_send(runner->spec.kube, &request, on_patched, runner);
}

static void admit_witness(struct rollout_runner *runner, const struct pod *pod, const char *why)
{
    auto_json json_t *body = json_pack("{s:{s:[{s:s,s:s}]}}", "spec", "schedulingGates", "name",
                                       POD_SCHEDULING_GATE, "$patch", "delete");
    log_info("fleet: %s; allowing %s to be scheduled", why, pod->name);
    patch_pod(runner, pod, body);
}

/* Moves the budget's exemption to `exempt`, which may be NULL. Two pods never have it at once.
 * Returns true if it sent a request. */
static bool move_budget_exemption(struct rollout_runner *runner, const struct pod *exempt)
{
    const struct pods *pods = runner->spec.pods;
    const struct pod *pod = exempt != NULL && !exempt->budget_exempt ? exempt : NULL;
    for (size_t i = 0; i < pods->n; i++)
        if (pods->pod[i].budget_exempt && &pods->pod[i] != exempt)
            pod = &pods->pod[i];
    if (pod == NULL)
        return false;
    auto_json json_t *body = json_pack("{s:{s:s,s:{s:s?}}}", "metadata", "uid", pod->uid, "labels",
                                       POD_BUDGET_EXEMPT_LABEL, pod == exempt ? "true" : NULL);
    log_info("fleet: pod %s is %s the disruption budget", pod->name,
             pod == exempt ? "exempt from" : "again covered by");
    patch_pod(runner, pod, body);
    return true;
}

/* Returns NULL if there is no leader or its member key is missing. */
static const struct member *leader_of(const struct cluster_view *cluster)
{
    return cluster->known ? cluster_member(cluster, cluster->leader) : NULL;
}

static void switch_over(struct rollout_runner *runner, const struct cluster_view *cluster,
                        const char *candidate, const char *why)
{
    const char *leader = cluster->leader;
    /* A leader that could not start again refuses without force, but a new pod may be its repair.
     * It also skips the check of slots, which only some of our switchovers wait for. */
    auto_json json_t *body =
        json_pack("{s:s,s:s,s:b}", "leader", leader, "candidate", candidate, "force", 1);
    log_with(LOG_LEVEL_INFO, begin_action(runner, "switchover"),
             "fleet: %s; requesting a switchover from %s to %s", why, leader, candidate);
    const struct rest_request request = {
        .member = leader_of(cluster), .method = "POST", .path = REST_SWITCHOVER, .body = body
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
        .method = "DELETE", .path = text_str(&path), .body = body, .timeout_ms = REQUEST_MS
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
    const struct rest_request request = {
        .member = member, .method = "POST", .path = REST_RESTART, .body = body
    };
    runner->call = rest_send(runner->spec.rest, &request, on_rest_response, runner);
}

static void remove_member(struct rollout_runner *runner, const struct cluster_view *cluster,
                          const char *member)
{
    auto_text struct text path = text_newf(LIMIT_PATH, REST_MEMBERS "%s", member);
    log_with(LOG_LEVEL_INFO, begin_action(runner, "member removal"),
             "fleet: removing member %s from the cluster after scale-in", member);
    (void)text_copy(runner->removing, sizeof(runner->removing), member);
    const struct rest_request request = { .member = leader_of(cluster),
                                          .method = "DELETE",
                                          .path = text_str(&path) };
    runner->call = rest_send(runner->spec.rest, &request, on_member_removed, runner);
}

static const char upgrade_action[] = "upgrade request";

/* The members' checks can take minutes. The leader drops a request whose client has gone. */
static void withdraw_upgrade_request(struct rollout_runner *runner)
{
    if (runner->call == NULL || runner->action != upgrade_action)
        return;
    log_info("fleet: no longer waiting for the response to the upgrade request");
    runner->call = http_call_free(runner->call);
    runner->action = NULL;
    source_arm_in(runner->pause, EFFECT_MS);
}

/* A refusal has changed nothing, so the request stands until the values withdraw it. */
static void on_upgrade_response(void *arg, const struct http_result *result)
{
    struct rollout_runner *runner = arg;
    struct upgrade_request *upgrade = &runner->view.upgrade;
    struct err err;
    enum err_code code = rest_response_to_err_code(result, &err);
    if (code != ERR_OK && result->code == ERR_OK && upgrade->obstacle[0] != '\0')
        code = ERR_REFUSED; /* "not yet", and not for the first time */
    if (code != ERR_OK) {
        (void)text_copy(upgrade->obstacle, sizeof(upgrade->obstacle),
                        result->code == ERR_OK && result->body_len > 0 ? result->body : err.text);
        text_make_printable(upgrade->obstacle);
        upgrade->retry_at =
            mono_add(loop_now(runner->spec.loop), code == ERR_REFUSED ? REFUSED_MS : FAILURE_MS);
    }
    if (code == ERR_REFUSED)
        warnings_report(&runner->warnings, "UpgradeRefused",
                        "the major upgrade starts once this is resolved, unless you roll back: %s",
                        upgrade->obstacle);
    finish_action(runner, code, &err);
}

static void request_upgrade(struct rollout_runner *runner)
{
    int major = major_upgrade_versions(&runner->view)->to;
    auto_json json_t *body = workloads_upgrade_request(runner->workloads);
    json_object_set_new(body, "to", json_integer(major));
    json_object_set_new(body, "id",
                        json_sprintf(MAJOR_UPGRADE_ID "%d", major, runner->view.upgrade.attempt));
    json_object_del(body, "attempt");
    log_with(LOG_LEVEL_INFO, begin_action(runner, upgrade_action),
             "fleet: requesting the upgrade to PostgreSQL %d", major);
    const struct rest_request request = { .member = leader_of(runner->view.cluster),
                                          .method = "POST",
                                          .path = REST_UPGRADE,
                                          .body = body,
                                          .timeout_ms = REST_SURVEY_MS };
    runner->call = rest_send(runner->spec.rest, &request, on_upgrade_response, runner);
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
    auto_text struct text text = text_new(LIMIT_LOG_LINE);
    if (decision->action == ROLLOUT_DELETE)
        text_addf(&text, "replacing %s: ", decision->pod->name);
    text_add(&text, decision->reason);
    auto_text struct text summary =
        text_newf(sizeof(runner->last_written) - 1, "%s %s %s", runner->view.revision,
                  runner->view.chart_revision, text_str(&text));
    if (runner->write != NULL || !runner->view.set_known ||
        strcmp(text_str(&summary), runner->last_written) == 0)
        return;
    (void)text_copy(runner->last_written, sizeof(runner->last_written), text_str(&summary));
    auto_json json_t *json = json_pack("{s:s,s:s,s:b,s:s}", "revision", runner->view.chart_revision,
                                       "pods", runner->view.revision, "done",
                                       decision->action == ROLLOUT_DONE, "text", text_str(&text));
    runner->write = dcs_put(runner->dcs, KEY_ROLLOUT, json, on_progress_written, runner);
    if (decision->action == ROLLOUT_WAIT)
        log_info("fleet: rollout is waiting: %s", decision->reason);
}

/* ---- rollout --------------------------------------------------------------------------------- */

static void read_registered_members(struct rollout_runner *runner, const char *prefix)
{
    const struct etcd_entry *entry = NULL;
    while ((entry = dcs_next(runner->dcs, prefix, entry ? entry->name : "")) != NULL) {
        const char *member = entry->name + strlen(prefix);
        if (pod_ordinal(runner->view.set, member) < 0 || strlen(member) >= LIMIT_NAME)
            continue;
        names_add(&runner->view.removal.registered, member);
        if (entry->lease != 0)
            names_add(&runner->view.removal.leased, member);
    }
}

static void update_view(struct rollout_runner *runner, const struct cluster_view *cluster)
{
    struct rollout_view *view = &runner->view;
    const struct values *values = runner->spec.values;
    view->now = loop_now(runner->spec.loop);
    view->wall = clock_wall();
    view->cluster = cluster;
    workloads_fill_view(runner->workloads, view);
    view->pending_restarts.n = 0;
    view->settings_current =
        cluster->known && (values == NULL || values_have_taken_effect(
                                                 values, cluster, view->chart_revision, view->now));
    if (view->settings_current && !runner->settings_were_current) /* they may have been rejected */
        member_status_forget_alarms(&runner->status);
    if (cluster->known)
        runner->settings_were_current = view->settings_current;
    if (values != NULL && view->settings_current)
        values_pending_restarts(values, cluster, &view->pending_restarts);
    if (values != NULL)
        view->settings_modified = values_modification_time(values);
    view->can_detach = values != NULL && values_owner_reference(values) != NULL;
    view->voters = runner->voters != NULL ? voters_current_view(runner->voters, view->now)
                                          : (struct voters_view){ .known = false };
    view->waiting = stops_key_waiting(&runner->stops, runner->dcs);
    view->removal.registered.n = view->removal.leased.n = 0;
    if (runner->dcs != NULL) {
        read_registered_members(runner, KEY_MEMBERS);
        read_registered_members(runner, KEY_DATA);
    }
    claims_update(&runner->claims, workloads_set(runner->workloads));
    member_status_fill_view(&runner->status, view, &runner->claims.view);
    members_track(view);
}

/* Returns true if the decision has an action. */
static bool start_action(struct rollout_runner *runner, const struct rollout_decision *decision)
{
    if (decision->event != NULL)
        warnings_report(&runner->warnings, decision->event, "%s", decision->reason);
    members_note_step(&runner->view, decision);
    switch (decision->action) {
    case ROLLOUT_DONE:
    case ROLLOUT_WAIT:
        return false;
    case ROLLOUT_DELETE:
        delete_pod(runner, decision->pod, decision->reason);
        break;
    case ROLLOUT_SWITCHOVER:
        switch_over(runner, runner->view.cluster, decision->pod->name, decision->reason);
        break;
    case ROLLOUT_RESTART:
        restart_member(runner, runner->view.cluster, decision->pod);
        break;
    case ROLLOUT_REMOVE_WITNESS:
        log_info("fleet: removing the witness: %s", decision->reason);
        runner->call = workloads_scale_witness(runner->workloads, 0);
        break;
    case ROLLOUT_CREATE_WITNESS:
        log_info("fleet: creating a witness: %s", decision->reason);
        runner->call = workloads_scale_witness(runner->workloads, 1);
        break;
    case ROLLOUT_ADMIT_WITNESS:
        admit_witness(runner, decision->pod, decision->reason);
        break;
    case ROLLOUT_SCALE:
        log_info("fleet: scaling to %d data pods: %s", decision->replicas, decision->reason);
        runner->call = workloads_scale_data(runner->workloads, decision->replicas);
        break;
    case ROLLOUT_REPLACE:
        runner->call = replacer_start(&runner->replacer, &runner->view, decision,
                                      workloads_set(runner->workloads));
        break;
    case ROLLOUT_UPGRADE:
        request_upgrade(runner);
        break;
    case ROLLOUT_DETACH:
        log_info("fleet: detaching %s from the StatefulSet: %s", decision->pod->name,
                 decision->reason);
        detach_pod(&runner->detach, decision->pod, values_owner_reference(runner->spec.values));
        break;
    case ROLLOUT_ATTACH:
        log_info("fleet: returning %s to the StatefulSet", decision->pod->name);
        detach_undo(&runner->detach, decision->pod);
        break;
    }
    return true;
}

/* A rollout is complete only once the declared roles and TLS are in effect, too. */
static struct rollout_decision overall_progress(const struct rollout_runner *runner,
                                                struct rollout_decision step,
                                                const struct tls_gate *tls)
{
    if (step.action != ROLLOUT_DONE)
        return step;
    const char *why = roles_wait_reason(runner->spec.roles, runner->view.chart_revision,
                                        runner->dcs, runner->view.cluster->leader);
    if (why == NULL)
        why = values_restore_wait_reason(runner->spec.values);
    if (why == NULL)
        why = tls->pending;
    return why != NULL ? (struct rollout_decision){ .action = ROLLOUT_WAIT, .reason = why } : step;
}

static bool is_busy(const struct rollout_runner *runner)
{
    return runner->call != NULL || source_armed(runner->pause);
}

static void step_members(struct rollout_runner *runner, const struct members_plan *plan,
                         const struct tls_gate *tls)
{
    if (plan->step.action != ROLLOUT_UPGRADE)
        withdraw_upgrade_request(runner);
    if (plan->blocked != NULL)
        warnings_report(
            &runner->warnings, "WitnessBlocking",
            "%s fits only on the witness's node. The witness stays, because etcd needs its vote. "
            "Uncordon or add a node that can mount the pod's volumes",
            plan->blocked->name);
    /* A hold is renewed even while etcd is slow, which is when its vote matters most. */
    if (runner->view.cluster->known || (runner->stops.decided && plan->stops.held != NULL))
        stops_key_publish(&runner->stops, runner->dcs, &plan->stops, runner->view.now);
    if (runner->view.cluster->known) {
        const struct rollout_decision progress = overall_progress(runner, plan->step, tls);
        if (!is_busy(runner) || progress.action != ROLLOUT_DONE)
            publish_rollout_progress(runner, &progress);
    }
    if (is_busy(runner) || move_budget_exemption(runner, plan->budget_exempt) ||
        start_action(runner, &plan->step))
        return;
    runner->call = workloads_record_superseded_image(runner->workloads,
                                                     major_upgrade_superseded_image(&runner->view));
    if (runner->call == NULL)
        runner->call = workloads_clean_up(runner->workloads);
}

const struct rollout_view *rollout_runner_view(const struct rollout_runner *runner)
{
    return &runner->view;
}

int rollout_runner_blocked_volumes(const struct rollout_runner *runner)
{
    return runner != NULL ? resizer_blocked(runner->resizer) : 0;
}

void rollout_runner_step(struct rollout_runner *runner, const struct cluster_view *cluster,
                         const struct tls_gate *tls)
{
    const struct options *options = runner->spec.options;
    update_view(runner, cluster);
    if (!workloads_are_listed(runner->workloads))
        return;
    if (options->watch_nodes)
        cordons_poll(runner->cordons, runner->view.now);
    runner->view.cordons_known = cordons_are_complete(runner->cordons);
    runner->view.refusal = tls->refusal;
    runner->view.accept_slot_loss = options->accept_slot_loss;
    const struct members_plan plan = members_decide(&runner->view);
    if (options->manages_rollout) {
        if (runner->voters != NULL && runner->view.witness_exists)
            voters_poll(runner->voters, runner->view.now);
        member_status_poll(&runner->status, runner->spec.rest, &runner->view);
        step_members(runner, &plan, tls);
        resizer_step(runner->resizer, &runner->view);
        retention_step(&runner->retention);
    }
    if (is_busy(runner))
        return;
    if (plan.uncordoned != NULL) {
        runner->view.cordon_switchover_at = runner->view.now;
        switch_over(runner, cluster, plan.uncordoned->name, "the primary's node is cordoned");
    } else if (options->manages_scale && plan.removed != NULL) {
        remove_member(runner, cluster, plan.removed);
    }
}

/* Alarms that were read before the action took effect say nothing about it. */
static void on_pause_over(void *arg)
{
    struct rollout_runner *runner = arg;
    if (take(runner->action) != NULL)
        member_status_forget_alarms(&runner->status);
    runner->spec.changed(runner->spec.arg);
}

static void on_workload_changed(void *arg)
{
    struct rollout_runner *runner = arg;
    if (runner->spec.events != NULL)
        kube_events_set_uid(runner->spec.events,
                            json_text_at_path(workloads_set(runner->workloads), "metadata.uid"));
    runner->spec.changed(runner->spec.arg);
}

struct rollout_runner *rollout_runner_new(const struct rollout_runner_spec *spec)
{
    struct rollout_runner *runner = mem_struct(struct rollout_runner);
    runner->spec = *spec;
    runner->view.pods = spec->pods;
    runner->view.set = spec->options->release;
    runner->view.primary_label = spec->options->labels.primary;
    runner->view.namespace = spec->ns;
    runner->retention.claims = &runner->claims;
    runner->warnings.events = spec->events;
    runner->warnings.topic = "fleet";
    runner->detach = (struct detach){
        .kube = spec->kube, .call = &runner->call, .done = on_patched, .arg = runner
    };
    runner->claims = (struct claims){ .loop = spec->loop,
                                      .kube = spec->kube,
                                      .ns = spec->ns,
                                      .set = spec->options->release,
                                      .changed = spec->changed,
                                      .arg = spec->arg };
    runner->resizer = resizer_new(&runner->claims, &runner->warnings);
    runner->replacer = (struct replacer){
        .claims = &runner->claims, .warnings = &runner->warnings, .done = on_patched, .arg = runner
    };
    runner->view.storage = &runner->claims.view;
    runner->cordons = cordons_new(spec->kube, spec->pods, spec->options->spread_over);
    runner->workloads = workloads_new(&(struct workloads_spec){ .loop = spec->loop,
                                                                .kube = spec->kube,
                                                                .ns = spec->ns,
                                                                .release = spec->options->release,
                                                                .changed = on_workload_changed,
                                                                .patched = on_patched,
                                                                .arg = runner });
    runner->pause = loop_timer(spec->loop, on_pause_over, runner);
    return runner;
}

void rollout_runner_set_dcs(struct rollout_runner *runner, const struct dcs *dcs)
{
    runner->write = etcd_call_free(runner->write);
    runner->last_written[0] = '\0';
    stops_key_reset(&runner->stops);
    runner->dcs = dcs;
    voters_free(runner->voters);
    runner->voters = dcs != NULL ? voters_new(dcs_etcd(dcs)) : NULL;
}

void rollout_runner_stand_by(struct rollout_runner *runner, const struct cluster_view *cluster)
{
    runner->last_written[0] = '\0'; /* the other controller writes these keys meanwhile */
    stops_key_reset(&runner->stops);
    withdraw_upgrade_request(runner);
    update_view(runner, cluster);
    members_stand_by(&runner->view);
}

struct rollout_runner *rollout_runner_free(struct rollout_runner *runner)
{
    if (runner == NULL)
        return NULL;
    member_status_forget_alarms(&runner->status);
    voters_free(runner->voters);
    cordons_free(runner->cordons);
    workloads_free(runner->workloads);
    stops_key_reset(&runner->stops);
    http_call_free(runner->call);
    etcd_call_free(runner->write);
    resizer_free(runner->resizer);
    http_call_free(runner->retention.call);
    claims_done(&runner->claims);
    detach_done(&runner->detach);
    source_free(runner->pause);
    free(runner);
    return NULL;
}
