#pragma once
/* Decides whether the chart's tls.mode can be applied to the running cluster. Helm cannot always
 * tell, so the controller checks before it changes a setting or replaces a pod. No I/O. */

#include "cluster/tls.h"

/* The annotation pgvigil/tls of the settings ConfigMap. */
enum tls_mode {
    TLS_MODE_UNKNOWN, /* the chart does not set the annotation */
    TLS_MODE_OFF,
    TLS_MODE_INHERITED, /* off, only because --reuse-values kept an older chart's default */
    TLS_MODE_AUTO,
    TLS_MODE_REQUIRE,
    TLS_MODE_HTTPS, /* tls.mode is "make" or "given" */
};
enum tls_mode tls_mode_from_name(const char *name);

/* Summary of the TLS state in all member keys. Start with a zeroed struct. */
struct tls_survey {
    bool any_verified, any_on, any_https;
    bool any_not_on, any_not_https;
};
void tls_survey_add(struct tls_survey *survey, const struct tls_report *report);

/* What TLS permits of the current Helm revision. Each string is borrowed, or NULL for none. */
struct tls_gate {
    const char *refusal; /* why nothing of this revision may be applied */
    const char *pending; /* why the rollout is not complete yet */
    /* Defer the settings, which would lock out members and clients without TLS. */
    bool holds_settings;
};

/* Decides whether `mode` can be applied. `problem` is a user certificate's defect, or "". */
struct tls_gate tls_gate_decide(enum tls_mode mode, const struct tls_survey *survey,
                                const char *problem);
