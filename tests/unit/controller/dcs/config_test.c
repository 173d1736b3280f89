/* The controller reads /config as the members do. */
#include "controller/dcs/config.h"

#include <check.h>

#include "tests/unit/support/suite.h"
#include "json/json.h"

static const struct {
    const char *config;
    int64_t sync_count, ttl_ms, short_lease_ms;
    bool strict, failsafe_off, paused;
} cases[] = {
    { "{}", 1, 30000, 0, .failsafe_off = true },
    { "{\"synchronous_node_count\": \"2\", \"failsafe_mode\": \"on\"}", 2, 30000, 0 },
    { "{\"synchronous_node_count\": 0, \"ttl\": 1, \"failsafe_mode\": \"off\"}", 1, 3000, 0,
      .failsafe_off = true },
    { "{\"synchronous_mode\": \"quorum\", \"ttl\": \"10s\", \"failsafe_mode\": true}", 1, 10000,
      5000 },
    { "{\"synchronous_mode\": \"off\", \"short_lease\": 4, \"failsafe_mode\": true}", 1, 30000, 0 },
    { "{\"synchronous_node_count\": \"two\", \"synchronous_mode_strict\": \"very\", \"failsafe_mode\": "
      "\"maybe\", \"pause\": \"maybe\"}",
      15, 30000, 0, .strict = true, .paused = true },
    { "no JSON", 1, 30000, 0, .paused = true },
};

START_TEST(reads_like_a_member)
{
    static struct cluster_view view;
    auto_json json_t *config = json_loads(cases[_i].config, 0, NULL);
    view = (struct cluster_view){ .configured = true };
    dcs_read_config(config, &view);
    ck_assert_int_eq(view.sync_count, cases[_i].sync_count);
    ck_assert_int_eq(view.ttl_ms, cases[_i].ttl_ms);
    ck_assert_int_eq(view.short_lease_ms, cases[_i].short_lease_ms);
    ck_assert_int_eq(view.strict, cases[_i].strict);
    ck_assert_int_eq(view.failsafe_off, cases[_i].failsafe_off);
    ck_assert_int_eq(view.paused, cases[_i].paused);
}
END_TEST

START_TEST(an_invalid_count_keeps_the_last_one)
{
    static struct cluster_view view = { .configured = true, .sync_count = 2 };
    auto_json json_t *config = json_pack("{s:s}", "synchronous_node_count", "three");
    dcs_read_config(config, &view);
    ck_assert_int_eq(view.sync_count, 2);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("dcs_config");
    TCase *tcase = tcase_create("config");
    tcase_add_loop_test(tcase, reads_like_a_member, 0, sizeof(cases) / sizeof(cases[0]));
    tcase_add_test(tcase, an_invalid_count_keeps_the_last_one);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
