/* Which settings are in force. */
#include "sidecar/config/live_settings.h"

#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "settings/repair.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static struct config local;
static struct live_settings *live;
static struct dcs_view dcs;
static int changes;

static void on_changed(void *, const struct settings *settings)
{
    ck_assert_ptr_eq(settings, live_settings_get(live));
    changes++;
}

static void set_up(void)
{
    local = (struct config){ .tree = json_object() };
    dcs = (struct dcs_view){ .loaded = true, .initialize_create_revision = 2, .initialize = 42 };
    changes = 0;
    const struct live_settings_spec spec = { .changed = on_changed };
    ck_assert_int_eq(live_settings_new(&spec, &local, &live, NULL), ERR_OK);
}

static void tear_down(void)
{
    live_settings_free(live);
    json_decref(local.tree);
}

/* `json` NULL: /config does not exist. */
static const struct settings *update(const char *json, int64_t revision)
{
    const struct cluster_key key = { .value = json, .mod_revision = revision };
    const struct settings_sources sources = { .key = json != NULL ? &key : NULL, .dcs = &dcs };
    live_settings_update(live, &local, &sources);
    return live_settings_get(live);
}

/* An etcd that was made anew under a running sidecar: nobody could lead, nor end a pause that only the former one
 * knew. The other settings go on. */
START_TEST(a_pause_ends_with_its_dcs)
{
    update("{\"pause\": true, \"ttl\": 17}", 7);
    ck_assert(update(NULL, 0)->pause); /* only `config` was deleted */
    dcs = (struct dcs_view){ .loaded = false };
    ck_assert(update(NULL, 0)->pause);
    dcs.loaded = true;
    ck_assert(!update(NULL, 0)->pause);
    ck_assert_int_eq(live_settings_get(live)->ttl_s, 17);
}
END_TEST

START_TEST(each_revision_is_applied_once)
{
    update("{\"ttl\": 17}", 7);
    update("{\"ttl\": 17}", 7);
    ck_assert_int_eq(changes, 1);
    live_settings_invalidate(live);
    update("{\"ttl\": 17}", 7);
    ck_assert_int_eq(changes, 2);
    ck_assert_int_eq(update("{", 8)->ttl_s, 17);
    update("{", 8);
    ck_assert_int_eq(changes, 3);
}
END_TEST

START_TEST(what_the_local_file_cannot_enforce_raises_the_alarm)
{
    static char data_dir[] = "/data", site[] = "east", refused[] = "n1.yml: citus: not supported\n";
    const char *rule = "{\"synchronous_mode\": true, \"synchronous_cross_site\": \"remote_only\"}";
    local.postgresql.data_dir = data_dir;
    update("{\"synchronous_mode\": true}", 6);
    ck_assert_str_eq(live_settings_alarm(live), "");
    update(rule, 7);
    ck_assert_ptr_nonnull(strstr(live_settings_alarm(live), "site: not set"));
    local.site = site;
    local.refused = refused;
    live_settings_invalidate(live);
    update(rule, 7);
    ck_assert_ptr_nonnull(
        strstr(live_settings_alarm(live), "n1.yml: citus: not supported. That is not enforced"));
    local.refused = NULL;
    live_settings_invalidate(live);
    update(rule, 7);
    ck_assert_str_eq(live_settings_alarm(live), "");
    local.name = site;
    ck_assert_int_eq(live_settings_policy(live, &local).cross_site, CROSS_SITE_REMOTE_ONLY);
}
END_TEST

START_TEST(the_role_of_the_cluster_follows_config)
{
    ck_assert(!live_settings_policy(live, &local).standby_cluster);
    update("{\"ttl\": \"invalid\", \"standby_cluster\": {\"port\": 1}}", 6);
    ck_assert(live_settings_policy(live, &local).standby_cluster);
    update("{\"standby_cluster\": {\"host\": \"elsewhere\"}}", 7);
    ck_assert(live_settings_policy(live, &local).standby_cluster);
    update("{\"standby_cluster\": null}", 8);
    ck_assert(!live_settings_policy(live, &local).standby_cluster);
}
END_TEST

START_TEST(without_a_readable_config_the_role_is_the_kept_one)
{
    const struct cluster_key key = { .value = "{", .mod_revision = 7 };
    struct settings_sources sources = { .key = &key, .dcs = &dcs };
    live_settings_update(live, &local, &sources);
    sources.kept = "{\"standby_cluster\": {\"host\": \"elsewhere\"}}";
    live_settings_update(live, &local, &sources);
    ck_assert(live_settings_policy(live, &local).standby_cluster);
}
END_TEST

