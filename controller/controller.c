#include "controller/controller.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/url.h"
#include "controller/controller_internal.h"
#include "controller/core/hosts.h"
#include "controller/members/pooler_probes.h"
#include "controller/members/rollout_runner.h"
#include "controller/members/stray_sessions.h"
#include "controller/members/values.h"
#include "controller/status/reporter.h"

enum {
    KUBE_DEAD_PEER_MS = 5000,
    ETCD_DEAD_PEER_MS = 2000,
    TICK_MS = 1000,
    CERTIFICATES_MS = 60000, /* reload interval for an external etcd's certificates */
    STOP_MS = 1000,
    UNROUTED_MS = 3000, /* the watched pods are then suspected to be stale */
};

static void schedule_reconcile(void *arg)
{
    struct controller *controller = arg;
    source_trigger(controller->cycle);
}

/* ---- reconciliation -------------------------------------------------------------------------- */

/* Updates the election's view of pod placement, so that one node failure does not take both the
 * Lease holder and the primary. */
static void update_lease_placement(struct controller *controller, const struct pod *primary)
{
    const struct pod *self = pods_named(&controller->pods.pods, controller->options->name);
    const char *node = self != NULL ? self->node : controller->options->node;
    const struct pod *successor =
        election_successor(&controller->pods.pods, controller->options->name, primary);
    bool on_primary_node = primary != NULL && node[0] != '\0' && strcmp(primary->node, node) == 0;
    kube_lease_set_placement(controller->lease, on_primary_node,
                             successor != NULL ? successor->name : NULL);
    const struct pod *holder =
        pods_named(&controller->pods.pods, kube_lease_holder(controller->lease));
    kube_lease_set_holder_terminating(controller->lease, holder != NULL && holder->deleting);
}

static void note_primary_change(struct controller *controller, const struct cluster_view *cluster,
                                const struct pod *primary)
{
    const char *name = primary != NULL ? primary->name : "";
    if (!cluster->known || strcmp(controller->primary, name) == 0)
        return;
    if (primary != NULL)
        log_info("primary: %s holds the leader key and is read-write; routing clients to it", name);
    else
        log_info("primary: %s is no longer primary; no primary is available for client connections",
                 controller->primary);
    if (controller->had_primary)
        kube_lease_suspend_handover(controller->lease); /* a controller may share its node */
    controller->had_primary = true;
    (void)text_copy(controller->primary, sizeof(controller->primary), name);
}

static void patch_role_labels(struct controller *controller, const struct cluster_view *cluster)
{
    struct pods *pods = &controller->pods.pods;
    struct label_plan plan = labels_plan(cluster, pods, &controller->options->labels);
    for (size_t i = 0; i < plan.n; i++) {
        const struct label_op *op = &plan.op[i];
        struct pod *pod = &pods->pod[op->pod];
        log_debug("label: pod %s: %s (label: %s)", pod->name, op->reason,
                  op->value != NULL ? op->value : "none");
        labeller_patch_labels(controller->labeller, pod, op);
    }
}

/* Without etcd, routing stays as it is, unless the last primary's pod is gone. Another pod could
 * get its address. */
static bool any_pod_may_be_primary(const struct controller *controller)
{
    const struct pods *pods = &controller->pods.pods;
    for (size_t i = 0; i < pods->n; i++) {
        const struct pod *pod = &pods->pod[i];
        if (text_equal(pod->label, controller->options->labels.primary) ||
            (pod->was_ready && text_equal(pod->name, controller->primary)))
            return true;
    }
    return false;
}

static void step_settings_and_rollout(struct controller *controller,
                                      const struct cluster_view *cluster,
                                      const struct tls_gate *tls)
{
    if (controller->values != NULL && cluster->known && !tls->holds_settings)
        values_apply_to_config(controller->values, cluster);
    if (controller->rollout_runner != NULL)
        rollout_runner_step(controller->rollout_runner, cluster, tls);
}

