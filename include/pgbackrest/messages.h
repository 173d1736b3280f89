#pragma once
/* Parses pgBackRest's log and error messages. */

#include "base/err.h"

/* Returns the progress percentage in a line of the log, or -1. */
int pgbackrest_parse_percent(const char *line);
/* Sets `err`, which must not be NULL, to ERR_REFUSED and the cause given in a log or a message.
 * HTTP headers and bodies are omitted, because they can contain credentials and the text appears in
 * unauthenticated REST replies. */
enum err_code pgbackrest_parse_error(const char *output, struct err *err);
/* True if that error says that no connection to the repository could be made. */
bool pgbackrest_is_unreachable(const char *error);
