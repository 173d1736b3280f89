#pragma once
/* A client of etcd v3's JSON gateway, with endpoint failover, authentication and deadlines. The
 * requests are declared in kv.h, lease.h, watch.h, members.h and renewal.h.
 *
 * Every request returns a handle and calls `done` exactly once, from the loop. It never does so
 * from inside the call that started it, or after the handle is freed. The owner frees the handle,
 * and may do so inside `done`. Arguments are copied; results are valid only during the callback.
 *
 * A request goes to the current endpoint. If it certainly had no effect there (no connection, no
 * raft leader, a learner), it is retried on the next endpoint until the deadline. A request with an
 * unknown outcome is retried only if it is a read or otherwise safe to repeat. */
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "http/http.h"
#include "loop/loop.h"

struct etcd;
struct etcd_call;

/* The cause of a failure, in more detail than enum err_code. */
#define ETCD_FAILURES(X)                                                                           \
    X(NONE, "none")                                                                                \
    X(NO_ANSWER, "no response")              /* unreachable, connection lost, or timed out */      \
    X(NO_LEADER, "no raft leader")           /* the etcd member has no quorum */                   \
    X(UNAVAILABLE, "unavailable")            /* leader change, stop or timeout; outcome unknown */ \
    X(LEARNER, "not supported by a learner") /* a learner cannot serve this request */             \
    X(LEASE_NOT_FOUND, "lease not found")                                                          \
    X(NO_SPACE, "database space exceeded") /* the NOSPACE alarm (E5) */                            \
    X(COMPACTED, "revision compacted")                                                             \
    X(FUTURE_REVISION, "revision is in the future")                                                \
    X(LOGIN, "authentication failed")      /* wrong or missing credentials */                      \
    X(TOKEN, "auth token no longer valid") /* the client logs in again */                          \
    X(PERMISSION, "permission denied")                                                             \
    X(MEMBER_NOT_FOUND, "member not found")                                                        \
    X(MEMBER_EXISTS, "member exists")                                                              \
    X(LEARNER_NOT_READY, "learner not ready")                                                      \
    X(NOT_A_LEARNER, "not a learner")                                                              \
    X(TOO_MANY_LEARNERS, "too many learners")                                                      \
    X(UNHEALTHY, "unhealthy cluster") /* too few members started or connected */                   \
    X(TOO_MANY_REQUESTS, "too many requests")                                                      \
    X(CORRUPT, "corrupt cluster")                                                                  \
    X(PROTOCOL, "not an etcd response")                                                            \
    X(OTHER, "refused")

#define ETCD_FAILURE_ENUM(name, text) ETCD_FAIL_##name,
enum etcd_failure { ETCD_FAILURES(ETCD_FAILURE_ENUM) ETCD_FAILURE_MAX };
#undef ETCD_FAILURE_ENUM
const char *etcd_failure_name(enum etcd_failure failure);

/* The header of a reply. Fields that etcd omitted are 0. */
struct etcd_header {
    uint64_t cluster_id;
    uint64_t member_id; /* identifies the responding member, whatever its address */
    int64_t revision;
    uint64_t raft_term;
};

/* The common part of every result. */
struct etcd_outcome {
    /* ERR_OK, ERR_UNREACHABLE (had no effect), ERR_TIMEOUT (may have taken effect), ERR_REFUSED,
     * ERR_CONFLICT, ERR_NOT_FOUND (lease or member), ERR_PROTOCOL or ERR_LIMIT. */
    enum err_code code;
    enum etcd_failure failure;
    const char *error;         /* human-readable, names the endpoint; "" if ERR_OK */
    int endpoint;              /* index of the last endpoint tried; ETCD_ANY if none */
    struct etcd_header header; /* valid with ERR_OK */
};

enum { ETCD_ANY = -1 };

/* Options of one request. */
struct etcd_options {
    int64_t timeout_ms; /* covers the login, all attempts and pauses; must be > 0 */
    int endpoint;       /* ETCD_ANY, or the index of the only endpoint to try, without retries */
};

struct etcd_config {
    const char *const *endpoints; /* "http://host:port", NULL-terminated, at most LIMIT_ENDPOINTS */
    /* Borrowed, must outlive the client; NULL: plaintext or the system's CAs. */
    const struct http_tls *tls;
    const char *user; /* NULL: no authentication */
    const char *password;
    bool managed;    /* pgvigil runs this etcd, so it has no users */
    const char *srv; /* a domain whose SRV records replace `endpoints` once found; NULL: none */
    const char *srv_suffix;
    bool srv_https; /* use https even if the SRV service name lacks -ssl */
};

/* Creates a client. `http` is borrowed and must outlive it. */
struct etcd *etcd_new(struct loop *loop, struct http *http, const struct etcd_config *config);
/* Cancels all pending requests without callbacks, and frees their handles. Accepts NULL. */
struct etcd *etcd_free(struct etcd *etcd);

/* Returns true until the first SRV look-up has finished. */
bool etcd_is_discovering(const struct etcd *etcd);

/* Replaces the list of endpoints. Endpoints that remain keep their index, and new ones get unused
 * indexes. Endpoints beyond LIMIT_ENDPOINTS are ignored. */
void etcd_set_endpoints(struct etcd *etcd, const char *const *endpoints);
void etcd_set_login(struct etcd *etcd, const char *user, const char *password);

/* Returns the URL (borrowed), or NULL for an unused index. Indexes are 0 to LIMIT_ENDPOINTS - 1. */
const char *etcd_endpoint_url(const struct etcd *etcd, int endpoint);
/* Returns the index of this URL, or ETCD_ANY. */
int etcd_endpoint_find(const struct etcd *etcd, const char *url);
/* Returns the endpoint that ETCD_ANY requests try first, or ETCD_ANY if there is none. */
int etcd_endpoint_current(const struct etcd *etcd);
/* Returns the next used index after `endpoint`, wrapping around, possibly to `endpoint` itself.
 * Used for the second attempt of a lease renewal and to iterate over all endpoints. */
int etcd_endpoint_after(const struct etcd *etcd, int endpoint);
/* Makes `endpoint` the current endpoint. */
void etcd_endpoint_prefer(struct etcd *etcd, int endpoint);

/* Cancels the request without calling `done`. Accepts NULL and returns NULL. */
struct etcd_call *etcd_call_free(struct etcd_call *call);
/* Lets the request finish without a callback; the handle then frees itself. Accepts NULL and
 * returns NULL. */
struct etcd_call *etcd_call_abandon(struct etcd_call *call);

/* Registers `fn` to be called when etcd's health or raft leader may have changed, so that callers
 * need not poll: after a failed request or watch, a response with a higher raft term, or
 * etcd_notify_health_listeners(). `fn` may be called from any context, so it may only trigger or
 * arm a source. There is one listener; NULL removes it. */
void etcd_set_health_listener(struct etcd *etcd, loop_fn *fn, void *arg);
/* Calls the listener of etcd_set_health_listener(), for example because a response is overdue. */
void etcd_notify_health_listeners(struct etcd *etcd);

/* Returns the number of requests sent to etcd so far, for tests and benchmarks. */
uint64_t etcd_request_count(const struct etcd *etcd);