static void end_stray_sessions(struct controller *controller, const struct cluster_view *cluster,
                               const struct pod *primary)
{
    bool routed = controller->holds_lease && kube_watch_is_current(controller->pods_watch) &&
                  primary != NULL &&
                  text_equal(primary->label, controller->options->labels.primary) &&
                  !controller_is_misrouted(controller);
    if (cluster->known)
        stray_sessions_step(controller->strays, cluster, routed ? primary : NULL);
}

static void report_problems(struct controller *controller, const struct pod *primary)
{
    const struct options *options = controller->options;
    const struct diagnosis_input input = {
        .view = rollout_runner_view(controller->rollout_runner),
        .pods_known = kube_watch_is_current(controller->pods_watch),
        .routed = primary != NULL && !controller_is_misrouted(controller) &&
                  (options->slice || text_equal(primary->label, options->labels.primary)),
        .restore_skipped = values_restore_was_skipped(controller->values),
        .watch_failure = kube_watch_failure(controller->kube),
    };
    reporter_step(controller->reporter, &input, controller->holds_lease);
    if (mono_true_for(reporter_unrouted_since(controller->reporter), input.view->now, UNROUTED_MS))
        kube_watch_doubt(controller->pods_watch);
}

static void update_overdue_terminations(struct controller *controller)
{
    int64_t wall_ms = clock_wall().ms;
    struct pods *pods = &controller->pods.pods;
    for (size_t i = 0; i < pods->n; i++) {
        int64_t deadline_ms = pods->pod[i].deadline_ms;
        bool over = deadline_ms != 0 && wall_ms > deadline_ms;
        pods->pod[i].overdue_ms = over ? wall_ms - deadline_ms : 0;
    }
}

static void on_reconcile(void *arg)
{
    struct controller *controller = arg;
    struct mono now = clock_mono();
    if (controller->stopping) {
        if (kube_lease_resigned(controller->lease))
            loop_stop(controller->loop);
        return;
    }
    struct cluster_view *cluster = mem_struct(struct cluster_view);
    cluster->ttl_ms = 10000;
    if (controller->dcs != NULL)
        dcs_fill_cluster_view(controller->dcs, now, cluster);
    update_overdue_terminations(controller);
    controller->dcs_known = cluster->known;
    const struct pod *primary = labels_primary(cluster, &controller->pods.pods);
    note_primary_change(controller, cluster, primary);
    kube_lease_set_ttl(controller->lease, cluster->ttl_ms);
    update_lease_placement(controller, primary);
    bool holds_lease = kube_lease_held(controller->lease, now);
    if (holds_lease != controller->holds_lease)
        slices_discard_cached_state(controller->slices);
    if (!holds_lease)
        values_forget_sent(controller->values);
    else if (controller->values != NULL && cluster->known)
        values_revoke_patch(controller->values);
    controller->holds_lease = holds_lease;
    const struct tls_gate tls = controller_evaluate_tls_mode(controller, holds_lease);
    /* What may be published depends on the pods that are running. */
    bool pods_known = kube_watch_is_current(controller->pods_watch);
    if (pods_known)
        secrets_update_from_pods(controller->secrets);
    controller_logins_set_cluster(controller, cluster);
    secrets_set_active(controller->secrets, holds_lease && pods_known);
    roles_set_has_data(controller->roles, cluster->known && cluster->configured && primary != NULL);
    roles_set_active(controller->roles, holds_lease);
    if (controller->rollout_runner != NULL && !(holds_lease && pods_known))
        rollout_runner_stand_by(controller->rollout_runner, cluster);
    if (holds_lease && pods_known) {
        if (!controller->options->slice)
            slices_remove(controller->slices);
        else if (cluster->known || !any_pod_may_be_primary(controller))
            slices_route_to_primary(controller->slices, primary);
        patch_role_labels(controller, cluster);
        pooler_probes_evict_lost(controller->pooler_probes, cluster);
        step_settings_and_rollout(controller, cluster, &tls);
    }
    end_stray_sessions(controller, cluster, primary);
    controller_report_changes(controller, cluster, holds_lease);
    if (controller->reporter != NULL)
        report_problems(controller, primary);
    free(cluster);
}

