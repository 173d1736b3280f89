#include "backup/output.h"

#include "cluster/backup.h"
#include "pgbackrest/messages.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

START_TEST(reads_progress)
{
    ck_assert_int_eq(
        pgbackrest_parse_percent("P01 DETAIL: backup file /a (bundle 1/0, 8KB, 12.34%) sum"), 12);
    ck_assert_int_eq(pgbackrest_parse_percent("P00   INFO: backup start archive = 0001"), -1);
}
END_TEST

START_TEST(errors_omit_headers_and_bodies)
{
    struct err err;
    pgbackrest_parse_error(
        "P00   INFO: begin\nP00  ERROR: [039]: HTTP request failed with 403 (Forbidden):\n"
        "    *** Path/Query ***:\n    GET /?sig=hidden\n    *** Response Content ***:\n"
        "    <Error><Code>InvalidAccessKeyId</Code><AWSAccessKeyId>hidden<\n",
        &err);
    ck_assert_ptr_nonnull(strstr(err.text, "403"));
    ck_assert_ptr_nonnull(strstr(err.text, "InvalidAccessKeyId"));
    ck_assert_ptr_null(strstr(err.text, "hidden"));
    pgbackrest_parse_error(
        "ERROR: [029]: missing '=' in key/value at line 7: repo1-cipher-pass hidden\n", &err);
    ck_assert_ptr_nonnull(strstr(err.text, "line 7"));
    ck_assert_ptr_null(strstr(err.text, "hidden"));
}
END_TEST

/* Backup i stops at the time 100 + i and the LSN i, and starts in the WAL file i. The first two
 * are on timeline 1, the third on 2, and the others on 3. */
static json_t *info_of(int backups, const char *oldest_wal)
{
    json_t *list = json_array();
    for (int i = 1; i <= backups; i++)
        json_array_append_new(list, json_pack("{s:s,s:{s:i},s:{s:i},s:{s:o},s:{s:o,s:o}}", "type",
                                              i == 1 ? "full" : "incr", "database", "id", 1,
                                              "timestamp", "stop", 100 + i, "lsn", "stop",
                                              json_sprintf("0/%X", (unsigned)i), "archive", "start",
                                              json_sprintf("%04d", i), "stop",
                                              json_sprintf("%08d0000", i < 3    ? 1
                                                                       : i == 3 ? 2
                                                                                : 3)));
    return json_pack("[{s:[{s:i,s:i}],s:[{s:{s:i},s:s}],s:o}]", "db", "id", 1, "system-id", 42,
                     "archive", "database", "id", 1, "min", oldest_wal, "backup", list);
}

static json_int_t window_start(const char *oldest_wal, lsn_t archived_since, const char *timelines)
{
    auto_json json_t *history = json_loads(timelines, 0, NULL);
    auto_json json_t *info = info_of(5, oldest_wal);
    auto_json json_t *catalog = NULL;
    ck_assert_int_eq(output_parse_catalog(info, 42, archived_since, history, &catalog, NULL),
                     ERR_OK);
    return json_integer_value(json_object_get(catalog, "recoverable_from"));
}

START_TEST(the_window_needs_continuous_wal)
{
    ck_assert_int_eq(window_start("0001", 0, ""), 102);
    ck_assert_int_eq(window_start("0003", 0, ""), 104);
    ck_assert_int_eq(window_start("0001", 4, ""), 105);
    ck_assert_int_eq(window_start("0001", 6, ""), 0);
}
END_TEST

START_TEST(the_window_skips_abandoned_branches)
{
    ck_assert_int_eq(window_start("0001", 0, "{\"00000001\": 1, \"00000003\": 9}"), 102);
    ck_assert_int_eq(window_start("0002", 0, "{\"00000001\": 1, \"00000003\": 9}"), 105);
    ck_assert_int_eq(window_start("0002", 0, "{\"00000001\": 1, \"00000004\": 9}"), 0);
    ck_assert_int_eq(window_start("0001", 0, "{\"00000003\": 9}"), 102);
}
END_TEST

