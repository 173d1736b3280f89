#include "ctl/core/first_leader.h"

#include <check.h>

#include "tests/unit/support/suite.h"

static struct copied_member a, b;

static void set_up(void)
{
    a = b = (struct copied_member){
        "a", .registered = true, .detached = true, .replayed = true, .timeline = 2, .wal_end = 100
    };
    b.name = "b";
}

/* In either order of the members. */
static void expect(enum first_leader_step step, const char *member)
{
    const struct copied_member members[] = { a, b, a };
    for (size_t first = 0; first < 2; first++) {
        struct first_leader next = first_leader_decide(members + first, 2);
        ck_assert_int_eq(next.step, step);
        ck_assert_str_eq(next.member, member);
    }
}

START_TEST(each_criterion_overrules_those_before)
{
    expect(FIRST_LEADER_ACCEPT, "a");
    b.former_primary = true;
    expect(FIRST_LEADER_ACCEPT, "b");
    b.nofailover = true;
    expect(FIRST_LEADER_ACCEPT, "a");
    b.wal_end++;
    expect(FIRST_LEADER_NOFAILOVER, "b");
    a.timeline++;
    expect(FIRST_LEADER_ACCEPT, "a");
}
END_TEST

START_TEST(an_unknown_position_is_awaited_unless_it_is_given_up)
{
    b.replayed = false;
    expect(FIRST_LEADER_REPLAYING, "b");
    b.registered = false;
    expect(FIRST_LEADER_UNREGISTERED, "b");
    b.dead = true;
    expect(FIRST_LEADER_ACCEPT, "a");
    a.empty = a.accepted = true;
    expect(FIRST_LEADER_NO_DATA, "");
}
END_TEST

START_TEST(no_second_member_is_accepted_before_the_first_leads)
{
    b.accepted = true;
    b.detached = false;
    expect(FIRST_LEADER_PROMOTING, "b");
    b.leads = true;
    expect(FIRST_LEADER_JOIN, "a");
    a.detached = false;
    expect(FIRST_LEADER_DONE, "b");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ctl/first_leader");
    TCase *tests = tcase_create("all");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, each_criterion_overrules_those_before);
    tcase_add_test(tests, an_unknown_position_is_awaited_unless_it_is_given_up);
    tcase_add_test(tests, no_second_member_is_accepted_before_the_first_leads);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