/* Periodically reloads the certificate files for an external etcd, which are renewed externally. */
static void reload_etcd_certificates(struct controller *controller)
{
    struct mono now = loop_now(controller->loop);
    struct err err;
    if (controller->options->etcd_ca == NULL || controller->etcd_tls == NULL ||
        mono_diff(now, controller->certificates_at) < CERTIFICATES_MS)
        return;
    controller->certificates_at = now;
    if (http_tls_reload(controller->etcd_tls, &err) != ERR_OK)
        log_error("etcd: could not reload the certificates: %s; keeping the previous ones",
                  err.text);
}

static void on_tick(void *arg)
{
    struct controller *controller = arg;
    source_arm_in(controller->tick, TICK_MS);
    reload_etcd_certificates(controller);
    schedule_reconcile(controller);
}

/* ---- pods ------------------------------------------------------------------------------------ */

static void log_unschedulable(const struct controller *controller, const struct pod *pod)
{
    const struct pod *known = pods_named(&controller->pods.pods, pod->name);
    if (pod->pending[0] != '\0' && (known == NULL || strcmp(known->pending, pod->pending) != 0))
        log_warn("kubernetes: pod %s cannot be scheduled: %s", pod->name, pod->pending);
}

static bool apply_pod_change(struct controller *controller, enum kube_change change,
                             const json_t *object)
{
    struct pod pod;
    struct err err;
    enum err_code code = pod_from_json(object, controller->options->labels.key, &pod, &err);
    if (code != ERR_OK) {
        log_warn("kubernetes: ignoring a pod that cannot be parsed: %s", err.text);
        return false;
    }
    log_unschedulable(controller, &pod);
    if (change == KUBE_CHANGE_DELETED)
        return pod_table_remove(&controller->pods, pod.name, pod.uid);
    return pod_table_put(&controller->pods, &pod);
}

static void on_pod_watch_event(void *arg, enum kube_change change, const json_t *object)
{
    struct controller *controller = arg;
    bool changed = true;
    switch (change) {
    case KUBE_CHANGE_LIST_BEGIN:
        pod_table_begin_relist(&controller->pods);
        return;
    case KUBE_CHANGE_PUT:
    case KUBE_CHANGE_DELETED:
        changed = apply_pod_change(controller, change, object);
        break;
    case KUBE_CHANGE_LIST_END:
        (void)pod_table_end_relist(&controller->pods);
        break;
    }
    if (changed)
        schedule_reconcile(controller);
}

/* ---- setup ----------------------------------------------------------------------------------- */

static enum err_code create_kube_client(struct controller *controller, struct err *err)
{
    const struct options *options = controller->options;
    controller->kube_http = http_new(controller->loop, KUBE_DEAD_PEER_MS);
    enum err_code code = kube_new(controller->loop, controller->kube_http, &controller->kube, err);
    if (code != ERR_OK)
        return code;
    controller->ns =
        options->namespace != NULL ? options->namespace : kube_namespace(controller->kube);
    if (controller->ns == NULL)
        controller->ns = "default";
    return ERR_OK;
}

static void pass_dcs_to_components(struct controller *controller, const struct dcs *dcs)
{
    if (controller->values != NULL)
        values_set_dcs(controller->values, dcs);
    if (controller->rollout_runner != NULL)
        rollout_runner_set_dcs(controller->rollout_runner, dcs);
    if (controller->reporter != NULL)
        reporter_set_dcs(controller->reporter, dcs);
}

/* Creates or recreates the etcd client and its watches, also after the client certificate has
 * changed. Takes ownership of `tls`. */
