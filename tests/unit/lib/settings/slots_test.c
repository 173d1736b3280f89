#include "settings/slots.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "settings/settings.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static struct slot_specs specs;

static json_t *parsed(const char *text)
{
    json_t *json = json_loads(text, JSON_DECODE_ANY, NULL);
    ck_assert_msg(json != NULL, "%s", text);
    return json;
}

START_TEST(reads_patronis_forms)
{
    auto_json json_t *slots = parsed(
        "{\"a\":0,\"b\":null,\"c\":{},\"d\":{\"type\":\"physical\",\"cluster_type\":\"standby\"},"
        "\"e\":{\"database\":\"x y\",\"plugin\":\"p\",\"cluster_type\":\"primary\"}}");
    slot_specs_read(slots, &specs, NULL);
    ck_assert_uint_eq(specs.n, 5);
    ck_assert(!specs.incomplete);
    for (size_t i = 0; i < specs.n; i++)
        ck_assert(specs.item[i].logical == (i == 4));
    ck_assert_int_eq(specs.item[3].cluster, SLOT_STANDBY_CLUSTER);
    ck_assert_int_eq(specs.item[4].cluster, SLOT_PRIMARY_CLUSTER);
    ck_assert_str_eq(specs.item[4].database, "x y");
}
END_TEST

static const char *const bad[] = {
    "{\"slots\":[\"a\"]}",
    "{\"slots\":{\"a'b\":{}}}",
    "{\"slots\":{\"\":{}}}",
    "{\"slots\":{\"pgvigil_archive\":{}}}",
    "{\"slots\":{\"pgvigil_seed\":{}}}",
    "{\"slots\":{\"a\":{\"database\":\"\",\"plugin\":\"p\"}}}",
    "{\"slots\":{\"ssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssss\":{}}}",
    "{\"slots\":{\"a\":{\"plugin\":\"p\",\"database\":\"dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd\"}}}",
    "{\"slots\":{\"a\":1}}",
    "{\"slots\":{\"a\":\"logical\"}}",
    "{\"slots\":{\"a\":{\"type\":\"other\"}}}",
    "{\"slots\":{\"a\":{\"type\":\"logical\",\"database\":\"d\"}}}",
    "{\"slots\":{\"a\":{\"plugin\":\"p\"}}}",
    "{\"slots\":{\"a\":{\"cluster_type\":1}}}",
};

/* What an earlier version has stored neither blocks other changes nor counts as a removal. */
START_TEST(bad_entries_are_refused_only_when_written)
{
    auto_json json_t *config = parsed(bad[_i]);
    auto_json json_t *other = parsed("{\"ttl\":5}");
    auto_text struct text warnings = text_new(1000);
    ck_assert_int_eq(slot_settings_check(config, config, NULL), ERR_INVALID);
    ck_assert_int_eq(slot_settings_check(config, other, NULL), ERR_OK);
    slot_specs_read(json_object_get(config, "slots"), &specs, &warnings);
    ck_assert(specs.n == 0 && specs.incomplete && warnings.len > 0);
}
END_TEST

START_TEST(an_invalid_entry_does_not_affect_the_others)
{
    auto_json json_t *config = parsed("{\"slots\":{\"b\":false,\"Old\":{},\"a\":\"\"}}");
    auto_json json_t *written = parsed("{\"slots\":{\"b\":false}}");
    ck_assert_int_eq(slot_settings_check(config, written, NULL), ERR_OK);
    slot_specs_read(json_object_get(config, "slots"), &specs, NULL);
    ck_assert(specs.n == 2 && specs.incomplete && specs.excess == 0);
    ck_assert_str_eq(specs.item[0].name, "a");
    ck_assert_str_eq(specs.item[1].name, "b");
    ck_assert(!specs.item[0].logical && !specs.item[1].logical);
}
END_TEST

