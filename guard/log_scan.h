#pragma once
/* Finds the message in a server log that explains why the postmaster exited. Reads the stderr,
 * csvlog and jsonlog formats. No I/O, no allocation. A zeroed struct is an empty scan. */
#include <stddef.h>

#include "guard/proto.h"

enum { LOG_SCAN_LINE_MAX = 1024 };

struct log_scan {
    char line[LOG_SCAN_LINE_MAX]; /* longer lines are truncated */
    size_t len;
    char failure[PROTO_FAILURE_MAX];
    char previous[PROTO_FAILURE_MAX]; /* the last LOG message, with its context */
    char plain[PROTO_FAILURE_MAX];    /* the last line printed before logging was set up */
    char *continued;                  /* the message that a DETAIL, HINT or CONTEXT belongs to */
    bool final;                       /* later FATAL messages are consequences of `failure` */
    bool logging;                     /* a message with a severity was seen */
};

/* Removes the whole lines that contain `text`, and returns the new length. */
size_t log_scan_remove_lines(char *bytes, size_t len, const char *text);

void log_scan_feed(struct log_scan *scan, const char *bytes, size_t len);
/* Ends the input. Returns one line of printable ASCII, or "" if no cause was found. */
const char *log_scan_finish(struct log_scan *scan);
