/* The diff that edit-config shows before it asks for confirmation. */
#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "base/text.h"
#include "ctl/ctl.h"
#include "tests/unit/support/suite.h"

START_TEST(changes_have_three_lines_of_context)
{
    auto_text struct text diff = text_new(LIMIT_HTTP_BODY);
    ctl_diff(&diff, "1\n2\n3\n4\n5\n6\n7\n", "1\n2\n3\n4\nfive\n6\n7\n8");
    ck_assert_str_eq(text_str(&diff), "--- \n+++ \n@@\n 2\n 3\n 4\n-5\n+five\n 6\n 7\n+8\n");
}
END_TEST

/* Iteration 0 changes only the last line, and iteration 1 the first line too. */
START_TEST(a_change_after_thousands_of_lines_is_shown)
{
    auto_text struct text before = text_new(LIMIT_HTTP_BODY);
    auto_text struct text after = text_new(LIMIT_HTTP_BODY);
    auto_text struct text diff = text_new(LIMIT_HTTP_BODY);
    text_add(&after, _i == 1 ? "first\n" : "");
    for (int i = 0; i < 5000; i++) {
        text_addf(&before, "%d\n", i);
        text_addf(&after, "%d\n", i);
    }
    text_add(&after, "last\n");
    ctl_diff(&diff, text_str(&before), text_str(&after));
    if (_i == 0)
        ck_assert_str_eq(text_str(&diff), "--- \n+++ \n@@\n 4997\n 4998\n 4999\n+last\n");
    ck_assert_ptr_nonnull(strstr(text_str(&diff), "\n+last\n"));
    ck_assert_int_eq(strstr(text_str(&diff), "\n+first\n") != NULL, _i);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ctl/diff");
    TCase *tcase = tcase_create("diff");
    tcase_add_test(tcase, changes_have_three_lines_of_context);
    tcase_add_loop_test(tcase, a_change_after_thousands_of_lines_is_shown, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
