/* Runs libcurl's multi interface on the event loop.
 *
 * Callers' callbacks never run inside libcurl. Data from libcurl's callbacks is buffered, and
 * deliver_pending() passes it on after libcurl has returned. Callers can therefore start and free
 * calls at any time, which libcurl forbids inside its own callbacks. */
#include "http/http.h"

#include <assert.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/url.h"
#include "http/request_head.h"
#include "http_internal.h"

enum {
    KEPT_CONNECTIONS = 16, /* idle connections, across all endpoints */
    TLS_WARNING_MS = 60000,
    CONTENT_TYPE_MAX = 128,
    RETRY_AFTER_MAX_S = 3600,
    RECEIVE_BUFFER = 4096, /* allocated per transfer; responses are usually small */
};

struct watched_socket {
    struct http *http;
    curl_socket_t fd;
    struct source *source;
};

static void *curl_malloc(size_t size)
{
    return mem_grow(NULL, size);
}

void http_setup(void)
{
    CURLcode code = curl_global_init_mem(CURL_GLOBAL_DEFAULT, curl_malloc, free, mem_grow,
                                         mem_strdup, mem_array);
    assert(code == CURLE_OK);
    (void)code;
}

/* --- delivering results --- */

static const char *content_type(const struct http_call *call)
{
    char *type = NULL;
    if (call->easy != NULL)
        curl_easy_getinfo(call->easy, CURLINFO_CONTENT_TYPE, &type);
    return type == NULL ? "" : type;
}

static const char *peer_address(const struct http_call *call)
{
    char *address = NULL;
    if (call->easy != NULL && !call->failed)
        curl_easy_getinfo(call->easy, CURLINFO_PRIMARY_IP, &address);
    return address == NULL ? "" : address;
}

static int64_t retry_after_ms(const struct http_call *call)
{
    curl_off_t seconds = 0;
    if (call->easy != NULL)
        curl_easy_getinfo(call->easy, CURLINFO_RETRY_AFTER, &seconds);
    if (seconds < 0)
        return 0;
    return (seconds < RETRY_AFTER_MAX_S ? seconds : RETRY_AFTER_MAX_S) * 1000;
}

const char *http_call_header(const struct http_call *call, const char *name)
{
    struct curl_header *header = NULL;
    if (call->easy == NULL ||
        curl_easy_header(call->easy, name, 0, CURLH_HEADER, -1, &header) != CURLHE_OK)
        return "";
    return header->value;
}

/* Passes the buffered lines to the line callback, and stops if a callback frees the call. */
static void deliver_lines(struct http *http, struct http_call *call)
{
    size_t at = 0;
    auto_text struct text lines = call->response;
    call->response = text_new(lines.max);
    while (at < lines.len) {
        const char *end = memchr(lines.data + at, '\n', lines.len - at);
        if (end == NULL && !call->finished)
            break;
        size_t len = end == NULL ? lines.len - at : (size_t)(end - (lines.data + at));
        lines.data[at + len] = '\0';
        if (len > 0)
            call->line(call->arg, lines.data + at, len);
        if (http->delivering == NULL)
            return;
        at += len + (end == NULL ? 0 : 1);
    }
    if (at < lines.len) /* keep an incomplete last line */
        text_add_bytes(&call->response, lines.data + at, lines.len - at);
}

/* Calls `done`. The result is copied out of the call first, because `done` may free the call. */
static void deliver_result(struct http_call *call)
{
    struct err failure = call->failure;
    struct text response = call->response;
    char type[CONTENT_TYPE_MAX], address[INET6_ADDRSTRLEN];
    (void)text_copy(address, sizeof(address), peer_address(call));
    (void)text_copy(type, sizeof(type), content_type(call));
    call->response = text_new(response.max);
    call->delivered = true;
    struct http_result result = {
        .code = call->failed ? failure.code : ERR_OK,
        .error = call->failed ? failure.text : "",
        .status = call->status,
        .body = text_str(&response),
        .body_len = response.len,
        .content_type = type,
        .address = address,
        .unverified = call->unverified,
        .retry_after_ms = retry_after_ms(call),
    };
    call->done(call->arg, &result);
    text_done(&response);
}

