#include "controller/secrets/credentials.h"

#include <stdlib.h>

#include "base/clean.h"
#include "controller/secrets/login_secret.h"
#include "settings/password.h"

static const char *const keys[] = { "superuser-password", "replication-password", "rewind-password",
                                    CREDENTIALS_REST_KEY, CREDENTIALS_APP_KEY };
enum { KEYS = sizeof(keys) / sizeof(keys[0]), OWN_KEYS = KEYS - 1 };

static enum err_code read_password_key(const json_t *secret, const char *key, char **ret_password,
                                       struct err *err)
{
    const json_t *value = json_object_get(secret, key);
    if (value == NULL)
        return ERR_NOT_FOUND;
    if (!json_is_string(value))
        return err_set(err, ERR_INVALID, "the password is not UTF-8 text");
    return password_trim_and_validate(json_string_value(value), ret_password, err);
}

char *credentials_password(const json_t *secret, const char *key)
{
    char *password = NULL;
    (void)read_password_key(secret, key, &password, NULL);
    return password;
}

bool credentials_are_recognized(const json_t *secret)
{
    for (size_t i = 0; i < OWN_KEYS; i++)
        if (json_object_get(secret, keys[i]) != NULL)
            return true;
    return false;
}

json_t *credentials_updates(const struct credentials_input *input)
{
    json_t *updates = json_object();
    for (size_t i = 0; i < OWN_KEYS; i++) {
        auto_free char *own = credentials_password(input->own, keys[i]);
        auto_free char *wanted = credentials_password(input->existing, keys[i]);
        if (own != NULL && (wanted == NULL || text_equal(own, wanted)))
            continue;
        /* A removed key gets a new password. An unusable value is reverted to the previous one. */
        if (wanted == NULL && json_object_get(input->own, keys[i]) != NULL)
            wanted = credentials_password(input->before, keys[i]);
        json_object_set_new(updates, keys[i],
                            wanted != NULL ? json_string(wanted)
                                           : login_secret_generate_password());
    }
    return updates;
}

void credentials_check_values(const json_t *secret, struct text *problem)
{
    for (size_t i = 0; i < KEYS; i++) {
        auto_free char *password = NULL;
        struct err err;
        if (read_password_key(secret, keys[i], &password, &err) == ERR_INVALID)
            text_addf(problem, "%skey %s: %s", problem->len > 0 ? "; " : "", keys[i], err.text);
    }
}

void credentials_check_user_secret(const json_t *existing, bool only, struct text *problem)
{
    size_t own = 0;
    if (existing == NULL) {
        text_add(
            problem,
            "not found. Create it in this namespace, or correct existingSecret. Until then the "
            "passwords stay as they are, and a new release does not start");
        return;
    }
    credentials_check_values(existing, problem);
    if (problem->len > 0) {
        text_add(
            problem,
            only
                ? ". Correct it; pods cannot start until then"
                : ". Correct or remove it; until then the current or a generated password is used");
        return;
    }
    for (size_t i = 0; i < OWN_KEYS; i++)
        own += json_object_get(existing, keys[i]) != NULL ? 1 : 0;
    if (only ? own == OWN_KEYS : own > 0 || json_object_get(existing, CREDENTIALS_APP_KEY) != NULL)
        return;
    text_add(problem, only ? "with this name, the pods need each of the keys"
                           : "ignored, because it has none of the keys");
    for (size_t i = 0; i < (only ? OWN_KEYS : KEYS); i++)
        text_addf(problem, "%s %s", i > 0 ? "," : "", keys[i]);
    text_add(problem, "; add them");
}
