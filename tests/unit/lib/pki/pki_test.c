#include "pki/pki.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "tests/unit/support/suite.h"

static const int64_t day_ms = 86400000;
static struct pki_pair ca, leaf;

static const struct pki_leaf server = {
    .common_name = "db-server",
    .names = "DNS:localhost,IP:127.0.0.1,IP:::1,DNS:db.x.svc,DNS:*.db.x.svc.cluster.local",
    .server = true,
};

static void setup(void)
{
    struct err err;
    ck_assert_msg(pki_make_ca("pgvigil db", clock_wall(), &ca, &err) == ERR_OK, "%s", err.text);
    ck_assert_msg(pki_make_leaf(ca.cert, ca.key, &server, clock_wall(), &leaf, &err) == ERR_OK,
                  "%s", err.text);
}

static void teardown(void)
{
    pki_pair_done(&ca);
    pki_pair_done(&leaf);
}

static struct wall in_days(int64_t days)
{
    return (struct wall){ clock_wall().ms + days * day_ms };
}

START_TEST(a_leaf_lasts_two_thirds_of_its_life)
{
    ck_assert(!pki_leaf_needs_renewal(leaf.cert, ca.cert, &server, clock_wall()));
    ck_assert(!pki_leaf_needs_renewal(leaf.cert, ca.cert, &server, in_days(240)));
    ck_assert(pki_leaf_needs_renewal(leaf.cert, ca.cert, &server, in_days(246)));
    ck_assert(pki_leaf_needs_renewal(leaf.cert, ca.cert, &server, in_days(400)));
}
END_TEST

START_TEST(another_ca_or_another_name_is_due)
{
    struct pki_pair other;
    ck_assert_int_eq(pki_make_ca("pgvigil db", clock_wall(), &other, NULL), ERR_OK);
    ck_assert(pki_leaf_needs_renewal(leaf.cert, other.cert, &server, clock_wall()));
    pki_pair_done(&other);
    struct pki_leaf wanted = server;
    wanted.names = "DNS:db.y.svc";
    ck_assert(pki_leaf_needs_renewal(leaf.cert, ca.cert, &wanted, clock_wall()));
    wanted.names = "DNS:*.db.y.svc.cluster.local";
    ck_assert(pki_leaf_needs_renewal(leaf.cert, ca.cert, &wanted, clock_wall()));
    wanted.names = "IP:10.0.0.1";
    ck_assert(pki_leaf_needs_renewal(leaf.cert, ca.cert, &wanted, clock_wall()));
    wanted.names = "DNS:*.db.x.svc.cluster.local,IP:::1";
    ck_assert(!pki_leaf_needs_renewal(leaf.cert, ca.cert, &wanted, clock_wall()));
    ck_assert(pki_leaf_needs_renewal("nonsense", ca.cert, &server, clock_wall()));
}
END_TEST

/* Names that OpenSSL takes into a certificate and never finds in one. */
START_TEST(odd_names_are_not_due_for_ever)
{
    struct pki_pair made;
    struct pki_leaf odd = server;
    odd.names = "DNS:*.lan,DNS:my_db.example.org,DNS:*,IP:10.0.0.1";
    ck_assert_int_eq(pki_make_leaf(ca.cert, ca.key, &odd, clock_wall(), &made, NULL), ERR_OK);
    ck_assert(!pki_leaf_needs_renewal(made.cert, ca.cert, &odd, clock_wall()));
    ck_assert(pki_leaf_needs_renewal(leaf.cert, ca.cert, &odd, clock_wall()));
    odd.names = NULL;
    ck_assert(!pki_leaf_needs_renewal(made.cert, ca.cert, &odd, clock_wall()));
    pki_pair_done(&made);
}
END_TEST

START_TEST(what_cannot_be_used)
{
    struct pki_pair made = { 0 };
    struct err err;
    struct pki_leaf bad = server;
    bad.names = "IP:not-an-address";
    ck_assert_int_eq(pki_make_leaf(ca.cert, ca.key, &bad, clock_wall(), &made, &err), ERR_INVALID);
    ck_assert_int_eq(pki_make_leaf("", ca.key, &server, clock_wall(), &made, &err), ERR_INVALID);
    ck_assert_ptr_null(made.cert);
}
END_TEST

START_TEST(a_poolers_certificate_is_not_for_clients)
{
    const struct pki_leaf pooler = { "db-pooler", "DNS:db-pooler", true, .server_only = true };
    struct pki_facts facts;
    ck_assert(pki_read_certificate_info(leaf.cert, &facts) && facts.for_clients);
    pki_pair_done(&leaf);
    ck_assert_int_eq(pki_make_leaf(ca.cert, ca.key, &pooler, clock_wall(), &leaf, NULL), ERR_OK);
    ck_assert(pki_read_certificate_info(leaf.cert, &facts) && !facts.for_clients);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pki");
    TCase *tcase = tcase_create("pki");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, a_leaf_lasts_two_thirds_of_its_life);
    tcase_add_test(tcase, another_ca_or_another_name_is_due);
    tcase_add_test(tcase, odd_names_are_not_due_for_ever);
    tcase_add_test(tcase, what_cannot_be_used);
    tcase_add_test(tcase, a_poolers_certificate_is_not_for_clients);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
