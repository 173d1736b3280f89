/* The controller's environment. */
#include "controller/config/options.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/support/suite.h"

static struct options *options;
static struct err err;

static void setup(void)
{
    clearenv();
    setenv("PGVIGIL_RELEASE", "db", 1);
    setenv("PGVIGIL_ETCD3_HOSTS", "a:2379", 1);
}

static void teardown(void)
{
    options = options_free(options);
}

static const struct {
    const char *name, *value;
} refused[] = {
    { "PGVIGIL_RELEASE", "" },
    { "PGVIGIL_ETCD3_HOSTS", "" },
    { "PGVIGIL_ETCD3_HOSTS", " , " },
    { "PGVIGIL_ETCD3_HOSTS", "a,b,c,d,e,f,g,h,i" },
    { "PGVIGIL_CERTIFICATES", "on" },
    { "PGVIGIL_ROUTING", "dns" },
    { "PGVIGIL_LOG_TYPE", "xml" },
    { "PGVIGIL_LOG_LEVEL", "loud" },
    { "PGVIGIL_WATCH_NODES", "yes" },
    { "PGVIGIL_POOLER", "1" },
    { "PGVIGIL_ROLES", "True" },
    { "PGVIGIL_POSTGRES_PORT", "54x" },
    { "PGVIGIL_POSTGRES_PORT", "-1" },
    { "PGVIGIL_POSTGRES_PORT", "65536" },
    { "PGVIGIL_RESTAPI_LISTEN", "8008" },
    { "PGVIGIL_RESTAPI_LISTEN", "*:" },
    { "PGVIGIL_LABELS", "stolon" },
    { "PGVIGIL_LABEL_PRIMARY", "replica" },
    { "PGVIGIL_LABEL_PRIMARY",
      "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa" },
    { "PGVIGIL_MANAGE", "roll,backups" },
};

START_TEST(a_mistake_names_its_variable)
{
    setenv(refused[_i].name, refused[_i].value, 1);
    ck_assert_int_ne(options_read(&options, &err), ERR_OK);
    ck_assert_msg(strstr(err.text, refused[_i].name) != NULL, "%s", err.text);
}
END_TEST

START_TEST(values_are_normalized)
{
    setenv("PGVIGIL_SCOPE", "shop", 1);
    setenv("PGVIGIL_NAMESPACE", "/clusters//", 1);
    setenv("PGVIGIL_ETCD3_HOSTS", "a:2379, http://b:2379", 1);
    setenv("PGVIGIL_ETCD3_PROTOCOL", "auto", 1);
    setenv("PGVIGIL_CERTIFICATES", "auto", 1);
    setenv("PGVIGIL_RESTAPI_LISTEN", "[::1]:9000", 1);
    setenv("PGVIGIL_MANAGE", "roll, events", 1);
    setenv("PGVIGIL_POOLER", "true", 1);
    ck_assert_msg(options_read(&options, &err) == ERR_OK, "%s", err.text);
    ck_assert_str_eq(options->prefix, "/clusters/shop/");
    ck_assert_str_eq(options->etcd_urls[0], "https://a:2379");
    ck_assert_str_eq(options->etcd_urls[1], "http://b:2379");
    ck_assert(options->etcd_negotiates && options->keeps_foreign && options->pooler);
    ck_assert_int_eq(options->certificates, CERTIFICATES_MAKE);
    ck_assert_str_eq(options->listen_host, "::1");
    ck_assert_int_eq(options->listen_port, 9000);
    ck_assert(options->manages_rollout && options->manages_events && !options->manages_secrets);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("controller/options");
    TCase *tcase = tcase_create("options");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, a_mistake_names_its_variable, 0,
                        (int)(sizeof(refused) / sizeof(refused[0])));
    tcase_add_test(tcase, values_are_normalized);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
