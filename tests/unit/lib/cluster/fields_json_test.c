/* The stored bytes of the member key and the upgrade record, and what each key tolerates. Other
 * releases read and write the same values. */
#include <string.h>

#include "base/clean.h"
#include "cluster/member_json.h"
#include "cluster/upgrade_json.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof((array)[0])))

static void check_member(const struct member *member, const char *expected)
{
    auto_json json_t *json = member_to_json(member, NULL);
    auto_text struct text text = json_to_text(json, LIMIT_FILE);
    ck_assert_str_eq(text_str(&text), expected);
}

static void check_upgrade(const struct upgrade *upgrade, const char *expected)
{
    auto_text struct text text = text_new(LIMIT_FILE);
    upgrade_write(&text, upgrade);
    ck_assert_str_eq(text_str(&text), expected);
}

static const struct member full_member = {
    .name = "a",
    .conn_url = "postgres://h",
    .api_url = "http://h",
    .site = "east",
    .takes_https = true,
    .state = MEMBER_RUNNING,
    .role = MEMBER_ROLE_REPLICA,
    .version = "4.1",
    .checkpoint_pending = true,
    .pending_restart = true,
    .pause = true,
    .votes = true,
    .stalled = true,
    .stall = "disk",
    .damaged = true,
    .lost = "(1/2)",
    .checking = true,
    .unsearched = "app",
    .checked = 11,
    .searched = 12,
    .verified = true,
    .closed = true,
    .complete = true,
    .resumes = true,
    .disputes = true,
    .unproven = true,
    .replay_waits = true,
    .replay_ms = 5000000000,
    .lacks_slot = "s1",
    .saves_slot = "s2",
    .log_blocked = true,
    .backup = "b1",
    .warming = true,
    .streaming = true,
    .has_receive_lsn = true,
    .xlog_location = 5000000001,
    .receive_lsn = 22,
    .replay_lsn = 23,
    .timeline = UINT32_MAX,
    .data_timeline = 4,
    .upgrade = { .survey = 31,
                 .finding = UPGRADE_FOUND_NO_SPACE,
                 .superseded = true,
                 .unfinished = true,
                 .own_slots = true,
                 .moved_back = true,
                 .detail = "1 GB",
                 .newest_major = 19 },
    .tags = { .n = 1, .all = { { "dc", "\"x\"" } } },
};

static const char full_member_text[] =
    "{\"conn_url\":\"postgres://h\",\"api_url\":\"http://h\",\"state\":\"running\","
    "\"role\":\"replica\",\"version\":\"4.1\",\"site\":\"east\",\"checkpoint_after_promote\":false,"
    "\"tags\":{\"dc\":\"x\"},\"pending_restart\":true,\"xlog_location\":5000000001,"
    "\"replay_lsn\":23,\"receive_lsn\":22,\"replication_state\":\"streaming\","
    "\"timeline\":4294967295,\"pgvigil_data_timeline\":4,\"pause\":true,\"pgvigil_votes\":true,"
    "\"pgvigil_stalled\":true,\"pgvigil_stall\":\"disk\",\"pgvigil_damaged\":true,"
    "\"pgvigil_lost\":\"(1/2)\",\"pgvigil_checking\":true,\"pgvigil_unsearched\":\"app\","
    "\"pgvigil_searched\":12,\"pgvigil_checked\":11,\"pgvigil_verified\":true,"
    "\"pgvigil_resumes\":true,\"pgvigil_complete\":true,\"pgvigil_disputes\":true,"
    "\"pgvigil_unproven\":true,\"pgvigil_replay_waits\":true,\"pgvigil_replay_ms\":5000000000,"
    "\"pgvigil_closed\":true,\"pgvigil_lacks_slot\":\"s1\",\"pgvigil_saves_slot\":\"s2\","
    "\"pgvigil_log_blocked\":true,\"pgvigil_backup\":\"b1\",\"pgvigil_warming\":true,"
    "\"pgvigil_upgrade\":{\"survey\":31,\"finding\":\"space\",\"superseded\":true,"
    "\"unfinished\":true,\"own_slots\":true,\"detail\":\"1 GB\",\"moved_back\":true,"
    "\"newest_major\":19}}";

