#pragma once
/* HTTP requests on the loop: libcurl's multi interface, one call = one handle. For etcd, the peers'
 * REST and Kubernetes: proxies of the environment are ignored, redirects are not followed, names are
 * looked up beside the loop, and the last good addresses are used while DNS is slow or down. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "loop/loop.h"

struct http;      /* a set of kept-alive connections */
struct http_call; /* one request under way */
struct http_tls;  /* certificates, read into memory: no disk is touched while connecting */

/* Once in main, before any thread: libcurl with the checked allocation of base/mem. */
void http_setup(void);

/* `dead_peer_ms`: a connection whose other end is silent on the level of TCP (node gone, packets
 * lost) breaks after about this time, seconds in effect; the only end of a watch without timeout. */
struct http *http_new(struct loop *loop, int64_t dead_peer_ms);
/* Cancels what is under way (without `done`): handles must not be used afterwards. NULL is fine. */
struct http *http_free(struct http *http);

/* The host name and port of this URL are reached over loopback, without DNS. The certificate is still
 * verified against the name. One URL per set; one with an IP address is left as it is. */
void http_set_local(struct http *http, const char *url);
/* Consulted before DNS. Returns the host's IP address (IPv6 in brackets), "" if the host is known to
 * have none, or NULL to use DNS. The text is borrowed until the next call. */
typedef const char *http_hosts_fn(void *arg, const char *host);
void http_set_hosts(struct http *http, http_hosts_fn *hosts, void *arg);
/* Resolves the URL's host now, so that its address is known if DNS fails before the first request. */
void http_resolve_ahead(struct http *http, const char *url);

struct http_addresses {
    const char *list; /* "10.0.0.1,[fd00::1]", or ""; borrowed until the loop's next turn */
    bool deleted;     /* the last look-up said that the name does not exist */
};
/* The last known addresses of a host name, for connections that others make. Does not wait; starts a
 * look-up if one is due, which is sooner if they are `unreachable`. An IP address has none. */
struct http_addresses http_host_addresses(struct http *http, const char *host, bool unreachable);

struct http_tls_files {
    const char *ca;           /* PEM, the only CAs trusted; NULL: the system's */
    const char *cert;         /* PEM with chain; NULL: none */
    const char *key;          /* PEM; NULL: it is in `cert` */
    const char *key_password; /* NULL: none */
    bool insecure;            /* accept any certificate */
    const char *remedy;       /* static text, logged when verification fails; NULL: no log */
    bool
        may_be_missing; /* files that cannot be read at first are no error; a reload may find them */
};
/* Errors: of file_read; ERR_INVALID (empty file). Reads files: at start and reload only. */
enum err_code http_tls_load(const struct http_tls_files *files, struct http_tls **ret_tls,
                            struct err *err);
/* The same files anew, for the requests to come. On errors everything stays. What was made of memory, and
 * NULL: nothing happens. */
enum err_code http_tls_reload(struct http_tls *tls, struct err *err);
/* From memory; copied. NULL or "": none (`ca`: the system's). */
struct http_tls_pem {
    const char *ca;
    const char *cert; /* with chain */
    const char *key;
    bool insecure;
};
struct http_tls *http_tls_new(const struct http_tls_pem *pem);
/* Calls under way keep what they need, here and at a reload. NULL is fine. */
struct http_tls *http_tls_free(struct http_tls *tls);

/* For servers that may not have turned TLS on yet: while this is allowed, a request to an https URL is sent
 * as http if the handshake fails. Never one with basic authentication. NULL is fine. */
void http_tls_allow_plaintext(struct http_tls *tls, bool allowed);

/* True if the file holds a certificate that is not valid for the URL's host. Reads the file. */
bool http_tls_name_mismatch(const char *cert_file, const char *url);

struct http_result {
    enum err_code code; /* ERR_OK: a whole response is here, whatever its status.
                                 ERR_UNREACHABLE: nothing was sent, it did not happen.
                                 ERR_TIMEOUT: something was sent, it may have happened.
                                 ERR_LIMIT: body or line too long. ERR_PROTOCOL, ERR_INVALID (url) */
    const char *error;  /* why, for a person; "" when ERR_OK */
    int status;         /* 200 …; 0 when none came */
    const char *body; /* 0-terminated; borrowed during the callback, even if that frees the call */
    size_t body_len;
    const char *content_type; /* "" when none was given */
    const char *address;      /* the IP address that responded; "" when none did */
    int64_t retry_after_ms;   /* Retry-After (seconds or a date), at most one hour; 0: none */
};

/* From the loop, exactly once, never from inside http_start; the owner still frees the handle. */
typedef void http_done_fn(void *arg, const struct http_result *result);
/* One line of a streamed body with status 2xx, without its newline. May free the call. */
typedef void http_line_fn(void *arg, const char *line, size_t len);

struct http_request {
    const char *method; /* NULL: GET */
    const char *url;
    const char *const *headers; /* "Name: value", NULL-terminated; NULL: none */
    const void *body;           /* NULL: none */
    size_t body_len;
    int64_t timeout_ms;         /* from start to end; 0: none, for streams only */
    int64_t connect_timeout_ms; /* 0: as timeout_ms */
    const struct http_tls *tls; /* for https; NULL: the system's certificates */
    const char *user;           /* basic authentication; NULL: none */
    const char *password;
    const char *previous_password; /* the request is sent again with it after a 401; NULL: none */
    http_line_fn *line;            /* NULL: the body is gathered, up to LIMIT_HTTP_BODY */
    bool fresh;                    /* a new connection, closed afterwards */
    bool tls_only;                 /* whatever http_tls_allow_plaintext says */
};

/* Everything is copied. A request is sent at most once: curl's own repetition on a connection that
 * had just been closed is off, since it may double what had happened. Never fails: errors come
 * through `done`. New handle. */
struct http_call *http_start(struct http *http, const struct http_request *request,
                             http_done_fn *done, void *arg);
/* A header of the response, inside `done`; "" when it has none. Borrowed until the call is freed. */
const char *http_call_header(const struct http_call *call, const char *name);
/* Cancels if it is under way: no callback afterwards. NULL is fine; returns NULL. */
struct http_call *http_call_free(struct http_call *call);
/* Takes the handle: no callback afterwards, but the rest of the response is awaited (up to the
 * timeout) so that the connection can serve again. NULL is fine; returns NULL. */
struct http_call *http_call_release(struct http_call *call);
