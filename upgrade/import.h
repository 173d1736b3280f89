#pragma once
/* "pgvigil-upgrade import": copies databases from the server that libpq's variables name into a
 * cluster that initdb has just made. The cluster runs privately meanwhile, and ends up analyzed,
 * stopped and synced. After a failure it is unusable.
 *
 * The variable IMPORT_PLAN has JSON with these keys:
 *   database, owner  the source's database becomes this one, and all of it belongs to this role
 *   databases        or: these keep their names, owners and privileges, and the roles are copied
 *   application      with databases, optional: the database and role of the chart's Secret
 *   reserved         roles whose attributes the sidecar manages
 *   parameters       lines for the private server's configuration */
#include "upgrade/options.h"

enum err_code import_run(const struct upgrade_options *options, const char *private_dir,
                         struct err *err);
