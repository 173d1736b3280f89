#include "base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/limits.h"

/* The process-wide logger state. Jobs in the thread pool also log, so some fields are atomic. */
static struct {
    const char *member_name;
    _Atomic enum log_level lowest;
    bool json;
    _Atomic uint64_t dropped;
    log_sink_fn *_Atomic sink;
} logger = { .member_name = "", .lowest = LOG_LEVEL_INFO };

static const char *const level_names[] = {
    [LOG_LEVEL_DEBUG] = "DEBUG",
    [LOG_LEVEL_INFO] = "INFO",
    [LOG_LEVEL_WARN] = "WARN",
    [LOG_LEVEL_ERROR] = "ERROR",
};

void log_open(const char *member_name, enum log_level lowest, bool json)
{
    logger.member_name = member_name;
    logger.lowest = lowest;
    logger.json = json;
}

void log_set_level(enum log_level lowest)
{
    logger.lowest = lowest;
}

bool log_level_from_name(const char *name, enum log_level *ret_level)
{
    for (size_t i = 0; i < sizeof(level_names) / sizeof(level_names[0]); i++) {
        if (strcasecmp(name, level_names[i]) == 0 ||
            (i == LOG_LEVEL_WARN && strcasecmp(name, "WARNING") == 0)) {
            *ret_level = (enum log_level)i;
            return true;
        }
    }
    return false;
}

uint64_t log_dropped(void)
{
    return logger.dropped;
}

/* Writes a line to standard error, or drops it if the write could block. Other programs may share
 * the descriptor, so it is polled instead of made non-blocking. A writable pipe accepts PIPE_BUF
 * bytes. */
void log_to_stderr(const char *line, size_t len)
{
    struct pollfd ready = { .fd = STDERR_FILENO, .events = POLLOUT };
    if (poll(&ready, 1, 0) == 1 && (ready.revents & POLLOUT) != 0 &&
        write(STDERR_FILENO, line, len) == (ssize_t)len)
        return;
    logger.dropped++;
}

void log_set_sink(log_sink_fn *sink)
{
    logger.sink = sink;
}

/* Sends a line to the sink, or to standard error if there is none. Errors go to both, so that the
 * service manager's log shows why a program exited. */
static void log_write(enum log_level level, const char *line, size_t len)
{
    log_sink_fn *sink = logger.sink;
    if (sink != NULL && !sink(line, len))
        logger.dropped++;
    if (sink == NULL || level == LOG_LEVEL_ERROR)
        log_to_stderr(line, len);
}

static size_t escape_json(char *to, size_t size, const char *from)
{
    size_t len = 0;
    for (; *from != '\0' && len + 8 < size; from++) {
        unsigned char c = (unsigned char)*from;
        if (c == '"' || c == '\\')
            len += (size_t)snprintf(to + len, size - len, "\\%c", c);
        else if (c < 0x20)
            len += (size_t)snprintf(to + len, size - len, "\\u%04x", c);
        else
            to[len++] = (char)c;
    }
    to[len] = '\0';
    return len;
}

enum { FIELD_VALUE_MAX = 96, FIELDS_MAX = 768 };

static void format_fields(char to[FIELDS_MAX], const struct log_fields *fields)
{
    const char *const pairs[][2] = {
        { "rule", fields->rule },       { "action", fields->action }, { "step", fields->step },
        { "outcome", fields->outcome }, { "alarm", fields->alarm },   { "event", fields->event },
    };
    enum { N_PAIRS = sizeof(pairs) / sizeof(pairs[0]) };
    static_assert(FIELDS_MAX / N_PAIRS >= FIELD_VALUE_MAX + 32, "room for every key and value");
    size_t len = 0;
    to[0] = '\0';
    for (size_t i = 0; i < N_PAIRS; i++) {
        if (pairs[i][1] == NULL)
            continue;
        char value[FIELD_VALUE_MAX];
        escape_json(value, sizeof(value), pairs[i][1]);
        len += (size_t)snprintf(to + len, FIELDS_MAX - len, ",\"%s\":\"%s\"", pairs[i][0], value);
    }
}

__attribute__((format(printf, 3, 0))) static void log_line(enum log_level level,
                                                           const struct log_fields *fields,
                                                           const char *format, va_list args)
{
    if (level < logger.lowest)
        return;
    char message[LIMIT_LOG_LINE];
    (void)vsnprintf(message, sizeof(message), format, args);
    for (char *c = message; *c != '\0'; c++)
        if (*c == '\n' || *c == '\r')
            *c = ' ';
    char at[CLOCK_ISO_MAX];
    clock_iso(clock_wall(), at);
    at[23] = '\0'; /* milliseconds are enough here */
    char line[LIMIT_LOG_LINE * 2];
    int len;
    if (logger.json) {
        char escaped[LIMIT_LOG_LINE + 256];
        escape_json(escaped, sizeof(escaped), message);
        char extra[FIELDS_MAX];
        format_fields(extra, fields);
        len =
            snprintf(line, sizeof(line),
                     "{\"time\":\"%sZ\",\"level\":\"%s\",\"member\":\"%s\",\"message\":\"%s\"%s}\n",
                     at, level_names[level], logger.member_name, escaped, extra);
    } else {
        len = snprintf(line, sizeof(line), "%sZ %-5s %s %s\n", at, level_names[level],
                       logger.member_name, message);
    }
    if (len > 0)
        log_write(level, line, (size_t)len < sizeof(line) ? (size_t)len : sizeof(line) - 1);
}

#define LOG_FUNCTION(name, level)                                                                  \
    void name(const char *format, ...)                                                             \
    {                                                                                              \
        va_list args;                                                                              \
        va_start(args, format);                                                                    \
        log_line(level, &(struct log_fields){ 0 }, format, args);                                  \
        va_end(args);                                                                              \
    }

LOG_FUNCTION(log_debug, LOG_LEVEL_DEBUG)
LOG_FUNCTION(log_info, LOG_LEVEL_INFO)
LOG_FUNCTION(log_warn, LOG_LEVEL_WARN)
LOG_FUNCTION(log_error, LOG_LEVEL_ERROR)

void log_with(enum log_level level, struct log_fields fields, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    log_line(level, &fields, format, args);
    va_end(args);
}

void log_warn_lines(const char *prefix, const char *lines)
{
    while (*lines != '\0') {
        size_t len = strcspn(lines, "\n");
        if (len > 0)
            log_warn("%s: %.*s", prefix, (int)len, lines);
        lines += len + (lines[len] == '\n');
    }
}
