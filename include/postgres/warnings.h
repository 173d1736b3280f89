#pragma once
/* The warnings of an import, a restore or a major upgrade, one per line, are the comment on a role that has no
 * other use. So they are stored with the data that they describe, outlast etcd, and reach every
 * standby. A table would be published to subscribers and fire event triggers. Dropping the role
 * dismisses them. The comment has bytea's escape format, which is valid in every encoding. */
#include "base/text.h"

#define WARNINGS_ROLE "pgvigil_warnings"
#define WARNINGS_READ_SQL                                                                          \
    "SELECT coalesce(shobj_description(to_regrole('" WARNINGS_ROLE "'), 'pg_authid'), '')"
#define WARNINGS_REMEDY "Act on each warning, then dismiss them with DROP ROLE " WARNINGS_ROLE

/* Appends a statement that adds `lines`, unless they are stored already. */
void warnings_add_sql(struct text *sql, const char *lines);

/* The consequence of a subscription in the data of a new cluster. */
#define WARNINGS_COPIED_SUBSCRIPTION                                                               \
    "which would take changes from the original or skip them. Its publisher keeps WAL for the "    \
    "slot; enable it only if the original is gone, and copy its tables again"

/* Appends a statement that disables all subscriptions in restored data, and adds a warning for each.
 * `consequence` ends that sentence, and has no quote or percent sign. */
void warnings_disable_subscriptions_sql(struct text *sql, const char *consequence);
