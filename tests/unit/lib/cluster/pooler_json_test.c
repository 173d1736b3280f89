/* The wire form of a member's report to poolers. */
#include "cluster/pooler_json.h"

#include <check.h>

#include "tests/unit/support/suite.h"

static const struct pooler_answer answer = {
    .tag = "1f",
    .scope = "db",
    .name = "a",
    .api_url = "http://a:8008/patroni",
    .conn_url = "postgres://a:5432/postgres",
    .database = "postgres",
    .login_ready = true,
    .verified_tls = true,
    .report = { POOLER_SERVER_PRIMARY, 1234567890123, 42 },
    .n_members = 2,
    .members = { { "b", "http://b:8008/patroni", "10.0.0.2" },
                 { "c", "http://c:8008/patroni", "" } },
};
static struct pooler_answer copy;

START_TEST(round_trip)
{
    auto_json json_t *json = pooler_answer_to_json(&answer);
    ck_assert_int_eq(pooler_answer_from_json(json, &copy, NULL), ERR_OK);
    auto_json json_t *again = pooler_answer_to_json(&copy);
    ck_assert(json_equal(json, again));
    ck_assert_int_eq(copy.report.pause, answer.report.pause);
    ck_assert_str_eq(copy.members[0].address, "10.0.0.2");
}
END_TEST

START_TEST(a_later_version_is_understood)
{
    auto_json json_t *json = pooler_answer_to_json(&answer);
    json_object_set_new(json, "server", json_string("hibernating"));
    json_object_set_new(json, "more", json_true());
    json_object_del(json, "login_ready");
    json_object_del(json, "verified_tls");
    ck_assert_int_eq(pooler_answer_from_json(json, &copy, NULL), ERR_OK);
    ck_assert_int_eq(copy.report.server, POOLER_SERVER_UNKNOWN);
    ck_assert(!copy.login_ready && !copy.verified_tls);
    json_object_set_new(json, "login_ready", json_false());
    json_object_set_new(json, "verified_tls", json_false());
    ck_assert_int_eq(pooler_answer_from_json(json, &copy, NULL), ERR_OK);
    ck_assert(!copy.login_ready && !copy.verified_tls);
}
END_TEST

START_TEST(nonsense_is_refused)
{
    auto_json json_t *json = pooler_answer_to_json(&answer);
    json_t *members = json_object_get(json, "members");
    json_array_insert_new(members, 0, json_integer(1));
    ck_assert_int_eq(pooler_answer_from_json(json, &copy, NULL), ERR_PROTOCOL);
    while (json_array_size(members) <= LIMIT_MEMBERS)
        json_array_append_new(members, json_null());
    ck_assert_int_eq(pooler_answer_from_json(json, &copy, NULL), ERR_LIMIT);
    json_object_del(json, "scope");
    ck_assert_int_eq(pooler_answer_from_json(json, &copy, NULL), ERR_PROTOCOL);
}
END_TEST

/* Poolers and members of different versions must agree on it. The digest is from
 * `printf 'pgvigil pooler registration' | openssl dgst -sha256 -hmac secret`. */
START_TEST(authorization)
{
    char value[POOLER_AUTHORIZATION_MAX];
    pooler_authorization_header("secret", value);
    ck_assert_str_eq(value,
                     "Bearer 78e71c99528f4a93e8eb4a50b91ccf019af07713d2ab220eb4234b126e977cad");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cluster/pooler_json");
    TCase *tests = tcase_create("pooler_json");
    tcase_add_test(tests, round_trip);
    tcase_add_test(tests, a_later_version_is_understood);
    tcase_add_test(tests, nonsense_is_refused);
    tcase_add_test(tests, authorization);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
