#include "sidecar/etcd_member/loaded_files.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "pki/pki.h"
#include "tests/unit/support/etcd_server.h"
#include "tests/unit/support/suite.h"

static const int64_t eleven_years_ms = INT64_C(11) * 365 * 86400000;
static char folder[64], ca_path[LIMIT_PATH], cert_path[LIMIT_PATH];
static struct config config;
static struct loop *loop;
static struct loaded_files *loaded;
static struct pki_pair old, next, foreign, expired;
static bool compared;

static void on_compared(void *)
{
    compared = true;
}

static struct loaded_difference await_comparison(void)
{
    compared = false;
    run_until(loop, &compared, 10000);
    return loaded_files_difference(loaded);
}

static void put_files(const struct pki_pair *first, const struct pki_pair *second,
                      const struct pki_pair *issuer)
{
    const struct pki_leaf server = { .common_name = "n1", .names = "DNS:n1", .server = true };
    struct pki_pair leaf;
    auto_text struct text ca = text_newf(LIMIT_FILE, "%s%s", first->cert, second->cert);
    ck_assert_int_eq(pki_make_leaf(issuer->cert, issuer->key, &server, clock_wall(), &leaf, NULL),
                     ERR_OK);
    ck_assert_int_eq(file_replace(ca_path, text_str(&ca), ca.len, 0600, NULL), ERR_OK);
    ck_assert_int_eq(file_replace(cert_path, leaf.cert, strlen(leaf.cert), 0600, NULL), ERR_OK);
    pki_pair_done(&leaf);
}

static struct loaded_difference reload(const struct pki_pair *first, const struct pki_pair *second,
                                       const struct pki_pair *issuer)
{
    put_files(first, second, issuer);
    loaded_files_refresh(loaded);
    return await_comparison();
}

static struct loaded_difference restart_sidecar(void)
{
    loaded_files_free(loaded);
    loaded = loaded_files_new(loop, &config, on_compared, NULL);
    return await_comparison();
}

/* An earlier release has started etcd, with a valid and an expired CA. */
static void setup(void)
{
    const struct wall long_ago = { clock_wall().ms - eleven_years_ms };
    text_copy(folder, sizeof(folder), "/tmp/pgvigil-loaded-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    path_join(ca_path, folder, "ca");
    path_join(cert_path, folder, "cert");
    config =
        (struct config){ .state_dir = folder, .managed = { .ca = ca_path, .cert = cert_path } };
    ck_assert_int_eq(pki_make_ca("pgvigil db", clock_wall(), &old, NULL), ERR_OK);
    ck_assert_int_eq(pki_make_ca("pgvigil db", clock_wall(), &next, NULL), ERR_OK);
    ck_assert_int_eq(pki_make_ca("ours", clock_wall(), &foreign, NULL), ERR_OK);
    ck_assert_int_eq(pki_make_ca("former", long_ago, &expired, NULL), ERR_OK);
    put_files(&old, &expired, &old);
    unsetenv("KUBERNETES_SERVICE_HOST");
    loop = loop_new();
    loaded = loaded_files_new(loop, &config, on_compared, NULL);
    ck_assert(!await_comparison().authorities);
}

static void teardown(void)
{
    loaded_files_free(loaded);
    loop_free(loop);
    pki_pair_done(&old);
    pki_pair_done(&next);
    pki_pair_done(&foreign);
    pki_pair_done(&expired);
    (void)file_remove_tree(folder, NULL);
}

START_TEST(a_new_ca_differs_until_etcd_starts)
{
    struct loaded_difference difference = reload(&old, &next, &old);
    ck_assert(difference.authorities && !difference.rejects_own && !difference.paths);
    ck_assert(restart_sidecar().authorities);
    ck_assert(reload(&old, &next, &next).rejects_own);
    loaded_files_note_start(loaded, true);
    (void)await_comparison();
    difference = restart_sidecar();
    ck_assert(!difference.authorities && !difference.rejects_own);
    ck_assert(reload(&next, &next, &next).authorities);
}
END_TEST

START_TEST(a_renewed_certificate_and_a_dropped_expired_ca_are_no_difference)
{
    struct loaded_difference difference = reload(&old, &old, &old);
    ck_assert(!difference.authorities && !difference.rejects_own && !difference.paths);
}
END_TEST

START_TEST(only_the_controllers_ca_is_exempt_on_kubernetes)
{
    setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1", 1);
    ck_assert(!reload(&old, &next, &old).authorities);
    ck_assert(reload(&old, &foreign, &old).authorities);
}
END_TEST

START_TEST(another_file_name_differs_unless_etcd_has_no_tls)
{
    config.managed.key = cert_path;
    ck_assert(restart_sidecar().paths);
    loaded_files_note_start(loaded, false);
    (void)await_comparison();
    struct loaded_difference difference = reload(&next, &next, &next);
    ck_assert(!difference.authorities && !difference.rejects_own && !difference.paths);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("loaded_files");
    TCase *tcase = tcase_create("loaded_files");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_new_ca_differs_until_etcd_starts);
    tcase_add_test(tcase, a_renewed_certificate_and_a_dropped_expired_ca_are_no_difference);
    tcase_add_test(tcase, only_the_controllers_ca_is_exempt_on_kubernetes);
    tcase_add_test(tcase, another_file_name_differs_unless_etcd_has_no_tls);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
