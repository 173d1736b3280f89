#include "guard/log_relay.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "guard/log_scan.h"
#include "guard/os.h"

/* BUFFER_BYTES is the capacity of a pipe, so a read never splits one of the server's writes. */
enum { BUFFER_BYTES = 65536, PENDING_MAX = 2, DRAIN_MS = 250, REPORT_MS = 1000 };

/* etcd logs this for each request to its HTTP API. It matters only with users, which ours has not. */
#define ETCD_GATEWAY_WARNING "\"msg\":\"ignoring common name in gRPC-gateway proxy request\""

struct job {
    uint64_t child;
    struct timespec started;
    int fd;
    char data_dir[LIMIT_PATH];
};
static_assert(sizeof(struct job) <= PIPE_BUF, "a job is written atomically");

/* `failure.child` is 0 unless a job has ended. */
struct result {
    struct log_state state;
    struct proto_failure failure;
};
static_assert(sizeof(struct result) <= PIPE_BUF, "a result is written atomically");

static void send_result(struct log_relay *relay, struct result *result)
{
    result->state = (struct log_state){ log_queue_is_blocked(&relay->queue), relay->queue.dropped };
    relay->reported_at = os_now();
    if (write(relay->results[1], result, sizeof(*result)) > 0)
        relay->reported = result->state;
}

/* Reports a change of the state, and marks the place of dropped lines in the log. Returns true if
 * the state can change without more input. */
static bool watch_output(struct log_relay *relay)
{
    struct log_queue *queue = &relay->queue;
    bool blocked = log_queue_is_blocked(queue);
    bool due = mono_diff(os_now(), relay->reported_at) >= REPORT_MS;
    if (relay->reported.blocked && !blocked && queue->dropped != relay->noted) {
        char line[128];
        int len = snprintf(line, sizeof(line),
                           "pgvigil-guard: dropped %llu log lines because the output was blocked\n",
                           (unsigned long long)(queue->dropped - relay->noted));
        relay->noted = queue->dropped;
        log_queue_add(queue, line, (size_t)len);
    }
    if (blocked != relay->reported.blocked || (due && queue->dropped != relay->reported.dropped))
        send_result(relay, &(struct result){ .failure.child = 0 });
    return !log_queue_is_empty(queue) || relay->reported.blocked ||
           queue->dropped != relay->reported.dropped;
}

/* The guard has no signal handlers, so no call here fails with EINTR. */
static ssize_t read_while_watching(struct log_relay *relay, int fd, void *buffer, size_t size)
{
    struct pollfd input = { .fd = fd, .events = POLLIN };
    while (watch_output(relay) && poll(&input, 1, LOG_POLL_MS) == 0)
        continue;
    return read(fd, buffer, size);
}

static bool is_modified_since(int fd, struct timespec since)
{
    struct stat info;
    if (fstat(fd, &info) != 0)
        return false;
    return info.st_mtim.tv_sec != since.tv_sec ? info.st_mtim.tv_sec > since.tv_sec
                                               : info.st_mtim.tv_nsec >= since.tv_nsec;
}

