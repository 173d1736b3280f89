#include "cluster/tls_json.h"

#include <string.h>

#include "base/text.h"
#include "json/json.h"

static const char *const stage_names[] = {
    [TLS_STAGE_NONE] = "none",         [TLS_STAGE_PLAIN] = "plain", [TLS_STAGE_OFFERED] = "offered",
    [TLS_STAGE_VERIFIED] = "verified", [TLS_STAGE_ON] = "on",
};

void tls_report_to_json(const struct tls_report *report, json_t *key)
{
    if (report->stage != TLS_STAGE_NONE)
        json_object_set_new(key, "tls",
                            json_pack("{s:s,s:s,s:b,s:o*}", "stage", stage_names[report->stage],
                                      "ca", report->ca, "rest", report->rest, "https",
                                      report->takes_https ? json_true() : NULL));
}

bool tls_key_takes_https(const json_t *key)
{
    return json_true_at(json_object_get(key, "tls"), "https");
}

struct tls_report tls_report_from_json(const char *value)
{
    auto_json json_t *key = json_parse_or_null(value, strlen(value));
    const json_t *tls = json_object_get(key, "tls");
    struct tls_report report = { .rest = json_true_at(tls, "rest"),
                                 .takes_https = tls_key_takes_https(key),
                                 .https = text_starts_with(json_string_or_empty(key, "api_url"),
                                                           "https:") };
    for (enum tls_stage stage = TLS_STAGE_NONE; stage <= TLS_STAGE_ON; stage++)
        if (strcmp(json_string_or_empty(tls, "stage"), stage_names[stage]) == 0)
            report.stage = stage;
    (void)text_copy(report.ca, sizeof(report.ca), json_string_or_empty(tls, "ca"));
    return report;
}
