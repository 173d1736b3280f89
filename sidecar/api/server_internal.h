#pragma once
/* Declarations that are private to the REST server's files. */
#include <libwebsockets.h>
#include <openssl/ssl.h>
#include <sys/queue.h>

#include "base/text.h"
#include "http/request_head.h"
#include "sidecar/api/access.h"
#include "sidecar/api/routes.h"
#include "sidecar/api/server.h"

enum { SERVER_HEADER_TIMEOUT_S = 10 };

/* The reply that was last built from a value in etcd. */
struct cached_reply {
    char *value; /* NULL: none yet */
    struct reply reply;
};

struct api_server {
    struct api_server_spec spec;
    struct lws_context *context;
    struct lws_vhost *vhost;
    SSL_CTX *tls; /* the vhost's; borrowed; NULL without TLS */
    enum api_plaintext plaintext;
    struct source *listening;
    int fd;
    int port;
    struct own_address *resolving; /* resolves the name in restapi.listen; NULL: not a name */
    struct err listen_error;       /* from the last lookup */
    size_t n_connections;
    TAILQ_HEAD(, connection) connections; /* ordered by last response or arrival, oldest first */
    TAILQ_HEAD(, connection) waiting;     /* those in CONNECTION_WAITING, oldest first */
    struct source *turn;                  /* answers some of them */
    LIST_HEAD(, api_pending) pendings;    /* control requests that await a reply */
    json_t *hosts;                        /* resolved names for access.h; NULL: none yet */
    struct source *hosts_timer;
    struct source *hosts_work;
    struct host_lookup *hosts_lookup; /* the job that hosts_work runs */
    struct mono hosts_at;             /* when the last lookup started */
    struct cached_reply config, history;
};

enum connection_state {
    CONNECTION_RECEIVING,
    CONNECTION_WAITING,    /* `in` has the head of a request, which waits for its turn */
    CONNECTION_SENDING,    /* a response; the next request follows */
    CONNECTION_CLOSING,    /* sending the last response */
    CONNECTION_REFUSING,   /* the same, while the rest of the request may still arrive */
    CONNECTION_DISCARDING, /* that rest; closing on unread input would destroy the response */
};

/* The user data of a libwebsockets connection (wsi); detached if it is closed to make room. */
struct connection {
    struct api_server *server;
    struct lws *wsi;
    TAILQ_ENTRY(connection) link, in_waiting;
    bool extends_lease; /* it has carried such a request, which was admitted */
    enum connection_state state;
    struct text in;            /* received and not yet processed */
    struct exchange *exchange; /* NULL: waiting for a request */
};

struct api_pending {
    enum api_control_kind kind;
    struct exchange *exchange; /* NULL: the client has disconnected */
    LIST_ENTRY(api_pending) link;
    json_t *body; /* owns the body of the control request */
};

/* One request and its response. It exists from the end of the headers until the response is
 * sent. */
struct exchange {
    struct api_server *server;
    struct lws *wsi;
    struct route route;
    struct request request; /* points into the fields below */
    struct request_head head;
    struct text body;
    struct reply refusal; /* set if the headers already cause a refusal; status 0: none */
    size_t body_missing;  /* bytes of the body that are still to come */
    bool end_unknown;     /* the next request cannot be found, so the connection must close */
    struct text out;      /* LWS_PRE bytes of padding, then the whole response */
    struct api_pending *pending;
    bool deferred; /* the reply will be sent from outside the libwebsockets callback */
};

/* server_stream.c */
lws_callback_function server_stream_callback; /* the only one for libwebsockets */
/* Begins the request of a waiting connection, which may close it. */
void server_stream_resume(struct connection *connection);

/* server_turns.c */
void turns_start(struct api_server *server);
/* Returns true if another connection can be accepted. At the limit, it closes one, after answering a
 * request that waits on it. Returns false if all connections are being served. */
bool turns_make_room(struct api_server *server);

/* server_http.c. Each of these may leave the response in exchange->out. */
/* Takes `head` over. Returns NULL if the connection must be closed without a response. */
struct exchange *exchange_begin(struct connection *connection, struct request_head *head);
/* For a request whose head cannot be parsed. */
struct exchange *exchange_refuse(struct connection *connection, int status);
/* `len` is at most exchange->body_missing. */
void exchange_add_body(struct exchange *exchange, const char *bytes, size_t len);
/* Serializes the reply, and frees what it owns. */
void exchange_respond(struct exchange *exchange, struct reply *reply);
/* False for periodic requests: failsafe rounds, and polls by the status page and the poolers. */
bool control_is_logged(enum api_control_kind kind);
void cached_reply_done(struct cached_reply *cache);

/* server_connections.c */
/* Accepts NULL. A control request still in progress continues, and its reply is discarded. */
struct exchange *exchange_free(struct exchange *exchange);
void pending_free(struct api_pending *pending);
void connection_open(struct lws *wsi);
/* Moves the connection to the end of the eviction order, after an exchange has ended. */
void connection_mark_idle(struct connection *connection);
void connection_begin_waiting(struct connection *connection);
void connection_end_waiting(struct connection *connection);
void connection_close(struct connection *connection);
/* True if the request has waited to be read and its client has closed the connection meanwhile. */
bool connection_is_abandoned(struct lws *wsi);
/* Returns the connection that has been idle, or has waited for a request body, the longest, or NULL. */
struct connection *connections_find_victim(const struct api_server *server);
void connection_evict(struct connection *victim);

/* server_settings.c */
struct api_settings server_settings_copy(const struct api_settings *settings);
void server_settings_done(struct api_settings *settings);

/* server_hosts.c: resolves the host names that may use protected routes. Call server_hosts_start
 * again when the settings change. */
void server_hosts_start(struct api_server *server);
/* Returns a new array of the members' hosts, or NULL if settings protect every route. */
json_t *server_hosts_of_members(const struct api_server *server);
/* Schedules an early lookup after a client was refused, because a name may have a new address. */
void server_hosts_refresh_after_refusal(struct api_server *server);
void server_hosts_end(struct api_server *server);

/* server_tls.c. Errors: ERR_INVALID with the file's name. */
enum err_code server_tls_check(const struct api_settings *settings, struct err *err);
/* Loads the certificate, key and client CA into a context that may be in use. Later handshakes use
 * them. */
enum err_code server_tls_apply(SSL_CTX *context, const struct api_settings *settings,
                               struct err *err);
