#pragma once
/* Keeps permanent slots on every member, and member slots on standbys: gathers what slot_rules.h needs in
 * each cycle, and remembers which slots are pgvigil's to drop. */
#include <jansson.h>

#include "cluster/status.h"
#include "sidecar/core/view.h"
#include "sidecar/postgres/slots/slot_files.h"

struct postgres;
struct slot_upkeep;

struct slot_upkeep *slot_upkeep_new(struct postgres *postgres);
struct slot_upkeep *slot_upkeep_free(struct slot_upkeep *upkeep);
void slot_upkeep_settings_changed(struct slot_upkeep *upkeep);

/* Before slot_upkeep_run: the key /status. */
void slot_upkeep_see_status(struct slot_upkeep *upkeep, const char *value, int64_t revision);
/* `slots` of an accepted POST /failsafe, which stands in for /status while etcd is unreachable. */
void slot_upkeep_see_failsafe(struct slot_upkeep *upkeep, const json_t *slots);
/* The positions that members report to this leader in failsafe mode; borrowed. */
void slot_upkeep_set_acknowledged(struct slot_upkeep *upkeep, const struct status *positions);

/* In every cycle, after slots_see_members. Sets view->pg.slot_files_due. */
void slot_upkeep_run(struct slot_upkeep *upkeep, struct view *view);

/* The slots that belong in /status if this member leads; each cycle updates them in place. */
const struct status *slot_upkeep_status(const struct slot_upkeep *upkeep);
/* For the start of a standby. */
void slot_upkeep_take_files(struct slot_upkeep *upkeep, struct slot_files *ret_files);
