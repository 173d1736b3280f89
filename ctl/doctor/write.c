/* The report in each output format. */
#include <string.h>

#include "ctl/doctor/check.h"
#include "settings/yaml.h"

static bool has_status(const json_t *object, const char *status)
{
    return strcmp(json_string_or_empty(object, "status"), status) == 0;
}

static void write_check(struct text *to, const json_t *check)
{
    static const char *const labels[][2] = { { "warning", "WARNING" },
                                             { "critical", "CRITICAL" },
                                             { "unknown", "UNKNOWN" } };
    const char *label = json_string_or_empty(check, "status"),
               *id = json_string_or_empty(check, "id");
    for (size_t i = 0; i < sizeof(labels) / sizeof(labels[0]); i++)
        label = has_status(check, labels[i][0]) ? labels[i][1] : label;
    const json_t *findings = json_at_path(check, "findings");
    if (json_array_size(findings) == 0)
        text_addf(to, "%-9s %-16s %s\n", label, id, json_string_or_empty(check, "summary"));
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        const char *remedy = json_string_or_empty(finding, "remedy");
        bool unknown = has_status(finding, "unknown");
        text_addf(to, "%-9s %-16s %s%s\n", i == 0 ? label : "", i == 0 ? id : "",
                  unknown ? "not checked: " : "", json_string_or_empty(finding, "message"));
        if (strcmp(json_string_or_empty(finding, "code"), "blocked") !=
            0) /* another check has the remedy */
            text_addf(to, "%-26s   Remedy: %s\n", "", remedy);
    }
    if (json_string_at(check, "advice") != NULL)
        text_addf(to, "%-26s   Advice: %s\n", "", json_string_at(check, "advice"));
}

static void write_pretty(struct text *to, const json_t *report)
{
    size_t i, critical = 0, warning = 0, unknown = 0;
    json_t *check;
    json_array_foreach (json_at_path(report, "checks"), i, check) {
        write_check(to, check);
        critical += has_status(check, "critical");
        warning += has_status(check, "warning");
        unknown += has_status(check, "unknown");
    }
    const char *scope = json_string_or_empty(report, "scope");
    text_addf(to, "\nCluster%s%s: ", scope[0] != '\0' ? " " : "", scope);
    if (has_status(report, "ok"))
        text_add(to, "no problems found\n");
    else
        text_addf(to, "%zu critical, %zu warning, %zu unknown\n", critical, warning, unknown);
}

static void write_tsv(struct text *to, const json_t *report)
{
    size_t i, j;
    json_t *check, *finding;
    text_add(to, "Check\tStatus\tCode\tMember\tMessage\tRemedy\n");
    json_array_foreach (json_at_path(report, "checks"), i, check) {
        if (json_array_size(json_at_path(check, "findings")) == 0)
            text_addf(to, "%s\t%s\t\t\t%s\t%s\n", json_string_or_empty(check, "id"),
                      json_string_or_empty(check, "status"), json_string_or_empty(check, "summary"),
                      json_string_or_empty(check, "advice"));
        json_array_foreach (json_at_path(check, "findings"), j, finding)
            text_addf(
                to, "%s\t%s\t%s\t%s\t%s\t%s\n", json_string_or_empty(check, "id"),
                json_string_or_empty(finding, "status"), json_string_or_empty(finding, "code"),
                json_string_or_empty(finding, "member"), json_string_or_empty(finding, "message"),
                json_string_or_empty(finding, "remedy"));
    }
}

void doctor_write(struct text *to, const json_t *report, enum ctl_format format)
{
    switch (format) {
    case CTL_PRETTY:
        write_pretty(to, report);
        break;
    case CTL_TSV:
        write_tsv(to, report);
        break;
    case CTL_JSON:
        json_write_python(to, report);
        text_add(to, "\n");
        break;
    case CTL_YAML:
        yaml_write(to, report);
        break;
    }
}
