#include "sidecar/core/health/peer_identity.h"

#include <check.h>

#include "tests/unit/support/suite.h"

#define ANSWER(id, standby, slot)                                                                  \
    "systemid|" id "\ntimeline|2\nxlogpos|0/3000148\ndbname|\nin_hot_standby|" standby             \
    "\nprimary_slot_name|" slot "\n"

static const struct {
    const char *answer;
    enum member_role role;
    bool fits;
} rows[] = {
    { ANSWER("77", "on", "db_1"), MEMBER_ROLE_REPLICA, true },
    { ANSWER("77", "on", ""), MEMBER_ROLE_REPLICA, true },
    { ANSWER("77", "off", ""), MEMBER_ROLE_PRIMARY, true },
    { ANSWER("77", "on", "remote"), MEMBER_ROLE_STANDBY_LEADER, true },
    { "", MEMBER_ROLE_REPLICA, true },
    { ANSWER("771", "on", "db_1"), MEMBER_ROLE_REPLICA, false },
    { ANSWER("77", "on", "db_10"), MEMBER_ROLE_REPLICA, false },
    { ANSWER("77", "off", ""), MEMBER_ROLE_REPLICA, false },
    { ANSWER("77", "on", "db_0"), MEMBER_ROLE_PRIMARY, false },
};

START_TEST(only_a_contradiction_is_a_mismatch)
{
    const struct peer_identity expected = { 77, rows[_i].role, "db_1" };
    ck_assert((peer_identity_mismatch(&expected, rows[_i].answer) == NULL) == rows[_i].fits);
}
END_TEST

START_TEST(a_system_identifier_is_compared_only_if_known)
{
    struct peer_identity expected = { .system_id = 42, .role = MEMBER_ROLE_PRIMARY };
    ck_assert_ptr_null(peer_identity_mismatch(&expected, "systemid|42\n"));
    ck_assert_ptr_nonnull(peer_identity_mismatch(&expected, "systemid|43\n"));
    expected.system_id = 0;
    ck_assert_ptr_null(peer_identity_mismatch(&expected, "systemid|43\n"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sidecar/core/health/peer_identity");
    TCase *tests = tcase_create("rules");
    tcase_add_loop_test(tests, only_a_contradiction_is_a_mismatch, 0,
                        sizeof(rows) / sizeof(rows[0]));
    tcase_add_test(tests, a_system_identifier_is_compared_only_if_known);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
