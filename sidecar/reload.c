/* SIGHUP and POST /reload: rereads the local configuration and the certificates. */
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/platform.h"
#include "cluster/tags_json.h"
#include "sidecar/backup/wrapper.h"
#include "sidecar/sidecar_internal.h"
#include "sidecar/state/state_dir.h"

enum { CERTIFICATES_MS = 60000, START_CHECK_MS = 30000, START_RECHECK_MS = 3000 };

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

/* Nobody waits for the report, and the log has its lines. */
static void reload_unasked(struct sidecar *sidecar)
{
    auto_text struct text report = text_new(LIMIT_LOG_LINE);
    (void)sidecar_reload(sidecar, &report);
}

static void on_password_files_changed(void *arg)
{
    log_info("passwords: a password file has changed; reloading the configuration");
    reload_unasked(arg);
}

void sidecar_watch_passwords(struct sidecar *sidecar, const struct config *config)
{
    password_watch_free(sidecar->password_files);
    sidecar->password_files =
        password_watch_new(sidecar->loop, config, on_password_files_changed, sidecar);
}

static void add_to_report(struct text *report, const char *text)
{
    text_addf(report, "%s%s", report->len > 0 ? "; " : "", text);
}

static void refuse(struct text *refusals, const char *cause, const char *kept)
{
    auto_text struct text line =
        text_newf(LIMIT_LOG_LINE, "%s; keeping the previous %s", cause, kept);
    log_error("reload: %s", text_str(&line));
    add_to_report(refusals, text_str(&line));
}

/* A change that needs a restart is no refusal: note_unapplied_keys reports it. */
static void reload_rest_api(struct sidecar *sidecar, struct text *refusals)
{
    char host[LIMIT_URL];
    struct api_settings rest;
    struct err err;
    enum err_code code = api_settings_from_config(sidecar->config, host, &rest, &err);
    if (code == ERR_OK)
        code = api_server_reload(sidecar->server, &rest, &err);
    if (code == ERR_REFUSED)
        log_error("reload: %s; keeping the previous REST API settings", err.text);
    else if (code != ERR_OK)
        refuse(refusals, err.text, "REST API settings");
}

static void apply_reloaded_config(struct sidecar *sidecar, struct config *config,
                                  struct text *refusals)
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
        refuse(refusals, err.text, "client certificates");
    if (tags_from_json(config->tags, &tags, &err) == ERR_OK)
        sidecar->tags = tags;
    else
        refuse(refusals, err.text, "tags");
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
    reload_rest_api(sidecar, refusals);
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

/* Returns NULL if the running sidecar cannot take the file. */
static struct config *load_applicable_config(const struct sidecar *sidecar, struct err *err)
{
    auto_text struct text warnings = text_new(LIMIT_LOG_LINE);
    struct config *config;
    if (config_load(sidecar->options.config_path, sidecar->options.witness, false, &config,
                    &warnings, err) != ERR_OK)
        return NULL;
    if (live_settings_check_local(sidecar->settings, config, err) != ERR_OK)
        return config_free(config);
    state_dir_keep_on_reload(sidecar->config, config);
    const char *other = config_changed_identity_key(sidecar->config, config);
    if (other != NULL) {
        err_set(err, ERR_REFUSED, "%s cannot be changed while the sidecar is running", other);
        return config_free(config);
    }
    log_warn_lines("reload", text_str(&warnings));
    return config;
}

static void reload_config(struct sidecar *sidecar, struct text *refusals)
{
    struct err err;
    struct config *config = load_applicable_config(sidecar, &err);
    if (config == NULL) {
        refuse(refusals, err.text, "configuration");
        return;
    }
    if (!sidecar->options.witness)
        backup_provide_wrapper(config);
    note_unapplied_keys(sidecar, config);
    apply_reloaded_config(sidecar, config, refusals);
    if (!sidecar->options.witness)
        sidecar_send(sidecar, &(struct machine_event){ .kind = MACHINE_RELOAD });
    log_info("reload: configuration reloaded");
}

bool sidecar_reload(struct sidecar *sidecar, struct text *report)
{
    reload_config(sidecar, report);
    const char *obstacle = start_watch_check_now(sidecar->start_watch);
    sidecar_schedule_urgent_cycle(sidecar);
    if (obstacle[0] != '\0') {
        bool is_known = strstr(text_str(report), obstacle) != NULL;
        add_to_report(report, "a restart would fail");
        text_addf(report, "%s%s", is_known ? "" : ": ", is_known ? "" : obstacle);
    }
    bool applied = report->len == 0;
    if (applied && sidecar->unapplied[0] != '\0')
        text_addf(report, "these changes take effect only with a restart: %s", sidecar->unapplied);
    return applied;
}

void sidecar_reload_and_report(struct sidecar *sidecar)
{
    auto_text struct text report = text_new(LIMIT_LOG_LINE);
    bool applied = sidecar_reload(sidecar, &report);
    systemd_report_reload(&sidecar->options.systemd, applied, text_str(&report));
}

/* On Kubernetes, a new revision's file reaches the old pod, which lacks the volumes that it names. */
void sidecar_watch_start(struct sidecar *sidecar)
{
    sidecar->start_watch = start_watch_new(&(struct start_watch_spec){
        .loop = sidecar->loop,
        .config = &sidecar->config,
        .config_path = sidecar->options.config_path,
        .witness = sidecar->options.witness,
        .systemd = &sidecar->options.systemd,
        .interval_ms = platform_is_kubernetes() ? 0 : START_CHECK_MS,
        .recheck_ms = START_RECHECK_MS,
    });
}

/* ---- renewed certificates -------------------------------------------------------------------- */

static void on_certificates_changed(void *arg)
{
    log_info("certificates: files have changed; reloading the sidecar and PostgreSQL");
    reload_unasked(arg);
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
