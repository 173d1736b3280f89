#pragma once
/* The controller's state, shared by the controller*.c files. */
#include "controller/controller.h"
#include "controller/core/changes.h"
#include "controller/core/tls_gate.h"
#include "controller/dcs/dcs.h"
#include "controller/kube/events.h"
#include "controller/kube/kube.h"
#include "controller/kube/labeller.h"
#include "controller/kube/lease.h"
#include "controller/kube/slice.h"
#include "controller/kube/watch.h"
#include "controller/members/rest.h"
#include "controller/secrets/roles.h"
#include "controller/secrets/secrets.h"
#include "status/status.h"

struct pooler_probes;
struct reporter;
struct rollout_runner;
struct stray_sessions;
struct values;

struct controller_tls {
    char problem[LIMIT_REASON];  /* what is wrong with the user-provided certificates, or "" */
    struct tls_survey seen;      /* TLS states that any member has ever reported */
    char reported[LIMIT_REASON]; /* text of the last Event */
    struct mono reported_at;
};

struct controller {
    struct controller_tls tls;
    struct loop *loop;
    const struct options *options;
    const char *ns; /* Kubernetes namespace */
    struct http *kube_http;
    struct http *etcd_http;
    struct text domain;  /* DNS suffix of the members' host names */
    struct text address; /* buffer for the address last returned to etcd_http */
    struct kube *kube;
    struct secrets *secrets;
    struct http_tls *etcd_tls;
    struct rest *rest;
    struct etcd *etcd;
    struct dcs *dcs; /* NULL until the client certificate is loaded, if etcd needs one */
    struct kube_watch *pods_watch;
    struct pod_table pods;
    struct labeller *labeller;
    struct slices *slices;
    struct stray_sessions *strays;
    struct text service; /* name of the Service that `slices` belong to */
    struct kube_object primary_service;
    struct login_facts logins;
    struct kube_lease *lease;
    struct pooler_probes *pooler_probes; /* NULL without a pooler */
    struct status_server *status;
    struct kube_events *events; /* NULL if Events are not managed */
    struct warnings warnings;
    struct changes changes;
    int64_t copied_revision; /* etcd revision of the newest sidecar event that was copied */

    struct source *cycle; /* deferred, so that many wake-ups cause one reconciliation */
    struct source *tick;  /* periodic reconciliation, for staleness and lag */
    struct source *stop_timer;
    struct values *values; /* this and the next three are NULL if disabled in the options */
    struct rollout_runner *rollout_runner;
    struct reporter *reporter;
    struct roles *roles;
    bool stopping;
    bool dcs_known;                /* etcd was readable in the last reconciliation */
    bool holds_lease;              /* this controller held the Lease in the last cycle */
    char primary[LIMIT_KUBE_NAME]; /* the primary's pod as last seen, for the log */
    bool had_primary;              /* a primary has been seen since startup */
    struct mono certificates_at;   /* when an external etcd's certificates were last reloaded */
};

/* Serves /healthz, /readyz and /metrics. Returns the HTTP status (controller_status.c). */
int controller_serve_status(void *arg, const char *path, struct text *to);

/* Returns true if a label or an EndpointSlice leads to another pod than the primary. */
bool controller_is_misrouted(const struct controller *controller);

/* Writes an Event about the release (controller_events.c). Usable as a secrets_event_fn. */
void controller_write_event(void *arg, const char *reason, bool warning, const char *text);
/* Detects changes, and writes Events for them if `holds_lease` is set (controller_events.c). */
void controller_report_changes(struct controller *controller, const struct cluster_view *cluster,
                               bool holds_lease);

/* These keep the login Secrets current (controller_logins.c). `service` and `server` may be NULL. */
void controller_logins_set_service(struct controller *controller, const json_t *service);
void controller_logins_set_cluster(struct controller *controller,
                                   const struct cluster_view *cluster);
void controller_logins_set_certificate(struct controller *controller,
                                       const struct http_tls_pem *server);

/* Validates the user-provided certificates (controller_tls.c). */
void controller_check_user_certificates(struct controller *controller,
                                        const struct secrets_own *own);
/* Decides whether the chart's tls.mode can be applied. Writes Events only if `holds_lease`. */
struct tls_gate controller_evaluate_tls_mode(struct controller *controller, bool holds_lease);
