#pragma once
/* What the files of the top folder share. */
#include "controller/controller.h"
#include "controller/core/changes.h"
#include "controller/core/tls_gate.h"
#include "controller/kube/events.h"
#include "controller/kube/kube.h"
#include "controller/kube/labeller.h"
#include "controller/kube/lease.h"
#include "controller/kube/slice.h"
#include "controller/kube/watch.h"
#include "controller/rest.h"
#include "controller/roles.h"
#include "controller/secrets.h"
#include "controller/store/store.h"
#include "status/status.h"

struct fleet;
struct values;

struct controller_tls {
    char problem[LIMIT_REASON]; /* with the given certificates; "": none */
    struct tls_survey seen;     /* at any time */
    char said[LIMIT_REASON];    /* in the last Event */
    struct mono said_at;
};

struct controller {
    struct controller_tls tls;
    struct loop *loop;
    const struct options *options;
    const char *ns; /* Kubernetes' */
    struct http *kube_http;
    struct http *etcd_http;
    struct text domain;  /* of the members' host names */
    struct text address; /* the last one handed to etcd_http */
    struct kube *kube;
    struct secrets *secrets;
    struct http_tls *etcd_tls;
    struct rest *rest;
    struct etcd *etcd;
    struct store *store; /* NULL until there is a certificate, where one is needed */
    struct kube_watch *pods_watch;
    struct pod_table pods;
    struct labeller *labeller;
    struct slices *slices;
    struct text service; /* the name that they belong to */
    struct kube_lease *lease;
    struct status_server *status;
    struct kube_events *events; /* NULL: not managed */
    struct changes changes;
    int64_t copied_revision; /* of the newest event that was copied */

    struct source *cycle; /* deferred: many wake-ups, one reconciliation */
    struct source *tick;  /* what only time changes: freshness, lag */
    struct source *end;
    struct values *values; /* NULL: not managed, like the next one */
    struct fleet *fleet;
    struct roles *roles;
    bool stopping;
    bool store_known;              /* as of the last cycle */
    bool writes;                   /* the Lease was ours in the last cycle */
    char primary[LIMIT_KUBE_NAME]; /* as last seen, for the log */
    bool had_primary;              /* so that another one, or none, is a change */
    struct mono certificates_at;   /* those of an external etcd were read again */
};

/* controller_status.c: a status_fn. */
int controller_status(void *arg, const char *path, struct text *to);

/* controller_events.c: an Event about the release; a secrets_say_fn. */
void controller_say(void *arg, const char *reason, bool warning, const char *text);
/* controller_events.c: Events of what has changed; `writes`: this controller may. */
void controller_tell(struct controller *controller, const struct cluster_view *cluster,
                     bool writes);

/* controller_tls.c */
void controller_tls_check(struct controller *controller, const struct secrets_own *own);
/* In each cycle; `writes`: this controller may write Events. */
struct tls_gate controller_tls_step(struct controller *controller, bool writes);
