#pragma once
/* What a restore in place shares with that of a new cluster. */
#include "restore/recovery.h"

/* Recovers into --datadir, calls `use` on the promoted server, and stops it. */
enum err_code restore_to_target(struct recovery *recovery, server_use_fn *use, struct err *err);
/* For `use`: fails if the target is "latest" and recovery has ended before the archive does. */
server_use_fn restore_check_wal_end;
/* For `use`: reports what the data needs of the settings with which it will be started. */
server_use_fn restore_check_limits;
enum { RESTORE_SCRIPT_MAX = 32 << 20 }; /* it can have a few lines for each database */
/* Runs statements, which may contain passwords, in --database. `rows` may be NULL. */
enum err_code restore_run_sql(const struct server *server, const char *sql, struct text *rows,
                              struct err *err);
/* See warnings_disable_subscriptions_sql. Also prints their names. */
enum err_code restore_disable_subscriptions(const struct server *server, const char *consequence,
                                            struct err *err);
