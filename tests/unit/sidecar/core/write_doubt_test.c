#include "sidecar/core/write_doubt.h"

#include "tests/unit/support/suite.h"

START_TEST(a_response_or_another_revision_ends_the_doubt)
{
    struct write_doubt doubt = { 0 };
    ck_assert(!write_doubt_remains(&doubt, 0));
    write_doubt_sent(&doubt, 0);
    ck_assert(write_doubt_remains(&doubt, 0));
    ck_assert(!write_doubt_remains(&doubt, 7));
    write_doubt_sent(&doubt, 7);
    ck_assert(write_doubt_remains(&doubt, 7));
    write_doubt_applied(&doubt);
    ck_assert(!write_doubt_remains(&doubt, 7));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/write_doubt");
    TCase *tests = tcase_create("write_doubt");
    tcase_add_test(tests, a_response_or_another_revision_ends_the_doubt);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
