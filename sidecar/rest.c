/* Connects the REST server to the components that supply its state and execute its requests. */
#include <string.h>
#include <sys/random.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/keys.h"
#include "sidecar/api/control_accept.h"
#include "sidecar/api/control_failsafe.h"
#include "sidecar/api/control_short.h"
#include "sidecar/postgres/conf/client_tls.h"
#include "sidecar/relocation/progress.h"
#include "sidecar/report/member_key.h"
#include "sidecar/sessions/control_sessions.h"
#include "sidecar/sidecar_internal.h"
#include "json/json.h"

static const struct api_state *get_cached_api_state(void *arg)
{
    const struct sidecar *sidecar = arg;
    return snapshot_cached(sidecar->snapshot);
}

static const struct api_state *get_refreshed_api_state(void *arg)
{
    const struct sidecar *sidecar = arg;
    return snapshot_refreshed(sidecar->snapshot);
}

static void add_urls_of_keys(const struct cluster *cluster, const char *prefix, json_t *urls)
{
    struct cluster_key key = { .name = "" };
    while (cluster_next(cluster, prefix, key.name, &key)) {
        auto_json json_t *value = json_parse_or_null(key.value, strlen(key.value));
        json_array_append(urls, json_object_get(value, "api_url"));
        json_array_append(urls, json_object_get(value, "conn_url"));
    }
}

static void list_members_for_accept(void *arg, struct known_members *list)
{
    const struct sidecar *sidecar = arg;
    const struct member self = member_key_self(sidecar->config);
    control_accept_list_members(&sidecar->machine, sidecar->cluster, sidecar->config, self.api_url,
                                list);
}

/* The state file and the configuration know the members after a restart without etcd (L6). */
static void list_member_urls(void *arg, json_t *urls)
{
    const struct sidecar *sidecar = arg;
    struct known_members known = { .n = 0 };
    api_add_configured_urls(sidecar->config, urls);
    add_urls_of_keys(sidecar->cluster, KEY_MEMBERS, urls);
    add_urls_of_keys(sidecar->cluster, KEY_WITNESS, urls);
    if (!sidecar->options.witness)
        list_members_for_accept(arg, &known);
    for (size_t i = 0; i < known.n; i++)
        json_array_append_new(urls, json_string(known.member[i].api_url));
}

/* --- control requests --- */

static bool drop_slot(void *arg, const char *member)
{
    const struct sidecar *sidecar = arg;
    return sidecar->postgres != NULL && postgres_drop_slot(sidecar->postgres, member);
}

static bool on_reload_request(void *arg, struct text *report)
{
    return sidecar_reload(arg, report);
}

static bool save_operations(void *arg)
{
    const struct sidecar *sidecar = arg;
    return operations_file_save(sidecar->operations_file);
}

static json_t *list_operations(void *arg)
{
    const struct sidecar *sidecar = arg;
    return operation_keys_list(sidecar->operation_keys);
}

static void answer_failsafe(void *arg, const struct api_control_request *request,
                            struct api_pending *pending)
{
    struct sidecar *sidecar = arg;
    /* Read the clock: the loop's cached time may predate the request, and would make this member's
     * acknowledgement expire too early. */
    sidecar->view.now = clock_mono();
    sidecar->view.lease = *lease_keeper_lease(sidecar->keeper);
    if (sidecar->postgres != NULL &&
        text_equal(json_string_at(request->body, "name"), sidecar->view.dcs.leader))
        slot_upkeep_set_failsafe_slots(postgres_slot_upkeep(sidecar->postgres),
                                       json_object_get(request->body, "slots"));
    control_failsafe_answer(&sidecar->machine, sidecar_send, sidecar, request, pending);
}

static void answer_short_lease(void *arg, const struct api_control_request *request,
                               struct api_pending *pending)
{
    struct sidecar *sidecar = arg;
    uint64_t random;
    if (sidecar->grantor_seed == 0 &&
        getrandom(&random, sizeof(random), GRND_NONBLOCK) == (ssize_t)sizeof(random))
        sidecar->grantor_seed = (int64_t)(random >> 2) + 1;
    if (sidecar->grantor_seed == 0)
        api_pending_reply(pending, 503, "the kernel has no random numbers yet");
    else
        control_short_answer(&sidecar->view, sidecar->grantor_seed, sidecar_send, sidecar, request,
                             pending);
}

static void on_etcd_cluster_accepted(void *arg)
{
    sidecar_send(arg, &(struct machine_event){ .kind = MACHINE_ACCEPT });
}

static void on_upgrade_reverted(void *arg)
{
    sidecar_send(arg, &(struct machine_event){ .kind = MACHINE_REVERT_UPGRADE });
}

static void describe_self_to_poolers(void *arg, struct member *ret_self, int64_t *ret_connections,
                                     struct pooler_answer *answer)
{
    const struct sidecar *sidecar = arg;
    *ret_self = member_key_self(sidecar->config);
    *ret_connections = pooler_role_connections(sidecar->pooler_role);
    const struct settings *settings = live_settings_get(sidecar->settings);
    answer->track_parameters = settings->pooler_track_parameters;
    answer->require_client_tls = client_tls_is_required(sidecar->config, settings);
}

