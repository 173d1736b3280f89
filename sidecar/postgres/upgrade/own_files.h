#pragma once
/* A standby keeps its own settings, keys and logs when an upgrade replaces its data by a clone. They
 * wait in <data>.upgrade-own, because the old data may have to be deleted first. Only one clone gets
 * them, so a later reinit gives a plain copy of the primary. Thread pool only. */
#include "sidecar/postgres/datadir/paths.h"

enum err_code own_files_save(const struct pg_paths *paths, struct err *err);
/* Puts the saved files, if there are any, into a clone that is not installed yet. One of the same
 * major version follows a restore, and gets only the configuration. */
enum err_code own_files_restore(const struct pg_paths *paths, const char *clone, struct err *err);
enum err_code own_files_forget(const struct pg_paths *paths, struct err *err);
