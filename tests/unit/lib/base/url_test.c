#include "base/url.h"

#include <string.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"
#include <check.h>

static const struct {
    const char *text, *scheme, *host;
    int port;
} parsed[] = {
    { "http://10.0.0.1:8008/patroni", "http", "10.0.0.1", 8008 },
    { "https://db-0.db.x.svc.cluster.local:443", "https", "db-0.db.x.svc.cluster.local", 443 },
    { "http://Node_1/patroni", "http", "Node_1", 0 },
    { "postgres://h", "postgres", "h", 0 },
    { "postgres://u:p@[fd00::1]:6543/x?y", "postgres", "fd00::1", 6543 },
    { "postgres://[fe80::1%eth0]:5432/postgres", "postgres", "fe80::1%eth0", 5432 },
    { "postgres://h:5432/my shop@100%", "postgres", "h", 5432 },
    { "postgres://h:5432/b\303\274cher", "postgres", "h", 5432 },
    { "postgres://r@h:5432/p?application_name=http://g:8008/patroni", "postgres", "h", 5432 },
};

START_TEST(parts)
{
    struct url url;
    ck_assert(url_parse(parsed[_i].text, &url));
    ck_assert_str_eq(url.scheme, parsed[_i].scheme);
    ck_assert_str_eq(url.host, parsed[_i].host);
    ck_assert_int_eq(url.port, parsed[_i].port);
}
END_TEST

static const char *const malformed[] = {
    "",
    "h:8008",
    "10.0.0.1:5432",
    "http://",
    "http://:8008/",
    "http://h:0/",
    "http://h:65536/",
    "http://h:port/",
    "http://[fd00::3",
    "http://a b:8008/",
    "file:///etc/hosts",
};

START_TEST(malformed_leaves_the_result_untouched)
{
    struct url url = { .port = 7 };
    ck_assert(!url_parse(malformed[_i], &url));
    ck_assert_int_eq(url.port, 7);
}
END_TEST

START_TEST(long_host_is_not_truncated)
{
    char text[2 * LIMIT_URL] = "http://";
    struct url url;
    memset(text + strlen(text), 'h', LIMIT_URL);
    ck_assert(!url_parse(text, &url));
}
END_TEST

static const char *const replaced[][2] = {
    { "http://h:8008/patroni?a=b#c", "http://h:8008/x" },
    { "https://[fd00::1]:8008/patroni", "https://[fd00::1]:8008/x" },
    { "http://u:p@h:80", "http://u:p@h:80/x" },
    { "h:8008/", "http://h:8008/x" },
    { "ftp.example.org:8008", "http://ftp.example.org:8008/x" },
    { "http://[fd00::1/patroni", "" },
    { "", "" },
};

START_TEST(another_path)
{
    auto_text struct text url = text_new(LIMIT_URL);
    ck_assert(url_with_path(&url, replaced[_i][0], "/x") == (replaced[_i][1][0] != '\0'));
    ck_assert_str_eq(text_str(&url), replaced[_i][1]);
}
END_TEST

START_TEST(path_that_does_not_fit)
{
    auto_text struct text url = text_new(strlen("http://h:8008/x"));
    ck_assert(!url_with_path(&url, "http://h:8008", "/xy"));
}
END_TEST

static const char *const upgraded[][2] = {
    { "http://h:8008/a?b=%20", "https://h:8008/a?b=%20" },
    { "http://h/a", "https://h:80/a" },
    { "https://[fd00::1]:8008/", "https://[fd00::1]:8008/" },
    { "", "" },
};

START_TEST(https_keeps_the_port)
{
    auto_text struct text url = text_new(LIMIT_URL);
    ck_assert(url_with_https(&url, upgraded[_i][0]) == (upgraded[_i][1][0] != '\0'));
    ck_assert_str_eq(text_str(&url), upgraded[_i][1]);
}
END_TEST

START_TEST(only_a_bare_ipv6_address_gets_brackets)
{
    static const char *const hosts[] = { "h", "10.0.0.1", "fd00::1", "[::1]" };
    auto_text struct text all = text_new(LIMIT_URL);
    for (size_t i = 0; i < sizeof(hosts) / sizeof(hosts[0]); i++) {
        url_add_host(&all, hosts[i]);
        text_add(&all, " ");
    }
    ck_assert_str_eq(text_str(&all), "h 10.0.0.1 [fd00::1] [::1] ");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("base/url");
    TCase *tests = tcase_create("url");
    tcase_add_loop_test(tests, parts, 0, sizeof(parsed) / sizeof(parsed[0]));
    tcase_add_loop_test(tests, malformed_leaves_the_result_untouched, 0,
                        sizeof(malformed) / sizeof(malformed[0]));
    tcase_add_test(tests, long_host_is_not_truncated);
    tcase_add_loop_test(tests, another_path, 0, sizeof(replaced) / sizeof(replaced[0]));
    tcase_add_test(tests, path_that_does_not_fit);
    tcase_add_loop_test(tests, https_keeps_the_port, 0, sizeof(upgraded) / sizeof(upgraded[0]));
    tcase_add_test(tests, only_a_bare_ipv6_address_gets_brackets);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
