#pragma once
/* The subcommands. `err` must not be NULL. */
#include "restore/options.h"

enum err_code command_restore(const struct options *options, struct err *err);
enum err_code command_verify(const struct options *options, struct err *err);