static void run_call_callbacks(struct http *http, struct http_call *call)
{
    if (call->released) {
        if (call->finished)
            http_call_free(call);
        return;
    }
    http->delivering = call;
    call->lines_waiting = false;
    if (call->line != NULL && call->status / 100 == 2)
        deliver_lines(http, call);
    if (http->delivering != NULL && call->finished && !call->delivered)
        deliver_result(call);
    http->delivering = NULL;
}

static struct http_call *next_ready_call(const struct http *http)
{
    for (struct http_call *call = http->first; call != NULL; call = call->next)
        if (call->lines_waiting || (call->finished && !call->delivered))
            return call;
    return NULL;
}

static void finish_transfer(struct http_call *call, CURLcode code);

/* Collects finished transfers, and runs the callbacks of every call with data or a result. */
static void deliver_pending(void *arg)
{
    struct http *http = arg;
    const CURLMsg *message;
    int left;
    while ((message = curl_multi_info_read(http->multi, &left)) != NULL) {
        struct http_call *call = NULL;
        if (message->msg != CURLMSG_DONE)
            continue;
        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, (char **)&call);
        finish_transfer(call, message->data.result);
    }
    struct http_call *call;
    while ((call = next_ready_call(http)) != NULL)
        run_call_callbacks(http, call);
}

/* --- transfer completion --- */

/* Returns true if any byte of the request was sent. If not, the request had no effect. */
static bool request_was_sent(CURL *easy)
{
    long bytes = 0;
    curl_easy_getinfo(easy, CURLINFO_REQUEST_SIZE, &bytes);
    return bytes > 0;
}

static enum err_code classify_failure(const struct http_call *call, CURLcode code)
{
    if (call->response.overflow)
        return ERR_LIMIT;
    bool sent = request_was_sent(call->easy);
    if (code == CURLE_URL_MALFORMAT || (!sent && code == CURLE_UNSUPPORTED_PROTOCOL))
        return ERR_INVALID;
    if (!sent)
        return ERR_UNREACHABLE;
    /* libcurl reports a response that is not HTTP/1 as an unsupported protocol. */
    bool not_http = code == CURLE_WEIRD_SERVER_REPLY || code == CURLE_UNSUPPORTED_PROTOCOL;
    return not_http ? ERR_PROTOCOL : ERR_TIMEOUT;
}

/* Fails a call whose server certificate was rejected. Callers see only an unreachable host, so this
 * also logs a rate-limited warning for the administrator. */
static void fail_certificate_verification(struct http_call *call, enum err_code code)
{
    struct http *http = call->http;
    struct mono now = loop_now(http->loop);
    text_make_printable(call->detail);
    call->failed = call->unverified = true;
    err_set(&call->failure, code, "could not verify the certificate of %s:%s: %s%s",
            call->target.host, call->target.port, call->detail,
            call->tls_hint != NULL ? call->tls_hint : "");
    if (call->tls_remedy == NULL || mono_before(now, http->next_tls_warning))
        return;
    http->next_tls_warning = mono_add(now, TLS_WARNING_MS);
    log_warn("tls: %s. %s", call->failure.text, call->tls_remedy);
}

/* The sidecar has closed the connection, so the next request uses the address that is found now. */
static void fail_misdirected(struct http_call *call)
{
    resolver_mark_unreachable(call->http->resolver, &call->target);
    http_call_fail(call, ERR_UNREACHABLE, text_str(&call->response));
    text_make_printable(call->failure.text);
}

static void finish_transfer(struct http_call *call, CURLcode code)
{
    long status = 0;
    if (plaintext_retry(call, code, request_was_sent(call->easy)))
        return;
    curl_easy_getinfo(call->easy, CURLINFO_RESPONSE_CODE, &status);
    if (code == CURLE_OK && status == 401 && call->previous_password != NULL && !call->released) {
        http_retry_with_previous_password(call);
        return;
    }
    call->status = (int)status;
    call->finished = true;
    if (code == CURLE_OK && status == HTTP_MISDIRECTED && call->names_member)
        fail_misdirected(call);
    if (code == CURLE_OK)
        return;
    enum err_code failure = classify_failure(call, code);
    if (failure == ERR_UNREACHABLE)
        resolver_mark_unreachable(call->http->resolver, &call->target);
    if (call->tls_detail != NULL && status == 0) { /* plaintext did not help, so TLS is the cause */
        code = call->tls_code;
        (void)text_copy(call->detail, sizeof(call->detail), call->tls_detail);
    }
    if (code == CURLE_PEER_FAILED_VERIFICATION) {
        fail_certificate_verification(call, failure);
        return;
    }
    http_call_fail(call, failure,
                   failure == ERR_LIMIT ? "the response is too large" : curl_easy_strerror(code));
}

