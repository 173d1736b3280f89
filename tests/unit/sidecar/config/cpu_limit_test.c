#include "sidecar/config/live_settings.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/unit/support/suite.h"

static bool limited_by(const char *content)
{
    char path[] = "/tmp/cpu-max-XXXXXX";
    int fd = mkstemp(path);
    ck_assert_int_ge(fd, 0);
    ck_assert_int_ge(dprintf(fd, "%s", content), 0);
    (void)close(fd);
    bool limited = cpu_limit_is_set(path);
    (void)unlink(path);
    return limited;
}

START_TEST(a_quota_is_a_limit)
{
    ck_assert(limited_by("50000 100000\n"));
    ck_assert(!limited_by("max 100000\n"));
    ck_assert(!limited_by(""));
    ck_assert(!cpu_limit_is_set("/nowhere/cpu.max")); /* cgroup v1 */
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cpu_limit");
    TCase *tcase = tcase_create("cpu_limit");
    tcase_add_test(tcase, a_quota_is_a_limit);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
