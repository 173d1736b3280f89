#pragma once
/* A primary fills a segment with zeros after a switch record. A standby replays that record without
 * them, so after a broken stream its recycled file keeps old pages there, and differs from the
 * primary's. Blocks: thread pool only. */
#include <stdint.h>

#include "base/err.h"

/* Zeroes such pages in a segment that replay has left. Does nothing for any other file. */
enum err_code wal_clear_padding(const char *wal, const char *name, uint64_t segment_size,
                                struct err *err);
/* The same for the segments before `end` that have no archive status, as streaming left them. */
enum err_code wal_clear_received_padding(const char *wal, uint64_t segment_size, uint64_t end,
                                         struct err *err);
