#include "sidecar/postgres/conf/upstream_address.h"

#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "http/http.h"
#include "sidecar/core/remote/remote.h"

enum {
    RESOLVE_MS = 1000,
    TRY_MS =
        1000, /* a change restarts the WAL receiver, so each address gets this long to connect */
};

struct upstream_address {
    const struct pg_server *server;
    struct http *http;
    const struct conf_role *role;
    char host[LIMIT_URL];         /* the name that `list` belongs to */
    char list[CONF_HOSTADDR_MAX]; /* "10.0.0.1,fd00::1"; "": PostgreSQL resolves the name */
    bool taken;                   /* another member's name has these addresses */
    struct mono changed_at;
    struct mono resolve_at; /* when to resolve the members' names again */
};

void hostaddr_format(const char *resolved, char ret_list[CONF_HOSTADDR_MAX])
{
    auto_text struct text list = text_new(CONF_HOSTADDR_MAX - 1);
    while (*(resolved += strspn(resolved, ",[]")) != '\0') {
        size_t len = strcspn(resolved, ",]");
        if (!text_starts_with(resolved, "fe80:") && list.len + 1 + len < CONF_HOSTADDR_MAX)
            text_addf(&list, "%s%.*s", list.len > 0 ? "," : "", (int)len, resolved);
        resolved += len;
    }
    (void)text_copy(ret_list, CONF_HOSTADDR_MAX, text_str(&list));
}

static bool contains(const char *list, const char *address, size_t len)
{
    for (size_t here; *(list += strspn(list, ",")) != '\0'; list += here) {
        here = strcspn(list, ",");
        if (here == len && memcmp(list, address, len) == 0)
            return true;
    }
    return false;
}

static bool contains_all(const char *list, const char *part)
{
    for (size_t len; *(part += strspn(part, ",")) != '\0'; part += len) {
        len = strcspn(part, ",");
        if (!contains(list, part, len))
            return false;
    }
    return true;
}

bool hostaddr_same(const char *a, const char *b)
{
    return contains_all(a, b) && contains_all(b, a);
}

struct upstream_address *upstream_address_new(const struct pg_server *server, struct http *http,
                                              const struct conf_role *role)
{
    struct upstream_address *address = mem_struct(struct upstream_address);
    *address = (struct upstream_address){ .server = server, .http = http, .role = role };
    return address;
}

static bool follows_member(const struct conf_role *role)
{
    return role->standby && role->upstream_host[0] != '\0' &&
           !is_remote_primary_name(role->upstream);
}

const char *upstream_address_list(const struct upstream_address *address)
{
    bool applies =
        follows_member(address->role) && text_equal(address->host, address->role->upstream_host);
    return applies ? address->list : "";
}

void upstream_address_load(struct upstream_address *address, const struct conf_state *conf)
{
    memcpy(address->host, conf->upstream_host, sizeof(address->host));
    memcpy(address->list, conf->upstream_hostaddr, sizeof(address->list));
}

/* True once the address of a deleted DNS name must be dropped, as another host may get it. The
 * delay keeps it through a failover, in which a partly failing DNS can report a name as deleted. */
static bool has_expired(const struct upstream_address *address, struct mono now)
{
    struct mono since = probe_state(address->server->probe)->not_streaming_since;
    return mono_diff(now, since) > 2 * address->server->settings->ttl_s * 1000;
}

/* Looks up the upstream's addresses. Returns true if they have changed. */
static bool update_addresses(struct upstream_address *address, bool unreachable)
{
    const char *host = address->role->upstream_host;
    struct mono now = loop_now(address->server->loop);
    struct http_addresses found = http_host_addresses(address->http, host, unreachable);
    char list[CONF_HOSTADDR_MAX];
    hostaddr_format(found.list, list);
    bool known = list[0] != '\0' || (found.deleted && has_expired(address, now));
    if (text_equal(address->host, host) && (!known || hostaddr_same(list, address->list)))
        return false;
    (void)text_copy(address->host, sizeof(address->host), host);
    memcpy(address->list, list, sizeof(list));
    address->changed_at = now;
    address->taken = false;
    return true;
}

void upstream_address_before_write(struct upstream_address *address, bool starting)
{
    if (!follows_member(address->role))
        address->host[0] = '\0';
    else if (starting || !text_equal(address->host, address->role->upstream_host))
        (void)update_addresses(address, false);
}

/* Looks the upstream up again, but not while the standby streams: DNS caches can alternate between
 * a replaced pod's old and new address. A stream from another member's address does not count. */
bool upstream_address_refresh(struct upstream_address *address)
{
    const struct probe_state *probe = probe_state(address->server->probe);
    bool streams = probe->queryable && probe->view.standby.streaming && !address->taken;
    bool has_list = upstream_address_list(address)[0] != '\0';
    bool trying = mono_diff(loop_now(address->server->loop), address->changed_at) < TRY_MS;
    if (!follows_member(address->role) || (has_list && (streams || trying)))
        return false;
    bool changed = update_addresses(address, !streams);
    if (changed && address->list[0] != '\0')
        log_info("dns: upstream %s is at %s", address->host, address->list);
    return changed;
}

static void resolve_member(struct upstream_address *address, const char *conn_url, struct mono now)
{
    char host[LIMIT_URL], list[CONF_HOSTADDR_MAX];
    int port;
    if (!conf_parse_url(conn_url, host, &port))
        return;
    address->resolve_at = mono_add(now, RESOLVE_MS);
    hostaddr_format(http_host_addresses(address->http, host, false).list, list);
    address->taken |= list[0] != '\0' && port == address->role->upstream_port &&
                      !text_equal(host, address->host) && hostaddr_same(list, address->list);
}

void upstream_address_resolve_members(struct upstream_address *address, const struct view *view)
{
    if (mono_before(view->now, address->resolve_at))
        return;
    address->taken = false;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        resolve_member(address, view->dcs.peers[i].member.conn_url, view->now);
    /* PostgreSQL also lets a standby stream from itself. */
    if (upstream_address_list(address)[0] != '\0') {
        auto_text struct text own = text_newf(LIMIT_URL, "postgres://%s/",
                                              address->server->config->postgresql.connect_address);
        resolve_member(address, text_str(&own), view->now);
    }
}

void upstream_address_of_member(const struct upstream_address *address, const char *host,
                                char ret_list[CONF_HOSTADDR_MAX])
{
    struct http_addresses found = http_host_addresses(address->http, host, true);
    hostaddr_format(found.list, ret_list);
    if (ret_list[0] == '\0' && !found.deleted && text_equal(address->host, host))
        memcpy(ret_list, address->list, CONF_HOSTADDR_MAX);
}
