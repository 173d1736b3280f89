#pragma once
/* Prints tables in patronictl's formats: pretty, TSV, JSON and YAML. */
#include "ctl/ctl.h"

enum { CTL_COLUMNS = 1664 }; /* PostgreSQL's limit for the columns of a query */
struct ctl_table {
    size_t n_columns;
    const char *columns[CTL_COLUMNS];
    bool right[CTL_COLUMNS];
    json_t *rows;      /* array of arrays of strings, numbers or objects */
    const char *title; /* pretty format: shown in the top border; may be NULL */
    size_t skip;       /* pretty format: number of leading columns to omit */
};
void ctl_table_print(const struct ctl_table *table, enum ctl_format format, bool drop_empty);
/* These append the output to `to` instead of printing it. */
void ctl_table_write(struct text *to, const struct ctl_table *table, enum ctl_format format,
                     bool drop_empty);
void ctl_history_write(struct text *to, const json_t *history, enum ctl_format format);
