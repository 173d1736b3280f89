#pragma once
/* A DNS cache. libcurl discards a look-up together with its request and forgets an address when it
 * expires. Here a look-up always finishes, at most one runs per name, and the last good addresses
 * stay in use while DNS is slow or down. */
#include <netinet/in.h>

#include "base/limits.h"
#include "http/http.h"

struct resolver;

enum { LOOKUP_ADDRESSES = 16, LOOKUP_TEXT_MAX = LOOKUP_ADDRESSES * (INET6_ADDRSTRLEN + 3) };

struct host_port {
    char host[LIMIT_URL];
    char port[sizeof("65535")];
};

struct resolution {
    const char *addresses; /* comma-separated; "": none is known. Borrowed until the next call. */
    const char *error;     /* why none is known */
    bool pending;          /* a look-up is running and is worth waiting for */
    bool deleted;          /* the last look-up reported that the name does not exist */
};

/* Returns false if the URL is malformed or not HTTP. */
bool host_port_from_url(const char *url, struct host_port *ret_target);
/* False for IP addresses and for localhost, which libcurl resolves without DNS. */
bool host_needs_lookup(const char *host);

/* Creates an empty cache. `changed` is called from the loop whenever a look-up finishes. */
struct resolver *resolver_new(struct loop *loop, loop_fn *changed, void *arg);
void resolver_free(struct resolver *resolver);

/* This host and port resolve to the loopback address from now on. */
void resolver_set_loopback_host(struct resolver *resolver, const struct host_port *target);
void resolver_set_hosts(struct resolver *resolver, http_hosts_fn *hosts, void *arg);
/* Starts a look-up unless one is running or the last result is recent. */
void resolver_refresh(struct resolver *resolver, const struct host_port *target);
struct resolution resolver_get(struct resolver *resolver, const struct host_port *target);
/* Reports a failed connection. The host may have a new address, so it is looked up again sooner. */
void resolver_mark_unreachable(struct resolver *resolver, const struct host_port *target);
