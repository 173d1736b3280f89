#pragma once
/* Decides the steps of the CA's rotation, during which existing certificates stay valid. No I/O.
 *
 * After two thirds of the CA's lifetime, the next CA is created and added to the trust bundle
 * (ca.crt). After five sixths, and once every pod is newer than the next CA, that CA starts
 * signing. The previous one stays in the bundle until it expires.
 *
 * The age of the pods matters because etcd reads the bundle only at startup. PostgreSQL clients
 * that verify the server have the sixth in between to fetch the new bundle. */

#include "base/instant.h"
#include "base/text.h"

struct authority {
    const char *cert;     /* PEM certificate of the signing CA */
    const char *next;     /* the next CA; NULL or equal to `cert` if there is none */
    const char *previous; /* the previous CA, or NULL */
    const char *own_name; /* common name of generated CAs; any other CA is user-provided */
};

enum authority_action {
    AUTHORITY_KEEP,
    AUTHORITY_PREPARE,
    AUTHORITY_PROMOTE,
    AUTHORITY_WAIT, /* promotion is due, but a pod is older than the next CA */
    /* A user-provided CA, which is never renewed, has a sixth of its lifetime left. */
    AUTHORITY_EXPIRING,
};

/* Returns the next step of the CA's rotation. `oldest_pod` is the creation time of the oldest pod
 * that uses a certificate, or 0 if unknown. */
enum authority_action authority_action(const struct authority *authority, struct wall now,
                                       struct wall oldest_pod);

/* Appends the trust bundle, starting with the signing CA. */
void authority_append_trust_bundle(const struct authority *authority, struct wall now,
                                   struct text *to);