/* --- curl's callbacks --- */

static size_t on_response_body(char *bytes, size_t size, size_t count, void *arg)
{
    struct http_call *call = arg;
    size_t len = size * count;
    long status = 0;
    curl_easy_getinfo(call->easy, CURLINFO_RESPONSE_CODE, &status);
    call->status = (int)status;
    text_add_bytes(&call->response, bytes, len);
    if (call->response.overflow)
        return 0; /* curl ends the transfer */
    if (call->line != NULL && memchr(bytes, '\n', len) != NULL)
        call->lines_waiting = true;
    return len;
}

/* Feeds the request body to libcurl. No seek function is set, so libcurl cannot resend it. */
static size_t on_read_request_body(char *to, size_t size, size_t count, void *arg)
{
    struct http_call *call = arg;
    size_t room = size * count;
    size_t len = call->body_len - call->body_sent;
    if (len > room)
        len = room;
    memcpy(to, call->body + call->body_sent, len);
    call->body_sent += len;
    return len;
}

static int on_socket_created(void *arg, curl_socket_t fd, curlsocktype)
{
    const struct http *http = arg;
    unsigned int timeout_ms = (unsigned int)http->dead_peer_ms;
    (void)fcntl(fd, F_SETFD, FD_CLOEXEC); /* libcurl does not always set it */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
    return CURL_SOCKOPT_OK;
}

static void on_socket_ready(void *arg, int events)
{
    struct watched_socket *socket = arg;
    struct http *http = socket->http;
    int action = ((events & LOOP_READ) != 0 ? CURL_CSELECT_IN : 0) |
                 ((events & LOOP_WRITE) != 0 ? CURL_CSELECT_OUT : 0);
    int running;
    curl_multi_socket_action(http->multi, socket->fd, action, &running);
    deliver_pending(http);
}

static int on_socket_interest(CURL *, curl_socket_t fd, int what, void *arg, void *socket_arg)
{
    struct http *http = arg;
    struct watched_socket *socket = socket_arg;
    if (what == CURL_POLL_REMOVE) {
        if (socket != NULL)
            source_free(socket->source);
        free(socket);
        curl_multi_assign(http->multi, fd, NULL);
        return 0;
    }
    int interest = ((what & CURL_POLL_IN) != 0 ? LOOP_READ : 0) |
                   ((what & CURL_POLL_OUT) != 0 ? LOOP_WRITE : 0);
    if (socket != NULL) {
        source_set_interest(socket->source, interest);
        return 0;
    }
    socket = mem_struct(struct watched_socket);
    socket->http = http;
    socket->fd = fd;
    socket->source = loop_fd(http->loop, fd, interest, on_socket_ready, socket);
    curl_multi_assign(http->multi, fd, socket);
    return 0;
}

static int on_curl_set_timer(CURLM *, long timeout_ms, void *arg)
{
    struct http *http = arg;
    if (timeout_ms < 0)
        source_disarm(http->timer);
    else
        source_arm_in(http->timer, timeout_ms);
    return 0;
}

static void on_curl_timeout(void *arg)
{
    struct http *http = arg;
    int running;
    curl_multi_socket_action(http->multi, CURL_SOCKET_TIMEOUT, 0, &running);
    deliver_pending(http);
}

struct http *http_new(struct loop *loop, int64_t dead_peer_ms)
{
    struct http *http = mem_struct(struct http);
    http->loop = loop;
    http->dead_peer_ms = dead_peer_ms;
    http->timer = loop_timer(loop, on_curl_timeout, http);
    http->defer = loop_defer(loop, deliver_pending, http);
    http->resolver = resolver_new(loop, http_dispatch_resolved_calls, http);
    http->multi = curl_multi_init();
    assert(http->multi != NULL);
    curl_multi_setopt(http->multi, CURLMOPT_SOCKETFUNCTION, on_socket_interest);
    curl_multi_setopt(http->multi, CURLMOPT_SOCKETDATA, http);
    curl_multi_setopt(http->multi, CURLMOPT_TIMERFUNCTION, on_curl_set_timer);
    curl_multi_setopt(http->multi, CURLMOPT_TIMERDATA, http);
    curl_multi_setopt(http->multi, CURLMOPT_MAXCONNECTS, (long)KEPT_CONNECTIONS);
    return http;
}

