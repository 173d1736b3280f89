/* Which settings are in force. */
#include "sidecar/config/live_settings.h"

#include <check.h>

#include "tests/unit/support/suite.h"
#include "json/json.h"

static struct config local;
static struct live_settings *live;
static struct store_view store;
static int changes;

static void on_changed(void *arg, const struct settings *settings)
{
    (void)arg;
    ck_assert_ptr_eq(settings, live_settings_get(live));
    changes++;
}

static void set_up(void)
{
    local = (struct config){ .tree = json_object() };
    store = (struct store_view){ .loaded = true, .initialize_exists = true, .initialize = 42 };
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
    const struct settings_sources sources = { .key = json != NULL ? &key : NULL, .store = &store };
    live_settings_update(live, &local, &sources);
    return live_settings_get(live);
}

/* An etcd that was made anew under a running sidecar: nobody could lead, nor end a pause that only the former one
 * knew. The other settings go on. */
START_TEST(a_pause_ends_with_its_store)
{
    update("{\"pause\": true, \"ttl\": 17}", 7);
    ck_assert(update(NULL, 0)->pause); /* only `config` was deleted */
    store = (struct store_view){ .loaded = false };
    ck_assert(update(NULL, 0)->pause);
    store.loaded = true;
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
    ck_assert_int_eq(changes, 2);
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
    struct settings_sources sources = { .key = &key, .store = &store };
    live_settings_update(live, &local, &sources);
    sources.kept = "{\"standby_cluster\": {\"host\": \"elsewhere\"}}";
    live_settings_update(live, &local, &sources);
    ck_assert(live_settings_policy(live, &local).standby_cluster);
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
    tcase_add_test(tcase, a_pause_ends_with_its_store);
    tcase_add_test(tcase, without_a_readable_config_the_role_is_the_kept_one);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
