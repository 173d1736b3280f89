#pragma once
/* What the files of the server share. Nobody else includes it. */
#include <libwebsockets.h>
#include <openssl/ssl.h>

#include "base/text.h"
#include "sidecar/api/access.h"
#include "sidecar/api/routes.h"
#include "sidecar/api/server.h"

struct api_server {
    struct api_server_spec spec;
    struct lws_context *context;
    struct lws_vhost *vhost;
    SSL_CTX *tls; /* the vhost's; borrowed; NULL without TLS */
    enum api_plaintext plaintext;
    struct source *listening;
    int fd;
    int port;
    struct own_address *resolving; /* the name in restapi.listen; NULL: it has an address */
    struct err listen_error;       /* of the last look-up */
    size_t n_connections;
    struct connection *first; /* in the order of their last answer, or of their coming */
    struct connection *last;
    struct api_pending *pendings; /* unanswered orders */
    json_t *hosts;                /* of access.h; NULL: nothing was looked up yet */
    struct source *hosts_look;
    struct source *hosts_work;
    struct host_lookup *hosts_lookup; /* of hosts_work */
    struct mono hosts_at;             /* the last look */
};

/* The user data of its wsi, which has none once it was chosen to make room. */
struct connection {
    struct api_server *server;
    struct lws *wsi;
    struct connection *before;
    struct connection *after;
    struct exchange *exchange; /* NULL: it waits for a request */
};

struct api_pending {
    struct api_server *server;
    enum api_order_kind kind;
    struct exchange *exchange; /* NULL: the client has gone */
    struct api_pending *next;
    json_t *body; /* what order.body points to, owned */
    char header[64];
    char header_value[64];
};

/* One request and its answer; lives from the end of its headers to the end of its answer. */
struct exchange {
    struct api_server *server;
    struct lws *wsi;
    struct route route;
    struct request request; /* points into the fields below */
    char *path;
    char *args[REQUEST_ARGS];
    char authorization[128];
    struct text body;
    struct reply refusal; /* of the headers; status 0: none */
    size_t body_missing;  /* bytes of the body that are still to come */
    bool close;           /* the connection ends with this answer */
    struct text out;      /* LWS_PRE bytes of room, then the whole answer */
    struct api_pending *pending;
    bool late; /* the order's answer comes from outside of the callback */
};

/* server_http.c: the only lws callback; it moves bytes (style A18). */
lws_callback_function server_http_callback;

/* server_connections.c */
/* NULL is fine. An order that is still carried out for it is answered to nobody. */
struct exchange *exchange_free(struct exchange *exchange);
void connection_open(struct lws *wsi);
/* An exchange has ended. */
void connection_rests(struct connection *connection);
void connection_close(struct connection *connection);
/* The request has waited to be read, and its client has closed the connection. */
bool connection_is_abandoned(struct lws *wsi);
/* Is there room for another one? At the limit the one that has been idle for longest is closed in its
 * favour, else the one whose body has been on its way for longest; false: all are being answered. */
bool connections_make_room(struct api_server *server);

/* server_settings.c */
struct api_settings server_settings_copy(const struct api_settings *settings);
void server_settings_done(struct api_settings *settings);

/* server_hosts.c: the addresses of host names that may call unsafe verbs. Start: also when the settings
 * have changed. */
void server_hosts_start(struct api_server *server);
/* Somebody was refused: a name may have another address by now. */
void server_hosts_refused(struct api_server *server);
void server_hosts_end(struct api_server *server);

/* server_tls.c. Errors: ERR_INVALID with the file's name. */
enum err_code server_tls_check(const struct api_settings *settings, struct err *err);
/* Certificate, key and client CA into a context that may be in use: later handshakes take them. */
enum err_code server_tls_apply(SSL_CTX *context, const struct api_settings *settings,
                               struct err *err);
