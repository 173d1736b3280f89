#pragma once
/* What an undo shares with a restore in place. */
#include "restore/recovery.h"

server_use_fn in_place_adapt_catalogs, in_place_set_passwords;
/* Gives the recovered directory this member's configuration, makes it durable, and reports it to the
 * sidecar. */
enum err_code in_place_complete(const struct recovery *recovery, struct err *err);
