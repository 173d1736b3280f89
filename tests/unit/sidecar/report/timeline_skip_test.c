#include "sidecar/report/timeline_skip.h"

#include <check.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

#define SKIP "3@0/3000158"
#define RECORD "{\"skip\":\"" SKIP "\",\"client\":\"barman\"}"

static struct view view;
static struct pg_walsender_fact sender;
static struct pg_slot_fact slot;
static struct pg_facts facts;

/* The leader a, on timeline 4 of 1, 3 and 4. The member b-1 is absent. */
static void setup(void)
{
    view = (struct view){ .self = "a" };
    view.dcs.loaded = view.dcs.leader_exists = view.lease.owns_key = true;
    text_copy(view.dcs.leader, LIMIT_NAME, "a");
    text_copy(view.dcs.peers[view.dcs.n_peers++].member.name, LIMIT_NAME, "b-1");
    ck_assert_int_eq(
        timeline_parse(4, "1\t0/3000158\tx\n3\t0/5000000\tx\n", &view.pg.timeline, NULL), ERR_OK);
    sender = (struct pg_walsender_fact){ .application_name = "barman", .only_stores = true };
    slot = (struct pg_slot_fact){ .name = "archive", .physical = true };
    facts = (struct pg_facts){ .walsenders = &sender, .slots = &slot };
}

static const char *found(const char *record, const char *acknowledged)
{
    static struct api_timeline_skip skip;
    skip = timeline_skip_find(&view, &facts, record, acknowledged);
    return skip.id;
}

static void expect_record(const char *expected)
{
    struct api_timeline_skip skip = timeline_skip_find(&view, &facts, NULL, NULL);
    auto_text struct text text = text_new(LIMIT_FILE);
    timeline_skip_write_record(&text, &skip);
    ck_assert_str_eq(text_str(&text), expected);
}

START_TEST(a_receiver_is_remembered_until_the_skip_is_acknowledged)
{
    facts.n_walsenders = 1;
    ck_assert_str_eq(found(NULL, NULL), SKIP);
    expect_record(RECORD);
    facts.n_walsenders = 0;
    ck_assert_str_eq(found(RECORD, NULL), SKIP);
    ck_assert_str_eq(found(RECORD, "3@0/1000000"), SKIP);
    ck_assert_str_eq(found(RECORD, SKIP), "");
}
END_TEST

START_TEST(a_later_skip_inherits_an_unacknowledged_warning)
{
    view.pg.timeline.tli = 6;
    ck_assert_str_eq(found(RECORD, NULL), "6@0/5000000");
    ck_assert_str_eq(found(RECORD, "6@0/5000000"), "");
    ck_assert_str_eq(found(RECORD, SKIP), "");
    facts.n_walsenders = 1;
    ck_assert_str_eq(found(RECORD, SKIP), "6@0/5000000");
    facts.n_walsenders = 0;
    view.pg.timeline.entries[view.pg.timeline.n++] = (struct timeline_entry){ 6, 0x6000000 };
    view.pg.timeline.tli = 8;
    ck_assert_str_eq(found(RECORD, "6@0/5000000"), "");
}
END_TEST

START_TEST(an_idle_slot_counts_while_it_is_idle)
{
    facts.n_slots = 1;
    ck_assert_str_eq(found(NULL, NULL), SKIP);
    expect_record("");
    slot.active = true;
    ck_assert_str_eq(found(NULL, NULL), "");
}
END_TEST

enum other { NO_SKIP, REPLAYS, BASE_BACKUP, CLONE, LOGICAL, MEMBERS, OURS, COPY, OTHERS };

START_TEST(other_clusters_see_nothing)
{
    facts.n_walsenders = _i < LOGICAL ? 1 : 0;
    facts.n_slots = 1 - facts.n_walsenders;
    if (_i == NO_SKIP)
        view.pg.timeline = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, 100 } } };
    sender.only_stores = _i != REPLAYS;
    if (_i == BASE_BACKUP || _i == CLONE)
        text_copy(sender.application_name, LIMIT_NAME,
                  _i == CLONE ? "pgvigil_clone" : "pg_basebackup");
    slot.physical = _i != LOGICAL;
    if (_i == MEMBERS || _i == OURS)
        text_copy(slot.name, LIMIT_NAME, _i == MEMBERS ? "b_1" : "pgvigil_archive");
    if (_i == COPY) {
        view.lease.owns_key = false;
        text_copy(view.dcs.leader, LIMIT_NAME, "b-1");
    }
    ck_assert_str_eq(found(NULL, NULL), "");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("timeline_skip");
    TCase *tcase = tcase_create("timeline_skip");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_test(tcase, a_receiver_is_remembered_until_the_skip_is_acknowledged);
    tcase_add_test(tcase, a_later_skip_inherits_an_unacknowledged_warning);
    tcase_add_test(tcase, an_idle_slot_counts_while_it_is_idle);
    tcase_add_loop_test(tcase, other_clusters_see_nothing, 0, OTHERS);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
