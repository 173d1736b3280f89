#pragma once
/* State shared by the connection (guard_client.c), the requests (guard_client_request.c) and the
 * other files of this directory. Not for use elsewhere. */
#include "base/limits.h"
#include "guard/frame.h"
#include "sidecar/guard_client/guard_client.h"

enum {
    REQUESTS_MAX = 32,   /* maximum number of pending requests */
    REQUEST_MS = 2000,   /* timeout of a request */
    RUN_SLACK_MS = 5000, /* how long to wait for a tool's exit after its deadline */
    INCOMING_MAX = PROTO_CHUNK_MAX + 1024,
};

/* A request that is waiting for its reply or, once completed, for its callback to run. */
struct request {
    struct request *next;
    bool ended;
    bool is_run;
    uint32_t id;
    struct mono by;
    guard_done_fn *done; /* not used for run requests */
    void *arg;
    struct guard_run run; /* only the callbacks and the deadline are valid */
    int wait_status;
    struct err err; /* the result, once the request has completed */
};

/* List of requests, oldest first. */
struct requests {
    struct request *first;
    uint32_t last_id;
};

struct guard_client {
    struct loop *loop;
    char *path;
    bool identified;
    struct proto_identity identity;
    guard_changed_fn *changed;
    void *arg;
    struct guard_status status;
    struct mono guard_since; /* from PROTO_WELCOME; published with the first status */
    int fd;                  /* -1: not connected */
    uint16_t version;        /* negotiated protocol version; 0 before PROTO_WELCOME */
    struct mono handshake_deadline;
    int pidfd; /* the guard's pidfd; -1 if unavailable or the guard has exited */
    bool guard_exited;
    bool change_pending;
    struct source *socket;
    struct source *process;  /* watches `pidfd` */
    struct source *dispatch; /* deferred source that runs the pending callbacks */
    struct source *retry;
    struct source *timeout;
    struct requests requests;
    char incoming[INCOMING_MAX];
    char outgoing[PROTO_FRAME_MAX];
};

/* Removes and returns the first completed request, or NULL. The caller frees it. */
struct request *requests_pop_completed(struct requests *requests);
void requests_free_all(struct requests *requests);
struct request *requests_find(struct requests *requests, uint32_t id);
/* Fails the overdue requests with ERR_TIMEOUT. Returns true if there were any. */
bool requests_time_out(struct requests *requests, struct mono now);
void request_run_callback(const struct request *ended);
void request_complete(struct request *request, enum err_code code, const char *text);
enum err_code request_err_from_proto(int32_t proto_code);
/* Sends the watchdog settings. Fails with ERR_SYSTEM if the device does not work, and with
 * ERR_INVALID if the guard rejects them. */
void request_send_watchdog_settings(struct guard_client *client,
                                    const struct proto_watchdog *settings, guard_done_fn *done,
                                    void *arg);

void client_arm_timeout(struct guard_client *client);
