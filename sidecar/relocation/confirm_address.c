#include "sidecar/relocation/confirm_address.h"

#include <inttypes.h>
#include <signal.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "http/own_address.h"
#include "loop/detached.h"
#include "sidecar/api/details.h"
#include "sidecar/etcd_member/peer_status.h"
#include "sidecar/guard_client/guard_client_identity.h"
#include "sidecar/postgres/datadir/standby_signal.h"
#include "sidecar/relocation/address_record.h"
#include "sidecar/relocation/aliases.h"
#include "sidecar/relocation/detach.h"
#include "sidecar/relocation/volumes.h"
#include "json/json.h"

enum {
    LOOKUP_MS = 1000,
    ALIASES_MS = 3000,
    REPLY_MS = 200,          /* for the last reply to leave before the server closes */
    CERTIFICATES_MS = 10000, /* they may be issued for the new names after the start */
};

enum hold_state {
    HOLD_NONE,
    HOLD_CHANGED, /* the configured address is not the recorded one */
    HOLD_FOREIGN, /* the address is unchanged, but no longer belongs to this machine */
    HOLD_STOPPED, /* a signal ended the wait */
};

struct hold {
    struct loop *loop;
    const struct config *config;
    const struct api_settings *rest;
    enum hold_state status;
    struct addresses former, now;
    struct volume_contents volumes;
    struct own_address *lookup;
    struct detached *aliases;
    struct source *aliases_retry;
    struct source *end, *certificates; /* NULL unless the server runs */
    struct api_server *server;
    struct api_control control;
    struct api_state state;
    struct decision decision;
    char peer_status[PEER_STATUS_MAX + 1];
};

/* --- detecting a changed address --- */

static const char *own_address_of(const struct addresses *addresses)
{
    return addresses->peer[0] != '\0' ? addresses->peer : addresses->rest;
}

static void resume_startup(struct hold *hold)
{
    hold->status = HOLD_NONE;
    if (hold->end != NULL)
        source_arm_in(hold->end, REPLY_MS);
}

static void on_lookup(void *arg, const char *address, const struct err *)
{
    struct hold *hold = arg;
    if (address == NULL)
        return;
    (void)text_copy(hold->now.local, sizeof(hold->now.local), address);
    if (hold->status == HOLD_FOREIGN)
        resume_startup(hold);
}

/* Waits up to LOOKUP_MS. The lookup then continues, because an interface or DNS may come up
 * late. */
static bool resolves_to_this_machine(struct hold *hold, const char *host)
{
    own_address_free(hold->lookup);
    hold->lookup = own_address_start(hold->loop, host, on_lookup, hold);
    own_address_wait(hold->lookup, LOOKUP_MS);
    return hold->now.local[0] != '\0';
}

struct alias_query {
    struct addresses former, now;
};

static void find_aliases(void *value)
{
    struct alias_query *query = value;
    aliases_adopt(&query->former, &query->now);
}

static void raise_address_alarm(struct hold *hold);

static void on_aliases_found(void *arg, const void *value)
{
    struct hold *hold = arg;
    hold->former = ((const struct alias_query *)value)->former;
    hold->aliases = detached_free(hold->aliases);
    if (hold->status != HOLD_CHANGED ||
        relocation_address_has_changed(&hold->former, &hold->now, false))
        return;
    if (hold->former.local[0] == '\0' || hold->now.local[0] != '\0') {
        resume_startup(hold);
        return;
    }
    hold->status = HOLD_FOREIGN;
    raise_address_alarm(hold);
}

/* Repeats itself, because DNS may come up late. */
static void look_for_aliases(void *arg)
{
    struct hold *hold = arg;
    const struct alias_query query = { hold->former, hold->now };
    if (hold->aliases == NULL)
        hold->aliases =
            detached_start(hold->loop, find_aliases, &query, sizeof(query), on_aliases_found, hold);
    source_arm_in(hold->aliases_retry, ALIASES_MS);
}

/* Names are not resolved in a pod, whose IP address may have been the original's a moment ago. */
static bool is_at_another_address(struct hold *hold, bool in_pod)
{
    if (!in_pod && relocation_address_has_changed(&hold->former, &hold->now, in_pod)) {
        hold->aliases_retry = loop_timer(hold->loop, look_for_aliases, hold);
        look_for_aliases(hold);
        if (hold->aliases != NULL)
            detached_wait(hold->aliases, LOOKUP_MS);
    }
    return relocation_address_has_changed(&hold->former, &hold->now, in_pod);
}