START_TEST(too_many)
{
    auto_json json_t *config = parsed("{\"slots\":{}}");
    char name[16];
    for (int i = 0; i <= LIMIT_PERMANENT_SLOTS; i++) {
        if (i == LIMIT_PERMANENT_SLOTS)
            ck_assert_int_eq(slot_settings_check(config, config, NULL), ERR_OK);
        snprintf(name, sizeof(name), "s%d", i);
        json_object_set_new(json_object_get(config, "slots"), name, json_object());
    }
    ck_assert_int_eq(slot_settings_check(config, config, NULL), ERR_INVALID);
    slot_specs_read(json_object_get(config, "slots"), &specs, NULL);
    ck_assert(specs.n == LIMIT_PERMANENT_SLOTS && specs.incomplete && specs.excess == 1);
}
END_TEST

START_TEST(ignored_needs_every_attribute)
{
    auto_json json_t *config =
        parsed("{\"ignore_slots\":[{\"name\":\"a\",\"plugin\":\"p\"},{\"type\":\"physical\"}]}");
    auto_json json_t *misspelt = parsed("{\"ignore_slots\":[{\"nam\":\"a\"}]}");
    const json_t *list = json_object_get(config, "ignore_slots");
    ck_assert_int_eq(slot_settings_check(config, config, NULL), ERR_OK);
    ck_assert_int_eq(slot_settings_check(misspelt, misspelt, NULL), ERR_INVALID);
    ck_assert(slot_is_ignored(list, &(struct slot_spec){ .name = "x" }));
    ck_assert(
        slot_is_ignored(list, &(struct slot_spec){ .name = "a", .logical = true, .plugin = "p" }));
    ck_assert(
        !slot_is_ignored(list, &(struct slot_spec){ .name = "a", .logical = true, .plugin = "q" }));
}
END_TEST

static const struct {
    const char *list;
    enum err_code code;
} ignore_lists[] = {
    { "null", ERR_OK },
    { "[{\"type\":\"logical\",\"database\":\"d\",\"name\":null}]", ERR_OK },
    { "{\"name\":\"a\"}", ERR_INVALID },
    { "[\"a\",{\"name\":\"a\"}]", ERR_INVALID },
    { "[{\"type\":\"other\"}]", ERR_INVALID },
    { "[{\"name\":1}]", ERR_INVALID },
};

START_TEST(ignore_slots_is_a_list_of_matchers)
{
    auto_json json_t *config = json_pack("{s:o}", "ignore_slots", parsed(ignore_lists[_i].list));
    ck_assert_int_eq(slot_settings_check(config, config, NULL), ignore_lists[_i].code);
}
END_TEST

START_TEST(null_declares_only_without_a_section)
{
    auto_json json_t *none = parsed("{}");
    auto_json json_t *patch = parsed("{\"slots\":{\"a\":null}}");
    bool changed;
    auto_json json_t *first = settings_patch(none, patch, &changed);
    ck_assert(changed && json_equal(first, patch));
    auto_json json_t *second = settings_patch(first, patch, &changed);
    ck_assert(changed && json_object_size(json_object_get(second, "slots")) == 0);
    auto_json json_t *third = settings_patch(second, patch, &changed);
    ck_assert(!changed && json_equal(second, third));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("slot settings");
    TCase *tcase = tcase_create("slots");
    tcase_add_test(tcase, reads_patronis_forms);
    tcase_add_loop_test(tcase, bad_entries_are_refused_only_when_written, 0,
                        sizeof(bad) / sizeof(bad[0]));
    tcase_add_test(tcase, an_invalid_entry_does_not_affect_the_others);
    tcase_add_test(tcase, too_many);
    tcase_add_test(tcase, ignored_needs_every_attribute);
    tcase_add_loop_test(tcase, ignore_slots_is_a_list_of_matchers, 0,
                        (int)(sizeof(ignore_lists) / sizeof(ignore_lists[0])));
    tcase_add_test(tcase, null_declares_only_without_a_section);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
