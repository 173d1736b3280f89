#pragma once
/* One alarm message for a list of problems. */
#include "base/text.h"

/* Adds as many of the lines as fit, the number of the others, and the remedy. Nothing if there is no line. */
void alarm_summarize(struct text *to, const char *lines, const char *remedy);
