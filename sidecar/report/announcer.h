#pragma once
/* Announces changes once, in the log and as cluster events: role, synchronous replication, refused
 * promotions and alarms. */
#include "cluster/alarm.h"
#include "sidecar/act/publish.h"
#include "sidecar/backup/backups.h"
#include "sidecar/core/machine.h"
#include "sidecar/core/tls_stage.h"
#include "sidecar/hooks/script.h"
#include "sidecar/postgres/postgres.h"
#include "sidecar/report/limit_alarm.h"

struct announcer;

/* All arguments are borrowed. */
struct announcer *announcer_new(const struct machine *machine, struct postgres *postgres,
                                struct publish *publish, const struct backups *backups);
struct announcer *announcer_free(struct announcer *announcer);

/* Called in every cycle, after the decision. */
void announcer_update(struct announcer *announcer);
/* Called when a plan begins; reports an accepted data loss or a bypassed archive. */
void announcer_plan_began(struct announcer *announcer);
/* The active alarms as of the last update. */
const struct alarms *announcer_alarms(const struct announcer *announcer);
/* The source of the alarm script-failed; borrowed. */
void announcer_set_scripts(struct announcer *announcer, const struct scripts *scripts);
/* Where the cause for the alarm watchdog-failed is kept; borrowed. */
void announcer_set_watchdog(struct announcer *announcer, const char *error);
/* The sources of the alarm limit-exceeded; borrowed. */
void announcer_set_limits(struct announcer *announcer, const struct cluster *cluster,
                          const struct pooler_polls *polls);
/* Where the message of the alarm config-invalid is kept; borrowed. */
void announcer_set_settings(struct announcer *announcer, const char *alarm);
/* The source of the TLS alarms; borrowed. */
void announcer_set_tls(struct announcer *announcer, const struct tls_state *state,
                       const struct tls_view *view);
