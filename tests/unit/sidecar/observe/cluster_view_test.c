#include "sidecar/observe/cluster_view.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "cluster/upgrade_json.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static struct etcd_table table;
static struct parsed_cluster_keys words; /* too large for some stacks */

static void setup(void)
{
    json_setup();
    table = (struct etcd_table){ 0 };
}

static void teardown(void)
{
    etcd_table_done(&table);
}

static void put(const char *name, const char *value)
{
    static int64_t revision = 100;
    revision++;
    etcd_table_put(&table, &(struct etcd_kv){ .key = name,
                                              .value = value,
                                              .value_len = strlen(value),
                                              .mod_revision = revision,
                                              .lease = 7 });
}

static const struct dcs_view *read(void)
{
    cluster_view_read(&table, "a", &words);
    return &words.view;
}

START_TEST(an_empty_dcs_is_empty)
{
    const struct dcs_view *view = read();
    ck_assert(!view->leader_exists && !view->sync.exists && !dcs_has_initialize(view));
    ck_assert(!dcs_has_config(view) && !view->failover.exists && !view->confirmed_exists);
    ck_assert(!view->holder.exists);
    ck_assert_uint_eq(view->n_peers, 0);
}
END_TEST

START_TEST(a_patroni_standby_has_a_position)
{
    put("members/b", "{\"role\":\"replica\",\"version\":\"4.0.7\",\"xlog_location\":4711}");
    ck_assert_uint_eq(read()->peers[0].member.receive_lsn, 4711);
}
END_TEST

START_TEST(every_key_is_read)
{
    put("leader", "b");
    put("pgvigil/release", "{\"lease\":77,\"released\":true}");
    put("sync", "{\"leader\":\"b\",\"quorum\":0,\"sync_standby\":\"a,c\"}");
    put("initialize", "7000000000000000001");
    put("config", "{}");
    put("failover", "{\"leader\":\"b\",\"member\":\"a\"}");
    put("pgvigil/confirmed", "{\"timeline\":2,\"history\":[[1,100]],\"lsn\":4711}");
    put("status", "{\"optime\":4712}");
    put("members/a", "{\"state\":\"running\"}");
    put("members/b", "{\"conn_url\":\"postgres://b/\",\"api_url\":\"http://b:8008/patroni\","
                     "\"state\":\"running\",\"role\":\"primary\",\"version\":\"4.1.0\","
                     "\"timeline\":2}");
    put("pgvigil/data/b", "x");
    put("pgvigil/data/c", "y");
    const struct dcs_view *view = read();
    ck_assert_str_eq(view->leader, "b");
    ck_assert_int_eq(view->leader_lease, 7);
    ck_assert(view->holder.released && view->holder.lease_id == 77);
    ck_assert(names_has(&view->sync.standbys, "c"));
    ck_assert_uint_eq(view->initialize, 7000000000000000001);
    ck_assert(view->config_mod_revision > 0);
    ck_assert_str_eq(view->failover.candidate, "a");
    ck_assert_uint_eq(view->confirmed_lsn, 4711);
    ck_assert_uint_eq(view->optime, 4712);
    ck_assert_uint_eq(view->n_peers, 2); /* not self; c has only data */
    ck_assert(view->peers[0].has_key && view->peers[0].data_id_revision > 0);
    ck_assert_int_eq(view->peers[0].member.role, MEMBER_ROLE_PRIMARY);
    ck_assert(!view->peers[1].has_key);
    ck_assert_str_eq(view->peers[1].member.name, "c");
}
END_TEST

/* S1, L7, S7: what cannot be read never opens a way. */
START_TEST(an_unreadable_key_closes_the_way)
{
    put("sync", "{\"leader\":\"a\",\"sync_stand");
    put("pgvigil/release", "released");
    put("pgvigil/confirmed", "[]");
    put("initialize", "garbage");
    put("members/b", "nonsense");
    put("failover", "{{{");
    const struct dcs_view *view = read();
    ck_assert(sync_mode_is_active(&view->sync));
    ck_assert(!sync_lists_member(&view->sync, "a"));
    ck_assert(!lease_may_acquire(&view->holder, 99));
    ck_assert(view->confirmed_exists);
    ck_assert_uint_eq(view->confirmed_lsn, UINT64_MAX);
    ck_assert(dcs_has_initialize(view));
    ck_assert_uint_eq(view->initialize, 0);
    ck_assert(view->peers[0].has_key);
    ck_assert_str_eq(view->peers[0].member.name, "b");
    ck_assert(!view->failover.exists);
}
END_TEST

