#include "base/clean.h"
#include "base/text.h"
#include "cluster/archive_json.h"
#include "cluster/branches_json.h"
#include "cluster/drift.h"
#include "cluster/drift_json.h"
#include "cluster/failover.h"
#include "cluster/pooler_json.h"
#include "cluster/status.h"
#include "cluster/tls_json.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

START_TEST(the_ledger_keeps_its_optional_numbers)
{
    auto_text struct text text = text_new(4096);
    ledger_write(&text, &(struct archive_ledger){ .tli = 3, .histories = 2, .began = 7 });
    const struct archive_ledger read = ledger_from_json(text_str(&text));
    ck_assert(read.histories == 2 && read.began == 7);
}
END_TEST

START_TEST(a_branch_mark_keeps_its_times)
{
    static const struct branch_marks marks = { 1, { { 2, 100, 200, false, 9000, 8000 } } };
    auto_text struct text text = text_new(4096);
    branch_marks_write(&text, &marks);
    const struct branch_marks read = branch_marks_from_json(text_str(&text));
    ck_assert(read.n == 1 && read.marks[0].commit_ms == 9000 && read.marks[0].promoted_ms == 8000);
}
END_TEST

START_TEST(impossible_branch_marks_are_dropped)
{
    ck_assert_uint_eq(
        branch_marks_from_json("[{\"timeline\":4294967296,\"begin\":1,\"from\":1}]").n, 0);
    ck_assert_uint_eq(branch_marks_from_json("[{\"timeline\":2,\"begin\":-1,\"from\":1}]").n, 0);
    ck_assert_uint_eq(branch_marks_from_json("[{\"timeline\":2,\"begin\":2,\"from\":1}]").n, 0);
}
END_TEST

START_TEST(a_section_that_is_no_boolean_takes_no_side)
{
    static struct drift_sides sides[DRIFT_KINDS];
    auto_json json_t *sections = json_pack("{s:i}", drift_section_name(DRIFT_BACKUP), 1);
    drift_add_sections(sides, "a", sections);
    ck_assert_uint_eq(sides[DRIFT_BACKUP].with.n + sides[DRIFT_BACKUP].without.n, 0);
}
END_TEST

START_TEST(a_request_keeps_its_consents)
{
    auto_text struct text text = text_new(4096);
    struct failover read;
    failover_write(&text, &(struct failover){ .exists = true,
                                              .candidate = "b",
                                              .accepts_slot_loss = true,
                                              .accepts_delay = true });
    ck_assert_int_eq(failover_from_json(text.data, text.len, 1, &read, NULL), ERR_OK);
    ck_assert(read.accepts_slot_loss && read.accepts_delay);
}
END_TEST

START_TEST(a_poolers_answer_keeps_its_flags)
{
    static struct pooler_answer answer = { .track_parameters = true,
                                           .takes_https = true,
                                           .require_client_tls = true };
    auto_json json_t *json = pooler_answer_to_json(&answer);
    ck_assert(json_true_at(json, "track_parameters") && json_true_at(json, "https") &&
              json_true_at(json, "require_client_tls"));
}
END_TEST

START_TEST(a_tls_report_says_that_the_port_takes_https)
{
    auto_json json_t *key = json_object();
    tls_report_to_json(&(struct tls_report){ .stage = TLS_STAGE_VERIFIED, .takes_https = true },
                       key);
    ck_assert(tls_key_takes_https(key));
}
END_TEST

START_TEST(the_status_keeps_its_primary_and_its_undeclared_slots)
{
    auto_status struct status written = { .optime = 7, .primary = "a" };
    auto_status struct status read = { 0 };
    auto_text struct text text = text_new(4096);
    status_add_undeclared(&written, "cdc");
    status_write(&text, &written);
    ck_assert_int_eq(status_from_json(text.data, text.len, &read, NULL), ERR_OK);
    ck_assert_str_eq(read.primary, "a");
    ck_assert_uint_eq(read.n_undeclared, 1);
    ck_assert_str_eq(read.undeclared[0].name, "cdc");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lib/cluster/optional_keys");
    TCase *tests = tcase_create("optional_keys");
    tcase_add_test(tests, the_ledger_keeps_its_optional_numbers);
    tcase_add_test(tests, a_branch_mark_keeps_its_times);
    tcase_add_test(tests, impossible_branch_marks_are_dropped);
    tcase_add_test(tests, a_section_that_is_no_boolean_takes_no_side);
    tcase_add_test(tests, a_request_keeps_its_consents);
    tcase_add_test(tests, a_poolers_answer_keeps_its_flags);
    tcase_add_test(tests, a_tls_report_says_that_the_port_takes_https);
    tcase_add_test(tests, the_status_keeps_its_primary_and_its_undeclared_slots);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
