#pragma once
/* Gives each instance its own directory for state, guard sockets, locks and the password file.
 *
 * The default is <data_dir>.pgvigil. <parent of data_dir>/pgvigil, the default of earlier versions,
 * stays with the one instance that used it. It is also preferred with an external guard, whose
 * --lock names a file in it, and for the marker file beside etcd's data. If the parent is not
 * writable, state_dir_fallback chooses. */
#include "settings/config.h"

/* Chooses the directories, records their owner and updates `config`. Blocks: call it before the
 * loop runs. ERR_CONFLICT: a directory or guard belongs to another instance. ERR_INVALID: there is
 * no suitable directory. */
enum err_code state_dir_claim(struct config *config, struct err *err);
/* ERR_REFUSED if a running guard of this instance lacks its subcommands. Changes nothing, so it can
 * precede state_dir_claim. Blocks. */
enum err_code state_dir_check_guards(const struct config *config, struct err *err);
/* On reload: applies the choices made for `running` to a newly loaded configuration. */
void state_dir_keep_on_reload(const struct config *running, struct config *config);
