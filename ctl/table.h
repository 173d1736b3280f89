#pragma once
/* Tables as patronictl prints them, for people and for machines. */
#include "ctl/ctl.h"

enum { CTL_COLUMNS = 1664 }; /* as many as a query can have */
struct ctl_table {
    size_t n_columns;
    const char *columns[CTL_COLUMNS];
    bool right[CTL_COLUMNS];
    json_t *rows;      /* array of arrays: texts, numbers, objects */
    const char *title; /* pretty: stands in the first line; NULL: none */
    size_t skip;       /* pretty: columns left out at the left (the cluster's name) */
};
void ctl_table_print(const struct ctl_table *table, enum ctl_format format, bool drop_empty);
/* Their texts. */
void ctl_table_write(struct text *to, const struct ctl_table *table, enum ctl_format format,
                     bool drop_empty);
void ctl_history_write(struct text *to, const json_t *history, enum ctl_format format);
