/* The controller's own HTTP endpoints: /healthz, /readyz and /metrics. */
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "controller/controller_internal.h"
#include "controller/members/rollout_runner.h"
#include "controller/status/reporter.h"
#include "status/prometheus.h"

static void add_metric(struct text *to, const char *name, const char *kind, const char *help,
                       int64_t value)
{
    prometheus_add_header(to, name, kind, help);
    text_addf(to, "%s %" PRId64 "\n", name, value);
}

static int count_pods_with_label(const struct controller *controller, const char *label)
{
    int n = 0;
    for (size_t i = 0; i < controller->pods.pods.n; i++)
        n += strcmp(controller->pods.pods.pod[i].label, label) == 0;
    return n;
}

bool controller_is_misrouted(const struct controller *controller)
{
    const struct pods *pods = &controller->pods.pods;
    for (size_t i = 0; controller->dcs_known && i < pods->n; i++)
        if (text_equal(pods->pod[i].label, controller->options->labels.primary) &&
            !text_equal(pods->pod[i].name, controller->primary))
            return true;
    return slices_are_behind(controller->slices);
}

static void write_metrics(const struct controller *controller, struct text *to)
{
    const struct label_names *names = &controller->options->labels;
    const struct labeller_counts *counts = labeller_counts(controller->labeller);
    add_metric(to, "pgvigil_controller_active", "gauge", "1 if this controller holds the Lease.",
               kube_lease_held(controller->lease, clock_mono()));
    add_metric(to, "pgvigil_controller_pods_current", "gauge",
               "1 if the pods are listed and watched.",
               kube_watch_is_current(controller->pods_watch));
    add_metric(to, "pgvigil_controller_store_current", "gauge",
               "1 if the controller has heard from etcd within the last 2 s.",
               controller->dcs_known);
    add_metric(to, "pgvigil_controller_primaries", "gauge", "Pods labelled as primary.",
               count_pods_with_label(controller, names->primary));
    add_metric(to, "pgvigil_controller_misrouted", "gauge",
               "1 if a label or an EndpointSlice does not match the primary in etcd.",
               controller_is_misrouted(controller));
    add_metric(to, "pgvigil_controller_replicas", "gauge", "Pods labelled as replica.",
               count_pods_with_label(controller, names->replica));
    add_metric(to, "pgvigil_controller_label_patches_total", "counter", "Label patches sent.",
               (int64_t)counts->sent);
    add_metric(to, "pgvigil_controller_label_failures_total", "counter",
               "Label patches that failed.", (int64_t)counts->failed);
    add_metric(to, "pgvigil_controller_label_last_milliseconds", "gauge",
               "Duration of the last label patch.", counts->last_ms);
    add_metric(
        to, "pgvigil_controller_volumes_blocked", "gauge", "Claims that should grow and cannot.",
        controller->holds_lease ? rollout_runner_blocked_volumes(controller->rollout_runner) : 0);
    add_metric(to, "pgvigil_controller_claims_deleted", "gauge",
               "Claims that were deleted while a member runs on them.",
               reporter_deleted_claims(controller->reporter));
    add_metric(to, "pgvigil_controller_image_superseded", "gauge",
               "1 if postgres.image cannot read the upgraded data.",
               reporter_has_old_image(controller->reporter));
    secrets_add_metrics(controller->secrets, to);
    add_metric(to, "pgvigil_log_lines_dropped_total", "counter",
               "Log lines dropped because the log pipe was full.", (int64_t)log_dropped());
}

int controller_serve_status(void *arg, const char *path, struct text *to)
{
    const struct controller *controller = arg;
    if (strcmp(path, "/healthz") == 0 || strcmp(path, "/livez") == 0) {
        text_add(to, "ok\n"); /* always healthy while the event loop responds */
        return 200;
    }
    if (strcmp(path, "/readyz") == 0) {
        bool ready = kube_watch_is_current(controller->pods_watch);
        text_addf(to, "%s, %s\n",
                  ready ? "pods are watched" : "the Kubernetes API is not responding",
                  kube_lease_held(controller->lease, clock_mono()) ? "active" : "standing by");
        return ready ? 200 : 503;
    }
    if (strcmp(path, "/metrics") == 0) {
        write_metrics(controller, to);
        return 200;
    }
    text_add(to, "/healthz, /readyz, /metrics\n");
    return 404;
}

int controller_port(const struct controller *controller)
{
    return status_server_port(controller->status);
}
