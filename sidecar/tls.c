/* pgvigil.tls: collects the view for core/upkeep/tls_stage.h, and applies its decision to the
 * components. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/log.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "cluster/tls_json.h"
#include "sidecar/config/tls_files.h"
#include "sidecar/sidecar_internal.h"
#include "json/json.h"

struct sidecar_tls {
    struct tls_certificate certificate;
    struct tls_record *record;
    struct tls_state state;
    struct tls_view view;
    bool require, shares; /* read at startup only, like the rest of the section */
};

/* --- observe --- */

static void collect_peer_tls_reports(const struct sidecar *sidecar, const char *prefix,
                                     struct tls_view *view)
{
    const size_t max = sizeof(view->others) / sizeof(view->others[0]);
    struct cluster_key key = { .name = "" };
    while (view->n_others < max && cluster_next(sidecar->cluster, prefix, key.name, &key)) {
        const char *name = key.name + strlen(prefix);
        if (strcmp(name, sidecar->config->name) == 0)
            continue;
        struct tls_other *other = &view->others[view->n_others++];
        (void)text_copy(other->name, sizeof(other->name), name);
        other->report = tls_report_from_json(key.value);
    }
}

static const char *find_unregistered_member(const struct sidecar *sidecar,
                                            const struct tls_view *view)
{
    const struct dcs_view *dcs = &sidecar->view.dcs;
    for (size_t i = 0; i < dcs->n_peers; i++)
        if (!dcs->peers[i].has_key)
            return dcs->peers[i].member.name;
    return view->n_others + 1 < sidecar->config->managed.n ? "one of etcd's members" : NULL;
}

static bool uses_pgvigil_certificate(const struct sidecar *sidecar, const json_t *parameters)
{
    return text_equal(json_string_at(parameters, "ssl_cert_file"), sidecar->config->tls.cert);
}

static bool is_false_value(const json_t *value)
{
    static const char *const false_values[] = { "off", "false", "no", "0" };
    for (size_t i = 0; json_is_string(value) && i < sizeof(false_values) / sizeof(false_values[0]);
         i++)
        if (strcasecmp(json_string_value(value), false_values[i]) == 0)
            return true;
    return json_is_false(value) || (json_is_integer(value) && json_integer_value(value) == 0);
}

/* True if the user turned ssl off or set another ssl_cert_file, which takes precedence. */
static bool user_overrides_ssl(const struct sidecar *sidecar)
{
    const json_t *parameters = live_settings_get(sidecar->settings)->parameters;
    return is_false_value(json_object_get(parameters, "ssl")) ||
           (json_is_string(json_object_get(parameters, "ssl_cert_file")) &&
            !uses_pgvigil_certificate(sidecar, parameters));
}

static void fill_tls_view(const struct sidecar *sidecar, struct tls_view *view)
{
    const struct sidecar_tls *tls = sidecar->tls;
    const struct dcs_view *dcs = &sidecar->view.dcs;
    const struct etcd_member_status *etcd =
        sidecar->etcd_member != NULL ? etcd_member_status(sidecar->etcd_member) : NULL;
    const json_t *parameters = live_settings_get(sidecar->settings)->dcs_parameters;
    *view = (struct tls_view){
        .now = loop_now(sidecar->loop),
        .require = tls->require,
        .problem = tls->certificate.problem,
        .rest = sidecar->config->restapi.certfile != NULL,
        .shares = tls->shares,
        .external = sidecar->config->etcd.external,
        .etcd_accepts = etcd == NULL || etcd->accepts_tls,
        .etcd_secure = etcd != NULL && etcd->secure,
        .loaded = dcs->loaded,
        .new_cluster = dcs->loaded && dcs->initialize == 0 && !dcs_has_config(dcs),
        .in_settings =
            dcs->loaded && dcs_has_config(dcs) && json_object_get(parameters, "ssl") != NULL &&
            uses_pgvigil_certificate(sidecar, parameters) && !user_overrides_ssl(sidecar),
    };
    memcpy(view->ca, tls->certificate.ca, sizeof(view->ca));
    collect_peer_tls_reports(sidecar, KEY_MEMBERS, view);
    collect_peer_tls_reports(sidecar, KEY_WITNESS, view);
    view->absent = find_unregistered_member(sidecar, view);
}

/* --- apply --- */

/* Returns true if PostgreSQL's configuration files must be written again. */
static bool apply_tls_stage_to_config(const struct sidecar *sidecar, struct config *config)
{
    const struct sidecar_tls *tls = sidecar->tls;
    bool ours = !user_overrides_ssl(sidecar);
    bool takes_https = tls_takes_https(&tls->state, &tls->view);
    struct config_tls_use use = {
        .offer = ours && tls_postgres_offers_tls(&tls->state, &tls->view),
        .verify = ours && tls->state.stage >= TLS_STAGE_VERIFIED,
        .enforce = ours && tls->state.stage == TLS_STAGE_ON,
        .http =
            /* Other members treat an https URL as proof that all members can use HTTPS. */
        tls->state.rest < TLS_REST_HTTPS,
        .https_only = takes_https && live_settings_get(sidecar->settings)->require_https,
        .report = { .stage = tls->state.stage, .rest = tls->view.rest, .takes_https = takes_https },
    };
    memcpy(use.report.ca, tls->certificate.ca, sizeof(use.report.ca));
    return config_use_tls(config, &use);
}