struct http *http_free(struct http *http)
{
    if (http == NULL)
        return NULL;
    while (http->first != NULL)
        http_call_free(http->first);
    for (int i = 0; i < http->spares; i++)
        curl_easy_cleanup(http->spare[i]);
    curl_multi_cleanup(http->multi);
    resolver_free(http->resolver);
    source_free(http->timer);
    source_free(http->defer);
    free(http->scope);
    free(http);
    return NULL;
}

void http_set_scope(struct http *http, const char *scope)
{
    free(http->scope);
    http->scope = mem_strdup(scope);
}

static void link_call(struct http *http, struct http_call *call)
{
    call->http = http;
    call->next = http->first;
    if (call->next != NULL)
        call->next->prev = call;
    http->first = call;
    http->calls++;
}

static void unlink_call(struct http_call *call)
{
    struct http *http = call->http;
    if (call->prev != NULL)
        call->prev->next = call->next;
    else
        http->first = call->next;
    if (call->next != NULL)
        call->next->prev = call->prev;
    http->calls--;
    if (http->delivering == call)
        http->delivering = NULL;
}

static CURL *get_easy_handle(struct http *http)
{
    if (http->spares > 0)
        return http->spare[--http->spares];
    CURL *easy = curl_easy_init();
    assert(easy != NULL);
    return easy;
}

/* Keeps the handle for reuse, or frees it. Set `discard` after a failed transfer: libcurl keeps a
 * pending rewind of the body across a reset, and every later request with a body would fail. */
static void recycle_easy_handle(struct http *http, CURL *easy, bool discard)
{
    if (discard || http->spares == SPARE_HANDLES) {
        curl_easy_cleanup(easy);
        return;
    }
    curl_easy_reset(easy);
    http->spare[http->spares++] = easy;
}

static void set_method(CURL *easy, struct http_call *call, const struct http_request *request)
{
    const char *method = request->method == NULL ? "GET" : request->method;
    if (request->body != NULL || strcmp(method, "POST") == 0) {
        curl_easy_setopt(easy, CURLOPT_POST, 1L);
        curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body_len);
        curl_easy_setopt(easy, CURLOPT_READFUNCTION, on_read_request_body);
        curl_easy_setopt(easy, CURLOPT_READDATA, call);
    } else if (strcmp(method, "HEAD") == 0) {
        curl_easy_setopt(easy, CURLOPT_NOBODY, 1L);
    }
    if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0)
        curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, method);
}

/* Returns true if the request must not reuse a connection. That includes a write without a body,
 * which libcurl would silently send again if the reused connection turned out to be closed. */
static bool needs_new_connection(const struct http_request *request)
{
    if (request->new_connection)
        return true;
    bool read = request->method == NULL || strcmp(request->method, "GET") == 0 ||
                strcmp(request->method, "HEAD") == 0;
    return !read && (request->body == NULL || request->body_len == 0);
}

static void add_encoded_header(struct http_call *call, const char *name, const char *value)
{
    if (value == NULL || value[0] == '\0')
        return;
    auto_text struct text header = text_newf(LIMIT_HTTP_HEADER, "%s: ", name);
    url_add_encoded(&header, value);
    call->headers = curl_slist_append(call->headers, text_str(&header));
}

static void set_headers(CURL *easy, struct http_call *call, const struct http_request *request)
{
    call->headers = curl_slist_append(NULL, "Expect:"); /* avoid waiting for "100 Continue" */
    for (size_t i = 0; request->headers != NULL && request->headers[i] != NULL; i++)
        call->headers = curl_slist_append(call->headers, request->headers[i]);
    call->names_member = request->member != NULL;
    add_encoded_header(call, HEADER_MEMBER, request->member);
    add_encoded_header(call, HEADER_SCOPE, call->names_member ? call->http->scope : NULL);
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, call->headers);
}

