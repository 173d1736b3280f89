#pragma once
/* Whether the chart's tls.mode can be applied to the cluster as it is. Helm cannot always tell, so the
 * controller decides before it changes a setting or replaces a pod. Pure. */
#include <stdbool.h>

#include "cluster/tls.h"

/* The annotation pgvigil/tls of the settings ConfigMap. */
enum tls_mode {
    TLS_MODE_UNKNOWN, /* a chart that does not say */
    TLS_MODE_OFF,
    TLS_MODE_INHERITED, /* off, only because --reuse-values kept an older chart's default */
    TLS_MODE_AUTO,
    TLS_MODE_REQUIRE,
    TLS_MODE_HTTPS, /* make and given */
};
enum tls_mode tls_mode_from_name(const char *name);

/* What the members' keys say together; start with zeros. */
struct tls_survey {
    bool any_verified, any_on, any_https;
    bool any_not_on, any_not_https;
};
void tls_survey_add(struct tls_survey *survey, const struct tls_report *report);

/* Texts are static, or borrowed from `problem`; NULL: does not apply. */
struct tls_gate {
    const char *refusal; /* nothing of this revision may be applied */
    const char *pending; /* the rollout is not complete */
    bool holds_settings; /* they would lock out members and clients that have no TLS yet */
};

/* `problem`: with the certificates that the user provides; "": none. */
struct tls_gate tls_gate_decide(enum tls_mode mode, const struct tls_survey *survey,
                                const char *problem);
