#include "lookup.h"

#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"
#include "loop/detached.h"

struct lookup {
    struct detached *thread;
    lookup_fn *done;
    void *arg;
};

struct job {
    char host[LIMIT_URL];
    struct lookup_result result;
};

static void format_addresses(const struct addrinfo *at, struct lookup_result *result)
{
    auto_text struct text all = text_new(LOOKUP_TEXT_MAX);
    for (int n = 0; at != NULL && n < LOOKUP_ADDRESSES; at = at->ai_next, n++) {
        char one[INET6_ADDRSTRLEN];
        if (getnameinfo(at->ai_addr, at->ai_addrlen, one, sizeof(one), NULL, 0, NI_NUMERICHOST) !=
            0)
            continue;
        one[strcspn(one, "%")] = '\0'; /* libcurl accepts no zone here */
        text_addf(&all, at->ai_family == AF_INET6 ? "%s[%s]" : "%s%s", all.len > 0 ? "," : "", one);
    }
    (void)text_copy(result->addresses, sizeof(result->addresses), text_str(&all));
}

static void run_getaddrinfo(void *value)
{
    struct job *job = value;
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *list = NULL;
    job->result.error = getaddrinfo(job->host, NULL, &hints, &list);
    if (job->result.error == 0) {
        format_addresses(list, &job->result);
        freeaddrinfo(list);
    }
}

static void on_done(void *arg, const void *value)
{
    struct lookup *lookup = arg;
    const struct lookup_result result = ((const struct job *)value)->result;
    lookup->done(lookup->arg, &result);
}

struct lookup *lookup_start(struct loop *loop, const char *host, lookup_fn *done, void *arg)
{
    struct job job = { .result.error = EAI_SYSTEM };
    struct lookup *lookup = mem_struct(struct lookup);
    (void)text_copy(job.host, sizeof(job.host), host);
    *lookup = (struct lookup){ .done = done, .arg = arg };
    lookup->thread = detached_start(loop, run_getaddrinfo, &job, sizeof(job), on_done, lookup);
    return lookup->thread != NULL ? lookup : lookup_free(lookup);
}

struct lookup *lookup_free(struct lookup *lookup)
{
    if (lookup == NULL)
        return NULL;
    detached_free(lookup->thread);
    free(lookup);
    return NULL;
}
