#include "cluster/upgrade_json.h"

#include <string.h>

#include "base/clean.h"
#include "cluster/sync_state_json.h"
#include "fields_json.h"

#define FINDING_NAME(name, text) [UPGRADE_FOUND_##name] = (text),
static const char *const finding_names[] = { UPGRADE_FINDINGS(FINDING_NAME) };

#define PARENT restore_request
static const struct stored_field request_fields[] = STORED_FIELDS(RESTORE_REQUEST_FIELDS);
#undef PARENT
#define PARENT last_restore
static const struct stored_field restored_fields[] = STORED_FIELDS(LAST_RESTORE_FIELDS);
#undef PARENT
#define PARENT upgrade
static const struct stored_field upgrade_fields[] = STORED_FIELDS(UPGRADE_FIELDS);
#undef PARENT
#define PARENT upgrade_report
static const struct stored_field report_fields[] = STORED_FIELDS(UPGRADE_REPORT_FIELDS);
#undef PARENT

/* None of these fields is STRICT, so reading cannot fail. */
static void read_fields(const struct stored_field *fields, const json_t *json, void *record)
{
    (void)fields_from_json(fields, (struct json_reader){ json, "upgrade" }, record, NULL);
}

struct upgrade upgrade_from_json(const char *value, int64_t mod_revision)
{
    auto_json json_t *json = json_loads(value, 0, NULL);
    struct upgrade upgrade = { .mod_revision = mod_revision };
    read_fields(upgrade_fields, json, &upgrade);
    read_fields(request_fields, json_object_get(json, "restore"), &upgrade.restore);
    read_fields(restored_fields, json_object_get(json, "restored"), &upgrade.restored);
    for (enum upgrade_phase phase = UPGRADE_NONE; phase <= UPGRADE_REVERTED; phase++)
        if (text_equal(json_string_at(json, "phase"), upgrade_phase_name(phase)))
            upgrade.phase = phase;
    const char *sync = json_string_at(json, "sync");
    if (sync != NULL)
        (void)sync_state_from_json(sync, strlen(sync), 0, &upgrade.sync, NULL);
    return upgrade;
}

void upgrade_write(struct text *to, const struct upgrade *upgrade)
{
    struct upgrade printable = *upgrade;
    text_make_printable(printable.reason); /* may quote a program in any encoding */
    auto_text struct text sync = text_new(LIMIT_FILE);
    if (upgrade->sync.exists)
        sync_state_write(&sync, &upgrade->sync);
    auto_json json_t *custom = json_pack("{s:s}", "phase", upgrade_phase_name(upgrade->phase));
    json_set_nonempty(custom, "sync", text_str(&sync));
    if (upgrade_is_restore(upgrade))
        json_object_set_new(custom, "restore",
                            fields_to_json(request_fields, &upgrade->restore, NULL));
    if (upgrade->restored.id != 0)
        json_object_set_new(custom, "restored",
                            fields_to_json(restored_fields, &upgrade->restored, NULL));
    auto_json json_t *json = fields_to_json(upgrade_fields, &printable, custom);
    json_write(to, json);
}

struct upgrade_report upgrade_report_from_json(const json_t *json)
{
    struct upgrade_report report = { .finding = UPGRADE_FOUND_UNKNOWN };
    read_fields(report_fields, json, &report);
    for (size_t i = 0; i < sizeof(finding_names) / sizeof(finding_names[0]); i++)
        if (text_equal(json_string_at(json, "finding"), finding_names[i]))
            report.finding = (enum upgrade_finding)i;
    return report;
}

json_t *upgrade_report_to_json(const struct upgrade_report *report)
{
    if (report->survey == 0 && !report->superseded && !report->unfinished)
        return NULL;
    auto_json json_t *custom = json_pack("{s:s}", "finding", finding_names[report->finding]);
    return fields_to_json(report_fields, report, custom);
}
