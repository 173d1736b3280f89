/* Creates and frees the sidecar's components, in the order of their dependencies. */
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/tags_json.h"
#include "http/http.h"
#include "sidecar/act/history_key.h"
#include "sidecar/config/client_certificates.h"
#include "sidecar/config/tls_files.h"
#include "sidecar/etcd_member/etcd_argv.h"
#include "sidecar/sidecar_internal.h"

enum { DEAD_PEER_MS = 5000 };

static void on_settings_changed(void *arg, const struct settings *settings)
{
    struct sidecar *sidecar = arg;
    if (sidecar->postgres != NULL)
        postgres_settings_changed(sidecar->postgres, settings);
    lease_keeper_set_ttl(sidecar->keeper, settings->ttl_s * 1000);
    cluster_set_ttl(sidecar->cluster, settings->ttl_s * 1000);
}

static enum err_code build_settings(struct sidecar *sidecar, struct err *err)
{
    const struct live_settings_spec spec = { .cpu_limited = sidecar->options.cpu_limited,
                                             .changed = on_settings_changed,
                                             .arg = sidecar };
    enum err_code code = live_settings_new(&spec, sidecar->config, &sidecar->settings, err);
    if (code == ERR_OK)
        code = tags_from_json(sidecar->config->tags, &sidecar->tags, err);
    return code;
}

static enum err_code build_tls(struct sidecar *sidecar, struct err *err)
{
    const struct config *config = sidecar->config;
    struct client_certificates certificates;
    if (config->tls.mode == CONFIG_TLS_OFF && tls_record_check_may_disable(config, err) != ERR_OK)
        return ERR_CONFLICT;
    client_certificates_warn(config);
    enum err_code code = client_certificates_load(config, &certificates, err);
    if (code != ERR_OK)
        return code;
    sidecar->etcd_tls = certificates.etcd;
    sidecar->peer_tls = certificates.peers;
    return ERR_OK;
}

static void build_etcd_client(struct sidecar *sidecar)
{
    const struct config *config = sidecar->config;
    const char *endpoints[LIMIT_ENDPOINTS + 1] = { NULL };
    for (size_t i = 0; i < config->etcd.endpoints.n && i < LIMIT_ENDPOINTS; i++)
        endpoints[i] = config->etcd.endpoints.item[i];
    sidecar->http = http_new(sidecar->loop, DEAD_PEER_MS);
    http_set_scope(sidecar->http, sidecar->config->scope);
    /* A member whose URL has a host name listens on all addresses (etcd_listen_url). */
    const struct config_member *self = config_own_member(&config->managed);
    if (self != NULL)
        http_set_loopback_host(sidecar->http, self->client_url);
    for (size_t i = 0; endpoints[i] != NULL; i++)
        http_resolve_ahead(sidecar->http, endpoints[i]);
    const struct etcd_config etcd_config = { .endpoints = endpoints,
                                             .tls = sidecar->etcd_tls,
                                             .user = config->etcd.username,
                                             .password = config->etcd.password,
                                             .managed = !config->etcd.external,
                                             .srv = config->etcd.srv,
                                             .srv_suffix = config->etcd.srv_suffix,
                                             .srv_https =
                                                 text_equal(config->etcd.protocol, "https") };
    sidecar->etcd = etcd_new(sidecar->loop, sidecar->http, &etcd_config);
}

static void on_guard_event(void *arg)
{
    struct sidecar *sidecar = arg;
    if (sidecar->postgres != NULL)
        postgres_guard_changed(sidecar->postgres);
    sidecar_schedule_urgent_cycle(sidecar);
}

static enum err_code build_guard(struct sidecar *sidecar, struct err *err)
{
    const struct supervisor_spec spec = { .loop = sidecar->loop,
                                          .program = sidecar->options.guard_path,
                                          .status_changed = on_guard_event,
                                          .request_cycle = sidecar_schedule_cycle,
                                          .arg = sidecar };
    enum err_code code = supervisor_new(&spec, sidecar->config, &sidecar->supervisor, err);
    if (code == ERR_OK)
        sidecar->guard = supervisor_client(sidecar->supervisor);
    return code;
}

