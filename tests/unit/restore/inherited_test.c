#include <check.h>

#include "base/clean.h"
#include "base/limits.h"
#include "restore/inherited.h"
#include "tests/unit/support/suite.h"

START_TEST(drops_what_ties_a_server_to_its_source)
{
    auto_text struct text kept = text_new(LIMIT_FILE);
    auto_text struct text dropped = text_new(LIMIT_FILE);
    inherited_filter_settings(
        "#archive_mode = off\n \tARCHIVE_COMMAND='push'\nwork_mem = '7MB'\n\n"
        "include 'more.conf'\nportal.url = 'x'\nsynchronous_standby_names = '*'",
        &kept, &dropped);
    ck_assert_str_eq(text_str(&kept),
                     "#archive_mode = off\nwork_mem = '7MB'\n\nportal.url = 'x'\n");
    ck_assert_str_eq(text_str(&dropped), "ARCHIVE_COMMAND, include, synchronous_standby_names");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("inherited");
    TCase *tc = tcase_create("inherited");
    tcase_add_test(tc, drops_what_ties_a_server_to_its_source);
    suite_add_tcase(suite, tc);
    return suite_run(suite);
}
