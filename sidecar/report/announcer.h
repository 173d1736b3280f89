#pragma once
/* Announces changes once, in the log and as cluster events: role, synchronous replication, refused
 * promotions and alarms. */
#include "cluster/alarm.h"
#include "sidecar/act/publish.h"
#include "sidecar/core/machine.h"
#include "sidecar/postgres/postgres.h"

struct announcer;

/* All arguments are borrowed. */
struct announcer *announcer_new(const struct machine *machine, struct postgres *postgres,
                                struct publish *publish);
struct announcer *announcer_free(struct announcer *announcer);

/* Announces what has changed. Called in every cycle, after the decision. */
void announcer_update(struct announcer *announcer, const struct alarms *alarms);
/* Called when a plan begins; reports an accepted data loss or a bypassed archive. */
void announcer_plan_began(struct announcer *announcer);