static void build_recorder(struct sidecar *sidecar)
{
    sidecar->recorder = recorder_new(&(struct recorder_spec){
        .loop = sidecar->loop,
        .state_dir = sidecar->config->state_dir,
        .record = &sidecar->machine.record,
        .send = sidecar_send,
        .arg = sidecar,
    });
    sidecar->origin = origin_new(sidecar->loop, sidecar->etcd, sidecar_schedule_cycle, sidecar);
    sidecar->operations_file =
        operations_file_new(sidecar->loop, sidecar->config->state_dir, sidecar->config->name,
                            &sidecar->machine.journal, sidecar_send, sidecar);
}

static bool format_confirmed_key(void *arg, struct text *value, int64_t *ret_sync_revision)
{
    const struct sidecar *sidecar = arg;
    return confirmed_key_format(&sidecar->boundaries, &sidecar->view, value, ret_sync_revision);
}

static bool format_config_key(void *arg, struct text *to)
{
    const struct sidecar *sidecar = arg;
    bool new_cluster = run_current_action(&sidecar->machine.run) == ACT_BOOTSTRAP;
    bool new_data =
        postgres_created_data(sidecar->postgres) || sidecar->view.dcs.upgrade.restored.id != 0;
    live_settings_format_config_key(sidecar->settings, sidecar->config, new_cluster, new_data, to);
    return true;
}

static bool format_history_key(void *arg, struct text *to)
{
    const struct sidecar *sidecar = arg;
    size_t max = (size_t)live_settings_get(sidecar->settings)->max_timelines_history;
    const char *file = probe_history_file(postgres_server(sidecar->postgres)->probe);
    history_key_format(sidecar->cluster, &sidecar->view, file, max, to);
    return true;
}

static const char *offer_wal(void *arg)
{
    const struct sidecar *sidecar = arg;
    return wal_offer_open(sidecar->wal_offer);
}

/* Sends the guard a new fencing deadline. Called for each confirmed lease renewal (L3). */
static void send_deadline_to_guard(void *arg, struct mono deadline, int64_t lease_id,
                                   int64_t create_revision, struct guard_halt halt)
{
    struct sidecar *sidecar = arg;
    const struct guard_cookie cookie = { lease_id, create_revision };
    if (sidecar->guard != NULL)
        guard_deadline(sidecar->guard, deadline, cookie, halt, NULL, NULL);
}

static void build_dcs_components(struct sidecar *sidecar)
{
    const struct config *config = sidecar->config;
    bool witness = sidecar->options.witness;
    int64_t ttl_ms = live_settings_get(sidecar->settings)->ttl_s * 1000;
    sidecar->cluster = cluster_new(&(struct cluster_spec){
        .loop = sidecar->loop,
        .etcd = sidecar->etcd,
        .prefix = config->prefix,
        .self = config->name,
        .ttl_ms = ttl_ms,
        .changed = sidecar_schedule_urgent_cycle,
        .arg = sidecar,
    });
    sidecar->keeper = lease_keeper_new(&(struct lease_keeper_spec){
        .loop = sidecar->loop,
        .etcd = sidecar->etcd,
        .cluster = sidecar->cluster,
        .ttl_ms = ttl_ms,
        .cpu_limited = live_settings_policy(sidecar->settings, config).cpu_limited,
        .deadline = witness ? NULL : send_deadline_to_guard,
        .confirmed = witness ? NULL : format_confirmed_key,
        .changed = sidecar_schedule_urgent_cycle,
        .arg = sidecar,
    });
    sidecar->publish = publish_new(&(struct publish_spec){
        .loop = sidecar->loop,
        .etcd = sidecar->etcd,
        .cluster = sidecar->cluster,
        .keeper = sidecar->keeper,
    });
    sidecar->operation_keys =
        operation_keys_new(sidecar->loop, sidecar->etcd, sidecar->cluster, &sidecar->machine);
}

static void on_password_set(void *arg, const char *role, const char *password)
{
    const struct sidecar *sidecar = arg;
    if (sidecar->pooler_logins != NULL)
        pooler_logins_add(sidecar->pooler_logins, role, password);
}