#define EMPTY_MEMBER "{\"state\":\"unknown\",\"role\":\"uninitialized\""

START_TEST(a_full_member_keeps_its_bytes)
{
    struct member read;
    check_member(&full_member, full_member_text);
    ck_assert_int_eq(member_from_json("a", full_member_text, strlen(full_member_text), &read, NULL),
                     ERR_OK);
    check_member(&read, full_member_text);
    ck_assert(read.has_receive_lsn && !read.takes_https);
}
END_TEST

START_TEST(an_empty_member_keeps_its_bytes)
{
    struct member member = { .state = MEMBER_STATE_UNKNOWN, .upgrade.newest_major = 19 };
    check_member(&member, EMPTY_MEMBER "}");
    member.upgrade = (struct upgrade_report){ .survey = 1 };
    check_member(&member, EMPTY_MEMBER
                 ",\"pgvigil_upgrade\":{\"survey\":1,\"finding\":\"\",\"superseded\":false,"
                 "\"unfinished\":false,\"own_slots\":false,\"detail\":\"\",\"newest_major\":0}}");
}
END_TEST

static enum err_code read_member_with(const char *key, json_t *value, struct member *ret_member,
                                      struct err *err)
{
    auto_json json_t *json = json_pack("{s:o}", key, value);
    auto_text struct text text = json_to_text(json, LIMIT_FILE);
    return member_from_json("a", text.data, text.len, ret_member, err);
}

static bool is_one_of(const char *key, const char *keys)
{
    auto_text struct text word = text_newf(LIMIT_FILE, " %s ", key);
    return strstr(keys, text_str(&word)) != NULL;
}

START_TEST(a_wrong_type_rejects_a_member_except_in_the_lenient_keys)
{
    static const char lenient[] =
        " site pgvigil_lost pgvigil_unsearched pgvigil_searched pgvigil_checked pgvigil_replay_ms"
        " pgvigil_lacks_slot pgvigil_saves_slot pgvigil_log_blocked pgvigil_backup pgvigil_warming"
        " pgvigil_upgrade ";
    auto_json json_t *all = json_loads(full_member_text, 0, NULL);
    const char *key;
    json_t *value;
    json_object_foreach (all, key, value) {
        struct member read = { .state = MEMBER_STATE_UNKNOWN };
        struct err err = { .code = ERR_OK };
        enum err_code code = read_member_with(key, json_real(1.5), &read, &err);
        ck_assert_msg(code == (is_one_of(key, lenient) ? ERR_OK : ERR_PROTOCOL), "%s", key);
        ck_assert_msg(code == ERR_OK || strstr(err.text, key) != NULL, "%s: %s", key, err.text);
        check_member(&read, EMPTY_MEMBER "}");
        ck_assert_msg(read_member_with(key, json_null(), &read, NULL) == ERR_OK, "%s", key);
        check_member(&read, EMPTY_MEMBER "}");
    }
}
END_TEST

START_TEST(a_long_text_is_truncated_except_in_the_urls_and_the_version)
{
    auto_json json_t *all = json_loads(full_member_text, 0, NULL);
    struct member read;
    const char *key;
    json_t *value;
    json_object_foreach (all, key, value) {
        enum err_code expected = is_one_of(key, " conn_url api_url version ") ? ERR_LIMIT : ERR_OK;
        if (json_is_string(value))
            ck_assert_msg(read_member_with(key, json_sprintf("%02000d", 0), &read, NULL) ==
                              expected,
                          "%s", key);
    }
    ck_assert(read_member_with("pgvigil_stall", json_sprintf("%099d", 0), &read, NULL) == ERR_OK);
    ck_assert_uint_eq(strlen(read.stall), MEMBER_STALL_MAX - 1);
}
END_TEST

