#include "cluster/upgrade_json.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/sync_state_json.h"
#include "json/json.h"

#define FINDING_NAME(name, text) [UPGRADE_FOUND_##name] = (text),
static const char *const finding_names[] = { UPGRADE_FINDINGS(FINDING_NAME) };

static struct restore_request request_from_json(const json_t *json)
{
    struct restore_request request = {
        .timeline = (uint32_t)json_int_at(json, "timeline"),
        .exclusive = json_true_at(json, "exclusive"),
        .accepts_unarchived = json_true_at(json, "accepts_unarchived"),
        .accepts_predecessor = json_true_at(json, "accepts_predecessor"),
        .accepts_growth = json_true_at(json, "accepts_growth"),
        .source = json_int_at(json, "source"),
        .new_timeline = (uint32_t)json_int_at(json, "new_timeline"),
        .leaderless = json_true_at(json, "leaderless"),
        .canceled = json_true_at(json, "canceled"),
        .system_id = strtoull(json_string_or_empty(json, "system_id"), NULL, 10),
    };
    (void)text_copy(request.kind, RESTORE_KIND_MAX, json_string_or_empty(json, "kind"));
    (void)text_copy(request.target, LIMIT_NAME, json_string_or_empty(json, "target"));
    (void)text_copy(request.backup, LIMIT_NAME, json_string_or_empty(json, "backup"));
    return request;
}

static json_t *request_to_json(const struct restore_request *request)
{
    return json_pack(
        "{s:s,s:s,s:s,s:I,s:b,s:b,s:b,s:b,s:b,s:o,s:b,s:I,s:I}", "kind", request->kind, "target",
        request->target, "backup", request->backup, "timeline", (json_int_t)request->timeline,
        "exclusive", request->exclusive, "accepts_unarchived", request->accepts_unarchived,
        "accepts_predecessor", request->accepts_predecessor, "leaderless", request->leaderless,
        "canceled", request->canceled, "system_id", json_sprintf("%" PRIu64, request->system_id),
        "accepts_growth", request->accepts_growth, "source", (json_int_t)request->source,
        "new_timeline", (json_int_t)request->new_timeline);
}

static struct last_restore restored_from_json(const json_t *json)
{
    struct last_restore last = {
        .id = json_int_at(json, "id"),
        .system_id = strtoull(json_string_or_empty(json, "system_id"), NULL, 10),
        .timeline = (uint32_t)json_int_at(json, "timeline"),
        .original = (uint32_t)json_int_at(json, "original"),
        .unarchived = (uint32_t)json_int_at(json, "unarchived"),
        .finished = json_int_at(json, "finished"),
        .kept = json_int_at(json, "kept"),
        .undone = (uint32_t)json_int_at(json, "undone"),
    };
    (void)text_copy(last.keeper, LIMIT_NAME, json_string_or_empty(json, "keeper"));
    (void)text_copy(last.stop, RESTORE_STOP_MAX, json_string_or_empty(json, "stop"));
    return last;
}

static json_t *restored_to_json(const struct last_restore *last)
{
    return json_pack("{s:I,s:o,s:I,s:I,s:I,s:I,s:I,s:s,s:s,s:I}", "id", (json_int_t)last->id,
                     "system_id", json_sprintf("%" PRIu64, last->system_id), "timeline",
                     (json_int_t)last->timeline, "original", (json_int_t)last->original,
                     "unarchived", (json_int_t)last->unarchived, "finished",
                     (json_int_t)last->finished, "kept", (json_int_t)last->kept, "keeper",
                     last->keeper, "stop", last->stop, "undone", (json_int_t)last->undone);
}

