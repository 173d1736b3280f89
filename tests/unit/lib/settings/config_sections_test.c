/* The sections pgvigil.tls, backup and etcd3: what they imply, and what is refused. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "settings/config.h"
#include "tests/unit/support/suite.h"

#define EXTERNAL "etcd3: {hosts: '10.0.0.1:2379'}\n"
#define FILES "cert: /tls/crt, key: /tls/key, ca: /tls/ca"
#define TLS(options) EXTERNAL "pgvigil: {tls: {" options "}}\n"
#define BACKUP(options) EXTERNAL "backup: {enabled: true, " options "}\n"
#define MANAGED_TLS(options)                                                                       \
    "pgvigil: {tls: {mode: require, " FILES "}, etcd: {" options "data_dir: /etcd/data, members: " \
    "[{name: n1, peer_url: 'http://a:2380', client_url: 'https://a:2379', "                        \
    "api_url: 'http://a:8008'}]}}\n"

static struct config *config;
static struct err err;

static void teardown(void)
{
    config = config_free(config);
}

static enum err_code load_with(const char *restapi, const char *postgresql, const char *sections)
{
    auto_text struct text yaml = text_new(10000);
    auto_text struct text warnings = text_new(10000);
    text_addf(&yaml,
              "scope: demo\n"
              "name: n1\n"
              "restapi: {listen: '*:8008', connect_address: 'a:8008', %s}\n"
              "postgresql: {listen: '*:5432', connect_address: 'a:5432', data_dir: /data/pg, %s}\n"
              "%s",
              restapi, postgresql, sections);
    setenv("PGVIGIL_CONFIGURATION", text_str(&yaml), 1);
    config = config_free(config);
    return config_load(NULL, false, false, &config, &warnings, &err);
}

static void load(const char *restapi, const char *postgresql, const char *sections)
{
    ck_assert_msg(load_with(restapi, postgresql, sections) == ERR_OK, "%s", err.text);
}

static const struct {
    const char *sections, *error;
} refused[] = {
    { TLS("cert: /tls/crt"), "pgvigil.tls.mode: missing" },
    { TLS("key: /tls/key"), "pgvigil.tls.mode: missing" },
    { TLS("ca: /tls/ca"), "pgvigil.tls.mode: missing" },
    { TLS("mode: require"), "set cert, key and ca" },
    { TLS("mode: require, cert: /tls/crt"), "set cert, key and ca" },
    { TLS("mode: auto, cert: /tls/crt, key: /tls/key"), "set cert, key and ca" },
    { MANAGED_TLS("cert: /a, key: /b, ca: /c, "), "pgvigil.tls replaces pgvigil.etcd.cert" },
    { BACKUP("stanza: .hidden"), "backup.stanza" },
    { BACKUP("stanza: 'a b'"), "backup.stanza" },
    { BACKUP("stanza: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"),
      "backup.stanza" },
    { BACKUP("stanza: [a]"), "a string" },
    { BACKUP("stanza: true"), "quote it" },
    { EXTERNAL "backup: {enabled: 2}\n", "backup.enabled" },
    { EXTERNAL "backup: {enabled: [true]}\n", "backup.enabled" },
    { EXTERNAL "tags: {failover_priority: [1]}\n", "tags.failover_priority" },
    { "etcd3: {hosts: 'a:1', protocol: ftp}\n", "etcd3.protocol" },
    { "etcd3: {srv: 'a b'}\n", "etcd3.srv: expected a domain" },
    { "etcd3: {srv: _etcd-client._tcp.example.test}\n", "etcd3.srv: expected a domain" },
    { "etcd3: {srv: example.test, srv_suffix: 'a b'}\n", "etcd3.srv_suffix" },
    { "etcd3: {srv: ''}\n", "set hosts to a list" },
    { "etcd3: {hosts: 'a:1,b:1,c:1,d:1,e:1,f:1,g:1,h:1,i:1'}\n", "at most 8 endpoints" },
    { "etcd3: {hosts: {a: 1}}\n", "etcd3.hosts" },
    { "pgvigil: {etcd: {data_dir: /etcd, members: []}}\n", "must list 1 to" },
    { "pgvigil: {etcd: {data_dir: /etcd, members: {a: 1}}}\n", "pgvigil.etcd.members" },
    { "pgvigil: {etcd: {data_dir: /etcd, members: [{name: ''}, {name: b}]}}\n", "has no name" },
};

START_TEST(a_mistake_names_its_option)
{
    ck_assert_int_ne(load_with("", "", refused[_i].sections), ERR_OK);
    ck_assert_msg(strstr(err.text, refused[_i].error) != NULL, "%s", err.text);
}
END_TEST

START_TEST(backups_have_defaults)
{
    load("", "", BACKUP(""));
    ck_assert_str_eq(config->backup.stanza, "demo");
    ck_assert_str_eq(config->backup.state_dir, "/data/pg.backup");
    load("", "", BACKUP("stanza: main, state_dir: /state, config_path: /etc/backup"));
    ck_assert_str_eq(config->backup.stanza, "main");
    ck_assert_str_eq(config->backup.state_dir, "/state");
}
END_TEST

START_TEST(tls_applies_to_managed_etcd)
{
    load("", "", MANAGED_TLS(""));
    ck_assert_str_eq(config->managed.cert, "/tls/crt");
    ck_assert_str_eq(config->managed.members[0].peer_url, "https://a:2380");
    ck_assert_str_eq(config->managed.members[0].client_url, "https://a:2379");
    load("", "", TLS("mode: 'off', " FILES));
    ck_assert_int_eq(config->tls.mode, CONFIG_TLS_OFF);
}
END_TEST

START_TEST(logins_follow_the_use_of_tls)
{
    load("", "authentication: {rewind: {username: rewinder}}", TLS("mode: auto, " FILES));
    const struct config_login *logins[] = { &config->postgresql.replication,
                                            &config->postgresql.rewind };
    struct config_tls_use use = { .offer = true };
    ck_assert(config_use_tls(config, &use));
    ck_assert(!config_use_tls(config, &use));
    ck_assert_ptr_null(logins[0]->sslmode);
    use.verify = true;
    ck_assert(config_use_tls(config, &use));
    for (size_t i = 0; i < 2; i++) {
        ck_assert_str_eq(logins[i]->sslmode, "verify-full");
        ck_assert_str_eq(logins[i]->sslrootcert, "/tls/ca");
    }
    use.enforce = true;
    ck_assert(config_use_tls(config, &use));
    use.verify = false;
    ck_assert(config_use_tls(config, &use));
    ck_assert(logins[0]->sslmode == NULL && logins[1]->sslrootcert == NULL);
}
END_TEST

START_TEST(a_login_keeps_its_own_tls_options)
{
    load("",
         "authentication: {replication: {username: r, sslmode: require}, "
         "superuser: {username: s, sslrootcert: /mine}}",
         TLS("mode: require, " FILES));
    (void)config_use_tls(config, &(struct config_tls_use){ .offer = true, .verify = true });
    ck_assert_str_eq(config->postgresql.replication.sslmode, "require");
    ck_assert_ptr_null(config->postgresql.rewind.sslmode);
}
END_TEST

START_TEST(the_published_scheme_of_the_rest_api)
{
    load("", "", EXTERNAL);
    ck_assert_str_eq(config_rest_scheme(config), "http");
    load("certfile: /tls/crt, keyfile: /tls/key", "", TLS("mode: auto, " FILES));
    ck_assert_str_eq(config_rest_scheme(config), "https");
    (void)config_use_tls(config, &(struct config_tls_use){ .http = true });
    ck_assert_str_eq(config_rest_scheme(config), "http");
}
END_TEST

START_TEST(other_spellings_of_etcd3)
{
    load("", "", "etcd3: {srv: example.test, srv_suffix: blue, protocol: https}\n");
    ck_assert_str_eq(config->etcd.srv_suffix, "blue");
    load("", "", "etcd3: {url: 'http://a:2379/', protocol: http}\n");
    ck_assert_str_eq(config->etcd.endpoints.item[0], "http://a:2379");
    load("", "", "etcd3: {proxy: 'http://b:2379'}\n");
    ck_assert_str_eq(config->etcd.endpoints.item[0], "http://b:2379");
}
END_TEST

START_TEST(config_is_protected_by_default)
{
    load("", "", EXTERNAL);
    ck_assert(config->restapi.authenticate_config);
    ck_assert_int_eq(config->restapi.hide_pending, CONFIG_HIDE_TEXTS);
    load("authenticate_config: true", "", EXTERNAL);
    ck_assert_int_eq(config->restapi.hide_pending, CONFIG_HIDE_ALL);
    load("authenticate_config: false", "", EXTERNAL);
    ck_assert(!config->restapi.authenticate_config);
    ck_assert_int_eq(config->restapi.hide_pending, CONFIG_HIDE_NONE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("settings/config_sections");
    TCase *tcase = tcase_create("sections");
    tcase_add_checked_fixture(tcase, NULL, teardown);
    tcase_add_loop_test(tcase, a_mistake_names_its_option, 0,
                        (int)(sizeof(refused) / sizeof(refused[0])));
    tcase_add_test(tcase, backups_have_defaults);
    tcase_add_test(tcase, tls_applies_to_managed_etcd);
    tcase_add_test(tcase, logins_follow_the_use_of_tls);
    tcase_add_test(tcase, a_login_keeps_its_own_tls_options);
    tcase_add_test(tcase, the_published_scheme_of_the_rest_api);
    tcase_add_test(tcase, other_spellings_of_etcd3);
    tcase_add_test(tcase, config_is_protected_by_default);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
