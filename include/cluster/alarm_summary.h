#pragma once
/* Builds one alarm message from a list of problems. */
#include "base/text.h"

/* Appends as many of the lines as fit, the number of the remaining lines, and the remedy. Appends
 * nothing if `lines` is empty. */
void alarm_summarize(struct text *to, const char *lines, const char *remedy);
