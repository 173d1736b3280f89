#include "controller/core/client_timeout.h"

#include <check.h>

#include "tests/unit/support/suite.h"

static const struct {
    int64_t ttl_ms, short_lease_ms, timeout_ms;
} rows[] = {
    { 10000, 5000, CLIENT_TIMEOUT_DEFAULT_MS },
    { 10000, 2000, 2500 },
    { 10000, 0, 10500 },
    { 3000, 0, 3500 },
    { 30000, 0, 30500 },
    { 10000, 60000, 10500 },
};

START_TEST(clients_wait_slightly_longer_than_the_cluster)
{
    static struct cluster_view cluster;
    cluster = (struct cluster_view){ .ttl_ms = rows[_i].ttl_ms,
                                     .short_lease_ms = rows[_i].short_lease_ms,
                                     .configured = true };
    ck_assert_int_eq(client_timeout_ms(&cluster), 0);
    cluster.known = true;
    ck_assert_int_eq(client_timeout_ms(&cluster), rows[_i].timeout_ms);
    cluster.configured = false;
    ck_assert_int_eq(client_timeout_ms(&cluster), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("client_timeout");
    TCase *tcase = tcase_create("client_timeout");
    tcase_add_loop_test(tcase, clients_wait_slightly_longer_than_the_cluster, 0,
                        sizeof(rows) / sizeof(rows[0]));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
