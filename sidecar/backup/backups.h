#pragma once
/* The sidecar's part of backups: it tells pgvigil-backup when this member is the primary, forwards
 * backup requests, and turns that program's status into the REST reply, alarms and events. It runs
 * no backup and never accesses the repository. It does nothing unless backup.enabled is set. */
#include "sidecar/act/publish.h"
#include "sidecar/api/control.h"
#include "sidecar/postgres/postgres.h"

struct backups;

/* All arguments are borrowed. */
struct backups *backups_new(struct loop *loop, struct postgres *postgres, struct publish *publish,
                            const struct cluster *cluster, const struct view *view);
struct backups *backups_free(struct backups *backups);
void backups_register_api(struct backups *backups, struct api_control *control);

/* Call in every cycle, after archiver_update. */
void backups_update(struct backups *backups);
/* The body of GET /pgvigil/backup, valid until control returns to the event loop. NULL if backups
 * are not enabled. */
json_t *backups_report(const struct backups *backups);
/* The newest backup that this member has seen in its repository, or "". */
const char *backups_newest_label(const struct backups *backups);
void backups_add_alarms(const struct backups *backups, struct alarms *alarms);
