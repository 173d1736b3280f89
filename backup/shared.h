#pragma once
/* Checks that this member has the primary's repository, by looking for the primary's newest backup
 * in it. Equal settings prove nothing: a path may be a local directory on each member. */
#include "backup/agent.h"

/* True if the primary has a backup that this member has not looked for. */
bool shared_has_new_backup(const struct agent *agent);
/* Updates "missing_backup" in the status, after a read of the repository that gave `code`. A successor
 * keeps that key until it sees the backup, another member sees its own, or shared_accept(). */
void shared_update(struct agent *agent, enum err_code code, const struct err *err);
/* An administrator has had a backup taken into this primary's repository. */
void shared_accept(struct agent *agent);
