#pragma once
/* Computes the content of <release>-credentials from the user's existingSecret
 * (docs/configure/passwords.md). A Secret is passed as a JSON object of strings, or as NULL if it
 * does not exist. */
#include "base/text.h"
#include "json/json.h"

#define CREDENTIALS_REST_KEY "restapi-password"
#define CREDENTIALS_APP_KEY "app-password"

/* Returns an allocated copy of the password under `key`, or NULL if it is absent or unusable. */
char *credentials_password(const json_t *secret, const char *key);

/* Returns true if the Secret has one of the members' passwords. */
bool credentials_are_recognized(const json_t *secret);

struct credentials_input {
    const json_t *own;      /* <release>-credentials */
    const json_t *before;   /* the previous content of `own`, used to restore an unusable value */
    const json_t *existing; /* the user's Secret */
};
/* Returns the keys to write to <release>-credentials (new reference, possibly empty). */
json_t *credentials_updates(const struct credentials_input *input);

/* Appends why a password in the Secret cannot be used, or nothing. */
void credentials_check_values(const json_t *secret, struct text *problem);
/* Appends what is wrong with the user's Secret and how to fix it, or nothing. `only` means that no
 * other Secret supplies the keys that it lacks. */
void credentials_check_user_secret(const json_t *existing, bool only, struct text *problem);
