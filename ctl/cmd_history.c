/* history: prints the /history key in patronictl's format. */
#include <stdio.h>

#include "base/clean.h"
#include "ctl/table.h"

void ctl_history_write(struct text *to, const json_t *history, enum ctl_format format)
{
    struct ctl_table table = { .n_columns = 5,
                               .columns = { "TL", "LSN", "Reason", "Timestamp", "New Leader" },
                               .right = { true, true },
                               .rows = json_array() };
    for (size_t i = 0; i < json_array_size(history); i++) {
        json_t *row = json_array();
        for (size_t c = 0; c < table.n_columns; c++) {
            json_t *cell = json_array_get(json_array_get(history, i), c);
            json_array_append_new(row, cell != NULL ? json_incref(cell) : json_string(""));
        }
        json_array_append_new(table.rows, row);
    }
    ctl_table_write(to, &table, format, false);
    json_decref(table.rows);
}

int ctl_cmd_history(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    ctl_history_write(&text, cluster.history, ctl->args.format);
    fputs(text_str(&text), stdout);
    return CTL_OK;
}
