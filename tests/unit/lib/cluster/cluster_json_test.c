/* GET /cluster out of keys that are not as a sidecar writes them: what is known, and no more. */
#include <check.h>
#include <stdlib.h>

#include "base/clean.h"
#include "cluster/cluster_json.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

/* A text in the entry of member b, while a leads. */
static void check_entry(const struct sync_state *sync, const char *member, const char *key,
                        const char *expected)
{
    const struct cluster_facts facts = { .leader = "a", .sync = sync, .optime = 83886080 };
    auto_json json_t *value = json_loads(member, 0, NULL);
    ck_assert_ptr_nonnull(value);
    auto_json json_t *entry = cluster_member_json(&facts, "b", value);
    ck_assert_pstr_eq(json_string_value(json_object_get(entry, key)), expected);
}

static void check_written(const json_t *json, const char *expected)
{
    auto_text struct text text = text_new(LIMIT_FILE);
    json_write(&text, json);
    ck_assert_str_eq(text_str(&text), expected);
}

/* Clients connect to this host: it is found without a port behind it. A URL that was cut has none. */
START_TEST(host_without_port)
{
    check_entry(NULL, "{\"conn_url\":\"postgres://10.0.0.2/postgres\"}", "host", "10.0.0.2");
    check_entry(NULL, "{\"conn_url\":\"postgres://[fd00::3]/postgres\"}", "host", "fd00::3");
    check_entry(NULL, "{\"conn_url\":\"postgres://[fd00::3\"}", "host", NULL);
}
END_TEST

/* A position that cannot be read is no position 0, and its lag no lag of 0: alarms compare it. */
START_TEST(position_that_is_no_number)
{
    check_entry(NULL, "{\"xlog_location\":\"0/5000000\"}", "lsn", "unknown");
    check_entry(NULL, "{\"xlog_location\":\"0/5000000\"}", "lag", "unknown");
}
END_TEST

/* S1: only a /sync that names a leader says of its standbys that they have every commit. */
START_TEST(sync_standby_while_in_force)
{
    struct sync_state sync = { .exists = true };
    names_add(&sync.standbys, "b");
    check_entry(&sync, "{}", "role", "replica");
    text_copy(sync.leader, sizeof(sync.leader), "a");
    check_entry(&sync, "{}", "role", "sync_standby");
    const struct cluster_facts quorum_mode = { .leader = "a", .sync = &sync, .quorum_mode = true };
    auto_json json_t *member = json_object();
    auto_json json_t *entry = cluster_member_json(&quorum_mode, "b", member);
    ck_assert_str_eq(json_string_value(json_object_get(entry, "role")), "quorum_standby");
    sync.quorum = 1;
    check_entry(&sync, "{}", "role", "quorum_standby");
}
END_TEST

/* The witness shows here and nowhere else, so it does whatever its key says. */
START_TEST(witness_has_a_name_at_least)
{
    auto_json json_t *text = json_string("x");
    auto_json json_t *unreadable = cluster_witness_json("w", text);
    auto_json json_t *absent = cluster_witness_json("w", NULL);
    check_written(unreadable, "{\"name\":\"w\"}");
    check_written(absent, "{\"name\":\"w\"}");
}
END_TEST

#define AT "2026-03-01T00:00:00+00:00"

static const struct {
    const char *failover, *shown;
} schedules[] = {
    { "", "{}" }, /* no key */
    { "{\"leader\":\"a\",\"member\":\"b\"}", "{}" },
    { "{\"leader\":\"a\",\"scheduled_at\":\"" AT "\"}",
      "{\"scheduled_switchover\":{\"at\":\"" AT "\",\"from\":\"a\"}}" },
    { "{\"member\":\"b\",\"scheduled_at\":\"" AT "\"}",
      "{\"scheduled_switchover\":{\"at\":\"" AT "\",\"to\":\"b\"}}" },
};

/* Patroni compatibility: a switchover for now is not scheduled; from and to only if given. */
START_TEST(schedule)
{
    auto_json json_t *cluster = json_object();
    auto_json json_t *failover = json_loads(schedules[_i].failover, 0, NULL);
    cluster_add_schedule(cluster, failover);
    check_written(cluster, schedules[_i].shown);
}
END_TEST

/* check_patroni wants a standby leader's replication state. */
START_TEST(standby_leader)
{
    auto_json json_t *member =
        json_pack("{s:s,s:s}", "role", "standby_leader", "replication_state", "streaming");
    auto_json json_t *entry =
        cluster_member_json(&(struct cluster_facts){ .leader = "a" }, "a", member);
    check_written(entry, "{\"name\":\"a\",\"role\":\"standby_leader\",\"state\":\"streaming\"}");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cluster as JSON");
    TCase *tc = tcase_create("cluster");
    tcase_add_test(tc, host_without_port);
    tcase_add_test(tc, position_that_is_no_number);
    tcase_add_test(tc, sync_standby_while_in_force);
    tcase_add_test(tc, witness_has_a_name_at_least);
    tcase_add_loop_test(tc, schedule, 0, sizeof(schedules) / sizeof(schedules[0]));
    tcase_add_test(tc, standby_leader);
    suite_add_tcase(suite, tc);
    return suite_run(suite);
}
