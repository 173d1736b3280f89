/* The table of checks, and the report that is made of their findings. */
#include <string.h>

#include "ctl/doctor/check.h"

static const struct {
    const char *id;
    check_fn *run;
} checks[] = {
    { "members", check_members },
    { "quorum", check_quorum },
    { "leader", check_leader },
    { "sync-standby", check_sync_standby },
    { "lag", check_lag },
    { "disk", check_disk },
    { "archive", check_archive },
    { "backup", check_backup },
    { "slots", check_slots },
    { "installation", check_installation },
    { "certificates", check_certificates },
    { "client-tls", check_client_tls },
    { "pending-restart", check_pending_restart },
    { "pause", check_pause },
    { "alarms", check_other_alarms },
};

static const json_t *only_primary(const json_t *members)
{
    const json_t *primary = NULL;
    for (size_t i = 0; i < json_array_size(members); i++) {
        if (!is_primary(json_array_get(members, i)))
            continue;
        if (primary != NULL)
            return NULL;
        primary = json_array_get(members, i);
    }
    return primary;
}

/* Returns the message of the first finding with the highest severity, or else the summary. */
static json_t *summary_of(const struct check *check)
{
    size_t n = json_array_size(check->findings);
    for (size_t i = 0; i < n; i++) {
        const json_t *finding = json_array_get(check->findings, i);
        if (strcmp(json_string_or_empty(finding, "status"), level_names[check->level]) != 0)
            continue;
        const char *message = json_string_or_empty(finding, "message");
        return n == 1 ? json_string(message) : json_sprintf("%s (and %zu more)", message, n - 1);
    }
    return printable(text_str(&check->summary));
}

json_t *doctor_evaluate(const json_t *survey)
{
    const json_t *members = json_at_path(survey, "members");
    json_t *results = json_array();
    enum level worst = LEVEL_OK;
    for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++) {
        struct check check = { .survey = survey,
                               .members = members,
                               .primary = only_primary(members),
                               .level = LEVEL_OK,
                               .findings = json_array(),
                               .summary = text_new(LIMIT_LOG_LINE) };
        checks[i].run(&check);
        check_add_alarms(&check, checks[i].id);
        if (json_array_size(members) == 0 && json_array_size(check.findings) == 0)
            check_add_finding(&check,
                              (struct finding){ LEVEL_UNKNOWN, "blocked", NULL,
                                                "Run doctor again when a member is found." },
                              "no member was found");
        json_array_append_new(results,
                              json_pack("{s:s,s:s,s:o,s:o,s:o*}", "id", checks[i].id, "status",
                                        level_names[check.level], "summary", summary_of(&check),
                                        "findings", check.findings, "advice", check.advice));
        worst = check.level > worst ? check.level : worst;
        text_done(&check.summary);
    }
    return json_pack("{s:o,s:s,s:o}", "scope", printable(json_string_or_empty(survey, "scope")),
                     "status", level_names[worst], "checks", results);
}

bool doctor_has_finding(const json_t *report, const char *code)
{
    size_t i, j;
    json_t *check, *finding;
    json_array_foreach (json_object_get(report, "checks"), i, check)
        json_array_foreach (json_object_get(check, "findings"), j, finding)
            if (strcmp(json_string_or_empty(finding, "code"), code) == 0)
                return true;
    return false;
}

int doctor_exit_status(const json_t *report)
{
    const char *status = json_string_or_empty(report, "status");
    if (strcmp(status, level_names[LEVEL_OK]) == 0)
        return CTL_OK;
    if (strcmp(status, level_names[LEVEL_WARNING]) == 0)
        return DOCTOR_EXIT_WARNING;
    return strcmp(status, level_names[LEVEL_UNKNOWN]) == 0 ? DOCTOR_EXIT_UNKNOWN : CTL_FAILED;
}
