#include "ctl/doctor/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "ctl/alarms.h"

const char *const level_names[] = { [LEVEL_SKIPPED] = "skipped",
                                    [LEVEL_OK] = "ok",
                                    [LEVEL_UNKNOWN] = "unknown",
                                    [LEVEL_WARNING] = "warning",
                                    [LEVEL_CRITICAL] = "critical" };

const char *name_of(const json_t *member)
{
    return json_string_or_empty(member, "name");
}

bool is_running(const json_t *member)
{
    return strcmp(json_text_at_path(member, "status.state"), "running") == 0;
}

bool is_standby_leader(const json_t *member)
{
    return strcmp(json_text_at_path(member, "status.role"), "standby_leader") == 0;
}

bool is_primary(const json_t *member)
{
    return is_running(member) &&
           (strcmp(json_text_at_path(member, "status.role"), "primary") == 0 ||
            is_standby_leader(member));
}

bool is_single_instance(const struct check *check)
{
    return json_int_at_path(check->primary, "status.pgvigil.etcd_configured_voters") == 1 &&
           json_array_size(check->members) == 1;
}

const char *reason_of(const json_t *member)
{
    return json_text_at_path(member, "status.pgvigil.reason");
}

static const char *alarm_that_explains(const json_t *member)
{
    static const char *const causes[] = {
        "address-changed", "version-mismatch",  "manual-restore",
        "start-failed",    "timeline-conflict", "reinit-required"
    };
    const json_t *status = json_object_get(member, "status");
    for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++)
        if (ctl_alarm_message(status, causes[i]) != NULL)
            return causes[i];
    return NULL;
}

const char *remedy_named_by(const json_t *member, struct text *to)
{
    /* These two describe a symptom, so the rule that waits knows better. */
    static const char *const symptoms[] = { "replay-stalled", "operation-failed" };
    const char *alarm = alarm_that_explains(member);
    if (alarm == NULL && strstr(reason_of(member), "\"pgvigilctl ") != NULL) {
        text_addf(to, "Follow its report: %s.", reason_of(member));
        return text_str(to);
    }
    for (size_t i = 0; alarm == NULL && i < sizeof(symptoms) / sizeof(symptoms[0]); i++)
        if (ctl_alarm_message(json_object_get(member, "status"), symptoms[i]) != NULL)
            alarm = symptoms[i];
    if (alarm == NULL)
        return NULL;
    text_addf(to, "Follow its alarm %s.", alarm);
    return text_str(to);
}

const char *remedy_of_waiting(const json_t *member, struct text *to)
{
    if (remedy_named_by(member, to) != NULL)
        return text_str(to);
    if (reason_of(member)[0] == '\0') /* Patroni gives none */
        text_add(to, "Read its log.");
    else
        text_addf(to, "It reports: %s. If that lasts, read its log.", reason_of(member));
    return text_str(to);
}

const char *size_text(int64_t bytes, char buffer[SIZE_TEXT_MAX])
{
    static const char *const units[] = { "bytes", "kB", "MB", "GB", "TB" };
    size_t unit = 0;
    for (; bytes >= 10 * 1024 && unit + 1 < sizeof(units) / sizeof(units[0]); unit++)
        bytes /= 1024;
    snprintf(buffer, SIZE_TEXT_MAX, "%" PRId64 " %s", bytes, units[unit]);
    return buffer;
}

/* Returns the text as a JSON string, without control characters or a truncated character. */
json_t *printable(const char *text)
{
    char line[LIMIT_LOG_LINE];
    text_copy(line, sizeof(line), text);
    text_make_printable(line);
    return json_string(line);
}

void check_add_finding(struct check *check, struct finding finding, const char *format, ...)
{
    char message[LIMIT_LOG_LINE];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    json_array_append_new(
        check->findings,
        json_pack("{s:s,s:o,s:o,s:o,s:o}", "status", level_names[finding.level], "code",
                  printable(finding.code), "member",
                  finding.member != NULL ? printable(finding.member) : json_null(), "message",
                  printable(message), "remedy", printable(finding.remedy)));
    if (finding.level > check->level)
        check->level = finding.level;
}

void check_skip(struct check *check, const char *why)
{
    if (check->level == LEVEL_OK)
        check->level = LEVEL_SKIPPED;
    text_add(&check->summary, why);
}

bool check_require_response(struct check *check, const json_t *member)
{
    if (json_at_path(member, "status") != NULL)
        return true;
    check_add_finding(check,
                      (struct finding){ LEVEL_UNKNOWN, "blocked", name_of(member),
                                        "Run doctor again when the member answers." },
                      "%s does not answer", name_of(member));
    return false;
}

bool check_require_running(struct check *check, const json_t *member)
{
    if (check_require_response(check, member) && !is_running(member))
        check_add_finding(check,
                          (struct finding){ LEVEL_UNKNOWN, "blocked", name_of(member),
                                            "Run doctor again when PostgreSQL is running." },
                          "PostgreSQL on %s is not ready", name_of(member));
    return is_running(member);
}

const json_t *check_require_details(struct check *check, const json_t *member)
{
    const json_t *details = json_at_path(member, "status.details");
    if (check_require_response(check, member) && details == NULL)
        check_add_finding(check,
                          (struct finding){ LEVEL_UNKNOWN, "not-checked", name_of(member),
                                            "Run doctor again when pgvigil manages the member." },
                          "%s runs Patroni, which reports no details", name_of(member));
    return details;
}

const json_t *check_require_primary_details(struct check *check)
{
    const struct finding unknown = { LEVEL_UNKNOWN, "blocked", NULL,
                                     "Run doctor again when the cluster has a primary." };
    if (check->primary == NULL) {
        check_add_finding(check, unknown, "there is no single primary that answers");
        return NULL;
    }
    const json_t *details = check_require_details(check, check->primary);
    if (details == NULL || json_at_path(details, "settings") != NULL)
        return details;
    check_add_finding(check, unknown, "the primary has not read the cluster's settings from etcd");
    return NULL;
}

const json_t *check_require_measurement(struct check *check, const json_t *member)
{
    enum { CURRENT_S = 60 };
    const json_t *details = check_require_details(check, member);
    int64_t age_s = json_int_at_path(details, "storage_age_seconds");
    if (age_s <= CURRENT_S)
        return details;
    check_add_finding(check,
                      (struct finding){ LEVEL_UNKNOWN, "not-checked", name_of(member),
                                        "Check that its volumes are mounted and respond." },
                      "%s last measured its storage %" PRId64 " s ago", name_of(member), age_s);
    return NULL;
}