static void build_postgres_components(struct sidecar *sidecar)
{
    sidecar->postgres = postgres_new(&(struct postgres_parts){
        .loop = sidecar->loop,
        .guard = sidecar->guard,
        .http = sidecar->http,
        .peer_tls = sidecar->peer_tls,
        .config = sidecar->config,
        .settings = live_settings_get(sidecar->settings),
        .stale = sidecar_schedule_urgent_cycle,
        .password_set = on_password_set,
        .arg = sidecar,
    });
    sidecar->pooler_role = pooler_role_new(postgres_server(sidecar->postgres));
    sidecar->remote_key = remote_key_new(sidecar->loop, sidecar->etcd, sidecar->cluster);
    sidecar->stale_records = stale_records_new(sidecar->loop, sidecar->etcd, sidecar->cluster);
    sidecar->backups = backups_new(sidecar->loop, sidecar->postgres, sidecar->publish,
                                   sidecar->cluster, &sidecar->view);
    sidecar->announcer = announcer_new(&sidecar->machine, sidecar->postgres, sidecar->publish);
    sidecar->steps_dcs = steps_dcs_new(&(struct steps_dcs_spec){
        .loop = sidecar->loop,
        .etcd = sidecar->etcd,
        .cluster = sidecar->cluster,
        .keeper = sidecar->keeper,
        .publish = sidecar->publish,
        .config = format_config_key,
        .history = format_history_key,
        .offer_wal = offer_wal,
        .arg = sidecar,
    });
    sidecar->steps_postgres = steps_postgres_new(sidecar->postgres);
    sidecar->runner = runner_new(&(struct runner_spec){
        .machine = &sidecar->machine,
        .dcs = sidecar->steps_dcs,
        .postgres = sidecar->steps_postgres,
        .scripts = &sidecar->scripts,
        .send = sidecar_send,
        .arg = sidecar,
    });
    sidecar->node_probes = node_probes_new();
    sidecar->peers = peers_new(&(struct peers_spec){
        .loop = sidecar->loop,
        .http = sidecar->http,
        .tls = sidecar->peer_tls,
        .changed = sidecar_schedule_urgent_cycle,
        .arg = sidecar,
    });
}

static void build_hooks(struct sidecar *sidecar)
{
    sidecar->scripts = (struct scripts){ .loop = sidecar->loop, .config = &sidecar->config };
    sidecar->callbacks = callbacks_new(&(struct callbacks_spec){
        .scripts = &sidecar->scripts,
        .machine = &sidecar->machine,
        .guard = sidecar->guard,
        .changed = sidecar_schedule_urgent_cycle,
        .arg = sidecar,
    });
    sidecar->watchdog =
        watchdog_link_new(sidecar->loop, sidecar->guard, sidecar_schedule_urgent_cycle, sidecar);
}

static void build_rounds(struct sidecar *sidecar)
{
    sidecar->short_round = short_round_new(&(struct short_round_spec){
        .loop = sidecar->loop,
        .http = sidecar->http,
        .tls = sidecar->peer_tls,
        .etcd = sidecar->etcd,
        .cluster = sidecar->cluster,
        .keeper = sidecar->keeper,
        .config = &sidecar->config,
    });
    sidecar->failsafe = failsafe_round_new(&(struct failsafe_round_spec){
        .loop = sidecar->loop,
        .http = sidecar->http,
        .tls = sidecar->peer_tls,
        .username = sidecar->config->ctl.username,
        .password = sidecar->config->ctl.password,
        .keeper = sidecar->keeper,
    });
}

static void build_etcd_member(struct sidecar *sidecar)
{
    const struct config *config = sidecar->config;
    if (config->managed.name == NULL)
        return; /* etcd is external, or this data member runs no etcd */
    sidecar->etcd_member = etcd_member_new(&(struct etcd_member_spec){
        .loop = sidecar->loop,
        .config = config,
        .etcd = sidecar->etcd,
        .http = sidecar->http,
        .etcd_tls = sidecar->etcd_tls,
        .peer_tls = sidecar->peer_tls,
        .guard_path = sidecar->options.guard_path,
        .ttl_ms = live_settings_get(sidecar->settings)->ttl_s * 1000,
        .changed = sidecar_schedule_cycle,
        .arg = sidecar,
    });
}

static void build_etcd_health(struct sidecar *sidecar)
{
    sidecar->etcd_health = etcd_health_new(&(struct etcd_health_spec){
        .managed = sidecar->etcd_member != NULL || !sidecar->config->etcd.external,
        .loop = sidecar->loop,
        .etcd = sidecar->etcd,
        .changed = sidecar_schedule_cycle,
        .arg = sidecar,
    });
}

