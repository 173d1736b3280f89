/* SIGHUP and POST /reload: rereads the local configuration and the certificates. */
#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/tags_json.h"
#include "sidecar/backup/wrapper.h"
#include "sidecar/sidecar_internal.h"
#include "sidecar/state/state_dir.h"

enum { CERTIFICATES_MS = 60000 };

enum { PREVIOUS_REST_PASSWORD_MS = 90000 }; /* a kubelet updates a Secret volume within this time */

static void remember_previous_rest_passwords(const struct config *former, struct config *config,
                                             struct mono now)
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

/* Passes changed passwords to the sidecar's components, and keeps the previous ones while other
 * members may still use them. */
void sidecar_apply_passwords(struct sidecar *sidecar, struct config *config)
{
    const struct config_ctl *ctl = &config->ctl;
    if (config != sidecar->config)
        remember_previous_rest_passwords(sidecar->config, config, loop_now(sidecar->loop));
    if (sidecar->postgres != NULL) {
        passwords_update_config(postgres_passwords(sidecar->postgres), config);
        failsafe_round_set_login(sidecar->failsafe, ctl->username, ctl->password,
                                 ctl->previous_password);
    }
}

static void on_password_files_changed(void *arg)
{
    log_info("passwords: a password file has changed; reloading the configuration");
    sidecar_reload(arg);
}

void sidecar_watch_passwords(struct sidecar *sidecar, const struct config *config)
{
    password_watch_free(sidecar->password_files);
    sidecar->password_files =
        password_watch_new(sidecar->loop, config, on_password_files_changed, sidecar);
}

static void apply_reloaded_config(struct sidecar *sidecar, struct config *config)
{
    struct config *former = sidecar->config;
    struct tags tags;
    struct err err;
    enum log_level level;
    if (log_level_from_name(config->log_level, &level))
        log_set_level(level);
    log_file_set(&config->log_file);
    if (http_tls_reload(sidecar->etcd_tls, &err) != ERR_OK ||
        http_tls_reload(sidecar->peer_tls, &err) != ERR_OK)
        log_error("reload: %s; keeping the previous client certificates", err.text);
    if (tags_from_json(config->tags, &tags, &err) == ERR_OK)
        sidecar->tags = tags;
    else
        log_error("reload: %s; keeping the previous tags", err.text);
    sidecar_apply_passwords(sidecar, config);
    sidecar_watch_passwords(sidecar, config);
    sidecar_tls_reload(sidecar, config);
    etcd_member_note_reload(sidecar->etcd_member);
    certificate_meter_refresh(sidecar->certificate_meter);
    sidecar->config = config;
    if (sidecar->postgres != NULL)
        postgres_config_changed(sidecar->postgres, config);
    if (sidecar->pooler_role != NULL)
        pooler_role_reload(sidecar->pooler_role);
    control_dcs_set_config(sidecar->control_dcs, config, sidecar->peer_tls);
    char host[LIMIT_URL];
    struct api_settings rest;
    if (api_settings_from_config(config, host, &rest, &err) != ERR_OK ||
        api_server_reload(sidecar->server, &rest, &err) != ERR_OK)
        log_error("reload: %s; keeping the previous REST API settings", err.text);
    scripts_forget_failures(&sidecar->scripts);
    live_settings_invalidate(sidecar->settings);
    if (sidecar->former_config == NULL)
        sidecar->former_config = former; /* components built at startup still point into it */
    else
        config_free(former);
}

static void note_unapplied_keys(struct sidecar *sidecar, const struct config *config)
{
    auto_text struct text keys = text_new(LIMIT_FILE);
    const struct config *startup =
        sidecar->former_config != NULL ? sidecar->former_config : sidecar->config;
    config_list_restart_keys(startup, config, &keys);
    if (!text_copy(sidecar->unapplied, sizeof(sidecar->unapplied), text_str(&keys)))
        (void)text_copy(sidecar->unapplied + sizeof(sidecar->unapplied) - 4, 4, "...");
    if (keys.len > 0)
        log_warn("reload: these changes take effect only with a restart: %s", text_str(&keys));
}

void sidecar_reload(struct sidecar *sidecar)
{
    auto_text struct text warnings = text_new(LIMIT_LOG_LINE);
    struct config *config;
    struct err err;
    enum err_code code = config_load(sidecar->options.config_path, sidecar->options.witness, false,
                                     &config, &warnings, &err);
    if (code == ERR_OK && live_settings_check_local(sidecar->settings, config, &err) != ERR_OK) {
        config_free(config);
        code = ERR_INVALID;
    }
    if (code != ERR_OK) {
        log_error("reload: %s; keeping the previous configuration", err.text);
        return;
    }
    state_dir_keep_on_reload(sidecar->config, config);
    if (!sidecar->options.witness)
        backup_provide_wrapper(config);
    const char *other = config_changed_identity_key(sidecar->config, config);
    if (other != NULL) {
        log_error("reload: %s cannot be changed while the sidecar is running; keeping the "
                  "previous configuration",
                  other);
        config_free(config);
        return;
    }
    log_warn_lines("reload", text_str(&warnings));
    note_unapplied_keys(sidecar, config);
    apply_reloaded_config(sidecar, config);
    if (!sidecar->options.witness)
        sidecar_send(sidecar, &(struct machine_event){ .kind = MACHINE_RELOAD });
    log_info("reload: configuration reloaded");
    sidecar_schedule_urgent_cycle(sidecar);
}

/* ---- renewed certificates -------------------------------------------------------------------- */

static void on_certificates_changed(void *arg)
{
    log_info("certificates: files have changed; reloading the sidecar and PostgreSQL");
    sidecar_reload(arg);
}

/* Watches the certificate files configured at startup. etcd rereads its own on each connection. */
void sidecar_watch_certificates(struct sidecar *sidecar)
{
    const struct config *config = sidecar->config;
    const char *const files[] = {
        config->restapi.certfile, config->restapi.keyfile, config->restapi.cafile,
        config->ctl.certfile,     config->ctl.keyfile,     config->ctl.cacert,
        config->etcd.cert,        config->etcd.key,        config->etcd.cacert,
        config->tls.cert,         config->tls.key,         config->tls.ca,
    };
    const char *paths[sizeof(files) / sizeof(files[0]) + 1] = { NULL };
    size_t n = 0;
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        if (files[i] != NULL)
            paths[n++] = files[i];
    const struct file_watch_spec spec = { .loop = sidecar->loop,
                                          .paths = paths,
                                          .interval_ms = CERTIFICATES_MS,
                                          .changed = on_certificates_changed,
                                          .arg = sidecar };
    if (n > 0)
        sidecar->certificates = file_watch_new(&spec);
}
