#pragma once
/* Orders to the members' REST API (design part 8), with the release's client certificate and
 * password. */
#include "http/http.h"
#include "json/json.h"

struct rest;

/* `http` and `user` are borrowed. Requests are anonymous and without TLS until the setters are called. */
struct rest *rest_new(struct http *http, const char *user);
struct rest *rest_free(struct rest *rest);
/* Copied; NULL: not known. */
void rest_set_password(struct rest *rest, const char *password);
/* Takes `tls`. */
void rest_set_tls(struct rest *rest, struct http_tls *tls);

struct rest_order {
    const char *api_url; /* of the member key */
    const char *method;
    const char *path;
    const json_t *body; /* borrowed; NULL: none */
    int64_t timeout_ms; /* 0: long enough for a switchover */
};
/* The owner frees the handle. */
struct http_call *rest_send(const struct rest *rest, const struct rest_order *order,
                            http_done_fn *done, void *arg);
/* ERR_OK for 2xx, ERR_UNREACHABLE for 5xx (again later), ERR_REFUSED for the rest, with the text. */
enum err_code rest_outcome(const struct http_result *result, struct err *err);
