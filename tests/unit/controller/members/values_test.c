#include "controller/members/values.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/text.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

/* What the values once set and dropped is removed, at any depth; what they set is set; what they never
 * named is not mentioned. */
START_TEST(patches)
{
    static const struct {
        const char *before, *now, *patch;
    } rows[] = {
        { "{}", "{\"ttl\":10}", "{\"ttl\":10}" },
        { "{\"ttl\":10}", "{\"ttl\":10}", "{\"ttl\":10}" },
        { "{\"ttl\":10,\"pause\":true}", "{\"ttl\":5}", "{\"pause\":null,\"ttl\":5}" },
        { "{\"postgresql\":{\"parameters\":{\"a\":1,\"b\":2},\"use_slots\":true}}",
          "{\"postgresql\":{\"parameters\":{\"b\":3}}}",
          "{\"postgresql\":{\"use_slots\":null,\"parameters\":{\"a\":null,\"b\":3}}}" },
        { "{\"postgresql\":{\"recovery_conf\":{\"a\":1}}}", "{}",
          "{\"postgresql\":{\"recovery_conf\":{\"a\":null}}}" },
        { "{\"postgresql\":{\"parameters\":{\"a\":null}}}",
          "{\"postgresql\":{\"parameters\":{\"b\":3}}}",
          "{\"postgresql\":{\"parameters\":{\"b\":3}}}" },
        { "{\"slots\":1}", "{\"slots\":{\"a\":{}}}", "{\"slots\":{\"a\":{}}}" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        auto_json json_t *before = NULL;
        auto_json json_t *now = NULL;
        ck_assert_int_eq(json_parse(rows[i].before, strlen(rows[i].before), "b", &before, NULL),
                         ERR_OK);
        ck_assert_int_eq(json_parse(rows[i].now, strlen(rows[i].now), "n", &now, NULL), ERR_OK);
        auto_json json_t *patch = values_build_merge_patch(before, now);
        auto_text struct text text = text_new(1000);
        json_write(&text, patch);
        ck_assert_str_eq(text_str(&text), rows[i].patch);
    }
    auto_json json_t *now = json_pack("{s:i}", "ttl", 10);
    auto_json json_t *patch = values_build_merge_patch(NULL, now); /* for the first time */
    ck_assert(json_equal(patch, now));
}
END_TEST

START_TEST(only_an_absent_section_is_an_omission)
{
    auto_json json_t *standby = json_pack("{s:{s:s}}", "standby_cluster", "host", "remote");
    auto_json json_t *removed = json_pack("{s:n}", "standby_cluster");
    auto_json json_t *plain = json_object();
    ck_assert_int_eq(values_site_wish(plain, false), SITE_WISH_NONE);
    ck_assert_int_eq(values_site_wish(plain, true), SITE_WISH_PRIMARY);
    ck_assert_int_eq(values_site_wish(removed, false), SITE_WISH_PRIMARY);
    ck_assert_int_eq(values_site_wish(standby, false), SITE_WISH_STANDBY);
    ck_assert_int_eq(values_site_wish(standby, true), SITE_WISH_STANDBY);
}
END_TEST

#define PARAMETERS(list) "{\"postgresql\":{\"parameters\":{" list "}}}"

/* A parameter that was dropped stays ours until somebody sets it: its restart is ours, too. */
START_TEST(what_is_remembered)
{
    static const struct {
        const char *before, *now, *config, *noted;
    } rows[] = {
        { "{}", "{\"ttl\":10}", "{\"ttl\":10}", "{\"ttl\":10}" },
        { PARAMETERS("\"a\":1,\"b\":2"), PARAMETERS("\"b\":2"), PARAMETERS("\"b\":2"),
          PARAMETERS("\"b\":2,\"a\":null") },
        { PARAMETERS("\"a\":null,\"b\":2"), PARAMETERS("\"b\":2"), PARAMETERS("\"b\":2"),
          PARAMETERS("\"b\":2,\"a\":null") },
        { PARAMETERS("\"a\":null"), PARAMETERS("\"b\":2"), PARAMETERS("\"b\":2,\"a\":5"),
          PARAMETERS("\"b\":2") },
        { PARAMETERS("\"a\":1"), "{\"ttl\":10}", "{\"ttl\":10}", "{\"ttl\":10}" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        auto_json json_t *before = json_loads(rows[i].before, 0, NULL);
        auto_json json_t *now = json_loads(rows[i].now, 0, NULL);
        auto_json json_t *config = json_loads(rows[i].config, 0, NULL);
        auto_json json_t *noted = values_build_applied_json(before, now, config);
        auto_text struct text text = text_new(1000);
        json_write(&text, noted);
        ck_assert_str_eq(text_str(&text), rows[i].noted);
    }
}
END_TEST

START_TEST(whose_restart_it_is)
{
    auto_json json_t *noted = json_loads(PARAMETERS("\"Max_Connections\":200,\"a\":null"), 0, NULL);
    auto_json json_t *ours = json_loads("{\"x\":{},\"max_connections\":{}}", 0, NULL);
    auto_json json_t *dropped = json_loads("{\"a\":{}}", 0, NULL);
    auto_json json_t *another = json_loads("{\"x\":{}}", 0, NULL);
    ck_assert(values_cause_restart(noted, ours));
    ck_assert(values_cause_restart(noted, dropped));
    ck_assert(!values_cause_restart(noted, another));
    ck_assert(!values_cause_restart(noted, NULL));
    ck_assert(!values_cause_restart(NULL, ours));
}
END_TEST

/* Not as an empty mapping, which would be a physical slot. */
START_TEST(slots_are_removed_as_a_whole)
{
    auto_json json_t *before = json_loads(
        "{\"slots\":{\"a\":{\"plugin\":\"p\"},\"b\":{},\"c\":{\"plugin\":\"p\"}}}", 0, NULL);
    auto_json json_t *now = json_loads("{\"slots\":{\"c\":{}}}", 0, NULL);
    auto_json json_t *config = json_loads("{\"slots\":{\"a\":{}}}", 0, NULL);
    auto_json json_t *wanted =
        json_loads("{\"slots\":{\"a\":null,\"c\":{\"plugin\":null}}}", 0, NULL);
    auto_json json_t *patch = values_build_merge_patch(before, now);
    values_remove_slots(patch, now, config);
    ck_assert(json_equal(patch, wanted));
}
END_TEST

START_TEST(the_mark_is_read_but_never_sent)
{
    auto_json json_t *standby = json_pack("{s:{s:s}}", "standby_cluster", "host", "a");
    auto_json json_t *marked = json_deep_copy(standby);
    json_object_set_new(marked, "pgvigil_promoting", json_null());
    ck_assert_int_eq(values_site_record(NULL), SITE_RECORD_PRIMARY);
    ck_assert_int_eq(values_site_record(standby), SITE_RECORD_STANDBY);
    ck_assert_int_eq(values_site_record(marked), SITE_RECORD_PROMOTING);
    auto_json json_t *patch = values_build_merge_patch(marked, standby);
    ck_assert(json_equal(patch, standby));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("values");
    TCase *tcase = tcase_create("values");
    tcase_add_test(tcase, only_an_absent_section_is_an_omission);
    tcase_add_test(tcase, patches);
    tcase_add_test(tcase, slots_are_removed_as_a_whole);
    tcase_add_test(tcase, what_is_remembered);
    tcase_add_test(tcase, whose_restart_it_is);
    tcase_add_test(tcase, the_mark_is_read_but_never_sent);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
