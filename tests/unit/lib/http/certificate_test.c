/* certificate_check on certificates that are valid but lack something. */
#include "http/certificate.h"

#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "tests/unit/support/pki.h"
#include "tests/unit/support/suite.h"

static struct pki pki;
static struct text ca, cert, key;

static void setup(void)
{
    pki_init(&pki);
    ca = text_new(10000);
    cert = text_new(10000);
    key = text_new(10000);
    ck_assert_int_eq(file_read(pki.ca, &ca, NULL), ERR_OK);
    ck_assert_int_eq(file_read(pki.key, &key, NULL), ERR_OK);
}

static void teardown(void)
{
    text_done(&ca);
    text_done(&cert);
    text_done(&key);
    pki_done(&pki);
}

/* Signs the server certificate again, with this extended key usage. */
static struct http_tls_pem with_usage(const char *usage)
{
    BIO *in = BIO_new_file(pki.cert, "r"), *out = BIO_new(BIO_s_mem());
    X509 *x509 = PEM_read_bio_X509(in, NULL, NULL, NULL);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, NID_ext_key_usage, usage);
    X509_add_ext(x509, extension, -1);
    X509_sign(x509, pki.ca_key, EVP_sha256());
    PEM_write_bio_X509(out, x509);
    char *bytes;
    long len = BIO_get_mem_data(out, &bytes);
    text_add_bytes(&cert, bytes, (size_t)len);
    X509_EXTENSION_free(extension);
    X509_free(x509);
    BIO_free(in);
    BIO_free(out);
    return (
        struct http_tls_pem){ .ca = text_str(&ca), .cert = text_str(&cert), .key = text_str(&key) };
}

static const struct {
    const char *usage;
    struct certificate_requirements needs;
    const char *error; /* NULL: accepted */
} rows[] = {
    { "serverAuth", { .server = true }, NULL },
    { "clientAuth", { .client = true }, NULL },
    { "serverAuth", { .server = true, .client = true }, "lacks the extended key usage clientAuth" },
    { "clientAuth", { .server = true, .client = true }, "lacks the extended key usage serverAuth" },
};

START_TEST(the_missing_usage_is_named)
{
    const struct http_tls_pem pem = with_usage(rows[_i].usage);
    struct err err;
    enum err_code code = certificate_check(&pem, &rows[_i].needs, &err);
    ck_assert_int_eq(code, rows[_i].error != NULL ? ERR_INVALID : ERR_OK);
    ck_assert(code == ERR_OK || strstr(err.text, rows[_i].error) != NULL);
}
END_TEST

START_TEST(a_missing_part_is_named)
{
    const struct certificate_requirements needs = { .server = true };
    struct http_tls_pem pem = with_usage("serverAuth");
    struct err err;
    pem.key = NULL;
    ck_assert_int_eq(certificate_check(&pem, &needs, &err), ERR_INVALID);
    ck_assert_ptr_nonnull(strstr(err.text, "private key is missing"));
    pem.ca = NULL;
    ck_assert_int_eq(certificate_check(&pem, &needs, &err), ERR_INVALID);
    ck_assert_ptr_nonnull(strstr(err.text, "CA certificate is missing"));
}
END_TEST

START_TEST(a_host_name_is_matched_too)
{
    const struct http_tls_pem pem = with_usage("serverAuth");
    struct err err;
    const struct certificate_requirements needs = { .hosts = (const char *[]){ "127.0.0.1",
                                                                               "server", NULL } };
    ck_assert_msg(certificate_check(&pem, &needs, &err) == ERR_OK, "%s", err.text);
}
END_TEST

START_TEST(a_digest_has_at_most_64_digits)
{
    char digest[100];
    certificate_digest(text_str(&ca), digest, sizeof(digest));
    ck_assert_uint_eq(strlen(digest), 64);
}
END_TEST

/* Appends a copy of the CA's certificate that expires at this time. */
static void add_expiring(time_t expiry_s)
{
    BIO *out = BIO_new(BIO_s_mem());
    X509 *x509 = X509_dup(pki.ca_cert);
    ASN1_TIME_set(X509_getm_notAfter(x509), expiry_s);
    X509_sign(x509, pki.ca_key, EVP_sha256());
    PEM_write_bio_X509(out, x509);
    char *bytes;
    long len = BIO_get_mem_data(out, &bytes);
    text_add_bytes(&cert, bytes, (size_t)len);
    X509_free(x509);
    BIO_free(out);
}

START_TEST(a_chain_expires_with_its_first_certificate_and_authorities_with_the_last)
{
    ck_assert_int_eq(certificate_validity_of("not PEM", false).until_s, 0);
    add_expiring(2000000000);
    add_expiring(1900000000);
    add_expiring(2100000000);
    add_expiring(2050000000);
    ck_assert_int_eq(certificate_validity_of(text_str(&cert), false).until_s, 1900000000);
    ck_assert_int_eq(certificate_validity_of(text_str(&cert), true).until_s, 2100000000);
}
END_TEST

static bool needs_notice(int lifetime_days, int days_left, bool kubernetes)
{
    const int64_t day_s = 86400, from_s = 1800000000, until_s = from_s + lifetime_days * day_s;
    return certificate_needs_notice((struct certificate_validity){ from_s, until_s },
                                    until_s - days_left * day_s, kubernetes);
}

START_TEST(notice_comes_90_days_ahead_unless_a_renewal_is_expected)
{
    ck_assert(needs_notice(3650, 89, false) && !needs_notice(3650, 90, false));
    ck_assert(needs_notice(365, 89, false) && needs_notice(365, -1, false));
    ck_assert(needs_notice(365, 29, true) && !needs_notice(365, 30, true));
    ck_assert(needs_notice(90, 14, false) && !needs_notice(90, 15, false));
    ck_assert(!needs_notice(1, 1, false));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("http/certificate");
    TCase *tcase = tcase_create("certificate");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, the_missing_usage_is_named, 0,
                        (int)(sizeof(rows) / sizeof(rows[0])));
    tcase_add_test(tcase, a_missing_part_is_named);
    tcase_add_test(tcase, a_host_name_is_matched_too);
    tcase_add_test(tcase, a_digest_has_at_most_64_digits);
    tcase_add_test(tcase, notice_comes_90_days_ahead_unless_a_renewal_is_expected);
    tcase_add_test(tcase, a_chain_expires_with_its_first_certificate_and_authorities_with_the_last);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