static void recreate_etcd_client(struct controller *controller, struct http_tls *tls)
{
    const struct options *options = controller->options;
    pass_dcs_to_components(controller, NULL);
    dcs_free(controller->dcs);
    etcd_free(controller->etcd);
    http_tls_free(controller->etcd_tls);
    controller->etcd_tls = tls;
    http_tls_allow_plaintext(tls, options->etcd_negotiates && !controller->tls.seen.any_on);
    const struct etcd_config config = {
        .endpoints = (const char *const *)options->etcd_urls,
        .tls = tls,
        .user = options->etcd_user,
        .password = options->etcd_password,
        .managed = options->etcd_negotiates,
    };
    controller->etcd = etcd_new(controller->loop, controller->etcd_http, &config);
    const struct dcs_spec dcs = { .loop = controller->loop,
                                  .etcd = controller->etcd,
                                  .prefix = options->prefix,
                                  .changed = schedule_reconcile,
                                  .arg = controller };
    controller->dcs = dcs_new(&dcs);
    pass_dcs_to_components(controller, controller->dcs);
}

static const char *resolve_member_host(void *arg, const char *host)
{
    struct controller *controller = arg;
    const char *address =
        hosts_resolve_from_pods(&controller->pods.pods, text_str(&controller->domain), host);
    if (address == NULL)
        return NULL;
    text_clear(&controller->address);
    url_add_host(&controller->address, address);
    return text_str(&controller->address);
}

/* Sets up the connection to etcd. Certificate files configured for an external etcd take precedence
 * over the release's client certificate. If that certificate is needed, the etcd client is created
 * later, once its Secret has been read. */
static enum err_code set_up_etcd_access(struct controller *controller, struct err *err)
{
    const struct options *options = controller->options;
    const struct http_tls_files files = { .ca = options->etcd_ca,
                                          .cert = options->etcd_cert,
                                          .key = options->etcd_key };
    controller->etcd_http = http_new(controller->loop, ETCD_DEAD_PEER_MS);
    http_set_scope(controller->etcd_http, options->scope);
    controller->rest = rest_new(controller->etcd_http, options->rest_user);
    text_addf(&controller->domain, ".%s.%s.svc.%s", options->release, controller->ns,
              options->cluster_domain);
    http_set_hosts(controller->etcd_http, resolve_member_host, controller);
    bool needs_certificate =
        !options->etcd_negotiates && text_starts_with(options->etcd_urls[0], "https:");
    if (options->etcd_ca == NULL && options->certificates != CERTIFICATES_OFF && needs_certificate)
        return ERR_OK;
    struct http_tls *tls;
    enum err_code code = http_tls_load(&files, &tls, err);
    if (code == ERR_OK)
        recreate_etcd_client(controller, tls);
    return code;
}

static void on_own_credentials_changed(void *arg, const struct secrets_own *own)
{
    struct controller *controller = arg;
    rest_set_password(controller->rest, own->rest_password);
    controller_check_user_certificates(controller, own);
    controller_logins_set_certificate(controller, &own->server);
    roles_set_ca(controller->roles, own->server.ca);
    /* Keep the working certificate if its Secret was deleted or spoiled. */
    if (own->cert == NULL || (controller->tls.problem[0] != '\0' && controller->tls.seen.any_on &&
                              controller->dcs_known))
        return;
    const struct http_tls_pem pem = { .ca = own->ca, .cert = own->cert, .key = own->key };
    rest_set_tls(controller->rest, http_tls_new(&pem));
    if (controller->options->etcd_ca == NULL)
        recreate_etcd_client(controller, http_tls_new(&pem));
}

static void create_secrets_manager(struct controller *controller)
{
    const struct secrets_spec spec = { .loop = controller->loop,
                                       .kube = controller->kube,
                                       .ns = controller->ns,
                                       .options = controller->options,
                                       .pods = &controller->pods.pods,
                                       .logins = &controller->logins,
                                       .fn = on_own_credentials_changed,
                                       .warnings = &controller->warnings,
                                       .write_event = controller_write_event,
                                       .arg = controller };
    controller->secrets = secrets_new(&spec);
    controller_logins_set_certificate(controller, NULL);
}

