/* The Secrets that the controller creates and renews. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/clean.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/text.h"
#include "pki/pki.h"
#include "tests/unit/support/controller_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

static struct controller_world world;

static void setup(void)
{
    world_setup(&world);
}

static void teardown(void)
{
    world_teardown(&world);
}

#define SECRETS "/api/v1/namespaces/x/secrets/db-"

static char *secret(const char *name, const char *key_name)
{
    char path[200];
    (void)snprintf(path, sizeof(path), SECRETS "%s", name);
    const json_t *data = json_object_get(kube_api_get(world.api, path), "data");
    const char *encoded = json_string_value(json_object_get(data, key_name));
    if (encoded == NULL)
        return NULL;
    size_t len = strlen(encoded);
    char *text = calloc(1, len + 4);
    ck_assert_int_eq(base64_decode(encoded, len, text, &len, NULL), ERR_OK);
    return text;
}

static bool has_secret(void *arg)
{
    char path[200];
    (void)snprintf(path, sizeof(path), SECRETS "%s", (const char *)arg);
    return kube_api_get(world.api, path) != NULL;
}

static void expect_secret(const char *name)
{
    ck_assert_msg(until(world.loop, has_secret, (void *)(uintptr_t)name, 10000), "no %s", name);
}

START_TEST(secrets_are_made_once)
{
    setenv("PGVIGIL_MANAGE", "secrets", 1);
    setenv("PGVIGIL_CERTIFICATES", "make", 1);
    setenv("PGVIGIL_APP_DATABASE", "shop", 1);
    setenv("PGVIGIL_ETCD3_PROTOCOL", "http", 1);
    (void)world_begin(&world, 0, "c-0");
    expect_secret("client");
    world_expect_labels(
        &world, "primary,replica"); /* the store is opened with the certificate that was made */
    auto_free char *password = secret("credentials", "superuser-password");
    auto_free char *rest = secret("credentials", "restapi-password");
    ck_assert_uint_eq(strlen(password), 32);
    ck_assert_str_ne(password, rest);
    auto_free char *uri = secret("app", "uri");
    auto_free char *app = secret("app", "password");
    ck_assert_ptr_nonnull(strstr(uri, "postgresql://shop:"));
    ck_assert_ptr_nonnull(strstr(uri, app));
    ck_assert_ptr_nonnull(strstr(uri, "@db-primary.x.svc:5432/shop"));
    const json_t *made = kube_api_get(world.api, SECRETS "server");
    ck_assert_str_eq(json_string_value(json_object_get(made, "type")), "kubernetes.io/tls");
    ck_assert_ptr_null(json_object_get(json_object_get(made, "metadata"), "ownerReferences"));
    auto_free char *server = secret("server", "tls.crt");

    controller_stop(world.controllers[0]);
    loop_run(world.loop);
    world_end(&world, 0);
    json_t *broken = json_deep_copy(kube_api_get(world.api, SECRETS "credentials"));
    json_object_del(json_object_get(broken, "data"), "rewind-password");
    kube_api_put(world.api, SECRETS "credentials", broken);
    kube_api_delete(world.api, SECRETS "client");
    (void)world_begin(&world, 0, "c-1");
    expect_secret("client");
    auto_free char *password_now = secret("credentials", "superuser-password");
    auto_free char *rewind = secret("credentials", "rewind-password");
    auto_free char *server_now = secret("server", "tls.crt");
    ck_assert_str_eq(password_now, password);
    ck_assert_uint_eq(strlen(rewind), 32);
    ck_assert_str_eq(server_now, server);
}
END_TEST

static struct pki_pair ca_made(int64_t days_ago)
{
    struct pki_pair pair;
    const struct wall then = { clock_wall().ms - days_ago * 86400000 };
    ck_assert_int_eq(pki_make_ca("pgvigil db", then, &pair, NULL), ERR_OK);
    return pair;
}

static bool trusts(void *arg)
{
    auto_free char *bundle = secret("server", "ca.crt");
    return bundle != NULL && strcmp(bundle, arg) == 0;
}

/* "ca.crt" of the server is these two; and its certificate is signed by the first. */
static void expect_trust(const char *signer, const char *other)
{
    static const struct pki_leaf leaf = { .common_name = "db server" };
    auto_text struct text both = text_new(LIMIT_FILE);
    text_addf(&both, "%s%s", signer, other);
    ck_assert(until(world.loop, trusts, (void *)(uintptr_t)text_str(&both), 10000));
    auto_free char *cert = secret("server", "tls.crt");
    ck_assert(!pki_leaf_needs_renewal(cert, signer, &leaf, clock_wall()));
}