/* True if this instance's guard serves PostgreSQL, which shows that the address check once
 * passed. */
bool confirm_address_is_needless(const struct config *config)
{
    char path[LIMIT_PATH];
    const struct guard_instance instance = { .data_dir = config->postgresql.data_dir,
                                             .prefix = config->prefix,
                                             .scope = config->scope };
    const char *socket = config->postgres_socket != NULL
                             ? config->postgres_socket
                             : path_join(path, config->state_dir, "guard.sock");
    return instance.data_dir != NULL && guard_serves(socket, &instance) == GUARD_SERVES_THIS;
}

/* Checks whether the configured address has changed or no longer belongs to this machine. The
 * latter is skipped if it never did, as behind NAT, and in a pod, whose name can resolve late. */
static enum hold_state check_addresses(struct hold *hold)
{
    const struct addresses *former = &hold->former;
    bool in_pod = getenv("KUBERNETES_SERVICE_HOST") != NULL;
    bool known = hold->config->check_addresses && hold->volumes.data &&
                 former_addresses_find(hold->config, &hold->now, &hold->former);
    bool changed = known && is_at_another_address(hold, in_pod);
    bool was_local = known && !changed && former->local[0] != '\0' &&
                     strcmp(own_address_of(former), own_address_of(&hold->now)) == 0;
    char host[LIMIT_URL];
    int port;
    bool foreign = !in_pod && !(was_local && resolves_to_this_machine(hold, former->local)) &&
                   config_split_address(own_address_of(&hold->now), 0, host, &port) &&
                   !resolves_to_this_machine(hold, host) && was_local;
    if ((!changed && !foreign) || confirm_address_is_needless(hold->config))
        return HOLD_NONE;
    return changed ? HOLD_CHANGED : HOLD_FOREIGN;
}

/* --- POST /pgvigil/relocate --- */

static void explain_move_obstacle(const struct hold *hold, struct text *why)
{
    const struct addresses *former = &hold->former, *now = &hold->now;
    switch (relocation_move_obstacle(former, now,
                                     json_object_get(hold->volumes.peers, now->name) != NULL)) {
    case MOVE_IS_POSSIBLE:
        break;
    case MOVE_OTHER_MEMBER:
        text_addf(why,
                  "these volumes were last used by %s at %s, and may have its only copy of the "
                  "latest commits. Start them with that name and address, and give every other "
                  "member volumes of its own",
                  former->name[0] != '\0' ? former->name : "the member", own_address_of(former));
        break;
    case MOVE_EXCHANGED:
        text_addf(why,
                  "etcd members cannot exchange their addresses; return %s to %s, or first move it "
                  "to an unused address",
                  now->name, former->peer);
        break;
    }
}

static void explain_refusal(const struct hold *hold, enum relocation as, struct text *why)
{
    const char *shared = relocation_shared_etcd_address(&hold->former, &hold->now);
    if (hold->status != HOLD_CHANGED)
        text_add(why, hold->status == HOLD_FOREIGN
                          ? alarm_most_urgent_message(&hold->state.alarms)
                          : "the sidecar is starting or stopping; try again");
    else if (as == RELOCATION_COPY && shared != NULL && hold->now.external)
        text_addf(
            why,
            "the copy would use the original's keys, %s in the etcd at %s; set another scope, "
            "namespace or etcd on each member of the copy, and restart their sidecars",
            hold->now.prefix, shared);
    else if (as == RELOCATION_COPY && shared != NULL)
        text_addf(why,
                  "pgvigil.etcd.members still lists %s, a member of the original; list only the "
                  "copy's own members, and restart the sidecar",
                  shared);
    else if (as == RELOCATION_MOVED)
        explain_move_obstacle(hold, why);
}

static void reply_with_relocation_check(const struct hold *hold, enum relocation as,
                                        const struct text *why, struct api_pending *pending)
{
    const char *data = hold->config->postgresql.data_dir;
    bool was_primary = data != NULL && standby_signal_read(data) == STANDBY_SIGNAL_ABSENT;
    auto_json json_t *facts =
        json_pack("{s:s,s:b,s:s*,s:s*,s:b,s:b}", "name", hold->config->name, "held", true,
                  "refused", why->len > 0 ? text_str(why) : NULL, "former",
                  text_equal(hold->former.rest, FORMER_ADDRESS_UNKNOWN) ? NULL : hold->former.rest,
                  "rebuilds", relocation_rebuilds_etcd(&hold->former, &hold->now, as),
                  "was_primary", was_primary);
    json_object_set_new(facts, "former_name", json_string(hold->former.name));
    json_object_set(facts, "former_peers", hold->volumes.peers);
    if (hold->volumes.etcd_cluster_id != 0)
        json_object_set_new(facts, "etcd_cluster",
                            json_sprintf("%" PRIx64, hold->volumes.etcd_cluster_id));
    auto_text struct text body = text_new(LIMIT_HTTP_BODY);
    json_write_python(&body, facts);
    api_pending_reply(pending, 200, text_str(&body));
}

