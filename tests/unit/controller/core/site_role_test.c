#include "controller/core/site_role.h"

#include <check.h>

#include "tests/unit/support/suite.h"

enum { STATES = (int)SITE_WISH_MAX * (int)SITE_RECORD_MAX * 2 * 2 };

static struct site_facts state(int n)
{
    struct site_facts facts = { .is_standby = (n & 1) != 0,
                                .was_wished_standby = (n & 2) != 0,
                                .wish = (enum site_wish)(n / 4 % SITE_WISH_MAX),
                                .record = (enum site_record)(n / 4 / SITE_WISH_MAX) };
    facts.was_wished_standby |= facts.record != SITE_RECORD_PRIMARY;
    return facts;
}

/* The role in /config once the patch is applied. */
static bool leaves_standby(const struct site_facts *facts)
{
    bool patched = site_role_judge(facts) == SITE_FOLLOWS_VALUES &&
                   (facts->wish == SITE_WISH_STANDBY || facts->was_wished_standby);
    return patched ? facts->wish == SITE_WISH_STANDBY : facts->is_standby;
}

START_TEST(only_a_wish_changes_the_role)
{
    const struct site_facts facts = state(_i);
    if (leaves_standby(&facts) != facts.is_standby)
        ck_assert_int_eq(facts.wish, facts.is_standby ? SITE_WISH_PRIMARY : SITE_WISH_STANDBY);
}
END_TEST

START_TEST(a_wish_for_a_standby_demotes_all_but_a_site_promoted_by_hand)
{
    const struct site_facts facts = state(_i);
    bool by_hand = facts.record == SITE_RECORD_STANDBY && !facts.is_standby;
    bool wished = facts.wish == SITE_WISH_STANDBY;
    ck_assert(!wished || leaves_standby(&facts) == !by_hand);
    ck_assert((site_role_judge(&facts) == SITE_PROMOTED_OUTSIDE_VALUES) == (wished && by_hand));
}
END_TEST

START_TEST(an_omission_is_reported_while_the_site_is_a_standby)
{
    const struct site_facts facts = state(_i);
    bool omitted = facts.wish == SITE_WISH_NONE && facts.was_wished_standby;
    ck_assert((site_role_judge(&facts) == SITE_PROMOTION_NOT_REQUESTED) ==
              (omitted && facts.is_standby));
}
END_TEST

START_TEST(a_rollback_undoes_the_controllers_own_promotion)
{
    struct site_facts facts = state(_i);
    if (!facts.is_standby || leaves_standby(&facts))
        return;
    facts.record = site_role_record_before_patch(&facts, false);
    facts.is_standby = false;
    facts.wish = SITE_WISH_STANDBY;
    ck_assert(leaves_standby(&facts));
}
END_TEST

/* Otherwise the patch would wait for ever. */
START_TEST(the_record_settles_in_two_writes)
{
    struct site_facts facts = state(_i);
    for (int write = 0; write < 2; write++)
        facts.record = site_role_record_before_patch(&facts, leaves_standby(&facts));
    ck_assert_int_eq(site_role_record_before_patch(&facts, leaves_standby(&facts)), facts.record);
    ck_assert(!(facts.is_standby && leaves_standby(&facts)) ||
              facts.record != SITE_RECORD_PROMOTING);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("site_role");
    TCase *tcase = tcase_create("site_role");
    tcase_add_loop_test(tcase, only_a_wish_changes_the_role, 0, STATES);
    tcase_add_loop_test(tcase, a_wish_for_a_standby_demotes_all_but_a_site_promoted_by_hand, 0,
                        STATES);
    tcase_add_loop_test(tcase, an_omission_is_reported_while_the_site_is_a_standby, 0, STATES);
    tcase_add_loop_test(tcase, a_rollback_undoes_the_controllers_own_promotion, 0, STATES);
    tcase_add_loop_test(tcase, the_record_settles_in_two_writes, 0, STATES);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
