#include "cluster/upgrade_json.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/sync_state_json.h"
#include "json/json.h"

#define FINDING_NAME(name, text) [UPGRADE_FOUND_##name] = (text),
static const char *const finding_names[] = { UPGRADE_FINDINGS(FINDING_NAME) };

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
        .mod_revision = mod_revision,
    };
    for (enum upgrade_phase phase = UPGRADE_NONE; phase <= UPGRADE_REVERTED; phase++)
        if (text_equal(json_string_at(json, "phase"), upgrade_phase_name(phase)))
            upgrade.phase = phase;
    (void)text_copy(upgrade.id, LIMIT_NAME, json_string_or_empty(json, "id"));
    (void)text_copy(upgrade.reason, LIMIT_REASON, json_string_or_empty(json, "reason"));
    (void)text_copy(upgrade.leader, LIMIT_NAME, json_string_or_empty(json, "leader"));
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
    json_write(to, json);
}

struct upgrade_report upgrade_report_from_json(const json_t *member)
{
    const json_t *json = json_object_get(member, "pgvigil_upgrade");
    struct upgrade_report report = { .survey = json_int_at(json, "survey"),
                                     .superseded = json_true_at(json, "superseded"),
                                     .unfinished = json_true_at(json, "unfinished"),
                                     .own_slots = json_true_at(json, "own_slots") };
    for (size_t i = 0; i < sizeof(finding_names) / sizeof(finding_names[0]); i++)
        if (text_equal(json_string_at(json, "finding"), finding_names[i]))
            report.finding = (enum upgrade_finding)i;
    (void)text_copy(report.detail, sizeof(report.detail), json_string_or_empty(json, "detail"));
    /* Release 0.5.0 neither checks its extensions nor keeps its own files. */
    if (json_string_at(json, "detail") == NULL)
        report.finding = UPGRADE_FOUND_UNKNOWN;
    return report;
}

void upgrade_report_to_json(const struct upgrade_report *report, json_t *member)
{
    if (report->survey != 0 || report->superseded || report->unfinished)
        json_object_set_new(member, "pgvigil_upgrade",
                            json_pack("{s:I,s:s,s:b,s:b,s:b,s:s}", "survey",
                                      (json_int_t)report->survey, "finding",
                                      finding_names[report->finding], "superseded",
                                      report->superseded, "unfinished", report->unfinished,
                                      "own_slots", report->own_slots, "detail", report->detail));
}
