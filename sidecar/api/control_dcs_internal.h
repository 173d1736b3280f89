#pragma once
/* Declarations shared by the operations that write to etcd. */
#include "base/clock.h"
#include "sidecar/api/control_dcs.h"

enum {
    WRITE_TIMEOUT_MS = 5000, /* for one etcd request */
    POLL_MS = 50,            /* interval at which a waiting operation checks again */
    PEER_TIMEOUT_MS = 2000   /* for a candidate's response */
};

/* One control request in progress. Each kind uses only some of the fields. */
struct store_op {
    struct control_store *store;
    struct store_op *next;
    struct api_pending *pending;
    enum api_order_kind kind;
    struct etcd_call *call;
    struct source *timer;
    struct mono until;

    json_t *body;  /* PATCH, PUT: the request body */
    json_t *value; /* PATCH, PUT: the value to write */

    /* switchover and failover */
    bool failover;
    char candidate[LIMIT_NAME];  /* also the member to remove */
    char leader[LIMIT_NAME];     /* as named in the request */
    char old_leader[LIMIT_NAME]; /* the leader when /failover was written */
    char schedule[CLOCK_ISO_MAX];
    struct http_call *asked[LIMIT_MEMBERS];
    size_t n_asked;
    size_t n_answered;
    bool good;             /* at least one candidate can be promoted */
    bool leader_stalled;   /* the old leader was seen stalled during the wait */
    struct mono failed_at; /* since when it appears to have failed; MONO_NEVER: it does not */
};

struct control_store {
    struct control_store_spec spec;
    struct store_op *ops;
    struct overview *overview;
};

/* Creates an operation and adds it to the list of operations in progress. */
struct store_op *store_op_new(struct control_store *control, const struct api_order *request,
                              struct api_pending *pending);
/* Sends the reply and frees the operation. */
void store_op_end(struct store_op *op, int status, const char *text);
void store_op_endf(struct store_op *op, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Returns the key's full name, with the cluster's prefix; the caller frees it. */
char *store_op_key(const struct store_op *op, const char *name);
/* Returns "members/<candidate>"; the caller frees it. */
char *store_op_member_key(const struct store_op *op);
/* Records a successful write in the cached cluster state, and requests a cycle. */
void store_op_wrote(struct store_op *op, const char *name, const char *value, int64_t revision);
void store_changed(struct control_store *control);

/* control_config.c, control_member.c, control_switchover.c */
api_op_fn control_config_patch;
api_op_fn control_config_put;
api_op_fn control_member_remove;
api_op_fn control_switchover;
api_op_fn control_switchover_forget;
