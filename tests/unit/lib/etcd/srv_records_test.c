/* SRV records in a DNS response. */
#include "lib/etcd/srv_records.h"

#include <check.h>
#include <string.h>

#include "tests/unit/support/suite.h"

static unsigned char response[2048];
static size_t len;

static void setup(void)
{
    static const unsigned char header[] = { 0, 1, 0x85, 0x80, 0, 0, 0, 0, 0, 0, 0, 0 };
    memcpy(response, header, sizeof(header));
    len = sizeof(header);
}

/* `host` is one label, or "" for the root. */
static void add_record(int priority, const char *host, int ttl)
{
    int n = (int)strlen(host), target = n > 0 ? n + 2 : 1;
    const int fixed[] = {
        0, 0, 33, 0, 1, 0, 0, 0, ttl, 0, 6 + target, 0, priority, 0, 0, 9, 75, n
    };
    for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++)
        response[len++] = (unsigned char)fixed[i];
    memcpy(response + len, host, (size_t)n + 1);
    len += (size_t)target - 1;
    response[7]++;
}

START_TEST(records_are_ordered_by_priority_and_name)
{
    struct srv_query query = { .n = 0 };
    add_record(2, "a", 60);
    add_record(1, "c", 30);
    add_record(1, "b", 90);
    add_record(0, "", 1);
    add_record(0, "x/y", 1);
    ck_assert(srv_records_parse(response, (int)len, true, &query));
    ck_assert_uint_eq(query.n, 3);
    ck_assert_str_eq(query.urls[0], "https://b:2379");
    ck_assert_str_eq(query.urls[1], "https://c:2379");
    ck_assert_str_eq(query.urls[2], "https://a:2379");
    ck_assert_uint_eq(query.ttl_s, 30);
}
END_TEST

START_TEST(of_too_many_the_preferred_ones_are_kept)
{
    struct srv_query query = { .n = 0 };
    for (int i = 0; i < 20; i++)
        add_record(20 - i, (char[]){ (char)('a' + i), '\0' }, 5);
    ck_assert(srv_records_parse(response, (int)len, false, &query));
    ck_assert_uint_eq(query.n, LIMIT_ENDPOINTS);
    ck_assert_str_eq(query.urls[0], "http://t:2379");
}
END_TEST

START_TEST(a_truncated_response_gives_nothing)
{
    add_record(1, "a", 5);
    add_record(1, "b", 5);
    for (int cut = 0; cut < (int)len; cut++) {
        struct srv_query query = { .n = 0 };
        ck_assert(!srv_records_parse(response, cut, false, &query));
        ck_assert_uint_eq(query.n, 0);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("etcd/srv_records");
    TCase *tcase = tcase_create("records");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_test(tcase, records_are_ordered_by_priority_and_name);
    tcase_add_test(tcase, of_too_many_the_preferred_ones_are_kept);
    tcase_add_test(tcase, a_truncated_response_gives_nothing);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
