#pragma once
/* Reconciles the roles and databases in pgvigil.roles_file while this member is the primary. A pass
 * over the file runs when the member becomes the primary, when a file changes, at a reload, and
 * after a failure. Another one every few minutes only reports differences. It uses neither the plan
 * runner nor the guard. On a standby, or without the option, no timer runs.
 *
 * While active, it cycles through three states: waiting, loading the file, and running a pass. */
#include "sidecar/facts/pg_facts.h"
#include "sidecar/postgres/server.h"

struct declared;

struct declared *declared_new(const struct pg_server *server);
struct declared *declared_free(struct declared *declared);

/* Call in each cycle. Abandons a running pass if this member is no longer the primary. */
void declared_update(struct declared *declared, const struct view *view);
void declared_reload(struct declared *declared);
/* True if roles_file is set and no pass has ended, with or without failures, since this member
 * became the primary. */
bool declared_first_pass_pending(const struct declared *declared);
/* Copies the last reconciled revision of the roles file, and the last error, into `facts`. */
void declared_fill_facts(const struct declared *declared, struct pg_facts *facts);
