/* Options per subcommand, and alarms as pgvigilctl reads them. */
#include "ctl/usage.h"
#include "tests/unit/support/suite.h"

#include <check.h>
#include <getopt.h>
#include <string.h>

#include "base/text.h"
#include "ctl/alarms.h"

/* The result is valid until the next call. NULL: a usage error. */
static const struct ctl_args *parse(const char *arguments)
{
    static char line[256], program[] = "pgvigilctl";
    static struct ctl_args args;
    char *argv[16] = { program }, *rest = line;
    int argc = 1;
    ck_assert(text_copy(line, sizeof(line), arguments));
    while (rest != NULL)
        argv[argc++] = strsep(&rest, " ");
    args = (struct ctl_args){ 0 };
    optind = 0;
    return ctl_parse_arguments(&args, argc, argv) ? &args : NULL;
}

START_TEST(options)
{
    ck_assert_ptr_null(ctl_unsupported_option(parse("restart --scheduled now")));
    ck_assert_ptr_null(ctl_unsupported_option(parse("version -k")));
    ck_assert_ptr_null(ctl_unsupported_option(parse("switchover --primary a")));
    ck_assert_str_eq(ctl_unsupported_option(parse("reinit --scheduled now")), "scheduled");
    ck_assert_str_eq(ctl_unsupported_option(parse("reinit --primary a")), "leader");
    ck_assert_str_eq(ctl_unsupported_option(parse("restart -p a=1")), "pg");
    ck_assert_str_eq(ctl_unsupported_option(parse("history -W")), "watch");
    ck_assert_ptr_null(parse("list -f xml"));
    ck_assert_ptr_null(parse("list --nonsense"));
    ck_assert_ptr_null(parse("history -e"));
}
END_TEST

START_TEST(letters_depend_on_the_subcommand)
{
    const struct ctl_args *args = parse("-e a:2379 list -e -w 5 -W");
    ck_assert_str_eq(args->endpoints, "a:2379");
    ck_assert(args->extended && args->watch_s > 4 && args->format == CTL_PRETTY);
    args = parse("-c file -d url query -c sql -d db -- -name");
    ck_assert_str_eq(args->config, "file");
    ck_assert_str_eq(args->rest, "url");
    ck_assert_str_eq(args->command, "sql");
    ck_assert_str_eq(args->dbname, "db");
    ck_assert_str_eq(args->names[0], "-name");
    ck_assert_int_eq(args->format, CTL_TSV);
    ck_assert_int_eq(parse("query --format pretty")->format, CTL_PRETTY);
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
    tcase_add_test(tcase, letters_depend_on_the_subcommand);
    tcase_add_loop_test(tcase, combinations, 0, (int)(sizeof(waits) / sizeof(waits[0])));
    tcase_add_test(tcase, alarms);
    tcase_add_loop_test(tcase, leader_last, 0, 4);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
