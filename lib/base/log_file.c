#include "base/log_file.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/thread.h"

enum { FLUSH_MS = 1000 };

struct target {
    char dir[LIMIT_PATH];
    struct log_file_spec spec; /* without `dir` */
};

/* Lines waiting for the writer thread. The lock is never held during file I/O. */
static struct {
    pthread_mutex_t lock;
    pthread_cond_t queued, written;
    struct text lines;
    struct target target;
    bool started, writing;
} queue = { .lock = PTHREAD_MUTEX_INITIALIZER,
            .queued = PTHREAD_COND_INITIALIZER,
            .written = PTHREAD_COND_INITIALIZER,
            .lines = { .max = LIMIT_LOG_QUEUE } };

/* ---- writer thread --------------------------------------------------------------------------- */

static void make_directories(const char *dir)
{
    char path[LIMIT_PATH];
    text_copy(path, sizeof(path), dir);
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0777);
        *slash = '/';
    }
    (void)mkdir(path, 0777);
}

/* Opens the log file. This is done for each batch, so it may be moved or deleted at any time. */
static int open_log_file(const struct target *target, const char *path)
{
    const int flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY;
    mode_t mode = target->spec.mode >= 0 ? (mode_t)target->spec.mode : 0666;
    int fd = open(path, flags, mode);
    if (fd < 0 && errno == ENOENT) {
        make_directories(target->dir);
        fd = open(path, flags, mode);
    }
    return fd;
}

static bool rotate_log_files(const char *path, int64_t kept)
{
    char from[LIMIT_PATH + 64], to[LIMIT_PATH + 64];
    for (int64_t i = kept - 1; i > 0; i--) {
        (void)snprintf(from, sizeof(from), "%s.%lld", path, (long long)i);
        (void)snprintf(to, sizeof(to), "%s.%lld", path, (long long)i + 1);
        if (rename(from, to) != 0 && errno != ENOENT)
            return false;
    }
    (void)snprintf(to, sizeof(to), "%s.1", path);
    return rename(path, to) == 0;
}

/* Returns the length of the whole lines that can be appended to a file of `size` bytes without
 * rotating it. An empty file always accepts at least one line. */
static size_t bytes_before_rotation(const struct log_file_spec *spec, int64_t size,
                                    const char *lines, size_t len)
{
    if (spec->size_bytes == 0 || spec->kept == 0 || size + (int64_t)len <= spec->size_bytes)
        return len;
    const char *end =
        size < spec->size_bytes ? memrchr(lines, '\n', (size_t)(spec->size_bytes - size)) : NULL;
    if (end == NULL && size > 0)
        return 0;
    end = end != NULL ? end : memchr(lines, '\n', len);
    return end != NULL ? (size_t)(end - lines) + 1 : len;
}

/* Writes some lines, or rotates the file. Returns the number of bytes written, or -errno. */
static ssize_t write_or_rotate(const struct target *target, const char *path, const char *lines,
                               size_t len)
{
    struct stat status;
    auto_close int fd = open_log_file(target, path);
    if (fd < 0 || fstat(fd, &status) != 0)
        return -errno;
    if (S_ISREG(status.st_mode)) {
        if (target->spec.mode >= 0 && (int)(status.st_mode & 0777) != target->spec.mode)
            (void)fchmod(fd, (mode_t)target->spec.mode);
        len = bytes_before_rotation(&target->spec, status.st_size, lines, len);
    }
    if (len == 0)
        return rotate_log_files(path, target->spec.kept) ? 0 : -errno;
    ssize_t written = write(fd, lines, len);
    return written > 0 ? written : written == 0 ? -EIO : -errno;
}

/* Writes the lines to the log file, or to standard error if that fails, and then returns true.
 * `failing` is the result for the previous batch. */
static bool write_batch(const struct target *target, const struct text *batch, bool failing)
{
    char path[LIMIT_PATH + 32];
    size_t done = 0;
    ssize_t result = 0;
    (void)snprintf(path, sizeof(path), "%s/" LOG_FILE_NAME, target->dir);
    while (done < batch->len &&
           (result = write_or_rotate(target, path, batch->data + done, batch->len - done)) >= 0)
        done += (size_t)result;
    if (result >= 0)
        return false;
    while (done > 0 && batch->data[done - 1] != '\n')
        done--;
    for (size_t len; done < batch->len; done += len) {
        len = strcspn(batch->data + done, "\n");
        len += batch->data[done + len] == '\n';
        log_to_stderr(batch->data + done, len);
    }
    if (!failing) {
        char reason[128];
        log_warn("log: could not write %s: %s; logging to standard error until it is writable. "
                 "Check log.dir",
                 path, strerror_r((int)-result, reason, sizeof(reason)));
    }
    return true;
}

static void *run_writer(void *arg)
{
    bool failing = false;
    pthread_mutex_lock(&queue.lock);
    for (;;) {
        while (queue.lines.len == 0)
            pthread_cond_wait(&queue.queued, &queue.lock);
        const struct target target = queue.target;
        struct text batch = queue.lines;
        queue.lines = text_new(LIMIT_LOG_QUEUE);
        queue.writing = true;
        pthread_mutex_unlock(&queue.lock);
        failing = write_batch(&target, &batch, failing);
        text_done(&batch);
        pthread_mutex_lock(&queue.lock);
        queue.writing = false;
        pthread_cond_broadcast(&queue.written);
    }
    return arg;
}

/* ---- other threads --------------------------------------------------------------------------- */

static bool enqueue_line(const char *line, size_t len)
{
    pthread_mutex_lock(&queue.lock);
    bool fits = len <= queue.lines.max - queue.lines.len;
    if (fits)
        text_add_bytes(&queue.lines, line, len);
    pthread_mutex_unlock(&queue.lock);
    pthread_cond_signal(&queue.queued);
    return fits;
}

void log_file_set(const struct log_file_spec *spec)
{
    if (spec->dir != NULL && !queue.started)
        queue.started = thread_start_detached(run_writer, NULL);
    if (spec->dir == NULL || !queue.started) {
        log_set_sink(NULL);
        if (spec->dir != NULL)
            log_warn("log: could not start a thread for log.dir; logging to standard error");
        return;
    }
    pthread_mutex_lock(&queue.lock);
    text_copy(queue.target.dir, sizeof(queue.target.dir), spec->dir);
    queue.target.spec = *spec;
    queue.target.spec.dir = NULL;
    pthread_mutex_unlock(&queue.lock);
    log_set_sink(enqueue_line);
}

void log_file_flush(void)
{
    int64_t end_ms = clock_mono().ms + FLUSH_MS;
    pthread_mutex_lock(&queue.lock);
    while ((queue.lines.len > 0 || queue.writing) && clock_mono().ms < end_ms) {
        int64_t until_ms = clock_wall().ms + FLUSH_MS / 10;
        const struct timespec until = { until_ms / 1000, until_ms % 1000 * 1000000 };
        (void)pthread_cond_timedwait(&queue.written, &queue.lock, &until);
    }
    pthread_mutex_unlock(&queue.lock);
}