START_TEST(an_invalid_entry_keeps_its_last_valid_value)
{
    update("{\"ttl\": 17, \"synchronous_mode\": true, \"postgresql\": {\"pg_hba\": [\"a\"]}}", 7);
    const struct settings *settings =
        update("{\"ttl\": \"secret\", \"synchronous_mode\": \"o\\u0000\", \"failsafe_mode\": true,"
               " \"standby_cluster\": 5, \"postgresql\": {\"pg_hba\": [\"b\", {}],"
               " \"use_slots\": false, \"parameters\": {\"a.b.c\": 1, \"a.b\": 2}}}",
               8);
    ck_assert(settings->ttl_s == 17 && settings->synchronous_mode == SYNC_ON);
    ck_assert(settings->failsafe_mode && settings->use_slots && !settings->pause);
    ck_assert_str_eq(settings->pg_hba.item[0], "a");
    ck_assert_uint_eq(json_object_size(settings->parameters), 1);
    ck_assert_ptr_nonnull(strstr(live_settings_alarm(live), "ttl"));
    ck_assert_ptr_null(strstr(live_settings_alarm(live), "secret"));
    update("{}", 9);
    ck_assert_str_eq(live_settings_alarm(live), "");
}
END_TEST

START_TEST(without_a_valid_value_the_safe_side_applies_until_one_is_known)
{
    static const char *const garbled[] = {
        "{\"synchronous_mode\": 7, \"synchronous_mode_strict\": [], \"pause\": \"x\"}",
        "{\"synchronous_mode\": 7, \"synchronous_mode_strict\": [], \"standby_cluster\": {\"hots\": 1}}",
        "[]",
        "{",
    };
    const struct cluster_key key = { .value = garbled[_i], .mod_revision = 7 };
    struct settings_sources sources = { .key = &key, .dcs = &dcs };
    for (int round = 0; round < 2; round++) { /* a guess does not become a valid value */
        live_settings_invalidate(live);
        live_settings_update(live, &local, &sources);
        struct policy policy = live_settings_policy(live, &local);
        ck_assert(policy.sync_on && policy.sync_strict && policy.pause);
    }
    sources.dir = DATA_DIR_EMPTY;
    live_settings_update(live, &local, &sources);
    ck_assert(!live_settings_policy(live, &local).pause); /* it may clone */
    sources.dir = DATA_DIR_VALID;
    sources.kept = "{\"synchronous_mode\": true}";
    live_settings_update(live, &local, &sources);
    struct policy policy = live_settings_policy(live, &local);
    ck_assert(policy.sync_on && !policy.sync_strict && !policy.pause && !policy.standby_cluster);
    ck_assert_str_ne(live_settings_alarm(live), "");
}
END_TEST

START_TEST(a_change_may_keep_an_invalid_entry_but_not_add_one)
{
    static const char *const refused[] = { "a.b.c", "a.1", "1a", ".a", "a.", "a$", "Include_Dir" };
    struct err err;
    auto_json json_t *before = json_pack("{s:s,s:s}", "ttl", "x", "pause", "x");
    auto_json json_t *better = json_pack("{s:s}", "ttl", "x");
    auto_json json_t *other = json_pack("{s:s}", "ttl", "y");
    ck_assert_int_eq(settings_check_change(before, better, &local, NULL, &err), ERR_OK);
    ck_assert_int_eq(settings_check_change(before, other, &local, NULL, &err), ERR_INVALID);
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        auto_json json_t *tree =
            json_pack("{s:{s:{s:i}}}", "postgresql", "parameters", refused[i], 1);
        const struct config file = { .tree = tree };
        ck_assert_int_eq(settings_check_change(NULL, tree, &local, NULL, &err), ERR_INVALID);
        ck_assert_int_eq(live_settings_check_local(live, &file, &err), ERR_INVALID);
    }
}
END_TEST

int main(void)
{
    json_setup();
    Suite *suite = suite_create("sidecar settings");
    TCase *tcase = tcase_create("settings");
    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_test(tcase, each_revision_is_applied_once);
    tcase_add_test(tcase, the_role_of_the_cluster_follows_config);
    tcase_add_test(tcase, what_the_local_file_cannot_enforce_raises_the_alarm);
    tcase_add_test(tcase, a_pause_ends_with_its_dcs);
    tcase_add_test(tcase, without_a_readable_config_the_role_is_the_kept_one);
    tcase_add_test(tcase, an_invalid_entry_keeps_its_last_valid_value);
    tcase_add_loop_test(tcase, without_a_valid_value_the_safe_side_applies_until_one_is_known, 0,
                        4);
    tcase_add_test(tcase, a_change_may_keep_an_invalid_entry_but_not_add_one);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
