#pragma once
/* The certificates with which the sidecar calls etcd and the other members. */
#include "http/http.h"
#include "settings/config.h"

/* Either is NULL if the configuration has none. */
struct client_certificates {
    struct http_tls *etcd, *peers;
};

/* Reads the files, and blocks. The caller frees both with http_tls_free. */
enum err_code client_certificates_load(const struct config *config,
                                       struct client_certificates *ret_certificates,
                                       struct err *err);
/* Warns of TLS problems between members now; they would otherwise first show in a failover. */
void client_certificates_warn(const struct config *config);