/* Detaches the volumes if needed. Saves the former addresses first, because detaching erases older
 * evidence of them, and the new ones last, so that after a crash startup is still blocked. */
static enum err_code apply_relocation(struct hold *hold, enum relocation as, bool keep_etcd,
                                      struct err *err)
{
    enum err_code code = address_record_write(hold->config, &hold->former, err);
    if (code == ERR_OK && !keep_etcd && relocation_rebuilds_etcd(&hold->former, &hold->now, as))
        code = detach_volumes(hold->config, as, err);
    return code == ERR_OK ? address_record_write(hold->config, &hold->now, err) : code;
}

static void on_relocate(void *arg, const struct api_control_request *request,
                        struct api_pending *pending)
{
    struct hold *hold = arg;
    bool copy = text_equal(json_string_at(request->body, "as"), "copy");
    bool keep_etcd = !copy && json_true_at(request->body, "keep_etcd");
    enum relocation as = copy ? RELOCATION_COPY : RELOCATION_MOVED;
    auto_text struct text why = text_new(LIMIT_LOG_LINE);
    struct err err;
    explain_refusal(hold, as, &why);
    if (json_true_at(request->body, "check")) {
        reply_with_relocation_check(hold, as, &why, pending);
    } else if (why.len > 0) {
        api_pending_reply(pending, 409, text_str(&why));
    } else if (apply_relocation(hold, as, keep_etcd, &err) != ERR_OK) {
        api_pending_reply(pending, 500, err.text);
    } else {
        log_warn("relocate: an administrator declared that this member %s",
                 copy ? "is a copy" : "has moved");
        api_pending_reply(pending, 202, "starting");
        resume_startup(hold);
    }
}

/* --- waiting for the administrator --- */

static void raise_address_alarm(struct hold *hold)
{
    struct alarms *alarms = &hold->state.alarms;
    bool by_peer = hold->former.peer[0] != '\0' && hold->now.peer[0] != '\0' &&
                   strcmp(hold->former.peer, hold->now.peer) != 0;
    if (hold->status == HOLD_CHANGED)
        alarm_raise(alarms, ALARM_ADDRESS_CHANGED,
                    "this member's volumes were last used at %s and it is now at %s, so etcd and "
                    "PostgreSQL are not started. Run \"pgvigilctl relocate copy\" if they are a "
                    "copy, or \"pgvigilctl relocate moved\" if the member no longer runs at the "
                    "former address",
                    by_peer ? hold->former.peer : hold->former.rest,
                    by_peer ? hold->now.peer : hold->now.rest);
    else
        alarm_raise(alarms, ALARM_ADDRESS_CHANGED,
                    "the configured address %s no longer belongs to this machine, so etcd and "
                    "PostgreSQL are not started. On a cloned machine, configure the clone's own "
                    "addresses, restart the sidecar and run \"pgvigilctl relocate copy\". "
                    "Otherwise restore the address or its DNS entry",
                    own_address_of(&hold->now));
    log_with(LOG_LEVEL_WARN,
             (struct log_fields){ .alarm = alarm_name(ALARM_ADDRESS_CHANGED), .outcome = "raised" },
             "alarm %s: %s", alarm_name(ALARM_ADDRESS_CHANGED), alarm_most_urgent_message(alarms));
}

static void on_details(void *arg, const struct api_control_request *, struct api_pending *pending)
{
    const struct hold *hold = arg;
    const struct details_input input = { .state = &hold->state,
                                         .config = hold->config,
                                         .now = loop_now(hold->loop) };
    auto_json json_t *status = details_status(&input);
    auto_text struct text body = text_new(LIMIT_HTTP_BODY);
    json_write_python(&body, status);
    api_pending_reply(pending, 200, text_str(&body));
}

