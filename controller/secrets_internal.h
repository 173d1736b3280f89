#pragma once
/* Shared by the secrets*.c files. */
#include <jansson.h>

#include "base/text.h"
#include "controller/pki/authority.h"
#include "controller/secrets.h"

/* Secrets are processed in this order, because the release's passwords are copied from the user's
 * Secret and certificates need the CA. */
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
    enum kind kind;         /* the Secret that is being processed */
    bool missing;           /* a Secret was missing or unreadable in this round */
    json_t *data[KIND_MAX]; /* as last read */
    bool read[KIND_MAX];
    bool orphans_reported;
    char last_error[ERR_TEXT_MAX];
    bool throttled; /* the timer is waiting out a Retry-After */
    struct wall oldest_pod;
    enum authority_action ca_step_reported;
    struct kube_secret_watch *watches[KIND_APP + 1];
    struct kube_refresh *refresh;
    bool changed;    /* a watched Secret has changed since this round began */
    bool wrote;      /* the current Secret is being written */
    bool can_rotate; /* every member picks up changes of <release>-credentials */
    /* A pod without password files was seen, and the data pods have not all been ready since. */
    bool upgrading;
    char problem[ERR_TEXT_MAX]; /* the last problem reported for the user's Secret */
    struct mono problem_at;
};

/* Defined in secrets_names.c. */
const char *secrets_type_of(enum kind kind);
const char *secrets_suffix_of(enum kind kind);
void secrets_name_of(const struct secrets *secrets, enum kind kind, struct text *to);
void secrets_report_invalid(struct secrets *secrets, enum kind kind, const char *problem);

/* Defined in secrets_certificates.c. The first two return the keys to write into the current
 * Secret. */
json_t *secrets_ca_updates(struct secrets *secrets, const json_t *data);
json_t *secrets_leaf_updates(struct secrets *secrets, const json_t *data);
bool secrets_is_foreign(const struct secrets *secrets, const json_t *data);
void secrets_check_pooler_certificate(struct secrets *secrets, const json_t *data);
