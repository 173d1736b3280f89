#pragma once
/* Writes the Prometheus text format. */
#include "base/text.h"

/* Appends the HELP and TYPE lines that precede a metric's samples. */
void prometheus_add_header(struct text *to, const char *name, const char *type, const char *help);
/* Appends the escaped value of a label, without its quotes. */
void prometheus_add_escaped(struct text *to, const char *value);
