/* Resolves the host names in the allow-list and in the members' API URLs. Clients are identified by
 * address, so the names are resolved in advance and periodically, in the thread pool. A request
 * never waits for DNS. */
#include <netdb.h>
#include <stdatomic.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/url.h"
#include "server_internal.h"
#include "json/json.h"

enum { REFRESH_MS = 30000, SLACK_MS = 10000, RETRY_MS = 1000 };

struct host_lookup {
    struct api_server *server;
    json_t *hosts;        /* maps each name to an array of address strings */
    atomic_bool canceled; /* skip the remaining names, which would delay the process's exit */
};

static void add_host_name(json_t *hosts, const char *host)
{
    if (!access_is_address(host))
        json_object_set_new(hosts, host, json_array());
}

json_t *server_hosts_of_members(const struct api_server *server)
{
    const struct api_server_spec *spec = &server->spec;
    if (spec->members == NULL || !access_rests_on_members(&spec->settings, false))
        return NULL;
    auto_json json_t *urls = json_array();
    json_t *hosts = json_array(), *url;
    size_t i;
    struct url parts;
    spec->members(spec->state_arg, urls);
    json_array_foreach (urls, i, url)
        if (json_is_string(url) && url_parse(json_string_value(url), &parts))
            json_array_append_new(hosts, json_string(parts.host));
    return hosts;
}

static void add_member_names(const struct api_server *server, json_t *hosts)
{
    auto_json json_t *members = server_hosts_of_members(server);
    size_t i;
    json_t *host;
    json_array_foreach (members, i, host)
        add_host_name(hosts, json_string_value(host));
}

/* Adds all names to be resolved. Returns false if the members are not known yet. */
static bool collect_host_names(const struct api_server *server, json_t *hosts)
{
    const struct api_server_spec *spec = &server->spec;
    for (size_t i = 0; i < spec->settings.n_allowlist; i++)
        add_host_name(hosts, spec->settings.allowlist[i]);
    add_member_names(server, hosts);
    if (!spec->settings.allowlist_include_members)
        return true;
    const struct api_state *state = spec->cached_state(spec->state_arg);
    for (size_t i = 0; i < state->dcs.n_members; i++) {
        char host[LIMIT_URL];
        if (access_member_host(&state->dcs.members[i], host))
            add_host_name(hosts, host);
    }
    return state->dcs.n_members > 0;
}

static void resolve_host(const char *host, json_t *addresses)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *list = NULL;
    char text[INET6_ADDRSTRLEN];
    if (getaddrinfo(host, NULL, &hints, &list) != 0)
        return;
    for (const struct addrinfo *at = list; at != NULL; at = at->ai_next)
        if (getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof(text), NULL, 0, NI_NUMERICHOST) ==
            0)
            json_array_append_new(addresses, json_string(text));
    freeaddrinfo(list);
}

static void resolve_hosts(void *arg)
{
    struct host_lookup *lookup = arg;
    const char *host;
    json_t *addresses;
    json_object_foreach (lookup->hosts, host, addresses)
        if (!atomic_load(&lookup->canceled))
            resolve_host(host, addresses);
}

static void free_lookup(void *arg)
{
    struct host_lookup *lookup = arg;
    json_decref(lookup->hosts);
    free(lookup);
}

/* Installs the lookup's results. A name that did not resolve keeps its previous addresses. */
static void on_hosts_resolved(void *arg)
{
    struct host_lookup *lookup = arg;
    struct api_server *server = lookup->server;
    const char *host;
    json_t *addresses;
    json_object_foreach (server->hosts, host, addresses) {
        const json_t *now = json_object_get(lookup->hosts, host);
        if (now != NULL && json_array_size(now) == 0)
            json_object_set(lookup->hosts, host, addresses);
    }
    json_decref(server->hosts);
    server->hosts = json_incref(lookup->hosts);
    server->hosts_work = source_free(server->hosts_work);
    server->hosts_lookup = NULL;
    free_lookup(lookup);
}

static void start_lookup(void *arg)
{
    struct api_server *server = arg;
    json_t *hosts = json_object();
    bool complete = collect_host_names(server, hosts);
    server->hosts_at = loop_now(server->spec.loop);
    if (!complete || server->hosts_work != NULL)
        source_arm_in(server->hosts_timer, RETRY_MS);
    else if (json_object_size(hosts) > 0 || server->spec.settings.allowlist_include_members)
        source_arm_with_slack(server->hosts_timer, REFRESH_MS, SLACK_MS);
    if (json_object_size(hosts) == 0 || server->hosts_work != NULL) {
        json_decref(hosts);
        return;
    }
    struct host_lookup *lookup = mem_struct(struct host_lookup);
    lookup->server = server;
    lookup->hosts = hosts;
    server->hosts_lookup = lookup;
    server->hosts_work =
        loop_work(server->spec.loop, resolve_hosts, on_hosts_resolved, free_lookup, lookup);
}

void server_hosts_start(struct api_server *server)
{
    if (server->hosts_timer == NULL)
        server->hosts_timer = loop_timer(server->spec.loop, start_lookup, server);
    source_arm_in(server->hosts_timer, 0);
}

void api_server_note_members(struct api_server *server)
{
    auto_json json_t *names = json_object();
    const char *name;
    json_t *none;
    add_member_names(server, names);
    json_object_foreach (names, name, none)
        if (json_object_get(server->hosts, name) == NULL && server->hosts_work == NULL)
            source_arm_in(server->hosts_timer, 0);
}

void server_hosts_refresh_after_refusal(struct api_server *server)
{
    if (json_object_size(server->hosts) > 0 || server->spec.settings.allowlist_include_members)
        source_arm_at(server->hosts_timer, mono_add(server->hosts_at, RETRY_MS));
}

void server_hosts_end(struct api_server *server)
{
    server->hosts_timer = source_free(server->hosts_timer);
    if (server->hosts_lookup != NULL)
        atomic_store(&server->hosts_lookup->canceled, true);
    server->hosts_work = source_free(server->hosts_work);
    json_decref(server->hosts);
    server->hosts = NULL;
}