START_TEST(only_the_backups_own_cluster_records_promotions)
{
    auto_json json_t *info = info_of(3, "0001"), *catalog = NULL;
    auto_json json_t *history = json_pack("{s:i,s:i}", "00000001", 2, "00000002", 99);
    auto_json json_t *later = json_pack("{s:i,s:i}", "00000002", 7, "00000004", 99);
    ck_assert_int_eq(output_parse_catalog(info, 42, 0, NULL, &catalog, NULL), ERR_OK);
    ck_assert_ptr_null(output_updated_promotions(catalog, "copy", later));
    json_t *latest = json_object_get(catalog, "latest");
    json_object_set_new(latest, "promotions", output_updated_promotions(catalog, "own", history));
    ck_assert_uint_eq(json_object_size(json_at_path(latest, "promotions.timelines")), 0);
    ck_assert_ptr_null(output_updated_promotions(catalog, "copy", later));
    json_object_set_new(latest, "promotions", output_updated_promotions(catalog, "own", later));
    ck_assert_int_eq(json_int_at_path(latest, "promotions.timelines.00000004"), 7);
    ck_assert_ptr_null(output_updated_promotions(catalog, "own", history)); /* a former primary */
}
END_TEST

START_TEST(a_long_list_is_cut_but_keeps_the_full_backup)
{
    auto_json json_t *info = info_of(BACKUP_LISTED_MAX + 10, "0001");
    auto_json json_t *catalog = NULL;
    ck_assert_int_eq(output_parse_catalog(info, 43, 0, NULL, &catalog, NULL), ERR_CONFLICT);
    ck_assert_int_eq(output_parse_catalog(info, 42, 0, NULL, &catalog, NULL), ERR_OK);
    ck_assert_uint_eq(json_array_size(json_object_get(catalog, "backups")), BACKUP_LISTED_MAX);
    ck_assert_ptr_nonnull(json_object_get(json_object_get(catalog, "newest"), "full"));
}
END_TEST

START_TEST(a_long_list_keeps_the_backup_at_which_the_search_for_gaps_begins)
{
    auto_json json_t *info = info_of(BACKUP_LISTED_MAX + 10, "0003");
    auto_json json_t *catalog = NULL;
    ck_assert_int_eq(output_parse_catalog(info, 42, 0, NULL, &catalog, NULL), ERR_OK);
    ck_assert_str_eq(json_text_at_path(catalog, "window_first.lsn"), "0/3");
    ck_assert(output_is_in_window(catalog, json_object_get(catalog, "window_first")));
}
END_TEST

/* Repository 2 was upgraded from the system identifier 41 to 42. Repository 5 has only `second`. */
static json_t *two_repositories(int first_status, int second)
{
    json_t *db = json_array(), *archives = json_array(), *backups = json_array();
    const int rows[][3] = { { 2, 1, 41 }, { 2, 2, 42 }, { 5, 1, second } };
    for (int i = 0; i < 3; i++) {
        json_t *entry = json_pack("{s:i,s:i,s:i}", "repo-key", rows[i][0], "id", rows[i][1],
                                  "system-id", rows[i][2]);
        json_array_append_new(db, entry);
        json_array_append_new(archives, json_pack("{s:O,s:o}", "database", entry, "id",
                                                  json_sprintf("17-%d", rows[i][1])));
        json_array_append_new(backups,
                              json_pack("{s:O,s:s,s:o,s:b}", "database", entry, "type", "full",
                                        "label", json_sprintf("F%d", i), "error", i == 1));
    }
    return json_pack("[{s:o,s:o,s:o,s:[{s:i,s:{s:i}},{s:i}]}]", "db", db, "archive", archives,
                     "backup", backups, "repo", "key", 2, "status", "code", first_status, "key", 5);
}

START_TEST(another_repository_does_not_count)
{
    auto_json json_t *info = two_repositories(0, 42), *catalog = NULL;
    ck_assert_int_eq(output_parse_catalog(info, 42, 0, NULL, &catalog, NULL), ERR_OK);
    ck_assert_int_eq(json_int_at(catalog, "repo"), 2);
    ck_assert_int_eq(json_int_at(catalog, "count"), 2);
    ck_assert_str_eq(json_text_at_path(catalog, "damaged"), "F1");
    ck_assert_str_eq(json_text_at_path(catalog, "latest.label"), "F1");
    ck_assert_str_eq(json_text_at_path(catalog, "archive_id"), "17-2");
}
END_TEST

