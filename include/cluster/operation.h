#pragma once
/* The record of an administrator's request, from its acceptance to its outcome. Its JSON form is in
 * cluster/operation_json.h. Records appear in anonymous replies, so they contain no secrets. */
#include <stdint.h>

#include "base/instant.h"
#include "base/limits.h"

#define OPERATION_KINDS(X)                                                                         \
    X(RESTART, "restart")                                                                          \
    X(REINIT, "reinit")                                                                            \
    X(ACCEPT_LOSS, "accept-loss")                                                                  \
    X(SWITCHOVER, "switchover")                                                                    \
    X(FAILOVER, "failover")                                                                        \
    X(PROMOTE_CLUSTER, "promote-cluster")                                                          \
    X(UPGRADE, "upgrade")                                                                          \
    X(RESTORE, "restore")

#define OPERATION_OUTCOMES(X)                                                                      \
    X(PENDING, "pending")                                                                          \
    X(SUCCEEDED, "succeeded")                                                                      \
    X(FAILED, "failed")                                                                            \
    X(CANCELED, "canceled") /* it was withdrawn, or no longer applies */                           \
    X(EXPIRED, "expired")                                                                          \
    X(LOST, "lost") /* nothing pursues it any more, and its effect is unknown */

#define OPERATION_ENUM(name, text) OPERATION_##name,
enum operation_kind { OPERATION_KINDS(OPERATION_ENUM) OPERATION_KIND_MAX };
enum operation_outcome { OPERATION_OUTCOMES(OPERATION_ENUM) OPERATION_OUTCOME_MAX };
#undef OPERATION_ENUM

enum { OPERATION_ID_MAX = 80, OPERATION_PHASE_MAX = 64, OPERATION_REASON_MAX = 1024 };

struct operation {
    char id[OPERATION_ID_MAX];
    enum operation_kind kind;
    char target[LIMIT_NAME]; /* a member, a major version or a recovery target; "": any member */
    char phase[OPERATION_PHASE_MAX];   /* for display only; the last one stays after the outcome */
    enum operation_outcome outcome;    /* final unless it is OPERATION_PENDING */
    char reason[OPERATION_REASON_MAX]; /* for the outcome; until then, progress or an obstacle */
    unsigned failures;                 /* failed attempts so far */
    struct wall requested_at, updated_at, scheduled_at, expires_at; /* 0: none */

    /* Operations of the whole cluster: */
    int64_t revision; /* of the etcd write that made the request */
    char old_leader[LIMIT_NAME], new_leader[LIMIT_NAME];
};

const char *operation_kind_name(enum operation_kind kind);
const char *operation_outcome_name(enum operation_outcome outcome);
/* True if only the target carries the operation out, and so only the target knows its outcome. */
bool operation_is_local(const struct operation *operation);
/* IDs are part of URLs and etcd keys. They consist of letters, digits, '.', '_' and '-'. */
bool operation_id_is_valid(const char *id);
