#include "cluster/roster_json.h"

#include <check.h>

#include "base/limits.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static const char reply_of_a[] = "{\"patroni\": {\"name\": \"a\", \"scope\": \"demo\"}}";

static json_t *add(json_t *roster, const char *name, const char *url, bool registered)
{
    auto_json json_t *entry =
        json_pack("{s:s,s:s*,s:s*,s:o*}", "name", name, "api_url", url, "etcd_url",
                  registered ? NULL : "e", "registered", registered ? json_true() : NULL);
    roster_merge(roster, entry);
    return roster_find(roster, name);
}

START_TEST(one_address_is_one_member_unless_both_are_registered)
{
    auto_json json_t *roster = json_array();
    add(roster, "etcd-a", "http://h:8008", false);
    ck_assert_ptr_nonnull(
        json_object_get(add(roster, "a", "http://h:8008/patroni", true), "etcd_url"));
    ck_assert_uint_eq(json_array_size(roster), 1);
    add(roster, "b", "http://h:8008/patroni", true);
    add(roster, "c", "http://h:80", false);
    ck_assert_uint_eq(json_array_size(roster), 3);
}
END_TEST

START_TEST(a_member_with_two_addresses_is_folded)
{
    auto_json json_t *roster = json_array();
    roster_record_reply(add(roster, "etcd-a", "http://name:8008", false), "demo", 200, reply_of_a);
    json_t *a = add(roster, "a", "http://10.0.0.1:8008", true);
    roster_set_error(a, "refused");
    roster_merge_aliases(roster);
    ck_assert_uint_eq(json_array_size(roster), 1);
    ck_assert(json_object_get(a, "status") != NULL && json_object_get(a, "error") == NULL);
}
END_TEST

static const struct {
    const char *name, *scope;
    int http_status;
    const char *body;
    bool accepted;
} replies[] = {
    { "a", "demo", 200, reply_of_a, true },    { "a", NULL, 200, reply_of_a, true },
    { "a", "other", 200, reply_of_a, false },  { "b", "demo", 200, reply_of_a, false },
    { "a", "demo", 403, reply_of_a, false },   { "a", NULL, 200, "[]", false },
    { "a", "demo", 200, "<html>\xff", false },
};

START_TEST(only_the_members_own_reply_counts)
{
    auto_json json_t *roster = json_array();
    json_t *entry = add(roster, replies[_i].name, "http://h", true);
    roster_record_reply(entry, replies[_i].scope, replies[_i].http_status, replies[_i].body);
    ck_assert_int_eq(json_object_get(entry, "status") != NULL, replies[_i].accepted);
    ck_assert_int_eq(json_object_get(entry, "error") == NULL, replies[_i].accepted);
}
END_TEST

START_TEST(addresses_and_limit)
{
    auto_json json_t *roster = json_array();
    auto_json json_t *url = roster_status_url(add(roster, "a", "https://[::1]:8008/patroni", true));
    ck_assert_str_eq(json_string_value(url), "https://[::1]:8008/patroni?details=1");
    ck_assert_ptr_null(roster_status_url(add(roster, "b", NULL, false)));
    ck_assert_ptr_nonnull(json_object_get(roster_find(roster, "b"), "error"));
    for (int i = 0; i < 4 * LIMIT_MEMBERS; i++)
        add(roster, (char[]){ 'm', (char)('0' + i), 0 }, NULL, true);
    ck_assert_uint_eq(json_array_size(roster), 2 * LIMIT_MEMBERS);
}
END_TEST

START_TEST(an_unregistered_alias_keeps_the_registered_name)
{
    auto_json json_t *roster = json_array();
    auto_json json_t *alias = json_pack("{s:s,s:s,s:b,s:s}", "name", "etcd-a", "api_url",
                                        "http://h:8008", "registered", false, "etcd_url", "e");
    json_t *a = add(roster, "a", "http://h:8008/patroni", true);
    roster_merge(roster, alias);
    ck_assert_uint_eq(json_array_size(roster), 1);
    ck_assert_ptr_eq(roster_find(roster, "a"), a);
    ck_assert_ptr_nonnull(json_object_get(a, "etcd_url"));
}
END_TEST

START_TEST(an_entry_without_a_name_is_ignored)
{
    auto_json json_t *roster = json_array();
    add(roster, "", "http://h:8008", true);
    ck_assert_uint_eq(json_array_size(roster), 0);
}
END_TEST

START_TEST(the_reply_identifies_a_witness)
{
    auto_json json_t *roster = json_array();
    json_t *a = add(roster, "a", "http://a", true);
    json_t *w = add(roster, "w", "http://w", true);
    roster_record_reply(a, NULL, 200,
                        "{\"patroni\":{\"name\":\"a\"},\"pgvigil\":{\"witness\":false}}");
    roster_record_reply(w, NULL, 200,
                        "{\"patroni\":{\"name\":\"w\"},\"pgvigil\":{\"witness\":true}}");
    roster_merge_aliases(roster);
    ck_assert_uint_eq(json_array_size(roster), 2);
    ck_assert_ptr_null(json_object_get(a, "witness"));
    ck_assert(json_is_true(json_object_get(w, "witness")));
}
END_TEST

START_TEST(only_a_registered_entry_has_a_registered_name)
{
    auto_json json_t *entry = json_pack("{s:s}", "name", "a");
    ck_assert_str_eq(roster_registered_name(entry), "");
    json_object_set_new(entry, "registered", json_true());
    ck_assert_str_eq(roster_registered_name(entry), "a");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("roster_json");
    TCase *tcase = tcase_create("roster");
    tcase_add_test(tcase, one_address_is_one_member_unless_both_are_registered);
    tcase_add_test(tcase, a_member_with_two_addresses_is_folded);
    tcase_add_loop_test(tcase, only_the_members_own_reply_counts, 0,
                        (int)(sizeof(replies) / sizeof(replies[0])));
    tcase_add_test(tcase, addresses_and_limit);
    tcase_add_test(tcase, an_unregistered_alias_keeps_the_registered_name);
    tcase_add_test(tcase, an_entry_without_a_name_is_ignored);
    tcase_add_test(tcase, the_reply_identifies_a_witness);
    tcase_add_test(tcase, only_a_registered_entry_has_a_registered_name);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
