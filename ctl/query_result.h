#pragma once
/* The rows of a query in patronictl's formats. */
#include <libpq-fe.h>

#include "ctl/ctl.h"

/* Appends the rows. `delimiter` separates TSV columns. The caller checks `to` for overflow. */
void ctl_result_write(struct text *to, const PGresult *result, enum ctl_format format,
                      const char *delimiter);
