#include "guard/log_queue.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#include "guard/os.h"

enum { QUEUE_BYTES = 1 << 20 };

/* Whole lines of up to PIPE_BUF bytes, so that other writers do not split them. */
static size_t piece_length(const char *bytes, size_t len)
{
    if (len < PIPE_BUF)
        return len;
    const char *end = memrchr(bytes, '\n', PIPE_BUF);
    return end != NULL ? (size_t)(end - bytes) + 1 : PIPE_BUF;
}

static void drop(struct log_queue *queue, const char *bytes, size_t len)
{
    uint64_t lines = 0;
    for (size_t i = 0; i < len; i++)
        lines += bytes[i] == '\n';
    queue->dropped += lines;
}

/* An output that fails, such as a pipe without a reader or a file on a full disk, is tried again, and
 * so counts as blocked until it works. */
static void write_to_stderr(const char *bytes, size_t len)
{
    struct pollfd room = { .fd = STDERR_FILENO, .events = POLLOUT };
    while (len > 0) {
        ssize_t written = write(STDERR_FILENO, bytes, len);
        if (written > 0) {
            bytes += written;
            len -= (size_t)written;
        } else if (written == 0 || errno != EAGAIN || poll(&room, 1, -1) != 1) {
            (void)poll(NULL, 0, LOG_POLL_MS);
        }
    }
}

static void *writer_thread(void *arg)
{
    struct log_queue *queue = arg;
    char buffer[PIPE_BUF];
    size_t len = 0;
    for (;;) {
        /* The end of a full buffer waits for the rest of its line, if that is queued. */
        ssize_t got = len == 0 || queue->added > queue->written + len
                          ? read(queue->ends[0], buffer + len, sizeof(buffer) - len)
                          : 0;
        if (got < 0)
            return NULL;
        len += (size_t)got;
        size_t piece = piece_length(buffer, len);
        write_to_stderr(buffer, piece);
        len -= piece;
        memmove(buffer, buffer + piece, len);
        queue->written += piece;
    }
}

bool log_queue_start(struct log_queue *queue)
{
    pthread_t thread;
    if (pipe2(queue->ends, O_CLOEXEC) != 0 || fcntl(queue->ends[1], F_SETFL, O_NONBLOCK) != 0)
        return false;
    /* If the user's limit for pipes refuses this, the queue holds 64 kB. */
    (void)fcntl(queue->ends[1], F_SETPIPE_SZ, QUEUE_BYTES);
    return pthread_create(&thread, NULL, writer_thread, queue) == 0 && pthread_detach(thread) == 0;
}

bool log_queue_is_empty(const struct log_queue *queue)
{
    return queue->written >= queue->added;
}

/* The verdict on one full queue holds until that on the next, so that a flood is delayed only once. */
static bool is_too_slow(struct log_queue *queue)
{
    if (queue->full_end != 0) {
        bool late = mono_diff(os_now(), queue->full_at) >= LOG_SLOW_MS;
        bool done = queue->written >= queue->full_end;
        if (late || done)
            queue->slow = late;
        if (done)
            queue->full_end = 0;
    }
    if (log_queue_is_empty(queue))
        queue->slow = false;
    return queue->slow;
}

bool log_queue_is_blocked(struct log_queue *queue)
{
    uint64_t written = queue->written;
    if (written != queue->seen_written || log_queue_is_empty(queue))
        queue->progress_at = os_now();
    queue->seen_written = written;
    return is_too_slow(queue) || mono_diff(os_now(), queue->progress_at) >= LOG_BLOCKED_MS;
}

static void add_piece(struct log_queue *queue, const char *bytes, size_t len)
{
    struct pollfd room = { .fd = queue->ends[1], .events = POLLOUT };
    for (;;) {
        bool blocked = log_queue_is_blocked(queue);
        if (write(queue->ends[1], bytes, len) == (ssize_t)len) {
            queue->added += len;
            return;
        }
        bool full = errno == EAGAIN;
        if (full && queue->full_end == 0) {
            queue->full_end = queue->added;
            queue->full_at = os_now();
        }
        if (blocked || !full) {
            drop(queue, bytes, len);
            return;
        }
        (void)poll(&room, 1, LOG_POLL_MS);
    }
}

void log_queue_add(struct log_queue *queue, const char *bytes, size_t len)
{
    for (size_t piece; len > 0; bytes += piece, len -= piece) {
        piece = piece_length(bytes, len);
        add_piece(queue, bytes, piece);
    }
}
