#pragma once
/* A minimal HTTP server for the kubelet's probes and Prometheus. It serves one GET or HEAD request
 * per connection. It is read-only, so it needs no TLS, keep-alive or request bodies. */
#include "base/err.h"
#include "base/text.h"
#include "loop/loop.h"

struct status_server;

/* Writes the response body and returns the HTTP status, which is 404 for an unknown path. */
typedef int status_fn(void *arg, const char *path, struct text *to);

struct status_server_spec {
    struct loop *loop;
    const char *host; /* "" or "*": all IPv4 and IPv6 addresses */
    int port;         /* 0: any free port */
    status_fn *fn;
    void *arg;
};

/* Errors: ERR_INVALID (bad address), ERR_SYSTEM (such as a port in use). */
enum err_code status_server_new(const struct status_server_spec *spec,
                                struct status_server **ret_server, struct err *err);
struct status_server *status_server_free(struct status_server *server);
int status_server_port(const struct status_server *server);