/* Patroni empties /failover, it does not delete it. */
START_TEST(an_emptied_wish_is_none)
{
    put("failover", "{}");
    const struct dcs_view *view = read();
    ck_assert(!view->failover.exists);
    ck_assert_int_gt(view->failover.mod_revision, 0);
}
END_TEST

/* Part 6: the content of a leader's history is known where /history names it as who began it; its
 * number alone proves nothing. */
START_TEST(history_gives_content_to_its_leader_only)
{
    put("history", "[[1,100,\"x\",\"2026-01-31T00:00:00+00:00\",\"c\"],"
                   "[2,200,\"x\",\"2026-01-31T00:00:00+00:00\",\"b\"]]");
    put("members/b", "{\"state\":\"running\",\"role\":\"primary\",\"timeline\":3}");
    put("members/c", "{\"state\":\"running\",\"role\":\"replica\",\"timeline\":3}");
    const struct dcs_view *view = read();
    ck_assert_uint_eq(view->peers[0].timeline.tli, 3);
    ck_assert_uint_eq(view->peers[0].timeline.n, 2);
    ck_assert_uint_eq(view->peers[0].timeline.entries[1].switch_at, 200);
    ck_assert_uint_eq(view->peers[1].timeline.tli, 0);
    /* A promotion has skipped a number, or /history is out of date. */
    put("members/b", "{\"role\":\"primary\",\"timeline\":5,\"pgvigil_fork\":[3,300]}");
    ck_assert_uint_eq(read()->peers[0].timeline.tli, 0);
    put("members/b", "{\"role\":\"primary\",\"timeline\":5,\"pgvigil_fork\":[2,199]}");
    ck_assert_uint_eq(read()->peers[0].timeline.tli, 0);
    put("members/b", "{\"role\":\"primary\",\"timeline\":5,\"pgvigil_fork\":[2,200]}");
    ck_assert_uint_eq(read()->peers[0].timeline.tli, 5);
}
END_TEST

START_TEST(too_many_members_hide_neither_leader_nor_synchronous_standby)
{
    for (int member = 0; member < LIMIT_MEMBERS + 5; member++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "members/m%02d", member);
        put(name, "{\"state\":\"running\"}");
    }
    put("leader", "m20");
    put("sync", "{\"leader\":\"m20\",\"sync_standby\":\"m19\"}");
    ck_assert_uint_eq(read()->n_peers, LIMIT_MEMBERS);
    ck_assert_str_eq(words.view.peers[0].member.name, "m19");
    ck_assert_str_eq(words.view.peers[1].member.name, "m20");
}
END_TEST

/* L6: an unreadable list names a member that can never answer. */
START_TEST(an_unreadable_failsafe_key_is_not_empty)
{
    put("failsafe", "{\"a\":");
    for (int cycle = 0; cycle < 2; cycle++) {
        ck_assert_uint_eq(read()->failsafe.n, 1);
        ck_assert(!names_has(&words.view.failsafe, "a"));
    }
}
END_TEST

START_TEST(the_failsafe_list_is_bounded)
{
    struct text list = text_new(LIMIT_FILE);
    text_addf(&list, "{\"%0*d\":\"\"", (int)LIMIT_NAME, 0);
    for (int member = 0; member < 2 * LIMIT_MEMBERS; member++)
        text_addf(&list, ",\"m%d\":\"\"", member);
    text_add(&list, "}");
    put("failsafe", text_str(&list));
    text_done(&list);
    ck_assert(names_full(&read()->failsafe));
    ck_assert(names_has(&words.view.failsafe, "m0"));
    ck_assert(names_has(&words.view.failsafe, "/unreadable"));
}
END_TEST

START_TEST(keys_with_impossible_names_are_not_members)
{
    char name[LIMIT_NAME + 16];
    (void)snprintf(name, sizeof(name), "members/%0*d", (int)LIMIT_NAME, 0);
    put(name, "{\"state\":\"running\"}");
    put("members/", "{\"state\":\"running\"}");
    ck_assert_uint_eq(read()->n_peers, 0);
}
END_TEST

START_TEST(unreadable_status_and_own_key_claim_nothing)
{
    put("status", "{\"optime\":");
    put("members/a", "{\"pause\":true");
    ck_assert_uint_eq(read()->optime, LSN_NONE);
    ck_assert(!words.view.self_paused);
}
END_TEST