static enum api_plaintext allowed_plaintext_requests(enum tls_rest rest)
{
    if (rest == TLS_REST_UNKNOWN)
        return API_PLAINTEXT_READS;
    return rest == TLS_REST_CLOSED ? API_PLAINTEXT_NONE : API_PLAINTEXT_ALL;
}

static void apply_tls_state(struct sidecar *sidecar)
{
    const struct sidecar_tls *tls = sidecar->tls;
    bool on = tls->state.stage == TLS_STAGE_ON;
    if (apply_tls_stage_to_config(sidecar, sidecar->config) && sidecar->postgres != NULL)
        postgres_config_changed(sidecar->postgres, sidecar->config);
    http_tls_allow_plaintext(sidecar->etcd_tls, !on && !tls->view.external);
    http_tls_allow_plaintext(sidecar->peer_tls,
                             tls->view.rest && tls->state.rest != TLS_REST_CLOSED);
    api_server_set_plaintext(sidecar->server, allowed_plaintext_requests(tls->state.rest));
    if (sidecar->etcd_member != NULL)
        etcd_member_set_tls(sidecar->etcd_member,
                            (struct etcd_member_tls){
                                .valid = tls->certificate.problem[0] == '\0',
                                .may_switch = tls_etcd_may_switch(&tls->state, &tls->view),
                                .established = on,
                            });
}

static void log_progress(const struct tls_state *before, const struct tls_state *now)
{
    if (before->stage != now->stage && now->stage == TLS_STAGE_OFFERED)
        log_info("tls: this member is ready for TLS; waiting for the others");
    if (before->stage != now->stage && now->stage == TLS_STAGE_VERIFIED)
        log_info("tls: all members offer TLS; replication now verifies the server");
    if (before->stage != now->stage && now->stage == TLS_STAGE_ON)
        log_info("tls: TLS is on");
    if (before->rest != now->rest && now->rest == TLS_REST_CLOSED)
        log_info("tls: the REST API accepts only HTTPS");
}

void sidecar_tls_update(struct sidecar *sidecar)
{
    struct sidecar_tls *tls = sidecar->tls;
    if (tls == NULL)
        return;
    const struct tls_state before = tls->state;
    bool finished =
        before.stage == TLS_STAGE_ON && (!tls->view.rest || before.rest == TLS_REST_CLOSED);
    if (!finished) {
        fill_tls_view(sidecar, &tls->view);
        tls->state = tls_next_state(before, &tls->view);
        log_progress(&before, &tls->state);
    }
    tls_record_update(tls->record, &tls->state);
    apply_tls_state(sidecar);
}

void sidecar_tls_add_alarms(const struct sidecar *sidecar, struct alarms *alarms)
{
    if (sidecar->tls != NULL)
        tls_raise_alarms(&sidecar->tls->state, &sidecar->tls->view, alarms);
    else if (config_tls_is_undecided(sidecar->config))
        alarm_raise(
            alarms, ALARM_PLAINTEXT,
            "anyone who reaches etcd can control this cluster, and pgvigil.tls.mode is not "
            "set. Turn TLS on with the mode require on every member. If a firewall protects "
            "etcd, set the mode to off and reload");
}

/* --- start, reload and cleanup --- */

static void read_certificate(struct sidecar_tls *tls, const struct config *config)
{
    tls->certificate = tls_certificate_read(config);
    if (tls->certificate.problem[0] != '\0')
        log_warn("tls: other members will not accept this member's certificate: %s",
                 tls->certificate.problem);
}

void sidecar_tls_start(struct sidecar *sidecar)
{
    const struct config *config = sidecar->config;
    if (config->tls.mode == CONFIG_TLS_OFF)
        return;
    struct sidecar_tls *tls = mem_struct(struct sidecar_tls);
    sidecar->tls = tls;
    tls->require = config->tls.mode == CONFIG_TLS_REQUIRE;
    tls->shares = config->tls.restapi;
    tls->record = tls_record_new(sidecar->loop, config->state_dir, &tls->state);
    read_certificate(tls, config);
    fill_tls_view(sidecar, &tls->view);
    sidecar_tls_update(sidecar);
}

void sidecar_tls_reload(struct sidecar *sidecar, struct config *config)
{
    if (sidecar->tls == NULL)
        return;
    read_certificate(sidecar->tls, config);
    (void)apply_tls_stage_to_config(sidecar, config);
}

void sidecar_tls_free(struct sidecar *sidecar)
{
    if (sidecar->tls != NULL)
        tls_record_free(sidecar->tls->record);
    free(sidecar->tls);
}
