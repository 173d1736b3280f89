#pragma once
/* What "pgvigil-upgrade check" decides in addition as the chart's hook. The input is in variables:
 *   HOOK_WANTED     the images in the new values; set only in the hook
 *   HOOK_INSTALLED  those in the installed values
 *   HOOK_CLUSTER    the output of "pgvigilctl upgrade --check --cluster-only -f json"
 *   HOOK_OLD_SYSTEM, HOOK_NEW_SYSTEM  the images' distribution releases
 *   HOOK_PGBACKREST the output of "pgbackrest version" in the new values, if they have backups */
#include "upgrade/findings.h"

struct hook {
    bool active;
    bool unchanged;  /* these images are installed already */
    bool upgrades;   /* the values do not only rehearse */
    json_t *cluster; /* NULL if pgvigilctl has failed */
};

struct hook hook_read(void);
void hook_done(struct hook *hook);

/* Removes line breaks from PGPASSWORD. Returns false if there is none: Argo CD also runs the hook
 * before an installation. */
bool hook_prepare_password(void);
/* Whether the values may be applied although the primary cannot be asked. They may repair it, but
 * must not start an upgrade that nobody has rehearsed. */
bool hook_allows_unrehearsed(const struct hook *hook);
/* Adds an obstacle if the new values' pgBackRest is too old for that version. */
void hook_check_pgbackrest(const struct hook *hook, int major, struct findings *findings);
/* Adds the obstacles that the leader and PostgreSQL's images show. */
void hook_add_obstacles(const struct hook *hook, struct findings *findings);
