#pragma once
/* Maps a method and path to a reply. Handlers are pure functions of a state and a request, with no
 * clock or I/O. They follow docs/reference/patroni.md. */
#include <stddef.h>

#include "base/instant.h"
#include "base/text.h"
#include "sidecar/api/control.h"
#include "sidecar/api/state.h"

enum { REQUEST_ARGS = 16 };

enum request_method {
    METHOD_GET,
    METHOD_HEAD,
    METHOD_OPTIONS,
    METHOD_POST,
    METHOD_PUT,
    METHOD_PATCH,
    METHOD_DELETE,
    METHOD_OTHER
};

struct request_arg {
    const char *name;
    const char *value;
};

/* Everything is borrowed from the server during the call. */
struct request {
    enum request_method method;
    const char *path; /* decoded, one leading slash, without the query */
    size_t n_args;
    struct request_arg args[REQUEST_ARGS];
    const char *authorization; /* the header, for ROUTE_OWN_LOGIN; else NULL */
    bool has_length;           /* a Content-Length was given */
    const char *body;          /* 0-terminated; NULL without one */
    size_t body_len;
    const json_t *json; /* the parsed body (an object) if the route reads one; NULL: none */
    struct mono now;    /* CLOCK_BOOTTIME at arrival, for checking the lease (L1) */
    struct wall wall;
};

enum reply_kind {
    REPLY_BARE, /* a status line, no body */
    REPLY_JSON,
    REPLY_TEXT,
    REPLY_METRICS,
    REPLY_HTML,
    REPLY_PAGE /* HTML with page_add_headers */
};

struct reply {
    int status;
    enum reply_kind kind;
    char *body;         /* owned; NULL: empty */
    const char *header; /* name of an extra header; static; NULL: none */
    char header_value[64];
    /* unless its kind is API_NONE, this request is executed and supplies the reply */
    struct api_control_request control;
    json_t *control_body; /* owns the body of the control request */
};

typedef struct reply api_handler_fn(const struct api_state *state, const struct request *request);

/* A body that is read must be a JSON object. Otherwise the reply is 411 or 400, as in Patroni, and
 * the handler does not run. */
enum body_rule { BODY_IGNORED, BODY_OPTIONAL, BODY_REQUIRED };

enum route_access {
    ROUTE_OPEN,
    ROUTE_OWN_LOGIN,  /* the handler checks its own credential */
    ROUTE_CHECKED,    /* access is checked first (access.h) */
    ROUTE_NO_MEMBERS, /* as ROUTE_CHECKED, but members are not allow-listed (/failsafe) */
};

/* A route with neither a handler nor a control request gets status 501. */
struct route {
    enum route_access access;
    enum body_rule body;
    api_handler_fn *handler;
    enum api_control_kind control; /* for a request that needs no handler to validate it */
};

static inline bool route_needs_access_check(const struct route *route)
{
    return route->access == ROUTE_CHECKED || route->access == ROUTE_NO_MEMBERS;
}

struct route route_find(const struct request *request);
/* Runs the route's handler. The caller has already checked access. */
struct reply route_answer(const struct api_state *state, const struct request *request,
                          const struct route *route);

void reply_done(struct reply *reply);
struct reply reply_bare(int status);
struct reply reply_text(int status, const char *text);
struct reply reply_textf(int status, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Takes ownership of the content of `body`. A truncated body becomes status 500. */
struct reply reply_from_text_buffer(int status, enum reply_kind kind, struct text *body);
/* Borrows `json`, and formats it as Python's json.dumps does. */
struct reply reply_json(int status, const json_t *json);
struct reply reply_html(int status, const char *message); /* an error page in Patroni's format */
struct reply reply_with_control_request(enum api_control_kind kind);

/* Returns the value of a query parameter, or NULL if it is absent. */
const char *request_arg(const struct request *request, const char *name);
/* Splits "name=value" in place and borrows it. As in Patroni, a parameter with no value or a
 * repeated name is ignored, and the function returns false. */
bool request_add_arg(struct request *request, char *text);

/* health.c: the health checks, /liveness and /readiness. */
api_handler_fn api_health;
api_handler_fn api_liveness;
api_handler_fn api_readiness;
bool health_parse_size(const char *text, int64_t *ret_bytes); /* "16kB", "1MB", "100" */

/* status.c, cluster.c */
api_handler_fn api_patroni;
api_handler_fn api_cluster;
api_handler_fn api_history;
api_handler_fn api_config;
api_handler_fn api_failsafe;
api_handler_fn api_get_backup;
api_handler_fn api_pgvigil_get; /* /pgvigil/views, /pgvigil/etcd, /pgvigil/overview */
/* Returns a new reference to the body of /patroni, which every health check also returns. */
json_t *status_json(const struct api_state *state, const struct request *request);
/* Returns a new reference to the "pgvigil" object in /patroni: last decision, alarms and lease. */
json_t *status_pgvigil_json(const struct api_state *state, struct mono now);
/* Formats a time as "2026-01-31 23:59:59.123456+00:00", without the fraction if it is zero. */
enum { STATUS_TIME_MAX = 40 };
const char *status_format_time(int64_t us, char buffer[STATUS_TIME_MAX]);

/* operations.c */
api_handler_fn api_get_operations;
json_t *api_list_operations(const struct api_state *state); /* a new reference */

/* page.c */
api_handler_fn api_page;
void page_add_headers(struct text *to);

/* metrics.c */
api_handler_fn api_metrics;

/* control.c: these handlers only validate; control.h describes how the requests are executed. */
api_handler_fn api_patch_config;
api_handler_fn api_post_restart;
api_handler_fn api_delete_restart;
api_handler_fn api_post_reinitialize;
api_handler_fn api_post_switchover;
api_handler_fn api_post_failover;
api_handler_fn api_post_failsafe;
api_handler_fn api_post_backup;
api_handler_fn api_pgvigil_post;
api_handler_fn api_pgvigil_delete;
