/* Hands a prepared call to libcurl once the address of its host is known. */
#include "base/clean.h"
#include "base/clock.h"
#include "http_internal.h"

enum {
    REFRESH_WAIT_MS = 100,  /* wait for DNS when an older address is known */
    REFRESH_SHARE = 4,      /* REFRESH_WAIT_MS is capped at 1/4 of the connect timeout */
    LOOKUP_WAIT_MS = 60000, /* DNS wait of a request that has no timeout */
};

void http_call_fail(struct http_call *call, enum err_code code, const char *text)
{
    call->failed = true;
    err_set(&call->failure, code, "%s", text);
}

void http_call_reject(struct http_call *call, enum err_code code, const char *text)
{
    http_call_fail(call, code, text);
    call->finished = true;
    source_trigger(call->http->defer);
}

/* Returns what is left of `timeout_ms` after the wait for DNS. 0 means no timeout. */
static long remaining_ms(const struct http_call *call, int64_t timeout_ms)
{
    if (timeout_ms <= 0)
        return (long)timeout_ms;
    int64_t left = timeout_ms - mono_diff(clock_mono(), call->started);
    return left > 0 ? (long)left : 1L;
}

void http_start_transfer(struct http_call *call)
{
    curl_easy_setopt(call->easy, CURLOPT_TIMEOUT_MS, remaining_ms(call, call->timeout_ms));
    curl_easy_setopt(call->easy, CURLOPT_CONNECTTIMEOUT_MS,
                     remaining_ms(call, call->connect_timeout_ms));
    if (curl_multi_add_handle(call->http->multi, call->easy) != CURLM_OK)
        http_call_reject(call, ERR_INVALID, "could not set up the request");
}

void http_retry_with_previous_password(struct http_call *call)
{
    auto_free char *password = take(call->previous_password);
    curl_multi_remove_handle(call->http->multi, call->easy);
    curl_easy_setopt(call->easy, CURLOPT_PASSWORD, password);
    /* The server may close the connection after a refusal, and curl cannot send a body twice. */
    curl_easy_setopt(call->easy, CURLOPT_FRESH_CONNECT, 1L);
    text_clear(&call->response);
    call->body_sent = 0;
    http_start_transfer(call);
}

/* Starts the transfer with the addresses known so far, or fails the call if there are none. The URL
 * keeps its host name, so the certificate is verified against the name. */
static void end_dns_wait(void *arg)
{
    struct http_call *call = arg;
    const struct host_port *target = &call->target;
    struct resolution found = resolver_get(call->http->resolver, target);
    auto_text struct text text = text_new(LOOKUP_TEXT_MAX + 2 * LIMIT_URL);
    call->dns_wait = source_free(call->dns_wait);
    if (found.addresses[0] == '\0') {
        text_addf(&text, "could not resolve %s: %s", target->host, found.error);
        http_call_reject(call, ERR_UNREACHABLE, text_str(&text));
        return;
    }
    /* "+" lets the entry expire from libcurl's cache. */
    text_addf(&text, "+%s:%s:%s", target->host, target->port, found.addresses);
    call->addresses = curl_slist_append(NULL, text_str(&text));
    curl_easy_setopt(call->easy, CURLOPT_RESOLVE, call->addresses);
    http_start_transfer(call);
}

static int64_t dns_wait_ms(const struct http_call *call, bool known)
{
    int64_t ms = call->connect_timeout_ms > 0 ? call->connect_timeout_ms : LOOKUP_WAIT_MS;
    if (call->timeout_ms > 0 && call->timeout_ms < ms)
        ms = call->timeout_ms;
    if (!known)
        return ms;
    return ms / REFRESH_SHARE < REFRESH_WAIT_MS ? ms / REFRESH_SHARE : REFRESH_WAIT_MS;
}

void http_dispatch(struct http_call *call, const struct http_request *request)
{
    struct http *http = call->http;
    call->started = clock_mono();
    call->timeout_ms = request->timeout_ms;
    call->connect_timeout_ms =
        request->connect_timeout_ms > 0 ? request->connect_timeout_ms : request->timeout_ms;
    if (!host_port_from_url(request->url, &call->target) || !host_needs_lookup(call->target.host)) {
        http_start_transfer(call); /* libcurl reports a malformed URL */
        return;
    }
    resolver_refresh(http->resolver, &call->target);
    struct resolution found = resolver_get(http->resolver, &call->target);
    if (!found.pending) {
        end_dns_wait(call);
        return;
    }
    call->dns_wait = loop_timer(http->loop, end_dns_wait, call);
    source_arm_in(call->dns_wait, dns_wait_ms(call, found.addresses[0] != '\0'));
}

void http_dispatch_resolved_calls(void *arg)
{
    struct http *http = arg;
    for (struct http_call *call = http->first; call != NULL; call = call->next)
        if (call->dns_wait != NULL && !resolver_get(http->resolver, &call->target).pending)
            end_dns_wait(call);
}

void http_set_loopback_host(struct http *http, const char *url)
{
    struct host_port target;
    if (host_port_from_url(url, &target))
        resolver_set_loopback_host(http->resolver, &target);
}

void http_set_hosts(struct http *http, http_hosts_fn *hosts, void *arg)
{
    resolver_set_hosts(http->resolver, hosts, arg);
}

void http_resolve_ahead(struct http *http, const char *url)
{
    struct host_port target;
    if (host_port_from_url(url, &target) && host_needs_lookup(target.host))
        resolver_refresh(http->resolver, &target);
}

struct http_addresses http_host_addresses(struct http *http, const char *host, bool unreachable)
{
    struct host_port target = { .port = "" };
    if (!text_copy(target.host, sizeof(target.host), host) || !host_needs_lookup(host))
        return (struct http_addresses){ .list = "" };
    if (unreachable)
        resolver_mark_unreachable(http->resolver, &target);
    resolver_refresh(http->resolver, &target);
    struct resolution found = resolver_get(http->resolver, &target);
    return (struct http_addresses){ .list = found.addresses, .deleted = found.deleted };
}
