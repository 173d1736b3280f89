#pragma once
/* A command in the configuration, split into words as Patroni does it: by the shell's quoting
 * rules, with no expansion, redirection or comment. */
#include "base/err.h"
#include "settings/option.h"

enum { COMMAND_WORDS_MAX = 48 };

/* Splits `command` and appends to `words`, which the caller frees even after an error. Errors:
 * ERR_INVALID; the message does not quote the command. */
enum err_code command_split(const char *command, struct text_list *words, struct err *err);
