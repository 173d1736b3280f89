/* The TLS report in a member's key. */
#include <check.h>

#include "base/clean.h"
#include "cluster/tls_json.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

START_TEST(round_trip)
{
    for (enum tls_stage stage = TLS_STAGE_NONE; stage <= TLS_STAGE_ON; stage++) {
        auto_json json_t *key = json_pack("{s:s}", "api_url", "https://a:8008/patroni");
        auto_text struct text text = text_new(1000);
        tls_report_to_json(&(struct tls_report){ .stage = stage, .ca = "ab", .rest = true }, key);
        json_write(&text, key);
        struct tls_report report = tls_report_from_json(text_str(&text));
        ck_assert_int_eq(report.stage, stage);
        ck_assert_str_eq(report.ca, stage == TLS_STAGE_NONE ? "" : "ab");
        ck_assert(report.https && report.rest == (stage != TLS_STAGE_NONE));
    }
}
END_TEST

START_TEST(what_is_not_understood_is_no_tls)
{
    const char *const values[] = { "", "[]", "{\"tls\": 1, \"api_url\": \"http://a\"}",
                                   "{\"tls\": {\"stage\": \"later\", \"rest\": 1}}" };
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
        struct tls_report report = tls_report_from_json(values[i]);
        ck_assert(report.stage == TLS_STAGE_NONE && !report.rest && !report.https);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("tls_json");
    TCase *tcase = tcase_create("tls_json");
    tcase_add_test(tcase, round_trip);
    tcase_add_test(tcase, what_is_not_understood_is_no_tls);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
