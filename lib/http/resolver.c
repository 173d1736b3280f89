#include "resolver.h"

#include <curl/curl.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/url.h"
#include "loop/detached.h"

enum {
    NAMES_MAX = 64,
    CACHE_MS = 5000,        /* cache lifetime; a recreated pod has a new address */
    SUSPECT_CACHE_MS = 250, /* cache lifetime after a failed connection */
    LOOKUP_GRACE_MS = 100,  /* how long callers wait for a look-up if they have an address */
};

struct name {
    struct resolver *resolver;
    char host[LIMIT_URL];
    char addresses[LOOKUP_TEXT_MAX]; /* from the last successful look-up */
    int error;                       /* result of the last look-up */
    bool suspect;
    struct detached *lookup; /* NULL: none is running */
    struct mono started, finished, used;
};

struct resolver {
    struct loop *loop;
    loop_fn *changed;
    void *arg;
    struct host_port local;
    http_hosts_fn *hosts;
    void *hosts_arg;
    size_t n;
    struct name *names[NAMES_MAX];
};

static bool copy_url_part(CURLU *url, CURLUPart part, char *to, size_t size)
{
    char *value = NULL;
    bool ok = curl_url_get(url, part, &value, CURLU_DEFAULT_PORT) == CURLUE_OK &&
              text_copy(to, size, value);
    curl_free(value);
    return ok;
}

bool host_port_from_url(const char *url, struct host_port *ret_target)
{
    CURLU *parsed = curl_url();
    char scheme[sizeof("https")];
    bool ok = curl_url_set(parsed, CURLUPART_URL, url, CURLU_GUESS_SCHEME) == CURLUE_OK &&
              copy_url_part(parsed, CURLUPART_SCHEME, scheme, sizeof(scheme)) &&
              text_starts_with(scheme, "http") &&
              copy_url_part(parsed, CURLUPART_HOST, ret_target->host, sizeof(ret_target->host)) &&
              copy_url_part(parsed, CURLUPART_PORT, ret_target->port, sizeof(ret_target->port));
    curl_url_cleanup(parsed);
    return ok;
}

bool host_needs_lookup(const char *host)
{
    const char *dot = strrchr(host, '.');
    return host[0] != '[' && !text_is_address(host) &&
           strcasecmp(dot != NULL ? dot + 1 : host, "localhost") != 0;
}

struct resolver *resolver_new(struct loop *loop, loop_fn *changed, void *arg)
{
    struct resolver *resolver = mem_struct(struct resolver);
    *resolver = (struct resolver){ .loop = loop, .changed = changed, .arg = arg };
    return resolver;
}

void resolver_free(struct resolver *resolver)
{
    for (size_t i = 0; i < resolver->n; i++) {
        detached_free(resolver->names[i]->lookup);
        free(resolver->names[i]);
    }
    free(resolver);
}

void resolver_set_loopback_host(struct resolver *resolver, const struct host_port *target)
{
    resolver->local = *target;
}

void resolver_set_hosts(struct resolver *resolver, http_hosts_fn *hosts, void *arg)
{
    resolver->hosts = hosts;
    resolver->hosts_arg = arg;
}

/* Returns the address that overrides DNS for this target, or NULL if there is none. */
static const char *address_override(const struct resolver *resolver, const struct host_port *target)
{
    if (strcasecmp(resolver->local.host, target->host) == 0 &&
        strcmp(resolver->local.port, target->port) == 0)
        return "127.0.0.1";
    return resolver->hosts != NULL ? resolver->hosts(resolver->hosts_arg, target->host) : NULL;
}

static struct name *find_name(const struct resolver *resolver, const char *host)
{
    for (size_t i = 0; i < resolver->n; i++)
        if (strcasecmp(resolver->names[i]->host, host) == 0)
            return resolver->names[i];
    return NULL;
}

/* Returns the entry to evict, or NULL. Skips running look-ups, which bounds the thread count. */
static struct name *least_recently_used(const struct resolver *resolver)
{
    struct name *oldest = NULL;
    for (size_t i = 0; i < resolver->n; i++) {
        struct name *name = resolver->names[i];
        if (name->lookup == NULL && (oldest == NULL || mono_before(name->used, oldest->used)))
            oldest = name;
    }
    return oldest;
}

static struct name *find_or_add_name(struct resolver *resolver, const char *host)
{
    struct name *name = find_name(resolver, host);
    if (name != NULL)
        return name;
    if (resolver->n < NAMES_MAX)
        name = resolver->names[resolver->n++] = mem_struct(struct name);
    else
        name = least_recently_used(resolver);
    if (name != NULL) {
        *name = (struct name){ .resolver = resolver };
        (void)text_copy(name->host, sizeof(name->host), host);
    }
    return name;
}

