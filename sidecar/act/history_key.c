#include "sidecar/act/history_key.h"

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/history.h"
#include "cluster/keys.h"
#include "json/json.h"

void history_key_format(const struct cluster *cluster, const struct view *view, const char *file,
                        size_t max, struct text *to)
{
    auto_free struct history *history = mem_array(2, sizeof(*history));
    struct history *old = history + 1;
    history_from_timeline(&view->pg.timeline, history);
    struct cluster_key key;
    if (cluster_get(cluster, KEY_HISTORY, &key))
        (void)history_from_json(key.value, key.len, old, NULL);
    char at[CLOCK_ISO_MAX];
    history_copy_times_and_leaders(history, old, clock_iso(clock_wall(), at), view->self);
    auto_json json_t *json = history_to_json(history, max);
    size_t left_out =
        file != NULL
            ? history_prepend_older_rows(json, file, cluster_value(cluster, KEY_HISTORY), max)
            : 0;
    if (left_out > 0 && (max == 0 || max > HISTORY_ROWS_MAX))
        log_warn("/history holds at most %d rows and omits the oldest %zu timelines; set "
                 "max_timelines_history to silence this warning",
                 HISTORY_ROWS_MAX, left_out);
    json_write(to, json);
}