START_TEST(both_repositories_must_be_the_owners)
{
    static const struct {
        int first_status, second;
        uint64_t owner;
        enum err_code code;
    } rows[] = { { 99, 42, 42, ERR_REFUSED },
                 { 0, 41, 42, ERR_CONFLICT },
                 { 0, 41, 41, ERR_OK },
                 { 0, 7, 7, ERR_CONFLICT } };
    auto_json json_t *info = two_repositories(rows[_i].first_status, rows[_i].second),
                     *catalog = NULL;
    struct err err;
    ck_assert_int_eq(output_parse_catalog(info, rows[_i].owner, 0, NULL, &catalog, &err),
                     rows[_i].code);
}
END_TEST

START_TEST(an_upgrade_keeps_the_earlier_backups_until_the_second_full_one)
{
    auto_json json_t *info = info_of(3, "0001");
    json_t *stanza = json_array_get(info, 0);
    json_array_append_new(json_object_get(stanza, "db"),
                          json_pack("{s:i,s:i}", "id", 2, "system-id", 43));
    for (size_t full = 0; full <= 2; full++) {
        auto_json json_t *catalog = NULL;
        ck_assert_int_eq(output_parse_catalog(info, 42, 0, NULL, &catalog, NULL), ERR_CONFLICT);
        ck_assert_int_eq(output_parse_catalog(info, 43, 0, NULL, &catalog, NULL), ERR_OK);
        ck_assert_uint_eq(json_array_size(json_object_get(catalog, "backups")), 3 + full);
        ck_assert((json_at_path(catalog, "newest.full") != NULL) == (full > 0));
        ck_assert(keep_all_backups(output_keep_facts(catalog)) == (full < 2));
        json_array_append_new(json_object_get(stanza, "backup"),
                              json_pack("{s:s,s:{s:i}}", "type", "full", "database", "id", 2));
    }
    auto_json json_t *damaged = NULL;
    for (size_t i = 3; i < 6; i++)
        json_object_set(json_array_get(json_object_get(stanza, "backup"), i), "error", json_true());
    ck_assert_int_eq(output_parse_catalog(info, 43, 0, NULL, &damaged, NULL), ERR_OK);
    ck_assert(keep_all_backups(output_keep_facts(damaged)));
}
END_TEST

START_TEST(only_a_failed_verification_outlasts_an_upgrade)
{
    static const char *const results[] = { "{\"time\": 5, \"ok\": false}",
                                           "{\"time\": 6, \"ok\": true}" };
    auto_json json_t *info = info_of(2, "0001");
    json_t *stanza = json_array_get(info, 0), *backups = json_object_get(stanza, "backup");
    json_array_append_new(json_object_get(stanza, "db"),
                          json_pack("{s:i,s:i}", "id", 2, "system-id", 43));
    for (size_t i = 0; i < 2; i++)
        json_array_append_new(backups,
                              json_pack("{s:s,s:{s:i}}", "type", "full", "database", "id", 2));
    for (size_t i = 0; i < 3; i++) { /* the third backup has a copy of the first result */
        auto_json json_t *catalog = NULL;
        json_object_set_new(json_array_get(backups, i), "annotation",
                            json_pack("{s:s}", "pgvigil-verify", results[i % 2]));
        ck_assert_int_eq(output_parse_catalog(info, 43, 0, NULL, &catalog, NULL), ERR_OK);
        ck_assert(keep_all_backups(output_keep_facts(catalog)) == (i == 0));
        ck_assert((json_object_get(catalog, "verification") != NULL) == (i == 0));
    }
}
END_TEST

START_TEST(a_copy_does_not_take_over_its_sources_stanza)
{
    auto_json json_t *catalog =
        json_pack("{s:{s:s,s:{s:s}}}", "latest", "label", "a", "promotions", "cluster", "source");
    ck_assert(output_is_of_other_cluster(catalog, "copy"));
    ck_assert(!output_is_of_other_cluster(catalog, "source"));
}
END_TEST

