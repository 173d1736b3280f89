#include "sidecar/postgres/passwords/role_password.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/clean.h"
#include "sidecar/postgres/access/grants.h"
#include "sidecar/postgres/probe/session.h"

enum { KEY_LEN = 32, KEY_BASE64_LEN = 44, SALT_BASE64_MAX = 128, ITERATIONS_MAX = 100000 };

static const char scram_prefix[] = "SCRAM-SHA-256$";

static bool is_ascii(const char *text)
{
    for (; *text != '\0'; text++)
        if ((unsigned char)*text > 0x7f)
            return false;
    return true;
}

/* RFC 5802: ServerKey = HMAC(PBKDF2(password, salt, iterations), "Server Key"). */
static bool server_key(const char *password, const unsigned char *salt, int salt_len,
                       int iterations, unsigned char ret_base64[KEY_BASE64_LEN + 1])
{
    static const unsigned char label[] = "Server Key";
    unsigned char salted[KEY_LEN], key[KEY_LEN];
    bool made = PKCS5_PBKDF2_HMAC(password, (int)strlen(password), salt, salt_len, iterations,
                                  EVP_sha256(), KEY_LEN, salted) == 1 &&
                HMAC(EVP_sha256(), salted, KEY_LEN, label, sizeof(label) - 1, key, NULL) != NULL;
    OPENSSL_cleanse(salted, sizeof(salted));
    return made && EVP_EncodeBlock(ret_base64, key, KEY_LEN) == KEY_BASE64_LEN;
}

/* Checks `password` against SCRAM `fields`: "<iterations>:<salt>$<StoredKey>:<ServerKey>". */
static enum password_match matches_scram(const char *password, const char *fields)
{
    unsigned char salt[SALT_BASE64_MAX], key[KEY_BASE64_LEN + 1];
    char *colon;
    long iterations = strtol(fields, &colon, 10);
    if (*colon != ':' || iterations < 1)
        return PASSWORD_OTHER;
    size_t digits = strcspn(colon + 1, "$"), salt_len;
    if (digits == 0 || digits > SALT_BASE64_MAX ||
        base64_decode(colon + 1, digits, (char *)salt, &salt_len, NULL) != ERR_OK)
        return PASSWORD_OTHER;
    if (iterations > ITERATIONS_MAX ||
        !server_key(password, salt, (int)salt_len, (int)iterations, key))
        return PASSWORD_UNKNOWN;
    if (strcmp(strrchr(colon, ':') + 1, (const char *)key) == 0)
        return PASSWORD_SAME;
    return is_ascii(password) ? PASSWORD_OTHER : PASSWORD_UNKNOWN;
}

/* Checks whether `hex` is the MD5 sum of the password followed by the role name. */
static enum password_match matches_md5(const char *role, const char *password, const char *hex)
{
    unsigned char sum[EVP_MAX_MD_SIZE];
    unsigned len = 0;
    auto_text struct text expected = text_new((size_t)2 * EVP_MAX_MD_SIZE);
    auto_text struct text input =
        text_newf(strlen(password) + strlen(role), "%s%s", password, role);
    if (EVP_Digest(text_str(&input), input.len, sum, &len, EVP_md5(), NULL) != 1)
        return PASSWORD_UNKNOWN;
    for (unsigned i = 0; i < len; i++)
        text_addf(&expected, "%02x", sum[i]);
    return strcmp(text_str(&expected), hex) == 0 ? PASSWORD_SAME : PASSWORD_OTHER;
}

enum password_match password_matches(const char *role, const char *password, const char *stored)
{
    if (stored != NULL && text_starts_with(stored, scram_prefix))
        return matches_scram(password, stored + strlen(scram_prefix));
    if (stored != NULL && text_starts_with(stored, "md5"))
        return matches_md5(role, password, stored + strlen("md5"));
    return PASSWORD_OTHER;
}

bool role_password_add_sql(struct text *sql, const struct session *session, const char *role,
                           const char *password, const char *stored)
{
    if (password_matches(role, password, stored) == PASSWORD_SAME)
        return false;
    auto_free char *verifier = session_scram_verifier(session, role, password);
    if (verifier == NULL)
        return false;
    auto_free char *name = session_quote_identifier(role);
    auto_free char *literal = session_quote_literal(verifier);
    text_addf(sql, "ALTER ROLE %s PASSWORD %s;", name, literal);
    return true;
}

void role_add_create_sql(struct text *sql, const struct config_postgresql *pg, const char *role)
{
    if (text_equal(role, pg->superuser.username))
        return;
    auto_free char *name = session_quote_identifier(role);
    auto_free char *literal = session_quote_literal(role);
    auto_free char *create = session_quote_literal(name);
    text_addf(sql,
              "DO $pgvigil$ BEGIN IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = %s) THEN"
              " EXECUTE 'CREATE ROLE ' || %s; END IF; END $pgvigil$;",
              literal, create);
    text_addf(sql, "ALTER ROLE %s WITH LOGIN%s;", name,
              text_equal(role, pg->replication.username) ? " REPLICATION" : "");
    if (text_equal(role, pg->rewind.username))
        grants_add_rewind_sql(sql, name);
}
