#include "http/own_address.h"

#include <netdb.h>
#include <sys/socket.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"
#include "loop/detached.h"

enum { RETRY_MS = 1000 };

struct query {
    char name[LIMIT_URL];
    char address[LIMIT_NAME]; /* "": the name has no address on this machine */
    int error;                /* result of getaddrinfo */
};

struct own_address {
    struct loop *loop;
    struct query query;
    struct detached *running;
    struct source *retry;
    own_address_fn *done;
    void *arg;
};

static bool can_bind(const struct addrinfo *address)
{
    auto_close int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && bind(fd, address->ai_addr, address->ai_addrlen) == 0;
}

static void resolve_local_address(void *value)
{
    struct query *query = value;
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *list = NULL;
    query->error = getaddrinfo(query->name, NULL, &hints, &list);
    if (query->error != 0)
        return;
    for (const struct addrinfo *at = list; at != NULL; at = at->ai_next)
        if (can_bind(at) && getnameinfo(at->ai_addr, at->ai_addrlen, query->address,
                                        sizeof(query->address), NULL, 0, NI_NUMERICHOST) == 0)
            break;
    freeaddrinfo(list);
}

static void on_resolved(void *arg, const void *value)
{
    struct own_address *lookup = arg;
    const struct query answer = *(const struct query *)value;
    struct err err = { .code = ERR_OK };
    lookup->running = detached_free(lookup->running);
    if (answer.error != 0)
        err_set(&err, answer.error == EAI_AGAIN ? ERR_TIMEOUT : ERR_INVALID,
                "could not resolve %s: %s", answer.name, gai_strerror(answer.error));
    else if (answer.address[0] == '\0')
        err_set(&err, ERR_INVALID, "%s does not resolve to an address of this machine",
                answer.name);
    if (err.code != ERR_OK)
        source_arm_in(lookup->retry, RETRY_MS);
    lookup->done(lookup->arg, err.code == ERR_OK ? answer.address : NULL, &err);
}

static void start_lookup(void *arg)
{
    struct own_address *lookup = arg;
    lookup->running = detached_start(lookup->loop, resolve_local_address, &lookup->query,
                                     sizeof(lookup->query), on_resolved, lookup);
    if (lookup->running == NULL)
        source_arm_in(lookup->retry, RETRY_MS);
}

struct own_address *own_address_start(struct loop *loop, const char *name, own_address_fn *done,
                                      void *arg)
{
    struct own_address *lookup = mem_struct(struct own_address);
    lookup->loop = loop;
    lookup->done = done;
    lookup->arg = arg;
    lookup->query.error = EAI_AGAIN;
    text_copy(lookup->query.name, sizeof(lookup->query.name), name);
    lookup->retry = loop_timer(loop, start_lookup, lookup);
    start_lookup(lookup);
    return lookup;
}

void own_address_wait(struct own_address *lookup, int ms)
{
    if (lookup->running != NULL)
        detached_wait(lookup->running, ms);
}

struct own_address *own_address_free(struct own_address *lookup)
{
    if (lookup == NULL)
        return NULL;
    detached_free(lookup->running);
    source_free(lookup->retry);
    free(lookup);
    return NULL;
}