/* Takes the reference: its texts by key. */
static void make_secret(const char *name, json_t *texts)
{
    char path[200];
    json_t *data = json_object();
    const char *key;
    json_t *text;
    json_object_foreach (texts, key, text) {
        auto_text struct text encoded = text_new(LIMIT_FILE);
        base64_add(&encoded, json_string_value(text), json_string_length(text));
        json_object_set_new(data, key, json_string(text_str(&encoded)));
    }
    json_decref(texts);
    (void)snprintf(path, sizeof(path), SECRETS "%s", name);
    kube_api_put(world.api, path, json_pack("{s:o}", "data", data));
}

static bool has_uri(void *arg)
{
    auto_free char *uri = secret("app", arg);
    return uri != NULL;
}

/* The URIs are of what the secret says, and not of the values. */
START_TEST(a_secret_that_was_made_beforehand)
{
    setenv("PGVIGIL_MANAGE", "secrets", 1);
    setenv("PGVIGIL_CERTIFICATES", "off", 1);
    setenv("PGVIGIL_APP_DATABASE", "shop", 1);
    make_secret("app", json_pack("{s:s,s:s,s:s}", "user", "till", "password", "a/b@c:d%+ ?&",
                                 "port", "6432"));
    (void)world_begin(&world, 0, "c-0");
    ck_assert(until(world.loop, has_uri, (void *)(uintptr_t)"jdbc-uri", 10000));
    auto_free char *uri = secret("app", "uri");
    auto_free char *jdbc = secret("app", "jdbc-uri");
    auto_free char *password = secret("app", "password");
    ck_assert_str_eq(uri,
                     "postgresql://till:a%2Fb%40c%3Ad%25%2B%20%3F%26@db-primary.x.svc:6432/shop");
    ck_assert_str_eq(
        jdbc, "jdbc:postgresql://db-primary.x.svc:6432/shop?user=till&password="
              "a%2Fb%40c%3Ad%25%2B%20%3F%26&connectTimeout=3&loginTimeout=10&tcpKeepAlive=true");
    ck_assert_str_eq(password, "a/b@c:d%+ ?&");
}
END_TEST

static bool libpq_uri_contains(void *arg)
{
    auto_free char *uri = secret("app", "libpq-uri");
    return uri != NULL && strstr(uri, arg) != NULL;
}

static void put_service(const char *address)
{
    kube_api_put(world.api, "/api/v1/namespaces/x/services/db-primary",
                 json_pack("{s:{s:s}}", "spec", "clusterIP", address));
}

START_TEST(the_uris_follow_the_service_the_settings_and_the_certificate)
{
    setenv("PGVIGIL_MANAGE", "secrets", 1);
    setenv("PGVIGIL_CERTIFICATES", "make", 1);
    setenv("PGVIGIL_APP_DATABASE", "shop", 1);
    setenv("PGVIGIL_ETCD3_PROTOCOL", "http", 1);
    setenv("PGVIGIL_READ_SERVICE", "true", 1);
    put_service("10.96.0.1");
    world_key(&world, "config", "{\"ttl\":5,\"synchronous_mode\":\"quorum\"}");
    (void)world_begin(&world, 0, "c-0");
    ck_assert(until(world.loop, libpq_uri_contains, (void *)(uintptr_t)"timeout=3000&", 10000));
    put_service("10.96.0.2");
    ck_assert(
        until(world.loop, libpq_uri_contains, (void *)(uintptr_t)"hostaddr=10.96.0.2", 10000));
    world_key(&world, "config", "{\"ttl\":10,\"short_lease\":\"2s\",\"synchronous_mode\":true}");
    ck_assert(until(world.loop, libpq_uri_contains, (void *)(uintptr_t)"timeout=2500&", 10000));
    ck_assert(until(world.loop, has_uri, (void *)(uintptr_t)"read-uri", 10000));
    auto_free char *reads = secret("app", "read-uri");
    ck_assert_ptr_nonnull(strstr(reads, "@db-reads.x.svc:5432/"));
}
END_TEST

static void begin_with_ca(json_t *texts)
{
    setenv("PGVIGIL_MANAGE", "secrets,events", 1);
    setenv("PGVIGIL_CERTIFICATES", "make", 1);
    make_secret("ca", texts);
    (void)world_begin(&world, 0, "c-0");
}

