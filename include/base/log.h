#pragma once
/* Logging: one line per event on standard error. Logging never blocks the loop; lines are dropped
 * and counted when the pipe is full.
 *
 * The format is `2026-01-31T23:59:59.123Z LEVEL  member topic: fact; consequence`. Libraries
 * normally log only at debug level, and programs log decisions. Never pass a secret as an
 * argument. */
#include <stddef.h>
#include <stdint.h>

enum log_level { LOG_LEVEL_DEBUG, LOG_LEVEL_INFO, LOG_LEVEL_WARN, LOG_LEVEL_ERROR };

/* Sets up logging. Call once in main. `member_name` is shown in every line and is borrowed. */
void log_open(const char *member_name, enum log_level lowest, bool json);
void log_set_level(enum log_level lowest);
bool log_level_from_name(const char *name, enum log_level *ret_level);

void log_debug(const char *format, ...) __attribute__((format(printf, 1, 2)));
void log_info(const char *format, ...) __attribute__((format(printf, 1, 2)));
void log_warn(const char *format, ...) __attribute__((format(printf, 1, 2)));
void log_error(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Identifiers that are written as separate keys of a JSON log line. NULL members are omitted. The
 * text format shows only the message. */
struct log_fields {
    const char *rule;
    const char *action;
    const char *step;
    const char *outcome; /* outcome of a plan, step or alarm */
    const char *alarm;   /* alarm code */
    const char *event;   /* event kind */
};

void log_with(enum log_level level, struct log_fields fields, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Logs each line of `lines`, as collected by the settings parsers, as a warning "<prefix>:
 * <line>". */
void log_warn_lines(const char *prefix, const char *lines);

/* Used by base/log_file.h. A sink receives whole lines instead of standard error. It may be called
 * from any thread, must not block, and returns false if it is full. NULL removes the sink. */
typedef bool log_sink_fn(const char *line, size_t len);
void log_set_sink(log_sink_fn *sink);
void log_to_stderr(const char *line, size_t len);

/* Returns the number of lines dropped since startup because the pipe or the sink was full. */
uint64_t log_dropped(void);
