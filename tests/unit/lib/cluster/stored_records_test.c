#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/archive_json.h"
#include "cluster/history.h"
#include "cluster/member_json.h"
#include "cluster/operation_json.h"
#include "cluster/upgrade_json.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

START_TEST(an_operation_with_a_bad_value_is_rejected)
{
    static const char *const keys[] = { "id",           "target",     "phase",        "reason",
                                        "old_leader",   "new_leader", "requested_at", "updated_at",
                                        "scheduled_at", "expires_at" };
    struct operation record = { .id = "x" };
    auto_json json_t *json = operation_to_json(&record);
    json_object_del(json, "expires_at");
    ck_assert_int_eq(operation_from_json(json, &record, NULL), ERR_OK);
    json_object_set_new(json, keys[_i], json_sprintf("%02000d", 0));
    ck_assert_int_eq(operation_from_json(json, &record, NULL), _i < 6 ? ERR_LIMIT : ERR_PROTOCOL);
}
END_TEST

START_TEST(an_id_is_one_part_of_a_path)
{
    auto_text struct text id = text_newf(1000, "%0*d", OPERATION_ID_MAX, 0);
    ck_assert(!operation_id_is_valid("") && !operation_id_is_valid(".."));
    ck_assert(!operation_id_is_valid(id.data) && operation_id_is_valid(id.data + 1));
}
END_TEST

START_TEST(a_member_key_carries_each_report)
{
    struct member read,
        member = { .checked = 5, .upgrade = { _i == 0, UPGRADE_FOUND_NO_SPACE, _i == 1, _i == 2 } };
    member.upgrade.newest_major = 19;
    auto_json json_t *json = member_to_json(&member, NULL);
    auto_text struct text text = json_to_text(json, LIMIT_FILE);
    ck_assert_int_eq(member_from_json("a", text.data, text.len, &read, NULL), ERR_OK);
    ck_assert_int_eq(read.upgrade.newest_major, 19);
    ck_assert(read.checked == 5 && read.upgrade.finding == UPGRADE_FOUND_NO_SPACE);
    ck_assert(read.upgrade.superseded == (_i == 1) && read.upgrade.unfinished == (_i == 2));
}
END_TEST

START_TEST(an_asynchronous_upgrade_has_no_sync_state)
{
    auto_text struct text text = text_new(LIMIT_FILE);
    upgrade_write(&text, &(struct upgrade){ .phase = UPGRADE_DONE });
    const struct upgrade read = upgrade_from_json(text.data, 1);
    ck_assert(read.phase == UPGRADE_DONE && !read.sync.exists);
}
END_TEST

START_TEST(skipped_timelines_are_archived_after_the_current_one)
{
    const struct timeline timeline = { .tli = 5, .n = 1, .entries = { { 1, 100 } } };
    struct archive_ledger ledger = { .tli = 2 };
    auto_text struct text text = text_new(LIMIT_FILE);
    ck_assert_uint_eq(ledger_next_skipped(&ledger, &timeline), 0);
    ledger_advance_timeline(&ledger, &timeline, 1 << 24);
    ck_assert_uint_eq(ledger_next_skipped(&ledger, &timeline), 0);
    ledger.history_pending = false;
    ledger_write(&text, &ledger);
    ledger = ledger_from_json(text.data);
    ck_assert_uint_eq(ledger_next_skipped(&ledger, &timeline), 2);
    ck_assert_uint_eq(ledger.reported, 2);
}
END_TEST

START_TEST(a_long_history_keeps_its_end_and_stays_valid_json)
{
    auto_free struct history *history = mem_struct(struct history);
    auto_text struct text text = text_newf(LIMIT_FILE, "[[1,1]");
    for (int tli = 2; tli <= LIMIT_TIMELINES + 1; tli++)
        text_addf(&text, ",[%d,%d]", tli, tli);
    text_add(&text, "]");
    ck_assert_int_eq(history_from_json(text.data, text.len, history, NULL), ERR_OK);
    ck_assert_uint_eq(history->entries[0].tli, 2);
    text_copy(history->entries[0].reason, LIMIT_REASON, "caf\xc3");
    auto_json json_t *rows = history_to_json(history, 0);
    ck_assert_str_eq(json_string_value(json_array_get(json_array_get(rows, 0), 2)), "");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("stored_records");
    TCase *tests = tcase_create("stored_records");
    tcase_add_loop_test(tests, an_operation_with_a_bad_value_is_rejected, 0, 10);
    tcase_add_test(tests, an_id_is_one_part_of_a_path);
    tcase_add_loop_test(tests, a_member_key_carries_each_report, 0, 3);
    tcase_add_test(tests, an_asynchronous_upgrade_has_no_sync_state);
    tcase_add_test(tests, skipped_timelines_are_archived_after_the_current_one);
    tcase_add_test(tests, a_long_history_keeps_its_end_and_stays_valid_json);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