/* Sets up the REST state. /pgvigil/etcd reports "starting", so that no peer bootstraps (E1). */
static void init_api_state(struct hold *hold)
{
    const struct config *config = hold->config;
    auto_text struct text peer_status = text_new(PEER_STATUS_MAX);
    if (config->managed.name != NULL)
        peer_status_write_starting(&peer_status, config->managed.name);
    (void)text_copy(hold->peer_status, sizeof(hold->peer_status), text_str(&peer_status));
    hold->decision = (struct decision){ .action = ACT_WAIT,
                                        .rule = "address-changed",
                                        .reason = "not started because its address has changed" };
    hold->state.scope = config->scope;
    hold->state.name = config->name;
    hold->state.witness = config->postgresql.data_dir == NULL;
    hold->state.decision = &hold->decision;
    hold->state.postgres.state = MEMBER_STOPPED;
    hold->state.etcd = (struct api_etcd){ .managed = config->managed.name != NULL,
                                          .peer_status = hold->peer_status };
    hold->control.ops[API_RELOCATE] = (struct api_op){ on_relocate, hold };
    hold->control.ops[API_DETAILS] = (struct api_op){ on_details, hold };
}

static const struct api_state *get_api_state(void *arg)
{
    const struct hold *hold = arg;
    return &hold->state;
}

static void list_member_urls(void *arg, json_t *urls)
{
    const struct hold *hold = arg;
    api_add_configured_urls(hold->config, urls);
}

static void stop_loop(void *arg)
{
    loop_stop(arg);
}

static void on_signal(void *arg, int signum)
{
    struct hold *hold = arg;
    if (signum == SIGHUP) {
        log_warn("reload: the sidecar must be restarted while its address is in question");
        return;
    }
    hold->status = HOLD_STOPPED;
    loop_stop(hold->loop);
}

static void reload_certificates(void *arg)
{
    struct hold *hold = arg;
    struct err err;
    if (api_server_reload(hold->server, hold->rest, &err) != ERR_OK)
        log_debug("reload: %s", err.text);
    source_arm_in(hold->certificates, CERTIFICATES_MS);
}

static enum err_code serve_until_address_confirmed(struct hold *hold, struct err *err)
{
    const struct api_server_spec spec = { .loop = hold->loop,
                                          .settings = *hold->rest,
                                          .state = get_api_state,
                                          .members = list_member_urls,
                                          .state_arg = hold,
                                          .control = &hold->control };
    auto_source struct source *term = loop_signal(hold->loop, SIGTERM, on_signal, hold);
    auto_source struct source *interrupt = loop_signal(hold->loop, SIGINT, on_signal, hold);
    auto_source struct source *hup = loop_signal(hold->loop, SIGHUP, on_signal, hold);
    init_api_state(hold);
    enum err_code code = api_server_new(&spec, &hold->server, err);
    if (code != ERR_OK)
        return code;
    api_server_set_plaintext(hold->server, API_PLAINTEXT_READS);
    hold->end = loop_timer(hold->loop, stop_loop, hold->loop);
    hold->certificates = loop_timer(hold->loop, reload_certificates, hold);
    if (hold->rest->certfile != NULL)
        source_arm_in(hold->certificates, CERTIFICATES_MS);
    loop_run(hold->loop);
    hold->end = source_free(hold->end);
    hold->certificates = source_free(hold->certificates);
    hold->server = api_server_free(hold->server);
    return hold->status == HOLD_NONE ? ERR_OK : err_set(err, ERR_CANCELLED, "shutdown requested");
}

enum err_code confirm_address_or_wait(struct loop *loop, const struct config *config,
                                      const struct api_settings *rest, struct err *err)
{
    auto_free struct hold *hold = mem_struct(struct hold);
    enum err_code code = ERR_OK;
    struct err nonfatal;
    hold->loop = loop;
    hold->config = config;
    hold->rest = rest;
    addresses_of_config(config, &hold->now);
    hold->volumes = volumes_inspect(config);
    hold->status = check_addresses(hold);
    if (hold->status != HOLD_NONE) {
        if (detach_backup_agent(config, &nonfatal) != ERR_OK)
            log_warn("backup: %s; stop pgvigil-backup on this machine", nonfatal.text);
        raise_address_alarm(hold);
        code = serve_until_address_confirmed(hold, err);
    }
    own_address_free(hold->lookup);
    json_decref(hold->volumes.peers);
    detached_free(hold->aliases);
    source_free(hold->aliases_retry);
    /* A full or read-only volume must not keep the sidecar from starting. */
    if (code == ERR_OK && address_record_write(config, &hold->now, &nonfatal) != ERR_OK)
        log_warn("state: could not record this member's addresses: %s", nonfatal.text);
    return code;
}
