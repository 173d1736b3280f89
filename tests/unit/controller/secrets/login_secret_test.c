#include "controller/secrets/login_secret.h"

#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "settings/yaml.h"
#include "tests/unit/support/suite.h"

#define PRIMARY "postgresql://app:p@db-primary.ns.svc:5432/app"
#define TIMEOUTS "?connect_timeout=3&tcp_user_timeout=5500&keepalives_idle=2&keepalives_interval=1"

static const struct login_facts known = { true, "10.0.0.1", 5500, LOGIN_READS_SERVICE };

static json_t *parse(const char *yaml)
{
    json_t *tree = NULL;
    ck_assert_int_eq(yaml_parse(yaml, strlen(yaml), "test", &tree, NULL), ERR_OK);
    return tree;
}

/* Returns the number of keys that were written. */
static size_t update(json_t *data, const struct login_defaults *defaults)
{
    auto_json json_t *updates = login_secret_updates(data, defaults);
    json_object_update(data, updates);
    return json_object_size(updates);
}

START_TEST(uris_follow_the_password_and_keep_their_options)
{
    const struct login_defaults defaults = { "db",  "ns",  5432,
                                             "a b", "d/e", .facts.reads = LOGIN_READS_TWO_HOSTS };
    auto_json json_t *data = login_secret_updates(NULL, &defaults);
    auto_json json_t *again = login_secret_updates(data, &defaults);
    ck_assert_uint_eq(json_object_size(data), 9);
    ck_assert_uint_eq(json_object_size(again), 0);
    json_object_set_new(data, "password", json_string("p@&\n"));
    json_object_set_new(data, "uri", json_string("postgresql://a%20b:old@h/d?sslmode=require"));
    auto_json json_t *news = login_secret_updates(data, &defaults);
    auto_json json_t *expected = parse(
        "{uri: 'postgresql://a%20b:p%40%26@h/d?sslmode=require', jdbc-uri:"
        " 'jdbc:postgresql://db-primary.ns.svc:5432/d%2Fe?user=a%20b&password=p%40%26"
        "&connectTimeout=3&loginTimeout=10&tcpKeepAlive=true',"
        " read-uri: 'postgresql://a%20b:p%40%26@db-replicas.ns.svc:5432,db-primary.ns.svc:5432/d%2Fe"
        "?connect_timeout=3&options=-c%20default_transaction_read_only%3Don',"
        " read-jdbc-uri: 'jdbc:postgresql://db-replicas.ns.svc:5432,db-primary.ns.svc:5432/d%2Fe"
        "?user=a%20b&password=p%40%26&connectTimeout=3&options=-c%20default_transaction_read_only%3Don'}");
    ck_assert(json_equal(news, expected));
}
END_TEST

START_TEST(a_supplied_host_is_the_only_one)
{
    const struct login_defaults defaults = { "db", "ns", 5432, "app", "app", "p", .facts = known };
    auto_json json_t *data =
        parse("{host: db-primary-lb.example.org, read-uri: 'of the original'}");
    auto_json json_t *news = login_secret_updates(data, &defaults);
    ck_assert(text_starts_with(json_string_at(news, "read-uri"),
                               "postgresql://app:p@db-primary-lb.example.org:5432/app?"));
    ck_assert_str_eq(json_string_or_empty(news, "libpq-uri"),
                     "postgresql://app:p@db-primary-lb.example.org:5432/app" TIMEOUTS);
}
END_TEST

START_TEST(an_existing_secret_gets_the_pooler_uris)
{
    struct login_defaults defaults = { "db", "ns", 5432, "app", "app", "old" };
    auto_json json_t *data = login_secret_updates(NULL, &defaults);
    defaults.pooler = true;
    defaults.pooler_hold_s = 30;
    defaults.facts.binds_channel = true;
    auto_json json_t *news = login_secret_updates(data, &defaults);
    ck_assert_uint_eq(json_object_size(news), 4);
    json_object_update(data, news);
    defaults.password = "new";
    auto_json json_t *rotated = login_secret_updates(data, &defaults);
    ck_assert_str_eq(json_string_value(json_object_get(rotated, "pooler-uri")),
                     "postgresql://app:new@db-pooler.ns.svc:5432/app");
    ck_assert_str_eq(json_string_or_empty(rotated, "pooler-libpq-uri"),
                     "postgresql://app:new@db-pooler.ns.svc:5432/app?connect_timeout=7"
                     "&tcp_user_timeout=35000&keepalives_idle=2&keepalives_interval=1");
}
END_TEST

START_TEST(the_ca_follows_the_servers_and_stays_while_that_is_unknown)
{
    struct login_defaults defaults = {
        .release = "db", .ns = "n", .user = "u", .dbname = "d", .ca = "first"
    };
    auto_json json_t *data = login_secret_updates(NULL, &defaults);
    ck_assert_str_eq(json_string_or_empty(data, "ca.crt"), "first");
    ck_assert_ptr_null(strchr(json_string_or_empty(data, "uri"), '?'));
    auto_json json_t *same = login_secret_updates(data, &defaults);
    defaults.ca = NULL;
    auto_json json_t *unknown = login_secret_updates(data, &defaults);
    ck_assert_uint_eq(json_object_size(same) + json_object_size(unknown), 0);
    defaults.ca = "first and next";
    auto_json json_t *renewed = login_secret_updates(data, &defaults);
    ck_assert_str_eq(json_string_or_empty(renewed, "ca.crt"), "first and next");
}
END_TEST

