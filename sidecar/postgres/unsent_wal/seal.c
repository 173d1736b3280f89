/* A message is the nonce, the tag and the ciphertext of AES-256-GCM. */
#include "sidecar/postgres/unsent_wal/seal.h"

#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/clean.h"
#include "base/mem.h"

enum { KEY_LEN = 32, NONCE_LEN = 12, TAG_LEN = 16, HEAD_LEN = NONCE_LEN + TAG_LEN };

/* PostgreSQL's default for SCRAM, so that a captured message makes guessing no cheaper. */
enum { ITERATIONS = 4096 };

void seal_derive_secret(const char *token, const char *password, struct seal_secret *secret)
{
    const char *known = password != NULL ? password : "";
    unsigned char source[sizeof(secret->source)];
    if (token[0] == '\0' ||
        HMAC(EVP_sha256(), token, (int)strlen(token), (const unsigned char *)known, strlen(known),
             source, NULL) == NULL) {
        secret->valid = false;
        return;
    }
    if (secret->valid && memcmp(secret->source, source, sizeof(source)) == 0)
        return;
    memcpy(secret->source, source, sizeof(source));
    secret->valid = PKCS5_PBKDF2_HMAC(known, (int)strlen(known), (const unsigned char *)token,
                                      (int)strlen(token), ITERATIONS, EVP_sha256(),
                                      sizeof(secret->bytes), secret->bytes) == 1;
}

static bool derive_key(const struct seal_context *context, unsigned char ret_key[KEY_LEN])
{
    char purpose[128];
    (void)snprintf(purpose, sizeof(purpose), "pgvigil unsent WAL %s %" PRIu32 " %" PRIu64,
                   context->reply ? "reply" : "request", context->timeline, context->lsn);
    return context->secret->valid &&
           HMAC(EVP_sha256(), context->secret->bytes, sizeof(context->secret->bytes),
                (const unsigned char *)purpose, strlen(purpose), ret_key, NULL) != NULL;
}

/* Encrypts or decrypts in place the `len` bytes that follow the head of `message`. */
static bool run_cipher(const struct seal_context *context, bool encrypt, unsigned char *message,
                       int len)
{
    unsigned char key[KEY_LEN], *tag = message + NONCE_LEN, *body = message + HEAD_LEN;
    int written;
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    bool done = cipher != NULL && derive_key(context, key) &&
                EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), NULL, key, message, encrypt) == 1 &&
                EVP_CipherUpdate(cipher, body, &written, body, len) == 1 &&
                (encrypt || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, TAG_LEN, tag) == 1) &&
                EVP_CipherFinal_ex(cipher, body + len, &written) == 1 &&
                (!encrypt || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, TAG_LEN, tag) == 1);
    EVP_CIPHER_CTX_free(cipher);
    OPENSSL_cleanse(key, sizeof(key));
    return done;
}

bool seal_message(const struct seal_context *context, const struct text *plain, struct text *to)
{
    size_t len = HEAD_LEN + plain->len;
    auto_free unsigned char *message = mem_new(len);
    memcpy(message + HEAD_LEN, text_str(plain), plain->len);
    if (RAND_bytes(message, NONCE_LEN) != 1 || !run_cipher(context, true, message, (int)plain->len))
        return false;
    base64_add(to, message, len);
    return !to->overflow;
}

bool seal_open(const struct seal_context *context, const char *sealed, struct text *to)
{
    size_t digits = strlen(sealed), len;
    if (digits < HEAD_LEN || digits > LIMIT_HTTP_BODY)
        return false;
    auto_free unsigned char *message = mem_new(digits);
    if (base64_decode(sealed, digits, (char *)message, &len, NULL) != ERR_OK || len < HEAD_LEN ||
        !run_cipher(context, false, message, (int)(len - HEAD_LEN)))
        return false;
    text_add_bytes(to, message + HEAD_LEN, len - HEAD_LEN);
    return !to->overflow;
}

static bool has_password(const struct config_login *login)
{
    return login->password != NULL && login->password[0] != '\0';
}

/* Managed etcd then verifies certificates in both directions, so only their holders see a token.
 * The password covers the moment in which the last etcd member is still turning TLS on. */
static bool token_proves_certificate(const struct config *config)
{
    return config->tls.use.enforce && !config->etcd.external &&
           has_password(&config->postgresql.replication);
}

bool seal_needs_https(const struct config *config)
{
    const struct config_login *login = &config->postgresql.replication;
    if (token_proves_certificate(config))
        return false;
    return login->sslcert != NULL || login->sslrootcert != NULL ||
           text_equal(login->sslmode, "require") ||
           (login->sslmode != NULL && text_starts_with(login->sslmode, "verify"));
}

bool seal_is_sufficient(const struct config *config)
{
    const struct config_login *login = &config->postgresql.replication;
    bool verifies_server = config->restapi.certfile != NULL && !config->ctl.insecure &&
                           (config->ctl.cacert != NULL || config->restapi.cafile != NULL);
    if (token_proves_certificate(config))
        return true;
    if ((seal_needs_https(config) && !verifies_server) || text_equal(login->gssencmode, "require"))
        return false;
    if (login->sslcert != NULL)
        return config->restapi.verify_client != CONFIG_VERIFY_NONE;
    return has_password(login);
}
