#include "cluster/archive_json.h"

#include <inttypes.h>

#include "json/json.h"

static uint64_t json_to_uint64(const json_t *json)
{
    return (uint64_t)json_integer_value(json);
}

struct archive_ledger ledger_from_json(const char *text)
{
    auto_json json_t *json = json_loads(text, 0, NULL);
    struct archive_ledger ledger = {
        .tli = (uint32_t)json_to_uint64(json_object_get(json, "timeline")),
        .since = json_to_uint64(json_object_get(json, "since")),
        .next = json_to_uint64(json_object_get(json, "next")),
        .history_pending = json_object_get(json, "history_pending") == json_true(),
        .untracked = (uint32_t)json_to_uint64(json_object_get(json, "untracked")),
        .histories = (uint32_t)json_to_uint64(json_object_get(json, "histories")),
        .reported = (uint32_t)json_to_uint64(json_object_get(json, "reported")),
        .foreign = (uint32_t)json_to_uint64(json_object_get(json, "foreign")),
        .began = json_to_uint64(json_object_get(json, "began")),
    };
    for (size_t i = 0; i < ARCHIVE_RANGES_MAX; i++) {
        const json_t *row = json_array_get(json_object_get(json, "pending"), i);
        struct wal_range range = { (uint32_t)json_to_uint64(json_array_get(row, 0)),
                                   json_to_uint64(json_array_get(row, 1)),
                                   json_to_uint64(json_array_get(row, 2)) };
        if (range.from < range.to)
            ledger.pending[ledger.n++] = range;
    }
    return ledger;
}

void ledger_write(struct text *to, const struct archive_ledger *ledger)
{
    text_addf(to,
              "{\"timeline\":%u,\"since\":%" PRIu64 ",\"next\":%" PRIu64
              ",\"history_pending\":%s,\"pending\":[",
              ledger->tli, ledger->since, ledger->next, ledger->history_pending ? "true" : "false");
    for (size_t i = 0; i < ledger->n; i++)
        text_addf(to, "%s[%u,%" PRIu64 ",%" PRIu64 "]", i > 0 ? "," : "", ledger->pending[i].tli,
                  ledger->pending[i].from, ledger->pending[i].to);
    text_add(to, "]");
    if (ledger->untracked != 0)
        text_addf(to, ",\"untracked\":%u", ledger->untracked);
    if (ledger->histories != 0)
        text_addf(to, ",\"histories\":%u", ledger->histories);
    if (ledger->reported != 0)
        text_addf(to, ",\"reported\":%u", ledger->reported);
    if (ledger->foreign != 0)
        text_addf(to, ",\"foreign\":%u", ledger->foreign);
    if (ledger->began != 0)
        text_addf(to, ",\"began\":%" PRIu64, ledger->began);
    text_add(to, "}");
}

struct archive_report archive_report_from_json(const char *text)
{
    auto_json json_t *json = json_loads(text, 0, NULL);
    return (struct archive_report){
        .tli = (uint32_t)json_to_uint64(json_object_get(json, "timeline")),
        .next = json_to_uint64(json_object_get(json, "next")),
        .busy = json_object_get(json, "busy") == json_true(),
    };
}

void archive_report_write(struct text *to, const struct archive_report *report)
{
    text_addf(to, "{\"timeline\":%u,\"next\":%" PRIu64 ",\"busy\":%s}", report->tli, report->next,
              report->busy ? "true" : "false");
}