START_TEST(an_unusable_history_gives_no_timeline)
{
    static const char *const histories[] = {
        "[[1,", "[]",
        "[[1,100,\"x\",\"2026-01-31T00:00:00+00:00\",\"b\"]]", /* ends at timeline 2 */
    };
    put("members/b", "{\"state\":\"running\",\"role\":\"primary\",\"timeline\":3}");
    for (size_t i = 0; i < sizeof(histories) / sizeof(histories[0]); i++) {
        put("history", histories[i]);
        ck_assert_uint_eq(read()->n_peers, 1);
        ck_assert_uint_eq(words.view.peers[0].timeline.tli, 0);
    }
}
END_TEST

START_TEST(only_a_valid_number_is_the_recorded_timeline)
{
    static const struct {
        const char *value;
        uint32_t timeline;
    } cases[] = { { "5", 5 },          { "4294967295", UINT32_MAX },
                  { "4294967301", 0 }, { "-1", 0 },
                  { "\"5\"", 0 },      { "five", 0 } };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        put("pgvigil/timeline", cases[i].value);
        ck_assert_uint_eq(read()->timeline, cases[i].timeline);
    }
}
END_TEST

START_TEST(a_reserved_timeline_ends_with_the_system_identifier)
{
    put("pgvigil/reserved", "{\"member\":\"b\",\"timeline\":4}");
    ck_assert_uint_eq(read()->reserved_timeline, 0);
    put("initialize", "42");
    ck_assert_uint_eq(read()->reserved_timeline, 0);
    put("pgvigil/reserved", "{\"member\":\"b\",\"timeline\":2}");
    ck_assert_uint_eq(read()->reserved_timeline, 2);
    ck_assert_str_eq(read()->reserved_by, "b");
    put("pgvigil/reserved", "two");
    ck_assert_uint_eq(read()->reserved_timeline, 0);
}
END_TEST

START_TEST(a_standby_leader_has_the_timeline_that_history_describes)
{
    put("members/b", "{\"role\":\"standby_leader\",\"timeline\":1}");
    ck_assert_uint_eq(read()->peers[0].timeline.tli, 1); /* it needs no history */
    put("members/b", "{\"role\":\"standby_leader\",\"timeline\":2}");
    ck_assert_uint_eq(read()->peers[0].timeline.tli, 0);
    put("history", "[[1,100,\"x\",\"2026-01-31T00:00:00+00:00\",\"c\"]]");
    ck_assert_uint_eq(read()->peers[0].timeline.tli, 2);
    ck_assert_uint_eq(words.view.peers[0].timeline.entries[0].switch_at, 100);
}
END_TEST

START_TEST(a_published_receive_position_is_kept)
{
    put("members/b", "{\"role\":\"replica\",\"xlog_location\":4711,\"receive_lsn\":4000}");
    ck_assert_uint_eq(read()->peers[0].member.receive_lsn, 4000);
}
END_TEST

/* L6: the member that was left out can never answer. */
START_TEST(a_failsafe_list_with_an_impossible_name_is_incomplete)
{
    char list[LIMIT_NAME + 32];
    (void)snprintf(list, sizeof(list), "{\"a\":\"\",\"%0*d\":\"\"}", (int)LIMIT_NAME, 0);
    put("failsafe", list);
    ck_assert_uint_eq(read()->failsafe.n, 2);
    ck_assert(names_has(&words.view.failsafe, "a"));
    ck_assert(names_has(&words.view.failsafe, "/unreadable"));
}
END_TEST

START_TEST(status_names_its_author_and_ends_a_reserved_basis)
{
    put("initialize", "42");
    put("status", "{\"optime\":8}");
    ck_assert_int_eq(read()->own_status, FACT_UNKNOWN);
    put("status", "{\"optime\":8,\"pgvigil_primary\":\"b\"}");
    ck_assert_int_eq(read()->own_status, FACT_FALSE);
    put("pgvigil/reserved", "{\"member\":\"a\",\"timeline\":2}");
    ck_assert_int_eq(read()->reserved_basis, BASIS_UNKNOWN);
    put("pgvigil/reserved", "{\"member\":\"a\",\"timeline\":2,\"basis\":\"sync\"}");
    ck_assert_int_eq(read()->reserved_basis, BASIS_SYNC);
    put("status", "{\"optime\":9,\"pgvigil_primary\":\"a\"}");
    ck_assert_int_eq(read()->own_status, FACT_TRUE);
    ck_assert_int_eq(read()->own_status, FACT_TRUE); /* without parsing it again */
    ck_assert_int_eq(read()->reserved_basis, BASIS_UNKNOWN);
}
END_TEST

