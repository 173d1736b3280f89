#include "controller/core/hosts.h"

#include <check.h>

#include "tests/unit/support/suite.h"

static struct pods pods = {
    .n = 6,
    .pod = {
        { .name = "db-witness-a", .component = COMPONENT_WITNESS, .address = "old", .deleting = true },
        { .name = "db-witness-b", .component = COMPONENT_WITNESS, .address = "new" },
        { .name = "db-0", .component = COMPONENT_DATA },
        { .name = "db-10", .component = COMPONENT_DATA, .address = "ten" },
        { .name = "db-1", .component = COMPONENT_DATA, .address = "one" },
        { .name = "db-2", .component = COMPONENT_DATA, .address = "two", .ended = true },
    },
};

static const char *address(const char *host)
{
    return hosts_resolve_from_pods(&pods, ".db.x", host);
}

START_TEST(data_pods)
{
    ck_assert_str_eq(address("db-1.db.x"), "one");
    ck_assert_str_eq(address("db-0.db.x"), "");
    ck_assert_str_eq(address("db-2.db.x"), "");
    ck_assert_ptr_null(address("db-1.db.other"));
    ck_assert_ptr_null(address("etcd"));
}
END_TEST

START_TEST(overlapping_witnesses)
{
    ck_assert_str_eq(address("db-witness.db.x"), "new");
    pods.pod[0].deleting = false;
    ck_assert_str_eq(address("db-witness.db.x"), "old");
    pods.pod[0].deleting = pods.pod[0].ready = true;
    ck_assert_str_eq(address("db-witness.db.x"), "old");
    pods.pod[0].ready = false;
    pods.pod[1].ready = true;
    ck_assert_str_eq(address("db-witness.db.x"), "new");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("hosts");
    TCase *tcase = tcase_create("hosts");
    tcase_add_test(tcase, data_pods);
    tcase_add_test(tcase, overlapping_witnesses);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