static json_int_t verified_at(const char *const annotations[3])
{
    auto_json json_t *info = info_of(3, "0001");
    auto_json json_t *catalog = NULL;
    for (size_t i = 0; i < 3; i++)
        json_object_set_new(json_array_get(json_object_get(json_array_get(info, 0), "backup"), i),
                            "annotation", json_pack("{s:s}", "pgvigil-verify", annotations[i]));
    ck_assert_int_eq(output_parse_catalog(info, 42, 0, NULL, &catalog, NULL), ERR_OK);
    return json_integer_value(json_object_get(json_object_get(catalog, "verification"), "time"));
}

START_TEST(backups_are_kept_after_damage_or_a_failed_verification)
{
    static const struct {
        const char *key, *value;
        bool keeps;
    } rows[] = { { "pgvigil-verify", "{\"time\": 5, \"ok\": true}", false },
                 { "pgvigil-verify", "{\"time\": 5, \"ok\": false}", true },
                 { "pgvigil-verify", "off", false },
                 { "pgvigil-damaged", "true", true } };
    auto_json json_t *info = info_of(3, "0001");
    auto_json json_t *catalog = NULL;
    json_object_set_new(json_array_get(json_object_get(json_array_get(info, 0), "backup"), 2),
                        "annotation", json_pack("{s:s}", rows[_i].key, rows[_i].value));
    ck_assert_int_eq(output_parse_catalog(info, 42, 0, NULL, &catalog, NULL), ERR_OK);
    ck_assert(keep_all_backups(output_keep_facts(catalog)) == rows[_i].keeps);
}
END_TEST

START_TEST(the_latest_verification_counts)
{
    static const char first[] = "{\"ok\":true,\"time\":1}", second[] = "{\"ok\":false,\"time\":2}";
    ck_assert_int_eq(verified_at((const char *const[]){ second, first, "nonsense" }), 2);
    ck_assert_int_eq(verified_at((const char *const[]){ first, second, "off" }), 0);
}
END_TEST

START_TEST(finds_timelines_of_other_servers)
{
    auto_json json_t *listing =
        json_pack("{s:{},s:{},s:{}}", "0000000A.history", "00000002.history", "0000000B00000000");
    auto_json json_t *own = json_pack("{s:i,s:i}", "00000001", 0x50, "00000002", INT32_MAX);
    ck_assert_uint_eq(output_newest_timeline(listing), 10);
    ck_assert(!output_history_differs(2, "1\t0/50\tx\n", own));
    ck_assert(!output_history_differs(2, "", own));
    ck_assert(output_history_differs(2, "1\t0/40\tx\n", own));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("backup/output");
    TCase *tests = tcase_create("output");
    tcase_add_test(tests, reads_progress);
    tcase_add_loop_test(tests, both_repositories_must_be_the_owners, 0, 4);
    tcase_add_test(tests, another_repository_does_not_count);
    tcase_add_test(tests, an_upgrade_keeps_the_earlier_backups_until_the_second_full_one);
    tcase_add_test(tests, only_a_failed_verification_outlasts_an_upgrade);
    tcase_add_test(tests, a_copy_does_not_take_over_its_sources_stanza);
    tcase_add_test(tests, errors_omit_headers_and_bodies);
    tcase_add_test(tests, the_window_needs_continuous_wal);
    tcase_add_test(tests, the_window_skips_abandoned_branches);
    tcase_add_test(tests, a_long_list_is_cut_but_keeps_the_full_backup);
    tcase_add_test(tests, a_long_list_keeps_the_backup_at_which_the_search_for_gaps_begins);
    tcase_add_loop_test(tests, backups_are_kept_after_damage_or_a_failed_verification, 0, 4);
    tcase_add_test(tests, the_latest_verification_counts);
    tcase_add_test(tests, finds_timelines_of_other_servers);
    tcase_add_test(tests, only_the_backups_own_cluster_records_promotions);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
