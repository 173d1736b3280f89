#pragma once
/* Control requests: the REST requests that need more than a pure handler, and the operations that
 * execute them.
 *
 * The handlers in control.c are pure. They reply at once to an invalid request, and otherwise
 * return a control request. The server passes it to the operation registered for its kind, which
 * replies exactly once, possibly later, through api_pending_reply. */
#include <jansson.h>
#include <stdint.h>

#include "base/clock.h"
#include "base/limits.h"
#include "cluster/pooler.h"
#include "sidecar/core/operations/journal.h"

#define API_CONTROL_REQUESTS(X)                                                                    \
    X(NONE, "none")                                                                                \
    X(CONFIG_PATCH, "patch config")                                                                \
    X(CONFIG_PUT, "put config")                                                                    \
    X(RELOAD, "reload")                                                                            \
    X(RESTART, "restart")                                                                          \
    X(RESTART_SCHEDULE, "schedule restart")                                                        \
    X(RESTART_CANCEL, "delete scheduled restart")                                                  \
    X(REINITIALIZE, "reinitialize")                                                                \
    X(SWITCHOVER, "switchover") /* also failover; see the `failover` field */                      \
    X(SWITCHOVER_CANCEL, "delete scheduled switchover")                                            \
    X(FAILSAFE, "failsafe")           /* a primary asks to be acknowledged (L6) */                 \
    X(SHORT_LEASE, "short lease")     /* a leader asks its standby for one (N1) */                 \
    X(ACCEPT, "accept")               /* trust a new or restored etcd (S6) */                      \
    X(ACCEPT_LOSS, "accept loss")     /* promote without further WAL (I2) */                       \
    X(DISMISS, "dismiss")             /* a timeline or a member of a standby cluster */            \
    X(ETCD_RECOVER, "recover quorum") /* rebuild etcd's lost quorum (E4) */                        \
    X(RELOCATE, "relocate")           /* confirm a changed address (E7) */                         \
    X(BACKUP, "backup")               /* POST /pgvigil/backup */                                   \
    X(DETAILS, "details")             /* GET /patroni?details=1 */                                 \
    X(OVERVIEW, "overview")           /* GET /pgvigil/overview */                                  \
    X(INSTALLATION, "installation")   /* GET /pgvigil/installation */                              \
    X(POOLER, "pooler poll")          /* GET /pgvigil/pooler */                                    \
    X(UNSENT_WAL, "unsent WAL")       /* POST /pgvigil/wal (W1) */                                 \
    X(UPGRADE, "upgrade")                                                                          \
    X(RESTORE, "restore")                                                                          \
    X(POOLER_RECONNECT, "reconnect poolers")                                                       \
    X(END_SESSIONS, "end sessions")                                                                \
    X(MEMBER_REMOVE, "remove member") /* DELETE /pgvigil/members/<name> */

#define API_CONTROL_ENUM(name, text) API_##name,
enum api_control_kind { API_CONTROL_REQUESTS(API_CONTROL_ENUM) API_CONTROL_MAX };
#undef API_CONTROL_ENUM

/* The strings are borrowed during the call; NULL if absent. */
struct api_pooler_poll {
    const char *name;
    const char *authorization;
    const char *tag;
    const char *failure; /* why clients cannot log in through it */
    const char *address; /* from which the poll came */
    int64_t port;        /* for clients */
    int64_t paused, reconnected;
    struct pooler_risks risks;
    bool leaving;
};

enum { ANY_REVISION = -1 };

struct api_control_request {
    enum api_control_kind kind;
    const json_t *body;      /* the parsed body, borrowed during the call; NULL: none */
    const char *address;     /* the client's, borrowed during the call */
    bool failover;           /* SWITCHOVER: the path is /failover and no leader is named */
    char leader[LIMIT_NAME]; /* SWITCHOVER: "" when not named */
    /* SWITCHOVER: the candidate, or "" for any. MEMBER_REMOVE: the member to remove. */
    char member[LIMIT_NAME];
    char schedule[CLOCK_ISO_MAX]; /* SWITCHOVER: in iso_normalize's format; "": not scheduled */
    struct restart_options restart;
    bool async; /* reply with the record, and do not wait for the outcome */
    bool force; /* REINITIALIZE: cancel the running action. SWITCHOVER: even if it loses a slot */
    bool accepts_delay; /* SWITCHOVER: even if the candidate has much WAL to replay */
    bool from_leader;   /* REINITIALIZE */
    /* CONFIG_PATCH: the mod revisions that these keys must have, 0 if absent; or ANY_REVISION */
    int64_t values_revision, config_revision;
    struct api_pooler_poll pooler;
};

/* A request that awaits its reply. It is valid until api_pending_reply, even if the client has
 * disconnected; the reply is then discarded. */
struct api_pending;

bool api_pending_is_abandoned(const struct api_pending *pending);

/* Sends the reply; call it exactly once. `body` is copied. It is sent as JSON if it begins with '{'
 * or '[', and otherwise as text. */
void api_pending_reply(struct api_pending *pending, int status, const char *body);
/* Like api_pending_reply, with an extra header such as `lsn` for POST /failsafe. */
void api_pending_reply_header(struct api_pending *pending, int status, const char *body,
                              const char *header, const char *value);
/* Replies with the record if `async`, and otherwise with `status` and `text`. */
void api_pending_reply_operation(struct api_pending *pending, const struct operation *record,
                                 bool async, int status, const char *text);

typedef void api_op_fn(void *arg, const struct api_control_request *request,
                       struct api_pending *pending);

/* Executes one kind of control request. If `run` is NULL, the server replies with 501. */
struct api_op {
    api_op_fn *run;
    void *arg;
};

/* The table of operations. Their modules fill it before the server starts (control_dcs_install,
 * control_local_new and others), and the server borrows it. */
struct api_control {
    struct api_op ops[API_CONTROL_MAX];
};

const char *api_control_name(enum api_control_kind kind);