static void watch_pods(struct controller *controller)
{
    auto_text struct text query = text_new(LIMIT_HTTP_HEADER);
    auto_text struct text path =
        text_newf(LIMIT_PATH, "/api/v1/namespaces/%s/pods", controller->ns);
    text_add(&query, "labelSelector=");
    url_add_encoded(&query, controller->options->selector);
    const struct kube_watch_spec spec = { .loop = controller->loop,
                                          .kube = controller->kube,
                                          .what = "pods",
                                          .path = text_str(&path),
                                          .query = text_str(&query),
                                          .fn = on_pod_watch_event,
                                          .arg = controller };
    controller->pods_watch = kube_watch_new(&spec);
}

static void on_service(void *arg, const json_t *object)
{
    struct controller *controller = arg;
    slices_set_service(controller->slices, object);
    controller_logins_set_service(controller, object);
}

static void watch_service(struct controller *controller)
{
    auto_text struct text path =
        text_newf(LIMIT_PATH, "/api/v1/namespaces/%s/services", controller->ns);
    controller->primary_service = (struct kube_object){ .fn = on_service, .arg = controller };
    kube_object_watch(&controller->primary_service,
                      (struct kube_watch_spec){ .loop = controller->loop,
                                                .kube = controller->kube,
                                                .what = "services",
                                                .path = text_str(&path),
                                                .name = text_str(&controller->service) });
}

static void create_lease(struct controller *controller)
{
    auto_text struct text name =
        text_newf(LIMIT_PATH, "%s-controller", controller->options->release);
    const struct kube_lease_spec lease = { .loop = controller->loop,
                                           .kube = controller->kube,
                                           .ns = controller->ns,
                                           .name = text_str(&name),
                                           .self = controller->options->name,
                                           .changed = schedule_reconcile,
                                           .arg = controller };
    controller->lease = kube_lease_new(&lease);
}

static void create_labeller_and_slices(struct controller *controller)
{
    const struct options *options = controller->options;
    const struct labeller_spec labeller = { .loop = controller->loop,
                                            .kube = controller->kube,
                                            .lease = controller->lease,
                                            .ns = controller->ns,
                                            .key = options->labels.key,
                                            .primary = options->labels.primary,
                                            .table = &controller->pods,
                                            .changed = schedule_reconcile,
                                            .arg = controller };
    controller->labeller = labeller_new(&labeller);
    text_addf(&controller->service, "%s-primary", options->release);
    const struct slices_spec slices = { .loop = controller->loop,
                                        .kube = controller->kube,
                                        .lease = controller->lease,
                                        .ns = controller->ns,
                                        .service = text_str(&controller->service),
                                        .port = options->postgres_port };
    controller->slices = slices_new(&slices);
    controller->strays = stray_sessions_new(
        &(struct stray_sessions_spec){ controller->loop, controller->rest, &controller->pods.pods,
                                       schedule_reconcile, controller });
}

static void create_settings_applier(struct controller *controller)
{
    const struct values_spec spec = { .loop = controller->loop,
                                      .kube = controller->kube,
                                      .ns = controller->ns,
                                      .release = controller->options->release,
                                      .rest = controller->rest,
                                      .events = controller->events,
                                      .changed = schedule_reconcile,
                                      .arg = controller };
    controller->values = values_new(&spec);
}

static void create_rollout_runner(struct controller *controller)
{
    const struct rollout_runner_spec spec = { .loop = controller->loop,
                                              .kube = controller->kube,
                                              .ns = controller->ns,
                                              .options = controller->options,
                                              .pods = &controller->pods.pods,
                                              .values = controller->values,
                                              .roles = controller->roles,
                                              .rest = controller->rest,
                                              .events = controller->events,
                                              .changed = schedule_reconcile,
                                              .arg = controller };
    controller->rollout_runner = rollout_runner_new(&spec);
    controller->reporter = reporter_new(controller->kube, controller->ns, controller->events);
}

