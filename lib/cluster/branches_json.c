#include "cluster/branches_json.h"

#include <string.h>

#include "json/json.h"

struct branch_marks branch_marks_from_json(const char *json)
{
    struct branch_marks all = { .n = 0 };
    auto_json json_t *list = json_parse_or_null(json, strlen(json));
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);
        json_int_t tli = json_int_at(entry, "timeline"), begin = json_int_at(entry, "begin"),
                   from = json_int_at(entry, "from");
        if (tli > 0 && tli <= UINT32_MAX && begin >= 0 && from >= begin && from > 0)
            branch_marks_put(&all, (struct branch_mark){ (uint32_t)tli, (lsn_t)begin, (lsn_t)from,
                                                         json_true_at(entry, "dismissed"),
                                                         json_int_at(entry, "commit_ms"),
                                                         json_int_at(entry, "promoted_ms") });
    }
    return all;
}

void branch_marks_write(struct text *to, const struct branch_marks *all)
{
    auto_json json_t *list = json_array();
    for (size_t i = 0; i < all->n; i++) {
        const struct branch_mark *mark = &all->marks[i];
        json_t *entry = json_pack("{s:I,s:I,s:I,s:b}", "timeline", (json_int_t)mark->tli, "begin",
                                  (json_int_t)mark->begin, "from", (json_int_t)mark->from,
                                  "dismissed", mark->dismissed);
        if (mark->commit_ms != 0) {
            json_object_set_new(entry, "commit_ms", json_integer(mark->commit_ms));
            json_object_set_new(entry, "promoted_ms", json_integer(mark->promoted_ms));
        }
        json_array_append_new(list, entry);
    }
    json_write(to, list);
}