static void set_connection_options(CURL *easy, struct http_call *call,
                                   const struct http_request *request)
{
    struct http *http = call->http;
    long dead_peer_s = (long)(http->dead_peer_ms / 1000);
    curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(easy, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    /* Without this option, cancelling a request would wait for libcurl's resolver thread. */
    curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, call->detail);
    curl_easy_setopt(easy, CURLOPT_BUFFERSIZE, (long)RECEIVE_BUFFER);
    curl_easy_setopt(easy, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(easy, CURLOPT_TCP_KEEPIDLE, dead_peer_s > 2 ? dead_peer_s / 2 : 1L);
    curl_easy_setopt(easy, CURLOPT_TCP_KEEPINTVL, 1L);
    curl_easy_setopt(easy, CURLOPT_SOCKOPTFUNCTION, on_socket_created);
    curl_easy_setopt(easy, CURLOPT_SOCKOPTDATA, http);
    curl_easy_setopt(easy, CURLOPT_FRESH_CONNECT, needs_new_connection(request) ? 1L : 0L);
    curl_easy_setopt(easy, CURLOPT_FORBID_REUSE, request->new_connection ? 1L : 0L);
    http_tls_apply(request->tls, easy);
    call->tls_remedy = http_tls_remedy(request->tls);
    call->tls_hint = http_tls_hint(request->tls);
    if (request->user != NULL) {
        curl_easy_setopt(easy, CURLOPT_HTTPAUTH, CURLAUTH_BASIC);
        curl_easy_setopt(easy, CURLOPT_USERNAME, request->user);
        curl_easy_setopt(easy, CURLOPT_PASSWORD,
                         request->password == NULL ? "" : request->password);
        call->previous_password = mem_strdup(request->previous_password);
    }
}

struct http_call *http_start(struct http *http, const struct http_request *request,
                             http_done_fn *done, void *arg)
{
    struct http_call *call = mem_struct(struct http_call);
    call->line = request->line;
    call->done = done;
    call->arg = arg;
    call->response = text_new(LIMIT_HTTP_BODY);
    if (request->line != NULL)
        call->response.max = LIMIT_WATCH_LINE;
    bool full = http->calls >= LIMIT_HTTP_CALLS;
    link_call(http, call);
    if (full) {
        http_call_reject(call, ERR_LIMIT, "too many requests in progress");
        return call;
    }
    call->body_len = request->body == NULL ? 0 : request->body_len;
    call->body = mem_new(call->body_len + 1);
    if (call->body_len > 0)
        memcpy(call->body, request->body, call->body_len);
    call->easy = get_easy_handle(http);
    set_method(call->easy, call, request);
    set_headers(call->easy, call, request);
    set_connection_options(call->easy, call, request);
    curl_easy_setopt(call->easy, CURLOPT_WRITEFUNCTION, on_response_body);
    curl_easy_setopt(call->easy, CURLOPT_WRITEDATA, call);
    curl_easy_setopt(call->easy, CURLOPT_PRIVATE, call);
    if (curl_easy_setopt(call->easy, CURLOPT_URL, plaintext_first_url(call, request)) == CURLE_OK)
        http_dispatch(call, request);
    else
        http_call_reject(call, ERR_INVALID, "could not set up the request");
    return call;
}

struct http_call *http_call_free(struct http_call *call)
{
    if (call == NULL)
        return NULL;
    unlink_call(call);
    if (call->easy != NULL) {
        curl_multi_remove_handle(call->http->multi, call->easy);
        recycle_easy_handle(call->http, call->easy, call->failed || !call->finished);
    }
    curl_slist_free_all(call->headers);
    curl_slist_free_all(call->addresses);
    source_free(call->dns_wait);
    free(call->body);
    free(call->previous_password);
    free(call->upgraded_url);
    free(call->plain_url);
    free(call->tls_detail);
    text_done(&call->response);
    free(call);
    return NULL;
}

struct http_call *http_call_abandon(struct http_call *call)
{
    if (call == NULL)
        return NULL;
    if (call->finished)
        return http_call_free(call);
    call->released = true;
    call->line = NULL;
    call->lines_waiting = false;
    if (call->http->delivering == call)
        call->http->delivering = NULL;
    return NULL;
}