START_TEST(the_next_ca_is_prepared)
{
    struct pki_pair old = ca_made(2500);
    begin_with_ca(json_pack("{s:s,s:s}", "tls.crt", old.cert, "tls.key", old.key));
    expect_secret("client");
    auto_free char *next = secret("ca", "next.crt");
    ck_assert_ptr_nonnull(next);
    expect_trust(old.cert, next);
    world_expect_event(&world, "CertificateAuthority");
    pki_pair_done(&old);
}
END_TEST

START_TEST(the_next_ca_signs)
{
    struct pki_pair old = ca_made(3100), next = ca_made(600);
    begin_with_ca(json_pack("{s:s,s:s,s:s,s:s}", "tls.crt", old.cert, "tls.key", old.key,
                            "next.crt", next.cert, "next.key", next.key));
    expect_secret("client");
    expect_trust(next.cert, old.cert);
    auto_free char *previous = secret("ca", "previous.crt");
    auto_free char *key = secret("ca", "tls.key");
    ck_assert_str_eq(previous, old.cert);
    ck_assert_str_eq(key, next.key);
    pki_pair_done(&old);
    pki_pair_done(&next);
}
END_TEST

/* Installs with TLS, while db-0 runs with the certificates. */
static void begin_with_running_member(void)
{
    struct pki_pair ca = ca_made(10);
    char started[CLOCK_ISO_MAX];
    json_t *pod = json_deep_copy(kube_api_get(world.api, WORLD_PODS "db-0"));
    json_object_set_new(pod, "spec",
                        json_pack("{s:s,s:[{s:{s:s}}]}", "subdomain", "db", "volumes", "secret",
                                  "secretName", "db-server"));
    json_object_set_new(json_object_get(pod, "status"), "containerStatuses",
                        json_pack("[{s:{s:{s:s}}}]", "state", "running", "startedAt",
                                  clock_iso((struct wall){ clock_wall().ms - 60000 }, started)));
    kube_api_put(world.api, WORLD_PODS "db-0", pod);
    begin_with_ca(json_pack("{s:s,s:s}", "tls.crt", ca.cert, "tls.key", ca.key));
    pki_pair_done(&ca);
    expect_secret("client");
}

static void delete_tls_secrets(void)
{
    kube_api_delete(world.api, SECRETS "ca");
    kube_api_delete(world.api, SECRETS "server");
    kube_api_delete(world.api, SECRETS "client");
}

START_TEST(a_deleted_ca_is_restored)
{
    begin_with_running_member();
    auto_free char *ca = secret("ca", "tls.crt");
    delete_tls_secrets();
    expect_trust(ca, "");
    world_expect_event(&world, "SecretRecreated");
}
END_TEST

START_TEST(a_new_ca_waits_until_no_member_runs)
{
    begin_with_running_member();
    controller_stop(world.controllers[0]);
    loop_run(world.loop);
    world_end(&world, 0);
    delete_tls_secrets();
    (void)world_begin(&world, 0, "c-1");
    world_expect_event(&world, "CertificateAuthority");
    ck_assert_ptr_null(kube_api_get(world.api, SECRETS "server"));
    kube_api_delete(world.api, WORLD_PODS "db-0");
    expect_secret("server");
}
END_TEST

START_TEST(a_foreign_secret_is_not_written)
{
    static const char *const paths[] = { SECRETS "credentials", SECRETS "app", SECRETS "ca",
                                         SECRETS "server", SECRETS "client" };
    setenv("PGVIGIL_MANAGE", "secrets,events", 1);
    setenv("PGVIGIL_CERTIFICATES", "make", 1);
    setenv("PGVIGIL_APP_DATABASE", "shop", 1);
    make_secret(paths[_i] + strlen(SECRETS),
                json_pack("{s:s,s:s}", "username", "a", "password", "b"));
    auto_json json_t *before = json_deep_copy(kube_api_get(world.api, paths[_i]));
    (void)world_begin(&world, 0, "c-0");
    world_expect_event(&world, "SecretInvalid");
    ck_assert(json_equal(before, kube_api_get(world.api, paths[_i])));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("controller_secrets");
    TCase *tcase = tcase_create("controller_secrets");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, secrets_are_made_once);
    tcase_add_test(tcase, a_secret_that_was_made_beforehand);
    tcase_add_test(tcase, the_uris_follow_the_service_the_settings_and_the_certificate);
    tcase_add_test(tcase, the_next_ca_is_prepared);
    tcase_add_test(tcase, the_next_ca_signs);
    tcase_add_test(tcase, a_deleted_ca_is_restored);
    tcase_add_test(tcase, a_new_ca_waits_until_no_member_runs);
    tcase_add_loop_test(tcase, a_foreign_secret_is_not_written, 0, 5);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
