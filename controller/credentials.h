#pragma once
/* The content of <release>-credentials, given the user's existingSecret (docs/kubernetes-secrets.md).
 * Secrets are objects of texts by key; NULL: there is no such Secret. */
#include "base/text.h"
#include "json/json.h"

#define CREDENTIALS_REST_KEY "restapi-password"
#define CREDENTIALS_APP_KEY "app-password"

/* The password under `key`, on the heap; NULL if it is absent or not usable. */
char *credentials_password(const json_t *secret, const char *key);

struct credentials_input {
    const json_t *own;    /* <release>-credentials */
    const json_t *before; /* the same as it was last read: it replaces a value that is not usable */
    const json_t *existing; /* the user's Secret */
    bool keep;              /* values of `own` must not be replaced by those of `existing` yet */
};
/* The keys to write; new reference, possibly empty. */
json_t *credentials_news(const struct credentials_input *input);

/* Appends why a password in the Secret cannot be used, or nothing. */
void credentials_check_values(const json_t *secret, struct text *problem);
/* The same for the user's Secret, with the remedy. `only`: there is no other Secret for the keys it lacks. */
void credentials_check_existing(const json_t *existing, bool only, struct text *problem);
