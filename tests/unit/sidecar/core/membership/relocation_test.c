/* Which changes of address hold a member, and what "copy" and "moved" then do with etcd. */
#include "sidecar/core/membership/relocation.h"

#include <check.h>

#include "base/text.h"
#include "cluster/pooler_json.h"
#include "tests/unit/support/suite.h"

static const struct addresses original = {
    .name = "db-0",
    .rest = "db-0.db.prod.svc:8008",
    .peer = "db-0.db.prod.svc:2380",
    .prefix = "/service/db/",
    .n = 3,
    .etcd = { "db-0.db.prod.svc:2380", "db-1.db.prod.svc:2380", "w.db.prod.svc:2380" },
};

static const struct addresses restored = {
    .rest = "db-0.db.test.svc:8008",
    .peer = "db-0.db.test.svc:2380",
    .prefix = "/service/db/",
    .n = 3,
    .etcd = { "db-0.db.test.svc:2380", "db-1.db.test.svc:2380", "w.db.test.svc:2380" },
};

START_TEST(a_voter_is_known_by_its_own_peer_address)
{
    struct addresses now = original;
    ck_assert(relocation_address_has_changed(&original, &restored, true));
    (void)text_copy(now.rest, LIMIT_URL, "10.0.0.1:8009");
    (void)text_copy(now.etcd[1], LIMIT_URL, "elsewhere:2380");
    (void)text_copy(now.peer, LIMIT_URL, "DB-0.db.prod.svc:2380");
    ck_assert(!relocation_address_has_changed(&original, &now, false));
    (void)text_copy(now.peer, LIMIT_URL, "db-0.db.prod.svc:2381");
    ck_assert(relocation_address_has_changed(&original, &now, false));
}
END_TEST

START_TEST(a_clone_of_another_member_has_not_moved)
{
    struct addresses now = original;
    (void)text_copy(now.name, LIMIT_NAME, "db-1");
    ck_assert_int_eq(relocation_move_obstacle(&original, &now, false), MOVE_IS_POSSIBLE);
    ck_assert_int_eq(relocation_move_obstacle(&original, &now, true), MOVE_OTHER_MEMBER);
    ck_assert_int_eq(relocation_move_obstacle(&original, &restored, false), MOVE_IS_POSSIBLE);
    (void)text_copy(now.peer, LIMIT_URL, now.etcd[1]);
    ck_assert_int_eq(relocation_move_obstacle(&original, &now, false), MOVE_OTHER_MEMBER);
}
END_TEST

START_TEST(a_member_may_leave_its_address_to_another_but_not_exchange_it)
{
    struct addresses now = original;
    (void)text_copy(now.peer, LIMIT_URL, now.etcd[1]);
    ck_assert_int_eq(relocation_move_obstacle(&original, &now, false), MOVE_EXCHANGED);
    (void)text_copy(now.peer, LIMIT_URL, "unused:2380");
    ck_assert_int_eq(relocation_move_obstacle(&original, &now, false), MOVE_IS_POSSIBLE);
}
END_TEST

START_TEST(other_members_are_known_by_their_rest_address)
{
    const struct addresses one = { .rest = "10.0.0.1:8008" }, two = { .rest = "[fd00::2]:8008" };
    const struct addresses named = { .rest = "db-2.db.test.svc:8008" };
    ck_assert(relocation_address_has_changed(&one, &two, false));
    ck_assert(!relocation_address_has_changed(&one, &two, true));
    ck_assert(relocation_address_has_changed(&original, &named, true));
    const struct addresses external = { .rest = "db-0.db.prod.svc:8008", .external = true };
    ck_assert(!relocation_address_has_changed(&external, &original, false));
}
END_TEST

START_TEST(an_etcd_on_loopback_is_neither_an_identity_nor_shared)
{
    const struct addresses former = {
        .rest = "10.0.0.1:8008", .peer = "127.0.0.1:2380", .n = 1, .etcd = { "127.0.0.1:2380" }
    };
    struct addresses now = former;
    (void)text_copy(now.rest, LIMIT_URL, "10.0.0.2:8008");
    ck_assert(relocation_address_has_changed(&former, &now, false));
    ck_assert_ptr_null(relocation_shared_etcd_address(&former, &now));
    ck_assert(!relocation_rebuilds_etcd(&former, &now, RELOCATION_MOVED));
    (void)text_copy(now.rest, LIMIT_URL, "127.0.0.1:8009");
    ck_assert_ptr_nonnull(relocation_shared_etcd_address(&former, &now));
}
END_TEST

START_TEST(a_move_keeps_etcd_while_a_member_stays)
{
    struct addresses now = restored;
    ck_assert_ptr_null(relocation_shared_etcd_address(&original, &now));
    ck_assert(relocation_rebuilds_etcd(&original, &now, RELOCATION_MOVED));
    (void)text_copy(now.etcd[2], LIMIT_URL, original.etcd[2]);
    ck_assert_str_eq(relocation_shared_etcd_address(&original, &now), original.etcd[2]);
    ck_assert(!relocation_rebuilds_etcd(&original, &now, RELOCATION_MOVED));
}
END_TEST

