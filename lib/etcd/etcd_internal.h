#pragma once
/* Declarations private to lib/etcd.
 *
 * client.c creates and frees the client, endpoints.c keeps the endpoints, and call.c runs a
 * request, including its login. Most other files encode a request body and decode the reply in a
 * reply_fn, which calls the owner's `done`. */
#include "base/text.h"
#include "etcd/codec.h"
#include "etcd/kv.h"
#include "etcd/lease.h"
#include "etcd/members.h"
#include "json/json.h"

/* Decodes the reply and calls call->done, which may free the call. `reply` is NULL unless
 * outcome->code is ERR_OK. */
typedef void reply_fn(struct etcd_call *call, const struct etcd_outcome *outcome,
                      const json_t *reply);

enum call_state {
    CALL_AWAITING_LOGIN, /* waiting for a token; the timer is set to the deadline */
    CALL_SENT,           /* an HTTP request is in progress */
    CALL_RETRY_WAIT,     /* all endpoints failed; the timer starts another round */
    CALL_FAILING,        /* failed; the timer calls the owner's callback */
    CALL_DONE,
};

/* The owner's callback. */
union call_done {
    etcd_range_fn *range;
    etcd_write_fn *write;
    etcd_txn_fn *txn;
    etcd_lease_fn *lease;
    etcd_members_fn *members;
    etcd_status_fn *status;
    etcd_alarms_fn *alarms;
    etcd_plain_fn *plain;
};

struct etcd_call {
    struct etcd *etcd;
    struct etcd_call *next;
    struct etcd_call *prev;
    enum call_state state;
    struct source *timer; /* created on first use */
    struct http_call *http;
    const char *path;
    char *body;
    size_t body_len;
    bool read;      /* may be sent again after an unknown outcome */
    bool stream;    /* one line of a stream is the reply */
    bool login;     /* this is the authentication request itself */
    bool released;  /* the owner has called etcd_call_abandon */
    int pinned;     /* the only endpoint to use, or ETCD_ANY */
    int endpoint;   /* the last endpoint tried */
    unsigned tried; /* bitmask of the endpoints tried in this round */
    int logins;     /* number of logins made for this call */
    struct mono deadline;
    struct mono sent;          /* taken before the last attempt was sent */
    enum etcd_failure failure; /* failure of the last attempt */
    struct err error;
    reply_fn *reply;
    union call_done done;
    void *arg;
};

struct etcd {
    struct loop *loop;
    struct http *http;
    const struct http_tls *tls;
    char *endpoints[LIMIT_ENDPOINTS]; /* URLs; NULL: unused */
    bool managed;
    int current;
    char *user;
    char *password;
    char *token;        /* NULL: none */
    bool auth_disabled; /* authentication is disabled in etcd */
    struct etcd_call *login;
    struct etcd_call *first; /* all calls */
    uint64_t requests;
    struct mono next_warning;
    uint64_t term;            /* highest raft term in any response */
    loop_fn *health_listener; /* listener set by etcd_set_health_listener(); NULL: none */
    void *health_listener_arg;
    struct etcd_srv *srv;  /* NULL: the endpoints are fixed */
    loop_fn *srv_listener; /* health listener that repeats the SRV look-up */
};

/* --- call.c --- */

struct call_spec {
    const char *path;
    bool read;
    bool stream;
    bool login;
    reply_fn *reply;
    union call_done done;
    void *arg;
};

/* Starts a request with the formatted body. */
struct etcd_call *call_start(struct etcd *etcd, struct call_spec spec, struct etcd_options options,
                             const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Returns the Accept header that every request carries. */
const char *accept_header(const struct etcd *etcd);
bool login_needed(const struct etcd *etcd);
void login_discard_token(struct etcd *etcd);

/* --- endpoints.c --- */

/* Calls the health listeners and, if `endpoint` is the current one, moves on to the next. */
void endpoint_failed(struct etcd *etcd, int endpoint);
/* Records the raft term of a response, and calls the health listeners if it has increased. */
void note_response_term(struct etcd *etcd, uint64_t term);

/* --- srv.c --- */

struct etcd_srv *etcd_srv_new(struct etcd *etcd, const struct etcd_config *config);
void etcd_srv_free(struct etcd_srv *srv);

/* --- reply.c: decoding HTTP responses --- */

/* Decodes an HTTP result into the outcome's code, failure and header, or into `error`. If the
 * outcome is ERR_OK, sets `ret_json` to a new reference to the object that contains the header. */
void reply_read(const struct http_result *result, struct etcd_outcome *ret_outcome,
                json_t **ret_json, struct err *error);
/* Like reply_read, for one line of a stream: {"result": …} or {"error": …}. */
void reply_read_line(const char *line, size_t len, struct etcd_outcome *ret_outcome,
                     json_t **ret_json, struct err *error);
/* Marks an outcome as failed because the reply could not be decoded. */
void reply_mark_malformed(struct etcd_outcome *outcome, const struct err *err);

/* --- kv.c --- */

/* Decoded keys and values in two allocations. */
struct kv_list {
    struct etcd_kv *kvs;
    size_t n;
    char *bytes;
};
void kv_list_done(struct kv_list *list);
#define auto_kv_list __attribute__((cleanup(kv_list_done)))
/* Decodes an array of key-value objects. NULL is treated as an empty array. */
enum err_code kv_list_decode(const json_t *array, struct kv_list *ret_list, struct err *err);
/* kv_decoded_size returns the buffer size needed to decode one object. kv_decode decodes it into
 * the buffer at `*at` and advances that pointer. */
size_t kv_decoded_size(const json_t *object);
enum err_code kv_decode(const json_t *object, char **at, struct etcd_kv *ret_kv, struct err *err);

void add_range_request(struct text *to, const struct etcd_range *range);
void add_put_request(struct text *to, const struct etcd_put *put);
void add_delete_request(struct text *to, const struct etcd_delete *del);
/* Returns the transaction's request body, which the caller frees. */
char *txn_body(const struct etcd_txn *txn);
struct etcd_call *txn_send_body(struct etcd *etcd, const char *json, struct etcd_options options,
                                etcd_txn_fn *done, void *arg);
