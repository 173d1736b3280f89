#include "pooler/core/plaintext.h"

#include <check.h>

#include "tests/unit/support/suite.h"

START_TEST(only_remote_clients_without_tls_are_named)
{
    struct plaintext_clients clients = { 0 };
    char text[POOLER_PLAINTEXT_MAX];
    plaintext_count(&clients, "safe", "10.0.0.1", "TLSv1.3/TLS_AES_256_GCM_SHA384");
    plaintext_count(&clients, "near", "unix", "");
    plaintext_count(&clients, "near", "127.0.0.1", "");
    plaintext_describe(&clients, text);
    ck_assert_str_eq(text, "");
    plaintext_count(&clients, "app", "10.0.0.2", "");
    plaintext_describe(&clients, text);
    ck_assert_str_eq(text, "app at 10.0.0.2");
    plaintext_count(&clients, "shop", "10.0.0.3", "");
    plaintext_describe(&clients, text);
    ck_assert_str_eq(text, "app at 10.0.0.2 and 1 more");
}
END_TEST

START_TEST(the_ipv6_loopback_is_local)
{
    struct plaintext_clients clients = { 0 };
    plaintext_count(&clients, "near", "::1", "");
    ck_assert_int_eq(clients.n, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pooler/core/plaintext");
    TCase *tests = tcase_create("plaintext");
    tcase_add_test(tests, only_remote_clients_without_tls_are_named);
    tcase_add_test(tests, the_ipv6_loopback_is_local);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
