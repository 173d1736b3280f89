#pragma once
/* Declared roles and databases (docs/configure/roles.md). Watches the ConfigMap <release>-roles,
 * reads or generates the Secrets that it names, and writes the result to the Secret
 * <release>-roles, which the data pods mount. Entries and passwords thus arrive together, and the
 * pod template never changes. */
#include "controller/config/options.h"
#include "controller/core/view.h"
#include "controller/dcs/dcs.h"
#include "controller/kube/kube.h"
#include "controller/secrets/login_secret.h"
#include "controller/status/warnings.h"

struct roles;

struct roles_spec { /* everything is borrowed */
    struct loop *loop;
    struct kube *kube;
    const char *ns;
    const struct options *options;
    struct warnings *warnings;
    const struct pods *pods;
    const struct login_facts *logins;
};

struct roles *roles_new(const struct roles_spec *spec);
struct roles *roles_free(struct roles *roles);
/* Sets whether this controller holds the Lease. Secrets are read and written only while it does.
 * `roles` may be NULL. */
void roles_set_active(struct roles *roles, bool active);
/* Checks the generated Secrets again, because `logins` has changed. `roles` may be NULL. */
void roles_refresh(struct roles *roles);
/* Sets the CA of the servers' certificates, for the generated Secrets. Both may be NULL. */
void roles_set_ca(struct roles *roles, const char *ca);
/* Once a release has data, the Secret gets the key "had-data". It outlasts the volumes, and keeps
 * the members from starting empty or importing an outdated source again. `roles` may be NULL. */
void roles_set_has_data(struct roles *roles, bool has_data);
/* Returns why the rollout of `revision` is not complete, or NULL if it is. The text is valid until
 * the next call. `roles` may be NULL. */
const char *roles_wait_reason(struct roles *roles, const char *revision, const struct dcs *dcs,
                              const char *leader);
