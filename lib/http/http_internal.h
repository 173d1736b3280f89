#pragma once
/* Declarations private to lib/http. */
#include <curl/curl.h>

#include "base/text.h"
#include "http/http.h"
#include "resolver.h"

enum { SPARE_HANDLES = 4 }; /* easy handles kept for the next call */

enum { PLAIN_SERVERS = 16 };

/* A server that recently needed plaintext. */
struct plain_server {
    struct host_port address;
    struct mono until;
};

struct http {
    struct plain_server plain[PLAIN_SERVERS];
    struct loop *loop;
    CURLM *multi;
    struct resolver *resolver;
    char *scope;
    struct mono next_tls_warning;
    struct source *timer;
    struct source *defer;
    int64_t dead_peer_ms;
    CURL *spare[SPARE_HANDLES];
    int spares;
    int calls;
    struct http_call *first; /* all calls */
    /* Call whose callback is running; NULL if the callback freed it. */
    struct http_call *delivering;
};

struct http_call {
    struct http *http;
    struct http_call *next;
    struct http_call *prev;
    CURL *easy; /* NULL: the call was rejected before it started */
    struct curl_slist *headers;
    struct curl_slist *addresses;
    struct host_port target;
    struct source *dns_wait; /* not NULL while the call waits for a look-up */
    struct mono started;
    int64_t timeout_ms;
    int64_t connect_timeout_ms;
    const char *tls_remedy, *tls_hint;
    char *upgraded_url;
    char *plain_url;   /* NULL: the call must not fall back to plaintext */
    bool plain;        /* the call uses plain_url */
    CURLcode tls_code; /* error of the failed TLS handshake, if any */
    char *tls_detail;  /* libcurl's message for that error */
    char detail[CURL_ERROR_SIZE];
    char *previous_password; /* NULL: none, or already tried */
    char *body;
    size_t body_len;
    size_t body_sent;
    struct text response;
    http_line_fn *line;
    http_done_fn *done;
    void *arg;
    bool released; /* the owner has called http_call_abandon */
    bool names_member;
    bool lines_waiting;
    bool finished;
    bool delivered;
    struct err failure; /* valid when finished */
    bool failed;
    bool unverified;
    int status;
};

void http_call_fail(struct http_call *call, enum err_code code, const char *text);
/* Fails a call that was not sent; its owner is notified from the loop. */
void http_call_reject(struct http_call *call, enum err_code code, const char *text);

/* Starts the transfer, after a look-up if one is needed. */
void http_dispatch(struct http_call *call, const struct http_request *request);
/* Sends a finished call again with its previous password, within the same timeout. */
void http_retry_with_previous_password(struct http_call *call);
/* Starts the calls whose DNS look-up has finished. `arg` is the struct http. */
void http_dispatch_resolved_calls(void *arg);

/* Returns the advice to log when certificate verification fails, or NULL. */
const char *http_tls_remedy(const struct http_tls *tls);
const char *http_tls_hint(const struct http_tls *tls);
/* Sets the certificates of a request; curl copies them. */
void http_tls_apply(const struct http_tls *tls, CURL *easy);

/* Hands a call whose address is known to libcurl. */
void http_start_transfer(struct http_call *call);

enum plaintext { PLAINTEXT_NEVER, PLAINTEXT_IF_NEEDED, PLAINTEXT_ALWAYS /* no CA is set */ };
enum plaintext http_tls_plaintext_policy(const struct http_tls *tls);

/* Returns the URL to try first, borrowed from the call or the request. */
const char *plaintext_first_url(struct http_call *call, const struct http_request *request);
/* Restarts the call over http if its TLS handshake failed and fallback is allowed, and then returns
 * true. Call it after each transfer. */
bool plaintext_retry(struct http_call *call, CURLcode code, bool sent);
