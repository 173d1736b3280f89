#pragma once
/* The role and the function through which PgBouncer looks up its clients' passwords. Each primary
 * sets them up, and again when they or pooler.password have changed. Without that option nothing
 * happens. */

#include "cluster/alarm.h"
#include "sidecar/postgres/server.h"

struct pooler_role;

struct pooler_role *pooler_role_new(const struct pg_server *server);
void pooler_role_free(struct pooler_role *role);

/* Call once per cycle. On the primary, starts setting up the role if that is due. */
void pooler_role_update(struct pooler_role *role, const struct view *view);
/* Makes the next cycle compare them with what was set up. */
void pooler_role_reload(struct pooler_role *role);
/* Raises pooler-failing while a non-superuser controls the role, its schema or its function. */
void pooler_role_add_alarm(const struct pooler_role *role, struct alarms *alarms);
/* Returns how many connections ordinary roles can open, or 0 until the role is set up. */
int64_t pooler_role_connections(const struct pooler_role *role);
