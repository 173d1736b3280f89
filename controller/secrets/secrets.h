#pragma once
/* Manages the release's Secrets (docs/internals/controller.md). The active controller creates
 * missing ones and renews the certificates and the CA (pki/authority.h). Both controllers read the
 * client certificate and the REST API password. */
#include "base/err.h"
#include "base/instant.h"
#include "controller/config/options.h"
#include "controller/core/view.h"
#include "controller/secrets/login_secret.h"
#include "controller/status/warnings.h"
#include "http/http.h"
#include "loop/loop.h"

struct secrets;
struct kube;

/* The credentials that the controller itself uses. A field is NULL if it is absent or not read yet.
 * Borrowed during the callback. */
struct secrets_own {
    const char *ca, *cert, *key; /* from <release>-client */
    struct http_tls_pem server;  /* <release>-server */
    bool given; /* both Secrets have been checked, and at least one is user-provided */
    const char *rest_password;
};
/* Called to write an Event for the administrator. `text` is borrowed. */
typedef void secrets_event_fn(void *arg, const char *reason, bool warning, const char *text);
/* Called when a value in `own` has changed. */
typedef void secrets_fn(void *arg, const struct secrets_own *own);

struct secrets_spec {
    struct loop *loop;
    struct kube *kube;
    const char *ns; /* borrowed, as the options are */
    const struct options *options;
    const struct pods *pods;
    const struct login_facts *logins;
    struct warnings *warnings;
    secrets_fn *fn;
    secrets_event_fn *write_event;
    void *arg;
};

struct secrets *secrets_new(const struct secrets_spec *spec);
struct secrets *secrets_free(struct secrets *secrets);
/* Updates what the running pods can accept. Call whenever the pod list is current. */
void secrets_update_from_pods(struct secrets *secrets);
/* Starts a round of checks, because `logins` has changed. */
void secrets_refresh(struct secrets *secrets);
/* Appends the expiry of the certificates that no member reports. */
void secrets_add_metrics(const struct secrets *secrets, struct text *to);
/* Sets whether this controller may write. Becoming active starts a round of checks at once. */
void secrets_set_active(struct secrets *secrets, bool active);
