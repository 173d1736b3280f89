#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "http_internal.h"

struct http_tls {
    char *ca_file; /* all three paths are NULL if created by http_tls_new */
    char *cert_file;
    char *key_file;
    char *ca;
    char *cert;
    char *key;
    char *key_password;
    bool insecure;
    bool plaintext;
    const char *remedy;
    const char *hint;
};

static char *copy_unless_empty(const char *pem)
{
    return pem != NULL && pem[0] != '\0' ? mem_strdup(pem) : NULL;
}

struct http_tls *http_tls_new(const struct http_tls_pem *pem)
{
    struct http_tls *tls = mem_struct(struct http_tls);
    tls->ca = copy_unless_empty(pem->ca);
    tls->cert = copy_unless_empty(pem->cert);
    tls->key = copy_unless_empty(pem->key);
    tls->insecure = pem->insecure;
    return tls;
}

static enum err_code read_pem(const char *path, char **ret_content, struct err *err)
{
    if (path == NULL)
        return ERR_OK;
    auto_text struct text content = text_new(LIMIT_FILE);
    enum err_code code = file_read(path, &content, err);
    if (code == ERR_OK && content.len == 0)
        return err_set(err, ERR_INVALID, "%s is empty; expected PEM data", path);
    if (code == ERR_OK)
        *ret_content = text_take(&content);
    return code;
}

/* Zeroes the secret first, so that it does not remain in freed memory. */
static void free_secret(char *secret)
{
    if (secret != NULL)
        explicit_bzero(secret, strlen(secret));
    free(secret);
}

static void free_content(struct http_tls *tls)
{
    free(tls->ca);
    free(tls->cert);
    free_secret(tls->key);
}

struct http_tls *http_tls_free(struct http_tls *tls)
{
    if (tls == NULL)
        return NULL;
    free_content(tls);
    free(tls->ca_file);
    free(tls->cert_file);
    free(tls->key_file);
    free_secret(tls->key_password);
    free(tls);
    return NULL;
}

enum err_code http_tls_reload(struct http_tls *tls, struct err *err)
{
    if (tls == NULL)
        return ERR_OK;
    struct http_tls read = { 0 };
    enum err_code code = read_pem(tls->ca_file, &read.ca, err);
    if (code == ERR_OK)
        code = read_pem(tls->cert_file, &read.cert, err);
    if (code == ERR_OK)
        code = read_pem(tls->key_file, &read.key, err);
    if (code != ERR_OK) {
        free_content(&read);
        return code;
    }
    if (read.ca == NULL && read.cert == NULL)
        return ERR_OK;
    free_content(tls);
    tls->ca = read.ca;
    tls->cert = read.cert;
    tls->key = read.key;
    return ERR_OK;
}

enum err_code http_tls_load(const struct http_tls_files *files, struct http_tls **ret_tls,
                            struct err *err)
{
    struct http_tls *tls = mem_struct(struct http_tls);
    tls->insecure = files->insecure;
    tls->remedy = files->remedy;
    tls->hint = files->hint;
    tls->key_password = mem_strdup(files->key_password);
    tls->ca_file = mem_strdup(files->ca);
    tls->cert_file = mem_strdup(files->cert);
    tls->key_file = mem_strdup(files->key != NULL ? files->key : files->cert);
    enum err_code code = http_tls_reload(tls, err);
    if (code != ERR_OK && !files->may_be_missing) {
        http_tls_free(tls);
        return code;
    }
    *ret_tls = tls;
    return ERR_OK;
}

void http_tls_allow_plaintext(struct http_tls *tls, bool allowed)
{
    if (tls != NULL)
        tls->plaintext = allowed;
}

enum plaintext http_tls_plaintext_policy(const struct http_tls *tls)
{
    if (tls == NULL || !tls->plaintext)
        return PLAINTEXT_NEVER;
    return tls->ca != NULL || tls->insecure ? PLAINTEXT_IF_NEEDED : PLAINTEXT_ALWAYS;
}

static void set_blob(CURL *easy, CURLoption option, char *content)
{
    if (content == NULL)
        return;
    struct curl_blob blob = { .data = content, .len = strlen(content), .flags = CURL_BLOB_COPY };
    curl_easy_setopt(easy, option, &blob);
}

void http_tls_apply(const struct http_tls *tls, CURL *easy)
{
    if (tls == NULL)
        return;
    if (tls->ca != NULL) { /* libcurl would add its built-in locations */
        curl_easy_setopt(easy, CURLOPT_CAINFO, NULL);
        curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
    }
    set_blob(easy, CURLOPT_CAINFO_BLOB, tls->ca);
    set_blob(easy, CURLOPT_SSLCERT_BLOB, tls->cert);
    set_blob(easy, CURLOPT_SSLKEY_BLOB, tls->key);
    if (tls->key_password != NULL)
        curl_easy_setopt(easy, CURLOPT_KEYPASSWD, tls->key_password);
    curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, tls->insecure ? 0L : 1L);
    curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, tls->insecure ? 0L : 2L);
}

const char *http_tls_remedy(const struct http_tls *tls)
{
    return tls != NULL ? tls->remedy : NULL;
}

const char *http_tls_hint(const struct http_tls *tls)
{
    return tls != NULL ? tls->hint : NULL;
}

bool http_tls_name_mismatch(const char *cert_file, const char *url)
{
    struct host_port target;
    if (!host_port_from_url(url, &target))
        return false;
    char *host = target.host + (target.host[0] == '[');
    host[strcspn(host, "]")] = '\0';
    BIO *file = BIO_new_file(cert_file, "r");
    X509 *cert = file != NULL ? PEM_read_bio_X509(file, NULL, NULL, NULL) : NULL;
    bool mismatch = cert != NULL && X509_check_ip_asc(cert, host, 0) != 1 &&
                    X509_check_host(cert, host, 0, 0, NULL) != 1;
    X509_free(cert);
    BIO_free(file);
    ERR_clear_error();
    return mismatch;
}
