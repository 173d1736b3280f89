#pragma once
/* Keeps the roles and databases of pgvigil.roles_file in place while this member is the primary. A pass
 * runs when it becomes the primary, when a file changes, at a reload, and again after a failure. It uses
 * neither the plan runner nor the guard. A standby, or a member without the option, has no timer.
 *
 *   inactive -> waiting -> loading -> passing -> waiting ...
 */
#include "sidecar/core/view.h"
#include "sidecar/postgres/probe/facts.h"

struct postgres;
struct declared;

struct declared *declared_new(struct postgres *postgres);
struct declared *declared_free(struct declared *declared);

/* In each cycle. Abandons the pass if this member is no longer the primary. */
void declared_see(struct declared *declared, const struct view *view);
void declared_reload(struct declared *declared);
/* No pass has ended yet, with or without failures, since this member became the primary. */
bool declared_pending(const struct declared *declared);
/* Sets roles_revision and roles_error. */
void declared_fill(const struct declared *declared, struct pg_facts *facts);