static const struct {
    const char *key;
    json_int_t value;
    const char *error;
} ranges[] = {
    { "xlog_location", -1, "members/a: xlog_location: negative" },
    { "replay_lsn", -1, "members/a: replay_lsn: negative" },
    { "receive_lsn", -1, "members/a: receive_lsn: negative" },
    { "timeline", -1, "members/a: timeline: out of range" },
    { "pgvigil_data_timeline", 4294967296, "members/a: pgvigil_data_timeline: out of range" },
    { "pgvigil_replay_ms", -1, "" },
};

START_TEST(positions_and_timelines_must_be_in_range)
{
    struct member read;
    struct err err = { .code = ERR_OK };
    (void)read_member_with(ranges[_i].key, json_integer(ranges[_i].value), &read, &err);
    ck_assert_str_eq(err.text, ranges[_i].error);
}
END_TEST

static const struct upgrade full_upgrade = {
    .phase = UPGRADE_RUNNING,
    .id = "u1",
    .reason = "why",
    .from = 16,
    .to = 17,
    .requested_ms = 5000000000,
    .max_pause_ms = 2,
    .accepts_slots = true,
    .accepts_space = true,
    .leader = "a",
    .old_system_id = UINT64_MAX,
    .new_system_id = 4,
    .sync = { .exists = true, .leader = "a", .standbys = { 1, { "b" } } },
    .restore = { .kind = "name",
                 .target = "point",
                 .backup = "b1",
                 .timeline = UINT32_MAX,
                 .exclusive = true,
                 .accepts_unarchived = true,
                 .accepts_predecessor = true,
                 .accepts_growth = true,
                 .leaderless = true,
                 .canceled = true,
                 .system_id = 12,
                 .source = 13,
                 .new_timeline = 14 },
    .restored = { .id = 21,
                  .system_id = 22,
                  .timeline = 23,
                  .original = 24,
                  .unarchived = 25,
                  .finished = 26,
                  .kept = 27,
                  .keeper = "c",
                  .stop = "end",
                  .undone = 28 },
    .last_upgrade = "u0",
    .predecessor = 5,
    .mod_revision = 6,
};

static const char full_upgrade_text[] =
    "{\"phase\":\"upgrading\",\"from\":16,\"to\":17,\"requested_ms\":5000000000,\"max_pause_ms\":2,"
    "\"accepts_slots\":true,\"accepts_space\":true,\"old_system_id\":\"18446744073709551615\","
    "\"new_system_id\":\"4\",\"id\":\"u1\",\"leader\":\"a\",\"reason\":\"why\","
    "\"sync\":\"{\\\"leader\\\":\\\"a\\\",\\\"quorum\\\":0,\\\"sync_standby\\\":\\\"b\\\"}\","
    "\"last_upgrade\":\"u0\",\"restore\":{\"kind\":\"name\",\"target\":\"point\",\"backup\":\"b1\","
    "\"timeline\":4294967295,\"exclusive\":true,\"accepts_unarchived\":true,"
    "\"accepts_predecessor\":true,\"leaderless\":true,\"canceled\":true,\"system_id\":\"12\","
    "\"accepts_growth\":true,\"source\":13,\"new_timeline\":14},\"predecessor\":\"5\","
    "\"restored\":{\"id\":21,\"system_id\":\"22\",\"timeline\":23,\"original\":24,"
    "\"unarchived\":25,\"finished\":26,\"kept\":27,\"keeper\":\"c\",\"stop\":\"end\","
    "\"undone\":28}}";

#define EMPTY_UPGRADE                                                                              \
    "{\"phase\":\"\",\"from\":0,\"to\":0,\"requested_ms\":0,\"max_pause_ms\":0,"                   \
    "\"accepts_slots\":false,\"accepts_space\":false,\"old_system_id\":\"0\","                     \
    "\"new_system_id\":\"0\""

START_TEST(a_full_upgrade_keeps_its_bytes)
{
    check_upgrade(&full_upgrade, full_upgrade_text);
    const struct upgrade read = upgrade_from_json(full_upgrade_text, 9);
    check_upgrade(&read, full_upgrade_text);
    ck_assert_int_eq(read.mod_revision, 9);
}
END_TEST

