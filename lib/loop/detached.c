#include "loop/detached.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/thread.h"

struct detached {
    int fd;
    struct source *source;
    void *value;
    size_t size;
    detached_done_fn *done;
    void *arg;
};

/* The thread's own copy of the work and its value. */
struct job {
    int fd;
    detached_work_fn *work;
    void *value;
    size_t size;
};

static void job_free(struct job *job)
{
    close(job->fd);
    free(job->value);
    free(job);
}

static void *run_job(void *arg)
{
    struct job *job = arg;
    job->work(job->value);
    (void)send(job->fd, job->value, job->size, MSG_NOSIGNAL);
    job_free(job);
    return NULL;
}

static void on_readable(void *arg, int)
{
    struct detached *detached = arg;
    /* The socket is SOCK_SEQPACKET, so the value arrives whole or not at all. */
    (void)recv(detached->fd, detached->value, detached->size, 0);
    detached->done(detached->arg, detached->value);
}

struct detached *detached_start(struct loop *loop, detached_work_fn *work, const void *value,
                                size_t size, detached_done_fn *done, void *arg)
{
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) != 0)
        return NULL;
    struct job *job = mem_struct(struct job);
    *job = (struct job){ fds[1], work, memcpy(mem_new(size), value, size), size };
    if (!thread_start_detached(run_job, job)) {
        job_free(job);
        close(fds[0]);
        return NULL;
    }
    struct detached *detached = mem_struct(struct detached);
    *detached = (struct detached){ .fd = fds[0],
                                   .value = memcpy(mem_new(size), value, size),
                                   .size = size,
                                   .done = done,
                                   .arg = arg };
    detached->source = loop_fd(loop, detached->fd, LOOP_READ, on_readable, detached);
    return detached;
}

void detached_wait(struct detached *detached, int ms)
{
    if (poll(&(struct pollfd){ .fd = detached->fd, .events = POLLIN }, 1, ms) == 1)
        on_readable(detached, LOOP_READ);
}

struct detached *detached_free(struct detached *detached)
{
    if (detached == NULL)
        return NULL;
    source_free(detached->source);
    close(detached->fd);
    free(detached->value);
    free(detached);
    return NULL;
}
