#pragma once
/* Generates a cluster's CA and leaf certificates (ECDSA P-256, PEM). Keeps no state. */

#include "base/err.h"
#include "base/instant.h"
#include "base/text.h"

struct pki_pair {
    char *cert; /* PEM */
    char *key;  /* PEM, PKCS#8 */
};
/* Frees the pair, after zeroing the private key. */
void pki_pair_done(struct pki_pair *pair);

enum { PKI_DAYS_OF_CA = -1 };

struct pki_leaf {
    const char *common_name;
    const char *names; /* "DNS:a.b,IP:127.0.0.1": subjectAltName; NULL: none */
    bool server; /* valid for servers and clients, as etcd members need; else only for clients */
    /* With `server`, omits clientAuth so that etcd and the REST API reject it from a client. */
    bool server_only;
    int days;        /* the lifetime; 0: one year; PKI_DAYS_OF_CA: until the CA expires */
    const char *key; /* PEM of the key to certify; NULL: a new one */
};

/* A CA is valid for ten years. Both functions fail with ERR_SYSTEM,
 * or with ERR_INVALID if the CA or a name is unusable. */
enum err_code pki_make_ca(const char *common_name, struct wall now, struct pki_pair *ret_ca,
                          struct err *err);
enum err_code pki_make_leaf(const char *ca_cert, const char *ca_key, const struct pki_leaf *leaf,
                            struct wall now, struct pki_pair *ret_pair, struct err *err);

/* Certificates are backdated by this much, to tolerate clocks that are behind. */
enum { PKI_BACKDATE_MS = 300000 };
struct pki_facts {
    char common_name[256];
    char issuer[256]; /* the issuer's common name */
    struct wall from, until;
    bool for_clients; /* its key usage allows client authentication */
};
/* Describes the first certificate in the PEM text. Returns false if it cannot be parsed. */
bool pki_read_certificate_info(const char *cert, struct pki_facts *ret_facts);

/* Appends ",DNS:<name>" for each DNS name of the certificate that starts with `prefix` and does not
 * continue with exactly `except`. */
void pki_append_dns_names(const char *cert, const char *prefix, const char *except,
                          struct text *to);

/* Returns true if the certificate must be reissued: it cannot be parsed, was not signed by this CA,
 * lacks one of the names, or has at most a third of its lifetime left. */
bool pki_leaf_needs_renewal(const char *cert, const char *ca_cert, const struct pki_leaf *leaf,
                            struct wall now);