START_TEST(an_empty_upgrade_keeps_its_bytes)
{
    check_upgrade(&(struct upgrade){ .restore.timeline = 1, .restored.timeline = 1 },
                  EMPTY_UPGRADE "}");
    check_upgrade(
        &(struct upgrade){ .restore.kind = "undo", .restored.id = 1 }, EMPTY_UPGRADE
        ",\"restore\":{\"kind\":\"undo\",\"target\":\"\",\"backup\":\"\",\"timeline\":0,"
        "\"exclusive\":false,\"accepts_unarchived\":false,\"accepts_predecessor\":false,"
        "\"leaderless\":false,\"canceled\":false,\"system_id\":\"0\",\"accepts_growth\":false,"
        "\"source\":0,\"new_timeline\":0},\"restored\":{\"id\":1,\"system_id\":\"0\","
        "\"timeline\":0,\"original\":0,\"unarchived\":0,\"finished\":0,\"kept\":0,"
        "\"keeper\":\"\",\"stop\":\"\",\"undone\":0}}");
}
END_TEST

START_TEST(an_upgrade_ignores_every_wrong_type)
{
    auto_json json_t *json = json_loads(full_upgrade_text, 0, NULL);
    const char *key;
    json_t *value;
    json_object_foreach (json, key, value)
        json_object_set_new(json, key, json_real(1.5));
    auto_text struct text text = json_to_text(json, LIMIT_FILE);
    const char *const values[] = { text_str(&text), "[]", "[", NULL };
    for (int i = 0; i < COUNT(values); i++) {
        const struct upgrade read = upgrade_from_json(values[i], 0);
        check_upgrade(&read, EMPTY_UPGRADE "}");
    }
}
END_TEST

START_TEST(an_upgrade_truncates_what_does_not_fit)
{
    const struct upgrade read = upgrade_from_json(
        "{\"phase\":\"new\",\"old_system_id\":7,\"new_system_id\":\"8x\",\"sync\":\"[\",\"to\":-1,"
        "\"restore\":{\"kind\":\"123456789\",\"timeline\":4294967298,\"exclusive\":1}}",
        0);
    ck_assert(read.phase == UPGRADE_NONE && !read.sync.exists && read.to == -1);
    ck_assert(read.old_system_id == 0 && read.new_system_id == 8);
    ck_assert(read.restore.timeline == 2 && !read.restore.exclusive);
    ck_assert_str_eq(read.restore.kind, "1234567");
}
END_TEST

START_TEST(invalid_utf8_is_never_written)
{
    check_member(&(struct member){ .state = MEMBER_STATE_UNKNOWN,
                                   .lost = "\xff",
                                   .upgrade = { .survey = 1, .detail = "\xff" } },
                 EMPTY_MEMBER "}");
    check_upgrade(&(struct upgrade){ .id = "\xff",
                                     .reason = "a\xff",
                                     .restore = { .kind = "name", .target = "\xff" },
                                     .restored = { .id = 1, .stop = "\xff" } },
                  EMPTY_UPGRADE ",\"reason\":\"a?\"}");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("fields_json");
    TCase *tests = tcase_create("fields_json");
    tcase_add_test(tests, a_full_member_keeps_its_bytes);
    tcase_add_test(tests, an_empty_member_keeps_its_bytes);
    tcase_add_test(tests, a_wrong_type_rejects_a_member_except_in_the_lenient_keys);
    tcase_add_test(tests, a_long_text_is_truncated_except_in_the_urls_and_the_version);
    tcase_add_loop_test(tests, positions_and_timelines_must_be_in_range, 0, COUNT(ranges));
    tcase_add_test(tests, a_full_upgrade_keeps_its_bytes);
    tcase_add_test(tests, an_empty_upgrade_keeps_its_bytes);
    tcase_add_test(tests, an_upgrade_ignores_every_wrong_type);
    tcase_add_test(tests, an_upgrade_truncates_what_does_not_fit);
    tcase_add_test(tests, invalid_utf8_is_never_written);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
