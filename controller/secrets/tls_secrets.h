#pragma once
/* Computes the contents of the Secrets that hold the CA and the certificates, and checks
 * user-provided ones. secrets.c reads and writes the Secrets. A `json_t` parameter is the data of a
 * Secret, or NULL if it does not exist. */
#include <jansson.h>

#include "controller/config/options.h"
#include "controller/pki/authority.h"
#include "controller/status/warnings.h"

struct tls_secrets {
    const struct options *options;
    const char *ns;
    struct warnings *warnings;
    /* Reports a step of the CA's rotation to the administrator. `text` is borrowed. */
    void (*report)(void *arg, bool warning, const char *text);
    void *arg;
    struct wall oldest_pod;   /* creation of the oldest pod that uses a certificate; 0: unknown */
    bool in_use;              /* a running member has the certificates */
    struct wall in_use_since; /* when the first of them started */
};

/* A Secret with a certificate that the CA signs. */
struct tls_leaf {
    enum { TLS_LEAF_SERVER, TLS_LEAF_CLIENT, TLS_LEAF_POOLER } use;
    const char *name;
    const json_t *data;
    const json_t *ca;          /* <release>-ca */
    const json_t *server;      /* <release>-server */
    const json_t *last_server; /* its last known content, even if it has been deleted */
    bool deleted;              /* this Secret existed before */
};

void tls_secrets_update_from_pods(struct tls_secrets *tls, const struct pods *pods);
/* Returns true if a controller has issued the certificate, or may renew it because the user has put
 * the CA of the members' certificates into <release>-ca. */
bool tls_secrets_leaf_is_recognized(const struct tls_secrets *tls, const struct tls_leaf *secret);
/* These two return a new object with the keys to write into the Secret. They return nothing that a
 * running member would reject. `last_seen` is the content before a deletion, or NULL. */
json_t *tls_secrets_ca_updates(struct tls_secrets *tls, const json_t *data,
                               const json_t *last_seen);
json_t *tls_secrets_leaf_updates(struct tls_secrets *tls, const struct tls_leaf *secret);
/* Returns true if the certificate was issued by another CA and must be kept. A release that ran
 * without TLS may already use a Secret of this name for its own purposes. */
bool tls_secrets_is_from_other_ca(const struct tls_secrets *tls, const json_t *ca_data,
                                  const json_t *data);
/* Returns why the poolers cannot use their certificate, or NULL. */
const char *tls_secrets_pooler_problem(const json_t *data, const json_t *server);
