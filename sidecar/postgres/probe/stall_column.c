#include "sidecar/postgres/probe/stall_column.h"

#include "json/json.h"

struct stall_sample stall_column_read(const char *text, lsn_t position)
{
    auto_json json_t *row = json_loads(text, 0, NULL);
    return (struct stall_sample){
        .position = position,
        .wal_waits = json_is_true(json_array_get(row, 0)),
        .io_waits = json_is_true(json_array_get(row, 1)),
        .clients_wait = json_is_true(json_array_get(row, 2)),
        .checkpoint_ignored = json_is_true(json_array_get(row, 3)),
        .checkpoint_syncs = json_is_true(json_array_get(row, 4)),
        .stream = json_integer_value(json_array_get(row, 5)),
        .stream_timeout_ms = json_integer_value(json_array_get(row, 6)),
        .shuts_down = json_is_true(json_array_get(row, 7)),
    };
}
