/* Chooses between https and http where the URL does not decide. In the fallback to http
 * (http_tls_allow_plaintext), TLS is tried first, because a failed handshake sends nothing, so even
 * a write can be repeated safely. */
#include <string.h>

#include "base/mem.h"
#include "base/url.h"
#include "http_internal.h"

enum { REMEMBER_MS = 10000 };

static bool host_port_equal(const struct host_port *a, const struct host_port *b)
{
    return strcmp(a->host, b->host) == 0 && strcmp(a->port, b->port) == 0;
}

/* Returns the server's entry or, if it has none, the entry that expires first. */
static struct plain_server *find_server_entry(struct http *http, const struct host_port *address)
{
    struct plain_server *oldest = &http->plain[0];
    for (size_t i = 0; i < PLAIN_SERVERS; i++) {
        if (host_port_equal(&http->plain[i].address, address))
            return &http->plain[i];
        if (mono_before(http->plain[i].until, oldest->until))
            oldest = &http->plain[i];
    }
    return oldest;
}

static bool recently_needed_plaintext(const struct http_call *call)
{
    const struct plain_server *entry = find_server_entry(call->http, &call->target);
    return host_port_equal(&entry->address, &call->target) &&
           mono_before(loop_now(call->http->loop), entry->until);
}

static void remember_plaintext(const struct http_call *call, int64_t for_ms)
{
    *find_server_entry(call->http, &call->target) =
        (struct plain_server){ call->target, mono_add(loop_now(call->http->loop), for_ms) };
}

const char *plaintext_first_url(struct http_call *call, const struct http_request *request)
{
    static const char https[] = "https://";
    if (request->upgrade) {
        struct text url = text_new(LIMIT_HTTP_HEADER);
        (void)url_with_https(&url, request->url);
        return call->upgraded_url = text_take(&url);
    }
    enum plaintext plaintext = http_tls_plaintext_policy(request->tls);
    if (plaintext == PLAINTEXT_NEVER || request->tls_only || request->user != NULL ||
        !text_starts_with(request->url, https) || !host_port_from_url(request->url, &call->target))
        return request->url;
    call->plain_url = mem_strdup(request->url);
    /* Remove the "s" of "https". */
    memmove(call->plain_url + 4, call->plain_url + 5, strlen(call->plain_url + 4));
    call->plain = plaintext == PLAINTEXT_ALWAYS || recently_needed_plaintext(call);
    return call->plain ? call->plain_url : request->url;
}

bool plaintext_retry(struct http_call *call, CURLcode code, bool sent)
{
    if (call->plain_url == NULL)
        return false;
    if (call->plain) {
        if (code != CURLE_OK || !recently_needed_plaintext(call))
            remember_plaintext(call, code == CURLE_OK ? REMEMBER_MS : 0);
        return false;
    }
    if (sent) {
        /* In TLS 1.3, a server rejects the client certificate only after the request was sent. */
        if (code != CURLE_OK && strstr(call->detail, "alert") != NULL)
            remember_plaintext(call, REMEMBER_MS);
        return false;
    }
    if (code == CURLE_COULDNT_CONNECT || code == CURLE_OPERATION_TIMEDOUT)
        return false;
    call->tls_code = code;
    call->tls_detail = mem_strdup(call->detail);
    call->plain = true;
    curl_multi_remove_handle(call->http->multi, call->easy);
    curl_easy_setopt(call->easy, CURLOPT_URL, call->plain_url);
    http_start_transfer(call);
    return true;
}