struct upgrade upgrade_from_json(const char *value, int64_t mod_revision)
{
    auto_json json_t *json = json_loads(value, 0, NULL);
    struct upgrade upgrade = {
        .from = (int)json_int_at(json, "from"),
        .to = (int)json_int_at(json, "to"),
        .requested_ms = json_int_at(json, "requested_ms"),
        .max_pause_ms = json_int_at(json, "max_pause_ms"),
        .accepts_slots = json_true_at(json, "accepts_slots"),
        .accepts_space = json_true_at(json, "accepts_space"),
        .old_system_id = strtoull(json_string_or_empty(json, "old_system_id"), NULL, 10),
        .new_system_id = strtoull(json_string_or_empty(json, "new_system_id"), NULL, 10),
        .restore = request_from_json(json_object_get(json, "restore")),
        .restored = restored_from_json(json_object_get(json, "restored")),
        .predecessor = strtoull(json_string_or_empty(json, "predecessor"), NULL, 10),
        .mod_revision = mod_revision,
    };
    for (enum upgrade_phase phase = UPGRADE_NONE; phase <= UPGRADE_REVERTED; phase++)
        if (text_equal(json_string_at(json, "phase"), upgrade_phase_name(phase)))
            upgrade.phase = phase;
    (void)text_copy(upgrade.id, LIMIT_NAME, json_string_or_empty(json, "id"));
    (void)text_copy(upgrade.reason, LIMIT_REASON, json_string_or_empty(json, "reason"));
    (void)text_copy(upgrade.leader, LIMIT_NAME, json_string_or_empty(json, "leader"));
    (void)text_copy(upgrade.last_upgrade, LIMIT_NAME, json_string_or_empty(json, "last_upgrade"));
    const char *sync = json_string_at(json, "sync");
    if (sync != NULL)
        (void)sync_state_from_json(sync, strlen(sync), 0, &upgrade.sync, NULL);
    return upgrade;
}

void upgrade_write(struct text *to, const struct upgrade *upgrade)
{
    char reason[LIMIT_REASON]; /* may quote a program in any encoding */
    memcpy(reason, upgrade->reason, sizeof(reason));
    text_make_printable(reason);
    auto_text struct text sync = text_new(LIMIT_FILE);
    if (upgrade->sync.exists)
        sync_state_write(&sync, &upgrade->sync);
    auto_json json_t *json = json_pack(
        "{s:s,s:i,s:i,s:I,s:I,s:b,s:b,s:o,s:o}", "phase", upgrade_phase_name(upgrade->phase),
        "from", upgrade->from, "to", upgrade->to, "requested_ms", (json_int_t)upgrade->requested_ms,
        "max_pause_ms", (json_int_t)upgrade->max_pause_ms, "accepts_slots", upgrade->accepts_slots,
        "accepts_space", upgrade->accepts_space, "old_system_id",
        json_sprintf("%" PRIu64, upgrade->old_system_id), "new_system_id",
        json_sprintf("%" PRIu64, upgrade->new_system_id));
    json_set_nonempty(json, "id", upgrade->id);
    json_set_nonempty(json, "leader", upgrade->leader);
    json_set_nonempty(json, "reason", reason);
    json_set_nonempty(json, "sync", text_str(&sync));
    json_set_nonempty(json, "last_upgrade", upgrade->last_upgrade);
    if (upgrade_is_restore(upgrade))
        json_object_set_new(json, "restore", request_to_json(&upgrade->restore));
    if (upgrade->predecessor != 0)
        json_object_set_new(json, "predecessor", json_sprintf("%" PRIu64, upgrade->predecessor));
    if (upgrade->restored.id != 0)
        json_object_set_new(json, "restored", restored_to_json(&upgrade->restored));
    json_write(to, json);
}

struct upgrade_report upgrade_report_from_json(const json_t *member)
{
    const json_t *json = json_object_get(member, "pgvigil_upgrade");
    struct upgrade_report report = { .survey = json_int_at(json, "survey"),
                                     .superseded = json_true_at(json, "superseded"),
                                     .unfinished = json_true_at(json, "unfinished"),
                                     .own_slots = json_true_at(json, "own_slots"),
                                     .moved_back = json_true_at(json, "moved_back"),
                                     .newest_major = (int)json_int_at(json, "newest_major") };
    for (size_t i = 0; i < sizeof(finding_names) / sizeof(finding_names[0]); i++)
        if (text_equal(json_string_at(json, "finding"), finding_names[i]))
            report.finding = (enum upgrade_finding)i;
    (void)text_copy(report.detail, sizeof(report.detail), json_string_or_empty(json, "detail"));
    return report;
}

void upgrade_report_to_json(const struct upgrade_report *report, json_t *member)
{
    if (report->survey != 0 || report->superseded || report->unfinished)
        json_object_set_new(
            member, "pgvigil_upgrade",
            json_pack("{s:I,s:s,s:b,s:b,s:b,s:s,s:o*,s:i}", "survey", (json_int_t)report->survey,
                      "finding", finding_names[report->finding], "superseded", report->superseded,
                      "unfinished", report->unfinished, "own_slots", report->own_slots, "detail",
                      report->detail, "moved_back", report->moved_back ? json_true() : NULL,
                      "newest_major", report->newest_major));
}
