/* The space quota in etcd's metrics. */
#include "etcd/quota.h"

#include <check.h>

#include "tests/unit/support/suite.h"

static int64_t quota_of(enum err_code code, const char *body)
{
    return etcd_quota_parse(&(struct http_result){ .code = code, .body = body });
}

START_TEST(a_quota_is_known_absent_or_disabled)
{
    ck_assert_int_eq(quota_of(ERR_OK, "#\netcd_server_quota_backend_bytes 2e+09\n"), 2000000000);
    ck_assert_int_eq(quota_of(ERR_TIMEOUT, "#\netcd_server_quota_backend_bytes 2"), 0);
    ck_assert_int_eq(quota_of(ERR_OK, "# TYPE etcd_server_quota_backend_bytes gauge\n"), 0);
    ck_assert_int_eq(quota_of(ERR_OK, NULL), 0);
    ck_assert_int_lt(quota_of(ERR_OK, "#\netcd_server_quota_backend_bytes -1\n"), 0);
    ck_assert_int_lt(quota_of(ERR_OK, "#\netcd_server_quota_backend_bytes 1e+30\n"), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("etcd/quota");
    TCase *tests = tcase_create("quota");
    tcase_add_test(tests, a_quota_is_known_absent_or_disabled);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
