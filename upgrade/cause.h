#pragma once
/* Finds out why pg_upgrade or a server failed. Their output mostly points to files, which are
 * removed with the new directory. */
#include "base/text.h"

/* Appends the error messages of a log file. */
void cause_from_log(const char *path, struct text *cause);
/* Appends the objects that pg_upgrade's checks have listed, or else the errors in its logs. */
void cause_from_pg_upgrade(const char *new_data, struct text *cause);
