#pragma once
/* Makes a whole data directory durable with syncfs, which takes no longer for many files than for
 * few. All of it blocks. */

#include "base/err.h"

#define DATA_SYNC_PARAMETER "recovery_init_sync_method"

/* True for a release of Linux, as uname has it, whose syncfs reports failed writes. */
bool data_sync_kernel_reports_errors(const char *release);
/* True if syncfs is as good as an fsync of each file, for the data, the WAL and the tablespaces. */
bool data_sync_is_reliable(const char *data);
/* True if PostgreSQL's own use of it is too. That leaves out mount points in the data directory. */
bool data_sync_suits_postgres(const char *data);

/* Syncs the file systems of a data directory, its WAL and its tablespaces. */
enum err_code data_sync(const char *data, struct err *err);
