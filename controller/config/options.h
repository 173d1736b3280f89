#pragma once
/* The controller's configuration: its environment (docs/internals/controller.md), checked once at
 * start. */

#include "base/err.h"
#include "base/log.h"
#include "controller/core/labels.h"

enum certificates { CERTIFICATES_OFF, CERTIFICATES_GIVEN, CERTIFICATES_MAKE };

struct options {
    char *release;
    char *scope;
    char *prefix;    /* "/service/db/" */
    char *namespace; /* Kubernetes namespace; NULL to use that of the credentials */
    char *name;
    char *node; /* the node that this controller runs on; "" if unknown */
    char *selector;
    struct label_names labels;
    bool slice; /* PGVIGIL_ROUTING=slice */
    int postgres_port;
    char *etcd_urls[LIMIT_MEMBERS]; /* NULL-terminated */
    bool etcd_negotiates; /* PGVIGIL_ETCD3_PROTOCOL=auto: https, or http until TLS is on */
    char *etcd_scheme;    /* for the hosts that were given without one */
    char *etcd_user;
    char *etcd_password;
    char *etcd_ca;
    char *etcd_cert;
    char *etcd_key;
    enum certificates certificates;
    bool keeps_foreign; /* with PGVIGIL_CERTIFICATES=auto, keep certificates from another CA */
    char *certificate_names;
    char *cluster_domain;
    char *listen_host; /* "*" for all addresses */
    int listen_port;
    char *rest_user;
    char *app_database; /* "" if no application Secret is wanted */
    char *app_user;
    char *existing_secret; /* "": none */
    bool watch_nodes;
    bool accept_slot_loss;
    char *spread_over; /* the label that has a node's zone; "": none */
    bool pooler;
    int pooler_hold_s;
    bool read_service; /* new login Secrets may name <release>-reads */
    bool roles;        /* there is a ConfigMap <release>-roles */
    bool manages_secrets, manages_settings, manages_events, manages_rollout, manages_scale;
    enum log_level log_level;
    bool log_json;
};

/* Reads the environment. Fails with ERR_INVALID, naming the variable and its valid values. */
enum err_code options_read(struct options **ret_options, struct err *err);
struct options *options_free(struct options *options);
