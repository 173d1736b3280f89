#pragma once
/* Backups as the sidecar sees them: it tells pgvigil-backup when this member is the primary, passes
 * requests on, and turns the program's status into the REST reply, alarms and events. It runs no backup
 * and never uses the repository. While backup.enabled is not set, it does nothing. */
#include "sidecar/act/publish.h"
#include "sidecar/api/control.h"
#include "sidecar/postgres/postgres.h"

struct backups;

/* All are borrowed. */
struct backups *backups_new(struct loop *loop, struct postgres *postgres, struct publish *publish,
                            const struct view *view);
struct backups *backups_free(struct backups *backups);
void backups_install(struct backups *backups, struct api_control *control);

/* In every cycle, after the archiver's update. */
void backups_update(struct backups *backups);
/* The body of GET /pgvigil/backup, borrowed until the loop goes on. NULL: backups are not enabled. */
json_t *backups_report(const struct backups *backups);
void backups_add_alarms(const struct backups *backups, struct alarms *alarms);
