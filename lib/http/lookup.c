#include "lookup.h"

#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/mem.h"

struct lookup {
    int fd;
    struct source *source;
    lookup_fn *done;
    void *arg;
};

/* Owned by the thread, which shares no memory with the loop. */
struct job {
    int fd;
    char *host;
};

static void job_free(struct job *job)
{
    close(job->fd);
    free(job->host);
    free(job);
}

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

static void *run(void *arg)
{
    struct job *job = arg;
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *list = NULL;
    struct lookup_result result = { .error = getaddrinfo(job->host, NULL, &hints, &list) };
    if (result.error == 0) {
        format_addresses(list, &result);
        freeaddrinfo(list);
    }
    (void)send(job->fd, &result, sizeof(result), MSG_NOSIGNAL);
    job_free(job);
    return NULL;
}

static void on_readable(void *arg, int events)
{
    (void)events;
    struct lookup *lookup = arg;
    struct lookup_result result;
    if (recv(lookup->fd, &result, sizeof(result), 0) != (ssize_t)sizeof(result))
        result = (struct lookup_result){ .error = EAI_SYSTEM };
    lookup->done(lookup->arg, &result);
}

/* Signals stay with the loop's thread. */
static bool start_thread(struct job *job)
{
    sigset_t all, before;
    pthread_t thread;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool started = pthread_create(&thread, NULL, run, job) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (started)
        pthread_detach(thread);
    return started;
}

struct lookup *lookup_start(struct loop *loop, const char *host, lookup_fn *done, void *arg)
{
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) != 0)
        return NULL;
    struct job *job = mem_struct(struct job);
    *job = (struct job){ .fd = fds[1], .host = mem_strdup(host) };
    if (!start_thread(job)) {
        job_free(job);
        close(fds[0]);
        return NULL;
    }
    struct lookup *lookup = mem_struct(struct lookup);
    *lookup = (struct lookup){ .fd = fds[0], .done = done, .arg = arg };
    lookup->source = loop_fd(loop, lookup->fd, LOOP_READ, on_readable, lookup);
    return lookup;
}

struct lookup *lookup_free(struct lookup *lookup)
{
    if (lookup == NULL)
        return NULL;
    source_free(lookup->source);
    close(lookup->fd);
    free(lookup);
    return NULL;
}
