/* Options per subcommand, and alarms as pgvigilctl reads them. */
#include "ctl/usage.h"
#include "tests/unit/support/suite.h"

#include <check.h>

#include "ctl/alarms.h"

START_TEST(options)
{
    ck_assert(ctl_takes_option("restart", "scheduled"));
    ck_assert(ctl_takes_option("version", "insecure"));
    ck_assert(!ctl_takes_option("reinit", "scheduled"));
    ck_assert(!ctl_takes_option("reinit", "leader"));
    ck_assert(!ctl_takes_option("restart", "pg"));
}
END_TEST

static const struct {
    const char *verb, *scheduled, *timeout;
    bool valid;
} waits[] = {
    { "restart", "now", "5min", true }, { "restart", "2099-01-01", NULL, false },
    { "rollout", NULL, NULL, true },    { "rollout", NULL, "30", true },
    { "rollout", NULL, "30s", true },   { "rollout", NULL, "5m", false },
    { "rollout", NULL, "", false },     { "rollout", NULL, "99999999999", false },
    { "doctor", NULL, "1", true },      { "doctor", NULL, "0", false },
};

START_TEST(combinations)
{
    const struct ctl_args args = { .subcommand = waits[_i].verb,
                                   .wait = true,
                                   .scheduled = waits[_i].scheduled,
                                   .timeout = waits[_i].timeout };
    ck_assert_int_eq(ctl_usage_error(&args) == NULL, waits[_i].valid);
}
END_TEST

START_TEST(alarms)
{
    json_t *list =
        json_pack("[{ssss}{ssss}]", "code", "a", "message", "x\ty", "code", "b", "message", "z");
    json_t *status = json_pack("{s{so}}", "pgvigil", "alarms", list);
    json_t *line = ctl_alarms_line(list);
    ck_assert_str_eq(json_string_value(line), "a: x y | b: z");
    ck_assert_str_eq(ctl_alarm_message(status, "b"), "z");
    ck_assert_ptr_null(ctl_alarm_message(status, "c"));
    json_decref(line);
    json_decref(status);
}
END_TEST

START_TEST(leader_last)
{
    static const char *const expected[] = { "bca", "acb", "abc", "abc" };
    json_t *members = json_array();
    char order[4] = "";
    for (int i = 0; i < 3; i++)
        json_array_append_new(members, json_pack("{ss#ss}", "name", &"abc"[i], 1, "role",
                                                 i == _i ? "leader" : "replica"));
    ctl_move_leader_last(members);
    ck_assert_uint_eq(json_array_size(members), 3);
    for (size_t i = 0; i < 3; i++)
        order[i] = json_string_or_empty(json_array_get(members, i), "name")[0];
    ck_assert_str_eq(order, expected[_i]);
    json_decref(members);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("usage");
    TCase *tcase = tcase_create("ctl");
    tcase_add_test(tcase, options);
    tcase_add_loop_test(tcase, combinations, 0, (int)(sizeof(waits) / sizeof(waits[0])));
    tcase_add_test(tcase, alarms);
    tcase_add_loop_test(tcase, leader_last, 0, 4);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
