#include "status/prometheus.h"

#include <check.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

START_TEST(a_label_value_cannot_end_its_quotes_or_its_line)
{
    auto_text struct text text = text_new(100);
    prometheus_add_escaped(&text, "a\"b\\c\nd");
    ck_assert_str_eq(text_str(&text), "a\\\"b\\\\c\\nd");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("prometheus");
    TCase *tcase = tcase_create("prometheus");
    tcase_add_test(tcase, a_label_value_cannot_end_its_quotes_or_its_line);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
