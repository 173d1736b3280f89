#pragma once
/* Checks a certificate as its peers will, before anything depends on it. */
#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "http/http.h"

struct certificate_needs {
    bool server, client;      /* its purposes */
    const char *const *hosts; /* names or IP addresses, NULL-terminated; NULL: none */
};

/* ERR_INVALID with the reason: it is no PEM, does not match its key, is not issued by `pem->ca`, has
 * expired, or lacks a purpose or a host. */
enum err_code certificate_check(const struct http_tls_pem *pem,
                                const struct certificate_needs *needs, struct err *err);

/* Hexadecimal digits, as many as fit, that identify the certificates in `pem` whatever their order and
 * layout. "" if it has none. */
void certificate_digest(const char *pem, char *ret_digest, size_t size);
