#pragma once
/* An asynchronous HTTP client on libcurl's multi interface, used for etcd, other members' REST APIs
 * and Kubernetes. Proxy environment variables are ignored and redirects are not followed. Names are
 * resolved in separate threads, and the last good addresses are used while DNS is slow or down. */
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "loop/loop.h"

struct http;      /* a client with its pool of keep-alive connections */
struct http_call; /* one request in progress */
struct http_tls;  /* certificates held in memory, so connecting needs no disk I/O */

/* Initializes libcurl to allocate through base/mem.h. Call once in main, before starting
 * threads. */
void http_setup(void);

/* Creates a client. Its connections fail after about `dead_peer_ms` (rounded to seconds) without
 * any TCP response, as when a node is lost. This is the only time limit on a request with no
 * timeout. */
struct http *http_new(struct loop *loop, int64_t dead_peer_ms);
/* Cancels all pending calls without calling `done`, and frees their handles. Accepts NULL. */
struct http *http_free(struct http *http);

/* Connects to this URL's host name and port over loopback, without DNS. The certificate is still
 * verified against the name. A client has one such URL. A URL with an IP address is not
 * affected. */
void http_set_loopback_host(struct http *http, const char *url);
/* A host name look-up that is tried before DNS. Returns the IP address (IPv6 in brackets), "" if
 * the host is known to have none, or NULL to use DNS. The text is borrowed until the next call. */
typedef const char *http_hosts_fn(void *arg, const char *host);
void http_set_hosts(struct http *http, http_hosts_fn *hosts, void *arg);
/* Names the cluster in requests that have a `member`. `scope` is copied. */
void http_set_scope(struct http *http, const char *scope);
/* Resolves the URL's host now, so that its address is known if DNS fails before the first
 * request. */
void http_resolve_ahead(struct http *http, const char *url);

struct http_addresses {
    const char *list; /* "10.0.0.1,[fd00::1]", or ""; valid until the next loop iteration */
    bool deleted;     /* the last look-up reported that the name does not exist */
};
/* Returns the last known addresses of a host name, for connections made outside this client. Does
 * not block. Starts a look-up if one is due, which is sooner if the caller reports the host as
 * `unreachable`. The list is empty if `host` is an IP address. */
struct http_addresses http_host_addresses(struct http *http, const char *host, bool unreachable);

struct http_tls_files {
    const char *ca;           /* PEM, the only CAs trusted; NULL: the system's */
    const char *cert;         /* PEM with chain; NULL: none */
    const char *key;          /* PEM; NULL: it is in `cert` */
    const char *key_password; /* NULL: none */
    bool insecure;            /* accept any certificate */
    const char *remedy;       /* static text, logged when verification fails; NULL: no log */
    const char *hint; /* static text, added to the error when verification fails; may be NULL */
    /* Files that are unreadable at first are not an error; a reload may find them. */
    bool may_be_missing;
};
/* Reads the certificate files, and blocks, so call it only at startup or reload. Errors: those of
 * file_read, or ERR_INVALID for an empty file. */
enum err_code http_tls_load(const struct http_tls_files *files, struct http_tls **ret_tls,
                            struct err *err);
/* Rereads the files for future requests. On error, the old certificates stay in use. Does nothing
 * for NULL or for an object from http_tls_new. */
enum err_code http_tls_reload(struct http_tls *tls, struct err *err);
/* PEM data in memory, which is copied. NULL or "" means none; without `ca`, the system's CAs
 * apply. */
struct http_tls_pem {
    const char *ca;
    const char *cert; /* including its chain */
    const char *key;
    bool insecure;
};
struct http_tls *http_tls_new(const struct http_tls_pem *pem);
/* Frees the certificates. Pending calls are unaffected, as they have copies. Accepts NULL. */
struct http_tls *http_tls_free(struct http_tls *tls);

/* Allows an https request to fall back to http if the handshake fails, for servers that may not
 * have enabled TLS yet. Requests with basic authentication never fall back. Accepts NULL. */
void http_tls_allow_plaintext(struct http_tls *tls, bool allowed);

/* True if the file holds a certificate that is not valid for the URL's host. Reads the file. */
bool http_tls_name_mismatch(const char *cert_file, const char *url);

enum { HTTP_MISDIRECTED = 421 };

struct http_result {
    /* ERR_OK: a complete response arrived, whatever its status.
     * ERR_UNREACHABLE: nothing was sent, or not to the `member`, so the request had no effect.
     * ERR_TIMEOUT: data was sent, so the request may have taken effect.
     * ERR_LIMIT: the body or a line is too long, or too many requests are in progress.
     * ERR_PROTOCOL: the response is not HTTP. ERR_INVALID: the URL is invalid. */
    enum err_code code;
    const char *error; /* human-readable reason; "" if ERR_OK */
    int status;        /* HTTP status; 0 if none was received */
    const char *body;  /* NUL-terminated; valid during the callback, even if it frees the call */
    size_t body_len;
    const char *content_type; /* "" when none was given */
    const char *address;      /* the IP address that responded; "" when none did */
    bool unverified;          /* the failure is that the server's certificate was rejected */
    int64_t retry_after_ms;   /* Retry-After (seconds or a date), at most one hour; 0: none */
};

/* Called exactly once, from the loop, never from inside http_start. The owner frees the handle. */
typedef void http_done_fn(void *arg, const struct http_result *result);
/* Called for each line of a streamed 2xx body, without the newline. May free the call. */
typedef void http_line_fn(void *arg, const char *line, size_t len);

struct http_request {
    const char *method; /* NULL: GET */
    const char *url;
    /* The member that is meant, because its address may now be another's. Any other sidecar refuses
     * with HTTP_MISDIRECTED, and the host is resolved again. "": any of the cluster; NULL: anyone. */
    const char *member;
    const char *const *headers; /* "Name: value", NULL-terminated; NULL: none */
    const void *body;           /* NULL: none */
    size_t body_len;
    int64_t timeout_ms;         /* from start to end; 0: none, for streams only */
    int64_t connect_timeout_ms; /* 0: as timeout_ms */
    const struct http_tls *tls; /* for https; NULL: the system's certificates */
    const char *user;           /* basic authentication; NULL: none */
    const char *password;
    const char *previous_password; /* the request is sent again with it after a 401; NULL: none */
    http_line_fn *line;            /* NULL: the body is buffered, up to LIMIT_HTTP_BODY */
    bool new_connection;           /* use a new connection and close it afterwards */
    bool tls_only;                 /* never fall back to plaintext */
    bool upgrade; /* use https on the same port if `url` is http; implies tls_only */
};

/* Starts a request, which is copied, and always returns a new handle; errors are reported through
 * `done`. libcurl's automatic retry on a closed keep-alive connection is prevented for writes,
 * because it could apply a request twice. */
struct http_call *http_start(struct http *http, const struct http_request *request,
                             http_done_fn *done, void *arg);
/* Returns a response header, or "" if it is absent. Call it inside `done`. The value is valid until
 * the call is freed. */
const char *http_call_header(const struct http_call *call, const char *name);
/* Cancels the call if it is pending; no callback runs afterwards. Accepts NULL and returns NULL. */
struct http_call *http_call_free(struct http_call *call);
/* Gives up the handle. No callback runs afterwards, but the rest of the response is read until the
 * timeout, so that the connection can be reused. Accepts NULL and returns NULL. */
struct http_call *http_call_abandon(struct http_call *call);
