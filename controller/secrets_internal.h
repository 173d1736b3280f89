#pragma once
/* Shared by the secrets*.c files. */
#include <jansson.h>

#include "base/text.h"
#include "controller/pki/authority.h"
#include "controller/secrets.h"

/* In this order: our passwords follow the user's, and a certificate needs the CA. */
enum kind {
    KIND_EXISTING,
    KIND_CREDENTIALS,
    KIND_APP,
    KIND_CA,
    KIND_SERVER,
    KIND_CLIENT,
    KIND_POOLER,
    KIND_POOLER_TLS,
    KIND_MAX
};

struct secrets {
    struct secrets_spec spec;
    bool active;
    struct source *timer;
    struct kube_secret *current;
    enum kind kind;         /* of the current one */
    bool missing;           /* in this round */
    json_t *data[KIND_MAX]; /* as last read */
    bool read[KIND_MAX];
    bool orphans_said;
    char complaint[ERR_TEXT_MAX];
    bool throttled; /* the timer is waiting out a Retry-After */
    struct wall oldest_pod;
    enum authority_move ca_said;
    struct kube_secret_watch *watches[KIND_APP + 1];
    struct kube_refresh *refresh;
    bool changed;               /* since this round began */
    bool wrote;                 /* the current one is being written */
    bool can_rotate;            /* every member follows <release>-credentials */
    bool upgrading;             /* a member did not, and the members have not been ready since */
    char problem[ERR_TEXT_MAX]; /* of the user's Secret, as last reported */
    struct mono problem_at;
};

static inline const char *value(const json_t *data, const char *key)
{
    return json_string_value(json_object_get(data, key));
}

/* secrets_names.c */
const char *secrets_type_of(enum kind kind);
const char *secrets_suffix_of(enum kind kind);
void secrets_name_of(const struct secrets *secrets, enum kind kind, struct text *to);
void secrets_say_invalid(struct secrets *secrets, enum kind kind, const char *problem);

/* secrets_certificates.c. The first two return the keys to write into the current Secret. */
json_t *secrets_missing_ca(struct secrets *secrets, const json_t *data);
json_t *secrets_missing_leaf(struct secrets *secrets, const json_t *data);
bool secrets_is_foreign(const struct secrets *secrets, const json_t *data);
void secrets_check_pooler_certificate(struct secrets *secrets, const json_t *data);