/* One getaddrinfo call, which runs on a dedicated thread. */
struct lookup {
    char host[LIMIT_URL];
    int error;                       /* result of getaddrinfo; 0: success */
    char addresses[LOOKUP_TEXT_MAX]; /* "10.0.0.1,[fd00::1]" */
};

static void format_addresses(const struct addrinfo *at, struct lookup *result)
{
    auto_text struct text all = text_new(LOOKUP_TEXT_MAX);
    for (int n = 0; at != NULL && n < LOOKUP_ADDRESSES; at = at->ai_next, n++) {
        char one[INET6_ADDRSTRLEN];
        if (getnameinfo(at->ai_addr, at->ai_addrlen, one, sizeof(one), NULL, 0, NI_NUMERICHOST) !=
            0)
            continue;
        one[strcspn(one, "%")] = '\0'; /* libcurl accepts no zone here */
        text_add(&all, all.len > 0 ? "," : "");
        url_add_host(&all, one);
    }
    (void)text_copy(result->addresses, sizeof(result->addresses), text_str(&all));
}

static void run_getaddrinfo(void *value)
{
    struct lookup *lookup = value;
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *list = NULL;
    lookup->error = getaddrinfo(lookup->host, NULL, &hints, &list);
    if (lookup->error == 0) {
        format_addresses(list, lookup);
        freeaddrinfo(list);
    }
}

static void on_lookup(void *arg, const void *value)
{
    const struct lookup *result = value;
    struct name *name = arg;
    bool known = name->addresses[0] != '\0';
    if (known && result->error != 0 && name->error == 0)
        log_warn("dns: could not resolve %s: %s; using the last known address %s", name->host,
                 gai_strerror(result->error), name->addresses);
    if (known && result->error == 0 && name->error != 0)
        log_info("dns: %s resolves again", name->host);
    if (result->error == 0)
        (void)text_copy(name->addresses, sizeof(name->addresses), result->addresses);
    name->error = result->error;
    name->suspect = false;
    name->finished = clock_mono();
    name->lookup = detached_free(name->lookup);
    name->resolver->changed(name->resolver->arg);
}

void resolver_refresh(struct resolver *resolver, const struct host_port *target)
{
    struct name *name = address_override(resolver, target) != NULL
                            ? NULL
                            : find_or_add_name(resolver, target->host);
    if (name == NULL)
        return;
    name->used = clock_mono();
    bool recent =
        mono_diff(name->used, name->finished) < (name->suspect ? SUSPECT_CACHE_MS : CACHE_MS);
    if (name->lookup != NULL || (recent && name->addresses[0] != '\0'))
        return;
    name->started = name->used;
    struct lookup lookup = { .error = EAI_SYSTEM };
    (void)text_copy(lookup.host, sizeof(lookup.host), name->host);
    name->lookup =
        detached_start(resolver->loop, run_getaddrinfo, &lookup, sizeof(lookup), on_lookup, name);
    if (name->lookup == NULL)
        name->error = EAI_SYSTEM;
}

static bool dns_name_is_deleted(const struct name *name)
{
    return name->error == EAI_NONAME || name->error == EAI_NODATA;
}

struct resolution resolver_get(struct resolver *resolver, const struct host_port *target)
{
    const char *fixed = address_override(resolver, target);
    if (fixed != NULL)
        return (struct resolution){ .addresses = fixed, .error = "the host has no address yet" };
    const struct name *name = find_name(resolver, target->host);
    if (name == NULL)
        return (struct resolution){ .addresses = "", .error = "too many look-ups are running" };
    bool within_grace =
        name->error == 0 && mono_diff(clock_mono(), name->started) < LOOKUP_GRACE_MS;
    return (struct resolution){
        .addresses = name->addresses,
        .error = name->lookup != NULL ? "DNS has not responded yet" : gai_strerror(name->error),
        .pending = name->lookup != NULL && (within_grace || name->addresses[0] == '\0'),
        .deleted = dns_name_is_deleted(name),
    };
}

void resolver_mark_unreachable(struct resolver *resolver, const struct host_port *target)
{
    struct name *name =
        address_override(resolver, target) != NULL ? NULL : find_name(resolver, target->host);
    if (name == NULL)
        return;
    name->suspect = true;
    /* The name was deleted and its host is gone: the address may be assigned to another host. */
    if (dns_name_is_deleted(name))
        name->addresses[0] = '\0';
}
