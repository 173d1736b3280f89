#pragma once
/* Logging to a file, with rotation. A dedicated thread does all file I/O, so a slow or full disk
 * loses log lines (log_dropped) but never blocks the caller. Lines that cannot be written go to
 * standard error. Error messages go to both. */
#include <stdint.h>

/* Patroni's file name, which log shippers and logrotate are already configured for. */
#define LOG_FILE_NAME "patroni.log"

struct log_file_spec {
    const char *dir;    /* created if missing; NULL: log to standard error */
    int64_t size_bytes; /* a file is rotated before it exceeds this; 0: never */
    int64_t kept;       /* number of rotated files (.1 is the newest); 0: never rotate */
    int mode;           /* permissions; negative: use the umask */
};

/* Starts, changes or stops file logging. Call from the main thread. The spec is copied. */
void log_file_set(const struct log_file_spec *spec);
/* Call before exit. Waits up to a second for the queued lines to be written. */
void log_file_flush(void);
