#pragma once
/* Maintains permanent slots on every member, and member slots on standbys. Gathers the input of
 * slot_rules.h in each cycle, and records which slots pgvigil may drop. */
#include <jansson.h>

#include "cluster/status.h"
#include "sidecar/postgres/conf/conf_manager.h"
#include "sidecar/postgres/slots/slot_files.h"
#include "sidecar/postgres/slots/slots.h"

struct slot_upkeep;

struct slot_upkeep *slot_upkeep_new(const struct pg_server *server, struct pg_conf *conf,
                                    struct slots *members);
struct slot_upkeep *slot_upkeep_free(struct slot_upkeep *upkeep);
void slot_upkeep_settings_changed(struct slot_upkeep *upkeep);

/* Passes the value of the /status key. Call before slot_upkeep_run(). */
void slot_upkeep_set_status(struct slot_upkeep *upkeep, const char *value, int64_t revision);
/* Passes the leader's slot LSNs from POST /failsafe, used while etcd is unreachable. */
void slot_upkeep_set_failsafe_slots(struct slot_upkeep *upkeep, const json_t *slots);
/* Passes the WAL positions that members report to this leader in failsafe mode; borrowed. */
void slot_upkeep_set_member_lsns(struct slot_upkeep *upkeep, const struct status *positions);

/* Plans and runs slot tasks. Call in every cycle, after slots_update_members. */
void slot_upkeep_run(struct slot_upkeep *upkeep, struct view *view);

void slot_upkeep_fill_facts(const struct slot_upkeep *upkeep, struct pg_facts *facts);

/* Returns the slots to publish in /status as the leader; each cycle updates them in place. */
const struct status *slot_upkeep_status(const struct slot_upkeep *upkeep);
/* Transfers the staged slot files to the step that starts a standby. */
void slot_upkeep_take_staged_files(struct slot_upkeep *upkeep, struct slot_files *ret_files);
