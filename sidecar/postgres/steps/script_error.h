#pragma once
/* Reduces the output of a failed user script to one line for an alarm, which anonymous clients
 * read. */
#include "base/text.h"

/* Appends the last ERROR or FATAL line, or else the last line. The lines that follow an SQL error
 * (LINE, DETAIL, CONTEXT) quote statements and rows, and are left out. It masks the `n` secrets
 * (NULL entries are skipped), string constants, "password=" values and credentials in URLs. */
void script_error(const char *output, const char *const *secrets, size_t n, struct text *to);
