#pragma once
/* A client for the Kubernetes API. The credentials (token, CA, client certificate) rotate, so they
 * are reloaded every minute and after a 401, transparently to callers.
 *
 * A request is a handle from http/http.h. The caller frees it, and may do so inside `done`. */
#include "base/err.h"
#include "http/http.h"
#include "json/json.h"

#define KUBE_FIELD_MANAGER "pgvigil-controller"

struct kube;

/* Loads the credentials and creates a client. `http` is borrowed and must outlive it. */
enum err_code kube_new(struct loop *loop, struct http *http, struct kube **ret_kube,
                       struct err *err);
struct kube *kube_free(struct kube *kube);

/* Returns the namespace of the service account or kubeconfig, or NULL. Valid as long as `kube`. */
const char *kube_namespace(const struct kube *kube);

struct kube_request {
    const char *method; /* NULL: GET */
    const char *path;   /* "/api/v1/namespaces/x/pods?limit=20", already encoded */
    const json_t *body; /* borrowed; PATCH sends a JSON merge patch */
    bool strategic;     /* PATCH sends a strategic merge patch instead */
    int64_t timeout_ms; /* 0: none, for streams */
    http_line_fn *line; /* called for each line of a stream; NULL to buffer the whole body */
};
struct http_call *kube_send(struct kube *kube, const struct kube_request *request,
                            http_done_fn *done, void *arg);

/* Sends a GET for the formatted path. */
struct http_call *kube_get(struct kube *kube, int64_t timeout_ms, http_done_fn *done, void *arg,
                           const char *format, ...) __attribute__((format(printf, 5, 6)));

/* Maps a response to ERR_OK (2xx), ERR_NOT_FOUND (404, 410), ERR_CONFLICT (409), ERR_UNREACHABLE
 * (429, 5xx; retry later) or ERR_REFUSED (other 4xx). A transport error keeps its own code. The
 * error text includes the message of the Status object. */
enum err_code kube_response_to_err_code(struct kube *kube, const struct http_result *result,
                                        struct err *err);
/* Like kube_response_to_err_code, but also parses the body and returns a new reference. `name`
 * labels the errors of json_parse. */
enum err_code kube_parse_response(struct kube *kube, const struct http_result *result,
                                  const char *name, json_t **ret_json, struct err *err);

/* The delay before a request is repeated: `usual_ms`, or the response's Retry-After if that is
 * longer. Retry-After is capped, so that one response cannot suspend routing for long. Each caller
 * waits by itself: a throttled Event must not delay the Lease or a label. */
enum { KUBE_RETRY_AFTER_MAX_MS = 30000 };
int64_t kube_retry_ms(const struct http_result *result, int64_t usual_ms);
/* Returns the capped details.retryAfterSeconds of a Status object in milliseconds, or 0. */
int64_t kube_status_retry_ms(const json_t *status);

/* Remembers for `valid_ms` that the watch of `what`, a static string, keeps failing. */
void kube_note_watch_failure(struct kube *kube, const char *what, const char *why,
                             int64_t valid_ms);
/* Returns one such failure, or NULL. */
const char *kube_watch_failure(const struct kube *kube);
