#pragma once
/* Reads the times that a WAL segment states. It checks no CRC, so they are evidence for a wait or an
 * alarm, and never for a repair. Blocks: thread pool only. */
#include "sidecar/core/remote/fetch.h"

/* Considers the records that begin at or after offset `from`. A file that cannot be read has none. */
struct wal_times wal_times_read(const char *path, uint64_t from);
