#pragma once
/* Carries out slot tasks beside the plans, so that none of them delays a takeover. Physical and logical slots
 * have a lane each, because creating or advancing a logical slot can take minutes. A task that fails is
 * retried with a growing delay, and raises ALARM_SLOT_FAILING if its slot is permanent. */
#include "sidecar/postgres/slots/rules/slot_rules.h"
#include "sidecar/postgres/slots/slot_files.h"

struct postgres;
struct slot_runner;

struct slot_runner *slot_runner_new(struct postgres *postgres);
struct slot_runner *slot_runner_free(struct slot_runner *runner);

/* In every cycle, with everything that is left to do. */
void slot_runner_run(struct slot_runner *runner, const struct slot_scene *scene,
                     const struct slot_tasks *tasks);
/* Something has changed that may have been the cause of a failure. */
void slot_runner_retry(struct slot_runner *runner);
/* In every cycle of a promotion; see slot_sql_end_sync. */
void slot_runner_end_sync(struct slot_runner *runner);

/* Slot files wait for the next start. */
bool slot_runner_wants_restart(const struct slot_runner *runner);
/* Hands them over and forgets them. */
void slot_runner_take_files(struct slot_runner *runner, struct slot_files *ret_files);
