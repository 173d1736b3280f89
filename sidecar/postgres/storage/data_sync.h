#pragma once
/* Makes a whole data directory durable with syncfs, which takes no longer for many files than for
 * few. All of it blocks: thread pool only. */
#include <stdbool.h>

#include "base/err.h"

#define DATA_SYNC_PARAMETER "recovery_init_sync_method"

/* True for a release of Linux, as uname has it, whose syncfs reports failed writes. */
bool data_sync_kernel_reports_errors(const char *release);
/* True if syncfs is as good as an fsync of each file, on the file system of `path` alone. */
bool data_sync_is_reliable_at(const char *path);
/* The same for a data directory with its WAL and tablespaces. */
bool data_sync_is_reliable(const char *data);

/* Syncs the file systems of a data directory, its WAL and its tablespaces. */
enum err_code data_sync(const char *data, struct err *err);
