#pragma once
/* The REST server (port 8008 by default): libwebsockets on the sidecar's loop, with HTTP/1.1
 * keep-alive, TLS and limits on every input. It only moves bytes; the pure handlers in routes.h
 * decide the replies.
 *
 * The server never waits for PostgreSQL or etcd, so it responds while they hang. Only the replies
 * to control requests are deferred (control.h). */
#include <stddef.h>

#include "base/err.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/api/control.h"
#include "sidecar/api/state.h"

enum api_verify { API_VERIFY_NONE, API_VERIFY_OPTIONAL, API_VERIFY_REQUIRED };

/* The section `restapi`. The server keeps its own copy. */
struct api_settings {
    const char *host;     /* "" or "*": all addresses */
    int port;             /* 0: any free port (for tests); see api_server_port */
    const char *certfile; /* NULL: no TLS */
    const char *keyfile;  /* NULL: in certfile */
    const char *keyfile_password;
    const char *cafile;
    const char *ciphers;
    enum api_verify verify_client;
    bool may_serve_plaintext; /* plain HTTP beside TLS, if api_server_set_plaintext allows it */
    /* certfile is that of pgvigil.tls. Plain HTTP is always served, also while that is unusable. */
    bool shares_certificate;
    const char *username; /* NULL: no basic authentication */
    const char *password;
    const char *previous_password; /* also accepted, until previous_until; NULL: none */
    struct mono previous_until;
    bool authenticate_config; /* GET /config is checked like a request that changes state */
    size_t n_allowlist;
    const char *const *allowlist; /* addresses, networks a.b.c.d/n, host names */
    bool allowlist_include_members;
    const char *server_tokens; /* "original" (default, also NULL), "minimal", "productonly" */
    size_t n_headers;
    /* "Name: value": http_extra_headers, and https_extra_headers with TLS */
    const char *const *headers;
};

/* Converts the restapi section. The result points into `config` and into the buffer `host`. */
enum err_code api_settings_from_config(const struct config *config, char host[LIMIT_URL],
                                       struct api_settings *ret_settings, struct err *err);

/* ERR_INVALID if a server would not start with the certificate of these settings. Blocks. */
enum err_code api_settings_check_certificate(const struct api_settings *settings, struct err *err);

/* Returns the state to report. Called for each request, so it can refresh borrowed data that
 * changes between cycles, such as etcd keys. Must not block or fail. */
typedef const struct api_state *api_state_fn(void *arg);

/* Appends to the array `urls` every URL of a member or witness that is known, also without etcd. */
typedef void api_members_fn(void *arg, json_t *urls);
/* Appends those that the configuration names. */
void api_add_configured_urls(const struct config *config, json_t *urls);

struct api_server;

struct api_server_spec {
    struct loop *loop;
    struct api_settings settings;
    api_state_fn *state; /* the newest snapshot; never NULL */
    /* for routes that need no current WAL position; NULL: use `state` */
    api_state_fn *cached_state;
    api_members_fn *members; /* NULL: none is known */
    void *state_arg;
    const struct api_control *control; /* borrowed */
};

/* Starts listening. Errors: ERR_INVALID (certificate, address), ERR_SYSTEM (port in use). */
enum err_code api_server_new(const struct api_server_spec *spec, struct api_server **ret_server,
                             struct err *err);
/* Closes all connections. Operations in progress must not reply afterwards, so free their owners
 * first. It runs some loop iterations, because libwebsockets closes asynchronously; free it last,
 * but before the loop. Accepts NULL; returns NULL. */
struct api_server *api_server_free(struct api_server *server);

/* Which plain HTTP requests a server with a certificate answers; initially none. */
enum api_plaintext { API_PLAINTEXT_NONE, API_PLAINTEXT_READS, API_PLAINTEXT_ALL };
void api_server_set_plaintext(struct api_server *server, enum api_plaintext plaintext);

/* Resolves the names of new members at once, if access depends on them. Call it in every cycle. */
void api_server_note_members(struct api_server *server);

int api_server_port(const struct api_server *server);

/* Applies new credentials, allow-list and certificates at once. ERR_REFUSED: the host, port,
 * verify_client or use of TLS has changed, which needs a restart. ERR_INVALID: the certificate is
 * unusable, and the old one stays in effect. */
enum err_code api_server_reload(struct api_server *server, const struct api_settings *settings,
                                struct err *err);
