#include "http/certificate.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>
#include <stdio.h>

#include "base/text.h"

/* Parses all certificates in `pem`. Never returns NULL. Free with sk_X509_pop_free. */
static STACK_OF(X509) * read_certificates(const char *pem)
{
    STACK_OF(X509) *all = sk_X509_new_null();
    BIO *bio = BIO_new_mem_buf(pem != NULL ? pem : "", -1);
    X509 *cert;
    while ((cert = PEM_read_bio_X509(bio, NULL, NULL, NULL)) != NULL)
        sk_X509_push(all, cert);
    BIO_free(bio);
    return all;
}

static bool key_matches(const X509 *cert, const char *pem)
{
    char no_password[] = ""; /* keeps OpenSSL from prompting for a password */
    BIO *bio = BIO_new_mem_buf(pem != NULL ? pem : "", -1);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, NULL, no_password);
    bool matches = key != NULL && X509_check_private_key(cert, key) == 1;
    EVP_PKEY_free(key);
    BIO_free(bio);
    return matches;
}

static enum err_code verify_for_purpose(STACK_OF(X509) * chain, STACK_OF(X509) * trusted,
                                        int purpose, struct err *err)
{
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    X509_STORE_CTX_init(context, NULL, sk_X509_value(chain, 0), chain);
    X509_STORE_CTX_set0_trusted_stack(context, trusted);
    X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN);
    X509_STORE_CTX_set_purpose(context, purpose);
    bool good = X509_verify_cert(context) == 1;
    int reason = X509_STORE_CTX_get_error(context);
    X509_STORE_CTX_free(context);
    if (good)
        return ERR_OK;
    if (reason == X509_V_ERR_INVALID_PURPOSE)
        return err_set(err, ERR_INVALID, "the certificate lacks the extended key usage %s",
                       purpose == X509_PURPOSE_SSL_SERVER ? "serverAuth" : "clientAuth");
    return err_set(err, ERR_INVALID, "the certificate cannot be verified with the CA: %s",
                   X509_verify_cert_error_string(reason));
}

static enum err_code check_chain(STACK_OF(X509) * chain, STACK_OF(X509) * trusted, const char *key,
                                 const struct certificate_requirements *needs, struct err *err)
{
    X509 *cert = sk_X509_value(chain, 0);
    if (cert == NULL || sk_X509_num(trusted) == 0)
        return err_set(err, ERR_INVALID, "the %s is missing or not in PEM format",
                       cert == NULL ? "certificate" : "CA certificate");
    if (!key_matches(cert, key))
        return err_set(err, ERR_INVALID,
                       "the private key is missing, encrypted or not the certificate's");
    if ((needs->server &&
         verify_for_purpose(chain, trusted, X509_PURPOSE_SSL_SERVER, err) != ERR_OK) ||
        (needs->client &&
         verify_for_purpose(chain, trusted, X509_PURPOSE_SSL_CLIENT, err) != ERR_OK))
        return ERR_INVALID;
    for (const char *const *host = needs->hosts; host != NULL && *host != NULL; host++)
        if (X509_check_ip_asc(cert, *host, 0) != 1 && X509_check_host(cert, *host, 0, 0, NULL) != 1)
            return err_set(err, ERR_INVALID, "the certificate lacks %s in subjectAltName", *host);
    return ERR_OK;
}

enum err_code certificate_check(const struct http_tls_pem *pem,
                                const struct certificate_requirements *needs, struct err *err)
{
    STACK_OF(X509) *chain = read_certificates(pem->cert);
    STACK_OF(X509) *trusted = read_certificates(pem->ca);
    enum err_code code = check_chain(chain, trusted, pem->key, needs, err);
    sk_X509_pop_free(chain, X509_free);
    sk_X509_pop_free(trusted, X509_free);
    ERR_clear_error();
    return code;
}