/* Reads the end of a file if this postmaster wrote it. The result is NUL-terminated. */
static size_t read_tail(const struct job *job, const char *name, char buffer[BUFFER_BYTES])
{
    char path[2 * LIMIT_PATH];
    (void)snprintf(path, sizeof(path), "%s/%.1000s", name[0] == '/' ? "" : job->data_dir, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    if (fd < 0)
        return 0;
    off_t size = is_modified_since(fd, job->started) ? lseek(fd, 0, SEEK_END) : 0;
    off_t from = size < BUFFER_BYTES ? 0 : size - BUFFER_BYTES + 1;
    ssize_t got = size > 0 ? pread(fd, buffer, BUFFER_BYTES - 1, from) : 0;
    close(fd);
    size_t len = got > 0 ? (size_t)got : 0;
    buffer[len] = 0;
    return len;
}

/* Scans the end of the logging collector's file, the first one that current_logfiles names. */
static void scan_collector_log(const struct job *job, struct log_scan *scan,
                               char buffer[BUFFER_BYTES])
{
    if (job->data_dir[0] == 0 || read_tail(job, "current_logfiles", buffer) == 0)
        return;
    buffer[strcspn(buffer, "\n")] = 0;
    const char *blank = strchr(buffer, ' ');
    if (blank != NULL)
        log_scan_feed(scan, buffer, read_tail(job, blank + 1, buffer));
}

static void relay_child_log(struct log_relay *relay, const struct job *job)
{
    char buffer[BUFFER_BYTES];
    struct log_scan scan = { .len = 0 };
    struct result result = { .failure.child = job->child };
    ssize_t got = 0;
    while ((got = read_while_watching(relay, job->fd, buffer, sizeof(buffer))) > 0) {
        size_t len = (size_t)got;
        if (job->data_dir[0] == 0) /* PostgreSQL's lines can quote a client */
            len = log_scan_remove_lines(buffer, len, ETCD_GATEWAY_WARNING);
        log_scan_feed(&scan, buffer, len);
        if (len > 0)
            log_queue_add(&relay->queue, buffer, len);
    }
    close(job->fd);
    if (scan.failure[0] == 0)
        scan_collector_log(job, &scan, buffer);
    (void)snprintf(result.failure.text, sizeof(result.failure.text), "%s", log_scan_finish(&scan));
    /* The log should have the cause by the time that an alarm refers to it. */
    for (int ms = 0; ms < DRAIN_MS && !log_queue_is_empty(&relay->queue); ms++)
        (void)poll(NULL, 0, 1);
    send_result(relay, &result);
}

static void *relay_thread(void *arg)
{
    struct log_relay *relay = arg;
    struct job job;
    while (read_while_watching(relay, relay->jobs[0], &job, sizeof(job)) == (ssize_t)sizeof(job))
        relay_child_log(relay, &job);
    return NULL;
}

void log_relay_start(struct log_relay *relay)
{
    pthread_t thread;
    relay->running =
        pipe2(relay->jobs, O_CLOEXEC) == 0 && fcntl(relay->jobs[1], F_SETFL, O_NONBLOCK) == 0 &&
        pipe2(relay->results, O_CLOEXEC | O_NONBLOCK) == 0 && log_queue_start(&relay->queue) &&
        pthread_create(&thread, NULL, relay_thread, relay) == 0;
    if (relay->running)
        (void)pthread_detach(thread);
    else
        os_log("could not start the log thread; startup errors will appear in the server log only");
}

int log_relay_open(struct log_relay *relay, uint64_t child, char *const *argv)
{
    int ends[2];
    if (!relay->running || relay->pending >= PENDING_MAX || pipe2(ends, O_CLOEXEC) != 0)
        return -1;
    struct job job;
    memset(&job, 0, sizeof(job));
    job.child = child;
    job.fd = ends[0];
    (void)clock_gettime(CLOCK_REALTIME_COARSE, &job.started); /* the clock used for mtime */
    for (; argv[0] != NULL && argv[1] != NULL; argv++)
        if (strcmp(argv[0], "-D") == 0)
            (void)snprintf(job.data_dir, sizeof(job.data_dir), "%s", argv[1]);
    if (write(relay->jobs[1], &job, sizeof(job)) != (ssize_t)sizeof(job)) {
        close(ends[0]);
        close(ends[1]);
        return -1;
    }
    relay->pending++;
    return ends[1];
}

int log_relay_fd(const struct log_relay *relay)
{
    return relay->running ? relay->results[0] : -1;
}

void log_relay_collect_results(struct log_relay *relay)
{
    struct result result;
    while (read(relay->results[0], &result, sizeof(result)) > 0) {
        relay->state = result.state;
        if (result.failure.child != 0) {
            relay->last = result.failure;
            relay->pending--;
        }
    }
}

void log_relay_drain(struct log_relay *relay)
{
    struct pollfd result = { .fd = log_relay_fd(relay), .events = POLLIN };
    struct mono until = mono_add(os_now(), LOG_BLOCKED_MS);
    while ((relay->pending > 0 || !log_queue_is_empty(&relay->queue)) && !relay->state.blocked &&
           mono_before(os_now(), until))
        if (poll(&result, 1, 1) == 1)
            log_relay_collect_results(relay);
}