START_TEST(an_external_etcd_is_shared_under_the_same_prefix)
{
    struct addresses former = original, now = original;
    former.external = now.external = true;
    ck_assert_ptr_nonnull(relocation_shared_etcd_address(&former, &now));
    (void)text_copy(now.prefix, LIMIT_PATH, "/service/copy/");
    ck_assert_ptr_null(relocation_shared_etcd_address(&former, &now));
    ck_assert(!relocation_rebuilds_etcd(&former, &now, RELOCATION_MOVED));
    ck_assert(relocation_rebuilds_etcd(&former, &now, RELOCATION_COPY));
}
END_TEST

START_TEST(two_spellings_of_an_address_do_not_clearly_differ)
{
    ck_assert(!relocation_addresses_clearly_differ("n1:8008", "10.0.0.1:8008"));
    ck_assert(!relocation_addresses_clearly_differ("n1.example.com:8008", "N1:8008"));
    ck_assert(!relocation_addresses_clearly_differ("10.0.0.1:8008", "10.0.0.1:8008"));
    ck_assert(relocation_addresses_clearly_differ("10.0.0.1:8008", "10.0.0.11:8008"));
    ck_assert(relocation_addresses_clearly_differ("n1:8008", "n1:8009"));
    ck_assert(relocation_addresses_clearly_differ(original.rest, restored.rest));
}
END_TEST

START_TEST(an_address_without_a_port_is_a_host)
{
    ck_assert(relocation_addresses_clearly_differ("10.0.0.1", "10.0.0.2"));
}
END_TEST

START_TEST(in_a_pod_only_a_change_between_two_ip_addresses_is_ignored)
{
    static struct addresses former = { .rest = "10.0.0.1:8008" }, now = { .rest = "10.0.0.2:8008" };
    ck_assert(!relocation_address_has_changed(&former, &now, true));
    text_copy(now.rest, sizeof(now.rest), "db-0:8008");
    ck_assert(relocation_address_has_changed(&former, &now, true));
}
END_TEST

START_TEST(a_loopback_address_is_shared_on_the_same_machine_only)
{
    static const char *const peers[] = { "localhost:2380", "[::1]:2380", "127.0.0.1:2380",
                                         "10.0.0.9:2380" };
    static struct addresses former = { .rest = "one:8008", .n = 1 }, now = { .n = 1 };
    for (size_t i = 0; i < 4; i++) {
        text_copy(former.etcd[0], sizeof(former.etcd[0]), peers[i]);
        text_copy(now.etcd[0], sizeof(now.etcd[0]), peers[i]);
        text_copy(now.rest, sizeof(now.rest), "one:8008");
        ck_assert_ptr_nonnull(relocation_shared_etcd_address(&former, &now));
        text_copy(now.rest, sizeof(now.rest), "two:8008");
        ck_assert_int_eq(relocation_shared_etcd_address(&former, &now) != NULL, i == 3);
    }
}
END_TEST

START_TEST(only_two_managed_members_can_have_exchanged_addresses)
{
    static struct addresses former = { .peer = "one:2380",
                                       .n = 2,
                                       .etcd = { "one:2380", "two:2380" } },
                            now;
    now = former;
    text_copy(now.peer, sizeof(now.peer), "two:2380");
    ck_assert_int_eq(relocation_move_obstacle(&former, &now, false), MOVE_EXCHANGED);
    former.external = true;
    ck_assert_int_eq(relocation_move_obstacle(&former, &now, false), MOVE_IS_POSSIBLE);
}
END_TEST

START_TEST(a_new_address_that_no_member_had_is_a_move)
{
    static const struct addresses former = { .peer = "one:2380",
                                             .n = 2,
                                             .etcd = { "one:2380", "two:2380" } },
                                  now = { .peer = "three:2380",
                                          .n = 2,
                                          .etcd = { "three:2380", "two:2380" } };
    ck_assert_int_eq(relocation_move_obstacle(&former, &now, false), MOVE_IS_POSSIBLE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("relocation");
    TCase *tcase = tcase_create("relocation");
    tcase_add_test(tcase, a_voter_is_known_by_its_own_peer_address);
    tcase_add_test(tcase, a_clone_of_another_member_has_not_moved);
    tcase_add_test(tcase, other_members_are_known_by_their_rest_address);
    tcase_add_test(tcase, an_etcd_on_loopback_is_neither_an_identity_nor_shared);
    tcase_add_test(tcase, a_move_keeps_etcd_while_a_member_stays);
    tcase_add_test(tcase, an_external_etcd_is_shared_under_the_same_prefix);
    tcase_add_test(tcase, two_spellings_of_an_address_do_not_clearly_differ);
    tcase_add_test(tcase, a_member_may_leave_its_address_to_another_but_not_exchange_it);
    tcase_add_test(tcase, an_address_without_a_port_is_a_host);
    tcase_add_test(tcase, in_a_pod_only_a_change_between_two_ip_addresses_is_ignored);
    tcase_add_test(tcase, a_loopback_address_is_shared_on_the_same_machine_only);
    tcase_add_test(tcase, only_two_managed_members_can_have_exchanged_addresses);
    tcase_add_test(tcase, a_new_address_that_no_member_had_is_a_move);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
