#pragma once
/* Validates a certificate as a TLS peer would, before it is put into use. */
#include <stddef.h>

#include "base/err.h"
#include "http/http.h"

struct certificate_requirements {
    bool server, client;      /* required extended key usages */
    const char *const *hosts; /* names or IP addresses, NULL-terminated; NULL: none */
};

/* Fails with ERR_INVALID and a reason if the certificate is not PEM, does not match its key, is not
 * issued by `pem->ca`, has expired, or lacks a required usage or host. */
enum err_code certificate_check(const struct http_tls_pem *pem,
                                const struct certificate_requirements *needs, struct err *err);

/* True if the first certificate of `pem` is valid now, and one of the `authorities` has issued it. */
bool certificate_is_trusted(const char *pem, const char *authorities);
/* True if `pem` has an unexpired certificate that `other` lacks. Those whose common name begins with
 * `exempt`, which may be NULL, do not count. */
bool certificate_has_further_authority(const char *pem, const char *other, const char *exempt);

/* Writes as many hex digits as fit of a digest of the certificates in `pem`. The digest does not
 * depend on their order or formatting, and is "" if there are none. */
void certificate_digest(const char *pem, char *ret_digest, size_t size);

/* In seconds since 1970. */
struct certificate_validity {
    int64_t from_s, until_s;
};
/* Returns the validity of the certificate that ends the use of `pem`, or zeros if there is none. That
 * is the first to expire of a chain, and the last of a list of `authorities`. */
struct certificate_validity certificate_validity_of(const char *pem, bool authorities);
/* True once an administrator should be told of the expiry. On Kubernetes, something is expected to
 * renew the certificate. */
bool certificate_needs_notice(struct certificate_validity validity, int64_t now_s, bool kubernetes);
