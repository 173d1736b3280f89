#include "sidecar/postgres/probe/probe_parse.h"

#include <check.h>

#include "base/clean.h"
#include "sidecar/postgres/slots/slots.h"
#include "tests/unit/support/suite.h"

enum { MANY = 5000 };

static struct probe_lists lists;
static struct pg_facts facts;

static void teardown(void)
{
    probe_lists_done(&lists);
}

START_TEST(every_slot_is_listed)
{
    auto_text struct text json = text_new(LIMIT_FILE);
    text_add(&json, "[");
    for (int i = MANY; i > 0; i--)
        text_addf(&json, "[\"s%d\",\"physical\",null,\"0/%X\",\"reserved\",null,null],", i, i);
    text_add(
        &json,
        "[\"cdc\",\"logical\",7,\"0/1\",\"reserved\",true,\"9\",\"p\",\"64\",\"0/2\",true,false]]");
    ck_assert_int_eq(probe_lists_read_slots(&lists, text_str(&json), &facts, NULL), ERR_OK);
    facts = (struct pg_facts){ .n_slots = 0 }; /* the second reading finds the same text */
    ck_assert_int_eq(probe_lists_read_slots(&lists, text_str(&json), &facts, NULL), ERR_OK);
    ck_assert_uint_eq(facts.n_slots, MANY + 1);
    ck_assert_uint_eq(slots_find(&facts, "s4321")->restart_lsn, 4321);
    const struct pg_slot_fact *cdc = slots_find(&facts, "cdc");
    ck_assert(!cdc->physical && cdc->active && cdc->stale && cdc->confirmed_lsn == 2);
    ck_assert_str_eq(cdc->database, "d");
}
END_TEST

START_TEST(unreadable_list_is_not_an_empty_one)
{
    const char *latin1 =
        "[[\"cdc\",\"logical\",null,\"0/1\",\"\",null,null,\"caf\xe9\",\"636166e9\"]]";
    ck_assert_int_eq(probe_lists_read_slots(&lists, latin1, &facts, NULL), ERR_OK);
    ck_assert_str_eq(slots_find(&facts, "cdc")->database, "caf\xe9");
    ck_assert_int_eq(probe_lists_read_slots(&lists, "[[\"cdc\"", &facts, NULL), ERR_PROTOCOL);
    ck_assert_int_eq(probe_lists_read_slots(&lists, "", &facts, NULL), ERR_OK);
    ck_assert_uint_eq(facts.n_slots, 0);
}
END_TEST

START_TEST(other_senders_do_not_displace_a_member)
{
    static struct pg_view view = { .primary.sync_names_list = { 1, { "named" } } };
    const struct names members = { 1, { "n2" } };
    auto_text struct text json = text_new(LIMIT_FILE);
    text_add(&json, "[");
    for (int i = 0; i < MANY; i++)
        text_addf(&json, "[%d,\"u\",\"consumer%d\",null,\"streaming\",\"async\",0],", i, i);
    text_add(&json, "[9,\"u\",\"named\",null,\"streaming\",\"sync\",1],"
                    "[8,\"u\",\"n2\",null,\"streaming\",\"async\",0]]");
    ck_assert_int_eq(
        probe_lists_read_senders(&lists, text_str(&json), &members, &facts, &view, NULL), ERR_OK);
    ck_assert_uint_eq(facts.n_walsenders, MANY + 2);
    ck_assert_str_eq(view.walsenders[0].name, "n2");
    ck_assert_str_eq(view.walsenders[1].name, "named");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("probe lists");
    TCase *tcase = tcase_create("lists");
    tcase_add_checked_fixture(tcase, NULL, teardown);
    tcase_add_test(tcase, every_slot_is_listed);
    tcase_add_test(tcase, unreadable_list_is_not_an_empty_one);
    tcase_add_test(tcase, other_senders_do_not_displace_a_member);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
