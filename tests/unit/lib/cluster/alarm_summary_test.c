/* An alarm message keeps its remedy, however many problems there are. */
#include "cluster/alarm_summary.h"

#include <check.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

static const struct {
    size_t max;
    const char *lines, *message;
} summaries[] = {
    { 200, "", "" },
    { 200, "one\ntwo\n", "one; two. Fix it" },
    /* The lines keep their order: a short one does not follow one that was left out. */
    { 70, "one\na line that does not fit\ntwo", "one; and 2 more in the log. Fix it" },
    { 60, "a line that does not fit", "a line. Fix it" },
    { 50, "one\ntwo", "; and 1 more in the log. Fix it" },
};

START_TEST(summarizes)
{
    auto_text struct text message = text_new(summaries[_i].max);
    alarm_summarize(&message, summaries[_i].lines, "Fix it");
    ck_assert_str_eq(text_str(&message), summaries[_i].message);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cluster/alarm_summary");
    TCase *tests = tcase_create("alarm_summary");
    tcase_add_loop_test(tests, summarizes, 0, sizeof(summaries) / sizeof(summaries[0]));
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
