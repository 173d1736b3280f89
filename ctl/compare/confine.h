#pragma once
/* Takes the superuser's privileges from a scan.
 *
 * The planner evaluates functions in a table's indexes and statistics objects, and the owner can
 * add one at any moment. Such a function can undo SET ROLE, but cannot leave a SECURITY DEFINER
 * function. The leader's session therefore creates a temporary one, which the standby replays. It
 * belongs to a role that can only read, and has no login and no members. If a table is known to
 * have such code, a second function inside the first lowers the privileges to its owner's.
 *
 * A standby cluster can create nothing, so there such tables are refused. */
#include "ctl/compare/reader.h"

enum privileges { AS_SESSION, AS_READER, AS_OWNER };

/* Chooses the privileges for the next statements on a table, and makes their functions available
 * on both members. Errors: as in reader.h. */
enum err_code confine_table(struct reader *leader, struct reader *standby, const char *oid,
                            enum privileges *ret_privileges, struct err *err);
/* Rewrites `sql` to run inside those functions. `columns` defines its result. */
void confine_query(const struct reader *leader, enum privileges privileges, const char *columns,
                   struct text *sql);
/* Drops the functions and the role, and the roles that interrupted comparisons have left. */
void confine_end(struct reader *leader);