START_TEST(new_keys_wait_for_their_facts)
{
    struct login_defaults defaults = { "db", "ns", 5432, "app", "app", "p" };
    auto_json json_t *data = login_secret_updates(NULL, &defaults);
    ck_assert_ptr_null(json_object_get(data, "read-uri"));
    defaults.facts.timeout_ms = known.timeout_ms;
    ck_assert_uint_eq(update(data, &defaults), 0);
    defaults.facts = known;
    defaults.facts.timeout_ms = 0;
    ck_assert_uint_eq(update(data, &defaults), 2);
    ck_assert(text_starts_with(json_string_at(data, "read-uri"),
                               "postgresql://app:p@db-reads.ns.svc:5432/app?"));
    ck_assert_ptr_nonnull(strstr(json_string_at(data, "read-jdbc-uri"), "read_only%3Don"));
    defaults.facts = known;
    ck_assert_uint_eq(update(data, &defaults), 2);
    ck_assert_str_eq(json_string_at(data, "libpq-uri"), PRIMARY TIMEOUTS "&hostaddr=10.0.0.1");
}
END_TEST

START_TEST(libpq_uri_follows_the_facts_and_stays_while_they_are_unknown)
{
    struct login_defaults defaults = { "db", "ns", 5432, "app", "app", "p", .facts = known };
    auto_json json_t *data = login_secret_updates(NULL, &defaults);
    defaults.facts = (struct login_facts){ true, "fd00::1", 2500, LOGIN_READS_TWO_HOSTS };
    ck_assert_uint_eq(update(data, &defaults), 2);
    ck_assert_str_eq(
        json_string_at(data, "libpq-uri"), PRIMARY
        "?connect_timeout=2&tcp_user_timeout=2500&keepalives_idle=1&keepalives_interval=1&hostaddr=fd00::1");
    defaults.facts = (struct login_facts){ 0 };
    ck_assert_uint_eq(update(data, &defaults), 0);
    defaults.facts = known;
    defaults.facts.address[0] = '\0';
    defaults.password = NULL;
    json_object_set_new(data, "password", json_string("in\nvalid"));
    ck_assert_uint_eq(update(data, &defaults), 2);
    ck_assert_str_eq(json_string_at(data, "libpq-uri"), PRIMARY TIMEOUTS);
}
END_TEST

START_TEST(only_the_members_services_get_channel_binding)
{
    struct login_defaults defaults = { "db", "ns", 5432, "app", "app", "p", .facts = known };
    defaults.facts.binds_channel = true;
    auto_json json_t *data = login_secret_updates(NULL, &defaults);
    ck_assert_str_eq(json_string_at(data, "libpq-uri"),
                     PRIMARY TIMEOUTS "&channel_binding=require&hostaddr=10.0.0.1");
    ck_assert_str_eq(json_string_or_empty(data, "read-libpq-uri"),
                     "postgresql://app:p@db-reads.ns.svc:5432/app" TIMEOUTS
                     "&options=-c%20default_transaction_read_only%3Don&channel_binding=require");
    struct login_defaults starting = defaults;
    starting.facts = (struct login_facts){ 0 };
    ck_assert_uint_eq(update(data, &starting), 0);
    json_object_set_new(data, "host", json_string("proxy.example.org"));
    (void)update(data, &defaults);
    auto_text struct text all = json_to_text(data, LIMIT_FILE);
    ck_assert_ptr_null(strstr(text_str(&all), "channel_binding"));
}
END_TEST

START_TEST(only_another_address_is_reported)
{
    struct login_defaults defaults = { "db", "ns", 5432, "app", "app", "p", .facts = known };
    static struct warnings warnings = { .topic = "secrets" };
    auto_json json_t *data = login_secret_updates(NULL, &defaults);
    login_secret_report_move(&warnings, "db-app", NULL, data);
    defaults.password = "another";
    auto_json json_t *rotated = login_secret_updates(data, &defaults);
    login_secret_report_move(&warnings, "db-app", data, rotated);
    ck_assert_str_eq(warnings.reported[0].text, "");
    defaults.facts.address[0] = '2';
    auto_json json_t *moved = login_secret_updates(data, &defaults);
    login_secret_report_move(&warnings, "db-app", data, moved);
    ck_assert_ptr_nonnull(strstr(warnings.reported[0].text, "Secret db-app"));
}
END_TEST

/* The filters in older manuals keep the keys that they do not know. */
START_TEST(an_export_never_leads_to_the_original)
{
    struct login_defaults defaults = { "db", "original", 5432, "app", "app", "p", .facts = known };
    auto_json json_t *data = login_secret_updates(NULL, &defaults);
    json_object_del(data, "host");
    json_object_del(data, "uri");
    json_object_del(data, "jdbc-uri");
    defaults.ns = "copy";
    defaults.facts = (struct login_facts){ 0 };
    (void)update(data, &defaults);
    auto_text struct text all = json_to_text(data, LIMIT_FILE);
    ck_assert_ptr_null(strstr(text_str(&all), "original"));
    ck_assert_ptr_null(strstr(text_str(&all), known.address));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("login_secret");
    TCase *tcase = tcase_create("login_secret");
    tcase_add_test(tcase, uris_follow_the_password_and_keep_their_options);
    tcase_add_test(tcase, an_existing_secret_gets_the_pooler_uris);
    tcase_add_test(tcase, a_supplied_host_is_the_only_one);
    tcase_add_test(tcase, the_ca_follows_the_servers_and_stays_while_that_is_unknown);
    tcase_add_test(tcase, new_keys_wait_for_their_facts);
    tcase_add_test(tcase, libpq_uri_follows_the_facts_and_stays_while_they_are_unknown);
    tcase_add_test(tcase, an_export_never_leads_to_the_original);
    tcase_add_test(tcase, only_the_members_services_get_channel_binding);
    tcase_add_test(tcase, only_another_address_is_reported);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
