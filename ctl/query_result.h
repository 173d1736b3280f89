#pragma once
/* The rows of a query in patronictl's formats. */
#include <libpq-fe.h>

#include "ctl/ctl.h"

/* `delimiter` separates the columns of CTL_TSV. The caller checks `to` for overflow. */
void ctl_result_write(struct text *to, const PGresult *result, enum ctl_format format,
                      const char *delimiter);
