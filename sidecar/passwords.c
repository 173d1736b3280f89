/* Passes changed passwords to the sidecar's components, and keeps the previous ones while other
 * members may still use them. */
#include "sidecar/postgres/passwords/passwords.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/sidecar_internal.h"

enum { PREVIOUS_REST_PASSWORD_MS = 90000 }; /* a kubelet updates a Secret volume within this time */

static void keep_rest_passwords(const struct config *former, struct config *config, struct mono now)
{
    const struct config_restapi *was = &former->restapi;
    bool same = text_equal(was->password, config->restapi.password);
    config->restapi.previous_password = mem_strdup(same ? was->previous_password : was->password);
    config->restapi.previous_until =
        same ? was->previous_until : mono_add(now, PREVIOUS_REST_PASSWORD_MS);
    if (!same && was->password != NULL && config->restapi.password != NULL)
        log_info(
            "passwords: the REST API has a new password; the previous one is accepted for %d s",
            PREVIOUS_REST_PASSWORD_MS / 1000);
    same = text_equal(former->ctl.password, config->ctl.password);
    config->ctl.previous_password =
        mem_strdup(same ? former->ctl.previous_password : former->ctl.password);
}

void sidecar_apply_passwords(struct sidecar *sidecar, struct config *config)
{
    const struct config_ctl *ctl = &config->ctl;
    if (config != sidecar->config)
        keep_rest_passwords(sidecar->config, config, loop_now(sidecar->loop));
    if (sidecar->postgres != NULL) {
        passwords_update_config(postgres_passwords(sidecar->postgres), config);
        failsafe_round_set_login(sidecar->failsafe, ctl->username, ctl->password,
                                 ctl->previous_password);
    }
}