START_TEST(branches_of_an_earlier_cluster_are_ignored)
{
    put("pgvigil/branches", "[{\"timeline\":2,\"begin\":1,\"from\":1}]");
    ck_assert_uint_eq(read()->branches.n, 0);
    put("initialize", "42");
    ck_assert_uint_eq(read()->branches.n, 0);
    put("pgvigil/branches", "[{\"timeline\":2,\"begin\":1,\"from\":1}]");
    ck_assert_uint_eq(read()->branches.n, 1);
}
END_TEST

START_TEST(only_names_can_be_dismissed)
{
    put("pgvigil/remote",
        "{\"dismissed\":[\"b\",7,\"0123456789012345678901234567890123456789012345678901234567890123\"]}");
    ck_assert(read()->dismissed.n == 1 && names_has(&read()->dismissed, "b"));
}
END_TEST

static enum upgrade_phase phase_as_read(const struct upgrade *record)
{
    struct text value = text_new(LIMIT_FILE);
    upgrade_write(&value, record);
    put("pgvigil/upgrade", text_str(&value));
    text_done(&value);
    return read()->upgrade.phase;
}

START_TEST(without_a_cluster_only_a_restore_into_an_empty_one_applies)
{
    static struct upgrade record = { .phase = UPGRADE_PREPARING, .id = "x", .to = 18 };
    ck_assert_int_eq(phase_as_read(&record), UPGRADE_NONE);
    text_copy(record.restore.kind, sizeof(record.restore.kind), "latest");
    ck_assert_int_eq(phase_as_read(&record), UPGRADE_PREPARING);
    record.new_system_id = 42;
    ck_assert_int_eq(phase_as_read(&record), UPGRADE_NONE);
    record.old_system_id = 42;
    ck_assert_int_eq(phase_as_read(&record), UPGRADE_NONE);
    record.old_system_id = record.new_system_id = 0;
    ck_assert_int_eq(phase_as_read(&record), UPGRADE_PREPARING);
    put("initialize", "42");
    ck_assert_int_eq(read()->upgrade.phase, UPGRADE_NONE);
}
END_TEST

START_TEST(a_replay_position_is_not_taken_for_the_received_one)
{
    put("members/b", "{\"role\":\"replica\",\"xlog_location\":4711,\"replay_lsn\":4711}");
    ck_assert_uint_eq(read()->peers[0].member.receive_lsn, LSN_NONE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cluster_view");
    TCase *tcase = tcase_create("view");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, an_empty_dcs_is_empty);
    tcase_add_test(tcase, a_patroni_standby_has_a_position);
    tcase_add_test(tcase, every_key_is_read);
    tcase_add_test(tcase, an_unreadable_key_closes_the_way);
    tcase_add_test(tcase, an_emptied_wish_is_none);
    tcase_add_test(tcase, history_gives_content_to_its_leader_only);
    tcase_add_test(tcase, too_many_members_hide_neither_leader_nor_synchronous_standby);
    tcase_add_test(tcase, an_unreadable_failsafe_key_is_not_empty);
    tcase_add_test(tcase, the_failsafe_list_is_bounded);
    tcase_add_test(tcase, keys_with_impossible_names_are_not_members);
    tcase_add_test(tcase, unreadable_status_and_own_key_claim_nothing);
    tcase_add_test(tcase, an_unusable_history_gives_no_timeline);
    tcase_add_test(tcase, only_a_valid_number_is_the_recorded_timeline);
    tcase_add_test(tcase, a_reserved_timeline_ends_with_the_system_identifier);
    tcase_add_test(tcase, a_standby_leader_has_the_timeline_that_history_describes);
    tcase_add_test(tcase, a_published_receive_position_is_kept);
    tcase_add_test(tcase, status_names_its_author_and_ends_a_reserved_basis);
    tcase_add_test(tcase, a_failsafe_list_with_an_impossible_name_is_incomplete);
    tcase_add_test(tcase, branches_of_an_earlier_cluster_are_ignored);
    tcase_add_test(tcase, only_names_can_be_dismissed);
    tcase_add_test(tcase, without_a_cluster_only_a_restore_into_an_empty_one_applies);
    tcase_add_test(tcase, a_replay_position_is_not_taken_for_the_received_one);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