static void create_optional_components(struct controller *controller)
{
    const struct options *options = controller->options;
    const struct kube_events_spec events = { .loop = controller->loop,
                                             .kube = controller->kube,
                                             .ns = controller->ns,
                                             .instance = options->name,
                                             .release = options->release };
    if (options->manages_events)
        controller->events = kube_events_new(&events);
    controller->warnings.events = controller->events;
    controller->warnings.topic = "secrets";
    if (options->pooler)
        controller->pooler_probes = pooler_probes_new(&(struct pooler_probes_spec){
            controller->loop, controller->kube, &controller->pods.pods, controller->events });
    if (options->manages_settings)
        create_settings_applier(controller);
    if (options->roles && options->manages_secrets)
        controller->roles = roles_new(&(struct roles_spec){ .loop = controller->loop,
                                                            .kube = controller->kube,
                                                            .ns = controller->ns,
                                                            .options = options,
                                                            .warnings = &controller->warnings,
                                                            .logins = &controller->logins,
                                                            .pods = &controller->pods.pods });
    if (options->manages_rollout || options->manages_scale || options->watch_nodes)
        create_rollout_runner(controller);
    pass_dcs_to_components(controller, controller->dcs);
}

static enum err_code start_status_server(struct controller *controller, struct err *err)
{
    const struct status_server_spec spec = { .loop = controller->loop,
                                             .host = controller->options->listen_host,
                                             .port = controller->options->listen_port,
                                             .fn = controller_serve_status,
                                             .arg = controller };
    if (status_server_new(&spec, &controller->status, err) != ERR_OK)
        return err_wrap(err, "PGVIGIL_RESTAPI_LISTEN");
    return ERR_OK;
}

static void on_stop_timeout(void *arg)
{
    struct controller *controller = arg;
    loop_stop(controller->loop);
}

enum err_code controller_new(struct loop *loop, const struct options *options,
                             struct controller **ret_controller, struct err *err)
{
    struct controller *controller = mem_struct(struct controller);
    controller->loop = loop;
    controller->options = options;
    controller->service = text_new(LIMIT_KUBE_NAME);
    controller->domain = text_new(LIMIT_URL);
    controller->address = text_new(LIMIT_URL);
    controller->cycle = loop_defer(loop, on_reconcile, controller);
    controller->tick = loop_timer(loop, on_tick, controller);
    controller->stop_timer = loop_timer(loop, on_stop_timeout, controller);
    enum err_code code = create_kube_client(controller, err);
    if (code == ERR_OK)
        code = set_up_etcd_access(controller, err);
    if (code == ERR_OK)
        code = start_status_server(controller, err);
    if (code != ERR_OK) {
        controller_free(controller);
        return code;
    }
    create_lease(controller);
    create_labeller_and_slices(controller);
    create_optional_components(controller);
    create_secrets_manager(controller);
    watch_pods(controller);
    if (options->slice || options->manages_secrets)
        watch_service(controller);
    source_arm_in(controller->tick, TICK_MS);
    *ret_controller = controller;
    return ERR_OK;
}

void controller_stop(struct controller *controller)
{
    if (controller->stopping)
        return;
    controller->stopping = true;
    bool waits = kube_lease_resign(controller->lease);
    source_arm_in(controller->stop_timer, waits ? STOP_MS : 0);
}

struct controller *controller_free(struct controller *controller)
{
    if (controller == NULL)
        return NULL;
    status_server_free(controller->status);
    kube_watch_free(controller->pods_watch);
    kube_watch_free(controller->primary_service.watch);
    pooler_probes_free(controller->pooler_probes);
    kube_events_free(controller->events);
    values_free(controller->values);
    rollout_runner_free(controller->rollout_runner);
    reporter_free(controller->reporter);
    roles_free(controller->roles);
    secrets_free(controller->secrets);
    kube_lease_free(controller->lease);
    stray_sessions_free(controller->strays);
    slices_free(controller->slices);
    labeller_free(controller->labeller);
    dcs_free(controller->dcs);
    etcd_free(controller->etcd);
    kube_free(controller->kube);
    http_free(controller->etcd_http);
    http_free(controller->kube_http);
    http_tls_free(controller->etcd_tls);
    rest_free(controller->rest);
    source_free(controller->cycle);
    source_free(controller->tick);
    source_free(controller->stop_timer);
    text_done(&controller->service);
    text_done(&controller->domain);
    text_done(&controller->address);
    free(controller);
    return NULL;
}