static enum err_code build_components(struct sidecar *sidecar, struct err *err)
{
    enum err_code code = build_settings(sidecar, err);
    if (code == ERR_OK)
        code = build_tls(sidecar, err);
    if (code != ERR_OK)
        return code;
    build_etcd_client(sidecar);
    if (!sidecar->options.witness) {
        build_recorder(sidecar);
        code = build_guard(sidecar, err);
        if (code != ERR_OK)
            return code;
    }
    build_dcs_components(sidecar);
    if (!sidecar->options.witness) {
        build_postgres_components(sidecar);
        build_hooks(sidecar);
        build_rounds(sidecar);
    }
    build_etcd_member(sidecar);
    build_etcd_health(sidecar);
    sidecar->reach = primary_reach_new(sidecar->loop, sidecar->options.witness);
    sidecar->drift_watch = drift_watch_new(&(struct drift_watch_spec){
        .loop = sidecar->loop,
        .http = sidecar->http,
        .tls = sidecar->peer_tls,
        .cluster = sidecar->cluster,
        .config = &sidecar->config,
    });
    sidecar->certificate_meter =
        certificate_meter_new(sidecar->loop, &sidecar->config, sidecar->postgres);
    sidecar->views = view_ring_new();
    return sidecar_rest_new(sidecar, err);
}

enum err_code sidecar_new(struct loop *loop, const struct sidecar_options *options,
                          struct config *config, struct sidecar **ret_sidecar, struct err *err)
{
    struct sidecar *sidecar = mem_struct(struct sidecar);
    sidecar->loop = loop;
    sidecar->options = *options;
    sidecar->config = config;
    struct mono now = clock_mono();
    machine_init(&sidecar->machine, &sidecar->view, now, clock_wall().ms - now.ms);
    sidecar->cycle_timer = loop_timer(loop, sidecar_cycle, sidecar);
    sidecar->urgent = loop_defer(loop, sidecar_cycle, sidecar);
    enum err_code code = build_components(sidecar, err);
    if (code != ERR_OK) {
        sidecar_free(sidecar);
        return code;
    }
    sidecar_tls_start(sidecar);
    sidecar_watch_start(sidecar);
    sidecar_watch_certificates(sidecar);
    sidecar_apply_passwords(sidecar, config);
    sidecar_watch_passwords(sidecar, config);
    sidecar_schedule_urgent_cycle(sidecar);
    *ret_sidecar = sidecar;
    return ERR_OK;
}

struct sidecar *sidecar_free(struct sidecar *sidecar)
{
    if (sidecar == NULL)
        return NULL;
    sidecar->freeing = true;
    start_watch_free(sidecar->start_watch);
    file_watch_free(sidecar->certificates);
    password_watch_free(sidecar->password_files);
    sidecar_tls_free(sidecar);
    sidecar_rest_free(sidecar); /* runs the loop, which may schedule a cycle */
    drift_watch_free(sidecar->drift_watch);
    certificate_meter_free(sidecar->certificate_meter);
    etcd_health_free(sidecar->etcd_health);
    view_ring_free(sidecar->views);
    announcer_free(sidecar->announcer);
    backups_free(sidecar->backups);
    callbacks_free(sidecar->callbacks);
    remote_key_free(sidecar->remote_key);
    stale_records_free(sidecar->stale_records);
    source_free(sidecar->cycle_timer);
    source_free(sidecar->urgent);
    etcd_member_free(sidecar->etcd_member);
    runner_free(sidecar->runner);
    steps_postgres_free(sidecar->steps_postgres);
    steps_dcs_free(sidecar->steps_dcs);
    peers_free(sidecar->peers);
    node_probes_free(sidecar->node_probes);
    primary_reach_free(sidecar->reach);
    short_round_free(sidecar->short_round);
    failsafe_round_free(sidecar->failsafe);
    pooler_role_free(sidecar->pooler_role);
    postgres_free(sidecar->postgres);
    watchdog_link_free(sidecar->watchdog);
    supervisor_free(sidecar->supervisor);
    operation_keys_free(sidecar->operation_keys);
    operations_file_free(sidecar->operations_file);
    publish_free(sidecar->publish);
    lease_keeper_free(sidecar->keeper);
    origin_free(sidecar->origin);
    cluster_free(sidecar->cluster);
    etcd_free(sidecar->etcd);
    http_free(sidecar->http);
    http_tls_free(sidecar->etcd_tls);
    http_tls_free(sidecar->peer_tls);
    recorder_free(sidecar->recorder);
    live_settings_free(sidecar->settings);
    config_free(sidecar->config);
    config_free(sidecar->former_config);
    free(sidecar);
    return NULL;
}
