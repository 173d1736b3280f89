#pragma once
/* Runs slot tasks outside the plans, so that none of them delays a failover. Physical and logical
 * slots have separate lanes (one connection each), because creating or advancing a logical slot can
 * take minutes. A task that fails is retried with a growing delay, and raises ALARM_SLOT_FAILING if
 * its slot is permanent. */
#include "sidecar/postgres/server.h"
#include "sidecar/postgres/slots/rules/slot_rules.h"
#include "sidecar/postgres/slots/slot_files.h"

struct slot_runner;

/* A logical slot is added to `announced`, which is borrowed, when its trial has succeeded. It is
 * removed if the server then refuses to create it. */
struct slot_runner *slot_runner_new(const struct pg_server *server, struct status *announced);
struct slot_runner *slot_runner_free(struct slot_runner *runner);

/* Starts the tasks that are due. Call in every cycle, with all tasks that remain to be done. */
void slot_runner_run(struct slot_runner *runner, const struct slot_input *input,
                     const struct slot_tasks *tasks);
/* Retries failed tasks without delay. Call it after a change that may have removed their cause. */
void slot_runner_reset_backoff(struct slot_runner *runner);
/* Stops slot synchronization. Call in every cycle of a promotion; see slot_sql_stop_sync. */
void slot_runner_stop_sync(struct slot_runner *runner);

/* True if staged slot files are ready to be installed by a restart of PostgreSQL. */
bool slot_runner_wants_restart(const struct slot_runner *runner);
/* Transfers ownership of the staged files to the caller. */
void slot_runner_take_files(struct slot_runner *runner, struct slot_files *ret_files);
