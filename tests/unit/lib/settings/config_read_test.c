/* The forms that Patroni's files and environments have beside the usual ones. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "settings/config.h"
#include "tests/unit/support/suite.h"

/* `api`: more of the section restapi. */
static void put_yaml(const char *api, const char *more)
{
    struct text yaml = text_new(10000);
    text_addf(&yaml,
              "scope: demo\nname: n1\netcd3: {host: a}\n"
              "postgresql: {listen: '*:5432', connect_address: '1:5432', data_dir: /data/pg}\n"
              "restapi: {listen: '127.0.0.1:1', connect_address: 'a:1', %s}\n%s",
              api, more);
    setenv("PGVIGIL_CONFIGURATION", text_str(&yaml), 1);
    text_done(&yaml);
}

/* As from an environment without a file. */
static struct config *load(const char *api, const char *more)
{
    struct text warnings = text_new(10000);
    struct config *config = NULL;
    struct err err = { .code = ERR_OK };
    put_yaml(api, more);
    enum err_code code = config_load(NULL, false, true, &config, &warnings, &err);
    ck_assert_msg(code == ERR_OK, "%s", err.text);
    ck_assert_str_eq(text_str(&warnings), "");
    text_done(&warnings);
    return config;
}

/* As docker-compose files have them: lists and mappings without the brackets around them. */
START_TEST(environment_without_brackets)
{
    setenv("PATRONI_ETCD3_HOSTS", "'etcd1:2379','etcd2:2379'", 1);
    setenv("PATRONI_RESTAPI_ALLOWLIST", "::1,10.0.0.0/8", 1);
    setenv("PATRONI_RESTAPI_HTTP_EXTRA_HEADERS", "X-A: b, X-C: d", 1);
    struct config *config = load("", "");
    ck_assert_uint_eq(config->etcd.endpoints.n, 2);
    ck_assert_str_eq(config->etcd.endpoints.item[0], "http://etcd1:2379");
    ck_assert_str_eq(config->etcd.endpoints.item[1], "http://etcd2:2379");
    ck_assert_str_eq(config->restapi.allowlist.item[0], "::1");
    ck_assert_uint_eq(config->restapi.headers.n, 2);
    ck_assert_str_eq(config->restapi.headers.item[1], "X-C: d");
    config_free(config);
    setenv("PATRONI_ETCD3_HOSTS", "a:1,b:2", 1);
    config = load("", "");
    ck_assert_str_eq(config->etcd.endpoints.item[1], "http://b:2");
    config_free(config);
}
END_TEST

/* `auth` of older files closes the API as well; what is said at length goes before it. */
START_TEST(user_and_password_in_one)
{
    struct config *config = load("auth: 'u:p:q'", "");
    ck_assert_str_eq(config->restapi.username, "u");
    ck_assert_str_eq(config->restapi.password, "p:q");
    ck_assert_str_eq(config->ctl.password, "p:q");
    config_free(config);
    config = load("auth: 'u:p', authentication: {username: v, password: w}", "");
    ck_assert_str_eq(config->restapi.username, "v");
    ck_assert_str_eq(config->restapi.password, "w");
    config_free(config);
    config = load("", "ctl: {auth: 'c:d'}\n");
    ck_assert_ptr_null(config->restapi.username);
    ck_assert_str_eq(config->ctl.username, "c");
    config_free(config);
    setenv("PGVIGIL_CONFIGURATION", "restapi: {auth: secret}", 1);
    struct err err;
    ck_assert_int_eq(config_load(NULL, false, true, &config, NULL, &err), ERR_INVALID);
    ck_assert_ptr_nonnull(strstr(err.text, "restapi.auth: expected user:password"));
}
END_TEST

/* A variable that changes nothing is said by its name; ours, the guard's and those of others are not. */
START_TEST(unknown_variables)
{
    struct text warnings = text_new(1000);
    struct config *config;
    struct err err;
    put_yaml("", "");
    setenv("PATRONI_LOG_FORMAT", "/var/log/secret", 1);
    setenv("PATRONI_ETCD_CERT", "/secret", 1); /* Patroni's section of etcd's old protocol */
    setenv("PGVIGIL_RESTAPI_LISTN", "secret", 1);
    setenv("PGVIGIL_LOG_LEVEL", "info", 1);
    setenv("PGVIGIL_GRACE", "30", 1);
    setenv("PGVIGIL_WORKLOAD_NICE", "10", 1);
    setenv("PATRONICTL_CONFIG_FILE", "/x", 1);
    ck_assert_int_eq(config_load(NULL, false, false, &config, &warnings, &err), ERR_OK);
    ck_assert_str_eq(text_str(&warnings), "environment: PATRONI_LOG_FORMAT: unknown, ignored\n"
                                          "environment: PATRONI_ETCD_CERT: unknown, ignored\n"
                                          "environment: PGVIGIL_RESTAPI_LISTN: unknown, ignored\n");
    ck_assert_ptr_null(config->managed.cert);
    config_free(config);
    text_done(&warnings);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("config_read");
    TCase *tc = tcase_create("config_read");
    tcase_add_test(tc, environment_without_brackets);
    tcase_add_test(tc, user_and_password_in_one);
    tcase_add_test(tc, unknown_variables);
    suite_add_tcase(suite, tc);
    return suite_run(suite);
}
