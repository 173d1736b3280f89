#pragma once
/* Sends requests to the members' REST API, with the release's client certificate and password. */
#include "cluster/member.h"
#include "http/http.h"
#include "json/json.h"

struct rest;

/* `http` and `user` are borrowed. Requests are anonymous and without TLS until the setters are
 * called. */
struct rest *rest_new(struct http *http, const char *user);
struct rest *rest_free(struct rest *rest);
/* Copies the password. NULL or an unusable password is ignored. */
void rest_set_password(struct rest *rest, const char *password);
/* Takes ownership of `tls`. */
void rest_set_tls(struct rest *rest, struct http_tls *tls);

struct rest_request {
    const struct member *member; /* any other member refuses the request; NULL: it fails */
    const char *method;
    const char *path;
    const json_t *body; /* borrowed; NULL: none */
    int64_t timeout_ms; /* 0 selects a default that is long enough for a switchover */
};
/* Sends a request to a member's REST API. The caller frees the returned handle. */
struct http_call *rest_send(const struct rest *rest, const struct rest_request *rest_request,
                            http_done_fn *done, void *arg);
/* Maps a response to ERR_OK (2xx), ERR_UNREACHABLE (5xx; retry later) or ERR_REFUSED (any other
 * status). The error text includes the body. */
enum err_code rest_response_to_err_code(const struct http_result *result, struct err *err);