static void create_control_handlers(struct sidecar *sidecar)
{
    sidecar->control_dcs = control_dcs_new(&(struct control_dcs_spec){
        .loop = sidecar->loop,
        .etcd = sidecar->etcd,
        .cluster = sidecar->cluster,
        .http = sidecar->http,
        .tls = sidecar->peer_tls,
        .config = sidecar->config,
        .machine = &sidecar->machine,
        .send = sidecar_send,
        .state = get_refreshed_api_state,
        .changed = sidecar_schedule_urgent_cycle,
        .drop_slot = drop_slot,
        .arg = sidecar,
    });
    control_dcs_install(sidecar->control_dcs, &sidecar->control);
    if (sidecar->etcd_member != NULL)
        etcd_member_install_recover_handler(sidecar->etcd_member, &sidecar->control);
    relocation_progress_install(&sidecar->machine, &sidecar->control);
    if (sidecar->options.witness)
        return;
    const struct control_local_spec local = {
        .loop = sidecar->loop,
        .machine = &sidecar->machine,
        .send = sidecar_send,
        .state = get_refreshed_api_state,
        .reload = on_reload_request,
        .save = save_operations,
        .arg = sidecar,
    };
    sidecar->control_local = control_local_new(&local, &sidecar->control);
    sidecar->wal_offer = wal_offer_new(sidecar->postgres, &sidecar->control);
    sidecar->control_sessions =
        control_sessions_new(postgres_server(sidecar->postgres), &sidecar->control);
    backups_register_api(sidecar->backups, &sidecar->control);
    sidecar->control.ops[API_FAILSAFE] = (struct api_op){ answer_failsafe, sidecar };
    sidecar->control.ops[API_SHORT_LEASE] = (struct api_op){ answer_short_lease, sidecar };
    const struct control_accept_spec accept = {
        .loop = sidecar->loop,
        .http = sidecar->http,
        .tls = sidecar->peer_tls,
        .state = get_refreshed_api_state,
        .members = list_members_for_accept,
        .accepted = on_etcd_cluster_accepted,
        .reverts = on_upgrade_reverted,
        .arg = sidecar,
    };
    sidecar->control_accept = control_accept_new(&accept, &sidecar->control);
    const struct pooler_polls_spec poolers = {
        .loop = sidecar->loop,
        .machine = &sidecar->machine,
        .config = &sidecar->config,
        .state = get_cached_api_state,
        .describe = describe_self_to_poolers,
        .changed = sidecar_schedule_urgent_cycle,
        .arg = sidecar,
    };
    sidecar->pooler_polls = pooler_polls_new(&poolers, &sidecar->control);
    sidecar->installation =
        installation_new(postgres_server(sidecar->postgres),
                         pooler_polls_roster(sidecar->pooler_polls), &sidecar->control);
    sidecar->pooler_logins = pooler_logins_new(postgres_server(sidecar->postgres),
                                               pooler_polls_roster(sidecar->pooler_polls));
}

/* --- the server --- */

enum err_code sidecar_rest_new(struct sidecar *sidecar, struct err *err)
{
    create_control_handlers(sidecar);
    sidecar->snapshot = snapshot_new(&(struct snapshot_spec){
        .loop = sidecar->loop,
        .scope = sidecar->config->scope,
        .name = sidecar->config->name,
        .config = &sidecar->config,
        .machine = &sidecar->machine,
        .cluster = sidecar->cluster,
        .keeper = sidecar->keeper,
        .longest_cycle_ms = &sidecar->longest_cycle_ms,
        .rule_counts = sidecar->decisions.rule_counts,
        .operations = { list_operations, sidecar },
        .poolers = sidecar->options.witness ? NULL : pooler_polls_roster(sidecar->pooler_polls),
        .views = sidecar->views,
        .postgres = sidecar->postgres,
        .alarms = &sidecar->alarms,
        .lag = &sidecar->lag,
        .certificates = sidecar->certificate_meter,
        .timeline_skip = &sidecar->timeline_skip,
        .backups = sidecar->backups,
        .control_local = sidecar->control_local,
        .etcd_member = sidecar->etcd_member,
        .etcd_health = sidecar->etcd_health,
    });
    char host[LIMIT_URL];
    struct api_server_spec spec = {
        .loop = sidecar->loop,
        .state = get_refreshed_api_state,
        .cached_state = get_cached_api_state,
        .members = list_member_urls,
        .state_arg = sidecar,
        .control = &sidecar->control,
    };
    enum err_code code = api_settings_from_config(sidecar->config, host, &spec.settings, err);
    return code == ERR_OK ? api_server_new(&spec, &sidecar->server, err) : code;
}

void sidecar_rest_free(struct sidecar *sidecar)
{
    sidecar->control.ops[API_POOLER].run = NULL; /* freeing the server runs the loop */
    sidecar->control.ops[API_POOLER_RECONNECT].run = NULL;
    sidecar->pooler_logins = pooler_logins_free(sidecar->pooler_logins);
    pooler_polls_free(sidecar->pooler_polls);
    installation_free(sidecar->installation);
    wal_offer_free(sidecar->wal_offer);
    control_sessions_free(sidecar->control_sessions);
    control_accept_free(sidecar->control_accept);
    control_local_free(sidecar->control_local);
    control_dcs_free(sidecar->control_dcs);
    api_server_free(sidecar->server);
    snapshot_free(sidecar->snapshot);
}
