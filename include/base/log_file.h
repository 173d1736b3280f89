#pragma once
/* The log in a file, with rotation. A thread of its own does all file work, so a slow or full disk costs
 * log lines (log_dropped) and never blocks the caller. Lines that cannot be written go to standard error.
 * Errors go to both. */
#include <stdint.h>

/* Patroni's, which log shippers and logrotate are already set up for. */
#define LOG_FILE_NAME "patroni.log"

struct log_file_spec {
    const char *dir;    /* created if missing; NULL: log to standard error */
    int64_t size_bytes; /* a file is rotated before it exceeds this; 0: never */
    int64_t kept;       /* rotated files, from .1 (the newest); 0: never rotate */
    int mode;           /* permissions; negative: by the umask */
};

/* From the main thread, at start and at each reload. The spec is copied. */
void log_file_set(const struct log_file_spec *spec);
/* Before exit: waits up to a second for the queued lines. */
void log_file_flush(void);