bool certificate_is_trusted(const char *pem, const char *authorities)
{
    STACK_OF(X509) *chain = read_certificates(pem);
    STACK_OF(X509) *trusted = read_certificates(authorities);
    bool good = sk_X509_num(chain) > 0 &&
                verify_for_purpose(chain, trusted, X509_PURPOSE_SSL_SERVER, NULL) == ERR_OK;
    sk_X509_pop_free(chain, X509_free);
    sk_X509_pop_free(trusted, X509_free);
    ERR_clear_error();
    return good;
}

static bool has_certificate(STACK_OF(X509) * all, const X509 *cert)
{
    for (int i = 0; i < sk_X509_num(all); i++)
        if (X509_cmp(sk_X509_value(all, i), cert) == 0)
            return true;
    return false;
}

bool certificate_has_further_authority(const char *pem, const char *other, const char *exempt)
{
    STACK_OF(X509) *all = read_certificates(pem);
    STACK_OF(X509) *known = read_certificates(other);
    bool found = false;
    for (int i = 0; i < sk_X509_num(all) && !found; i++) {
        const X509 *cert = sk_X509_value(all, i);
        char name[256] = "";
        (void)X509_NAME_get_text_by_NID(X509_get_subject_name(cert), NID_commonName, name,
                                        sizeof(name));
        found = X509_cmp_current_time(X509_get0_notAfter(cert)) > 0 &&
                !has_certificate(known, cert) &&
                (exempt == NULL || !text_starts_with(name, exempt));
    }
    sk_X509_pop_free(all, X509_free);
    sk_X509_pop_free(known, X509_free);
    ERR_clear_error();
    return found;
}

void certificate_digest(const char *pem, char *ret_digest, size_t size)
{
    STACK_OF(X509) *all = read_certificates(pem);
    unsigned char sum[SHA256_DIGEST_LENGTH] = { 0 };
    for (int i = 0; i < sk_X509_num(all); i++) {
        unsigned char one[SHA256_DIGEST_LENGTH] = { 0 };
        (void)X509_digest(sk_X509_value(all, i), EVP_sha256(), one, NULL);
        for (size_t at = 0; at < sizeof(sum); at++)
            sum[at] = (unsigned char)(sum[at] + one[at]);
    }
    ret_digest[0] = '\0';
    for (size_t at = 0; sk_X509_num(all) > 0 && at < sizeof(sum) && 2 * at + 2 < size; at++)
        (void)snprintf(ret_digest + 2 * at, 3, "%02x", sum[at]);
    sk_X509_pop_free(all, X509_free);
    ERR_clear_error();
}

struct certificate_validity certificate_validity_of(const char *pem, bool authorities)
{
    STACK_OF(X509) *all = read_certificates(pem);
    struct certificate_validity found = { 0 };
    for (int i = 0; i < sk_X509_num(all); i++) {
        struct tm from, until;
        if (ASN1_TIME_to_tm(X509_get0_notBefore(sk_X509_value(all, i)), &from) != 1 ||
            ASN1_TIME_to_tm(X509_get0_notAfter(sk_X509_value(all, i)), &until) != 1)
            continue;
        int64_t until_s = timegm(&until);
        if (found.until_s == 0 || (authorities ? until_s > found.until_s : until_s < found.until_s))
            found = (struct certificate_validity){ timegm(&from), until_s };
    }
    sk_X509_pop_free(all, X509_free);
    ERR_clear_error();
    return found;
}

/* A certificate for less than a year presumably has an issuer that renews it. Those such as
 * cert-manager do so with a third left, so at a sixth the renewal is overdue. */
bool certificate_needs_notice(struct certificate_validity validity, int64_t now_s, bool kubernetes)
{
    enum { DAY_S = 86400, YEAR_S = 365 * DAY_S, BY_HAND_S = 90 * DAY_S, OVERDUE_S = 30 * DAY_S };
    int64_t lifetime_s = validity.until_s - validity.from_s, left_s = validity.until_s - now_s;
    if (lifetime_s >= YEAR_S && !kubernetes)
        return left_s < BY_HAND_S;
    return left_s < OVERDUE_S && left_s < lifetime_s / 6;
}
