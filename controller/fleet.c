#include "controller/fleet.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "cluster/rest.h"
#include "controller/core/recovery.h"
#include "controller/fleet_internal.h"
#include "etcd/table.h"

enum {
    EFFECT_MS = 2000, /* until what was done can be seen */
    FAILURE_MS = 5000,
    DELETE_MS = 5000,
    CORDON_MS = 60000, /* between two switchovers away from a node */
};

/* ---- doing one thing -------------------------------------------------------------------------- */

/* Notes the action under way; returns the fields of the line that announces it. */
static struct log_fields begin(struct fleet *fleet, const char *action)
{
    fleet->doing = action;
    return (struct log_fields){ .action = action, .outcome = "started" };
}

static void on_done(struct fleet *fleet, enum err_code code, const struct err *err)
{
    fleet->call = http_call_free(fleet->call);
    member_alarms_forget(fleet->alarms);
    const struct log_fields fields = { .action = fleet->doing,
                                       .outcome = code == ERR_OK ? "completed" : "failed" };
    if (code == ERR_OK)
        log_with(LOG_LEVEL_INFO, fields, "fleet: %s completed", fleet->doing);
    else
        log_with(LOG_LEVEL_WARN, fields, "fleet: %s failed: %s; will retry", fleet->doing,
                 err->text);
    source_arm_in(fleet->pause, code == ERR_OK ? EFFECT_MS : FAILURE_MS);
}

static void on_rest(void *arg, const struct http_result *result)
{
    struct fleet *fleet = arg;
    struct err err;
    on_done(fleet, rest_outcome(result, &err), &err);
}

/* A leader of an older release leaves a key: the removal that it says is done is not asked again. */
static void on_removed(void *arg, const struct http_result *result)
{
    struct fleet *fleet = arg;
    struct err err = { .code = ERR_OK };
    /* It never joined, or the answer to the removal was lost. */
    bool unknown = result->code == ERR_OK && result->status == 404;
    enum err_code code = unknown ? ERR_OK : rest_outcome(result, &err);
    if (code == ERR_OK)
        names_remove(&fleet->leaving, fleet->removed);
    else
        fleet->removed[0] = '\0';
    on_done(fleet, code, &err);
}

static void on_kube(void *arg, const struct http_result *result)
{
    struct fleet *fleet = arg;
    struct err err;
    enum err_code code = kube_outcome(fleet->spec.kube, result, &err);
    on_done(fleet, code == ERR_NOT_FOUND ? ERR_OK : code, &err);
    if (code == ERR_UNREACHABLE)
        source_arm_in(fleet->pause, kube_retry_ms(result, FAILURE_MS));
}

/* "" while there is no leader, or its member key is missing. */
static const char *leader_url(const struct cluster_view *cluster)
{
    const struct member *leader = cluster_member(cluster, cluster->leader);
    return cluster->known && leader != NULL ? leader->api_url : "";
}

static void switch_over(struct fleet *fleet, const struct cluster_view *cluster,
                        const char *candidate, const char *why)
{
    const char *leader = cluster->leader;
    auto_json json_t *body = json_pack("{s:s,s:s}", "leader", leader, "candidate", candidate);
    log_with(LOG_LEVEL_INFO, begin(fleet, "switchover"),
             "fleet: %s; requesting a switchover from %s to %s", why, leader, candidate);
    const struct rest_order order = {
        .api_url = leader_url(cluster), .method = "POST", .path = REST_SWITCHOVER, .body = body
    };
    fleet->call = rest_send(fleet->spec.rest, &order, on_rest, fleet);
}

/* Only this very pod: its successor of the same name stays. */
static void delete_pod(struct fleet *fleet, const struct pod *pod, const char *why)
{
    auto_text struct text path = text_new(LIMIT_PATH);
    text_addf(&path, "/api/v1/namespaces/%s/pods/%s", fleet->spec.ns, pod->name);
    auto_json json_t *body = json_pack("{s:s,s:s,s:{s:s}}", "apiVersion", "v1", "kind",
                                       "DeleteOptions", "preconditions", "uid", pod->uid);
    log_with(LOG_LEVEL_INFO, begin(fleet, "pod deletion"),
             "fleet: deleting pod %s so that it is recreated: %s", pod->name, why);
    const struct kube_request request = {
        .method = "DELETE", .path = text_str(&path), .body = body, .timeout_ms = DELETE_MS
    };
    fleet->call = kube_send(fleet->spec.kube, &request, on_kube, fleet);
}

/* The member looks once more itself whether anything waits. */
static void restart(struct fleet *fleet, const struct cluster_view *cluster, const struct pod *pod)
{
    const struct member *member = cluster_member(cluster, pod->name);
    auto_json json_t *body = json_pack("{s:b}", "restart_pending", 1);
    log_with(LOG_LEVEL_INFO, begin(fleet, "restart"),
             "fleet: restarting PostgreSQL on %s to apply changed parameters", pod->name);
    fleet->restarted_at = loop_now(fleet->spec.loop);
    (void)text_copy(fleet->restarted, sizeof(fleet->restarted), pod->name);
    const struct rest_order order = {
        .api_url = member->api_url, .method = "POST", .path = REST_RESTART, .body = body
    };
    fleet->call = rest_send(fleet->spec.rest, &order, on_rest, fleet);
}

/* ---- what pgvigilctl rollout reads ------------------------------------------------------------ */

static void on_written(void *arg, const struct etcd_write_result *result)
{
    struct fleet *fleet = arg;
    fleet->write = etcd_call_free(fleet->write);
    if (result->outcome.code != ERR_OK)
        fleet->said[0] = '\0';
}

static void write_rollout(struct fleet *fleet, const struct roll_decision *decision)
{
    char said[LIMIT_REASON];
    auto_text struct text line = text_new(sizeof(said) - 1);
    text_addf(&line, "%s %s %s", fleet->revision, fleet->stamp, decision->reason);
    (void)text_copy(said, sizeof(said), text_str(&line));
    if (fleet->write != NULL || !fleet->set_known || strcmp(said, fleet->said) == 0)
        return;
    memcpy(fleet->said, said, sizeof(said));
    auto_json json_t *json =
        json_pack("{s:s,s:s,s:b,s:s}", "revision", fleet->stamp, "pods", fleet->revision, "done",
                  decision->move == ROLL_DONE, "text", decision->reason);
    fleet->write = store_put(fleet->store, KEY_ROLLOUT, json, on_written, fleet);
    if (decision->move == ROLL_WAIT)
        log_info("fleet: rollout is waiting: %s", decision->reason);
}

/* ---- the roll --------------------------------------------------------------------------------- */

static struct roll_view roll_view(struct fleet *fleet, const struct cluster_view *cluster)
{
    struct roll_view view = {
        .now = loop_now(fleet->spec.loop),
        .cluster = cluster,
        .pods = fleet->spec.pods,
        .set = fleet->spec.options->release,
        .set_known = fleet->set_known,
        .replicas = fleet->replicas,
        .witness_known = fleet->witness_known,
        .witness_exists = fleet->witness_exists,
        .witness_complete = fleet->witness_complete,
    };
    const struct values *values = fleet->spec.values;
    view.settings_current =
        cluster->known && (values == NULL || values_current(values, fleet->stamp, view.now));
    if (values != NULL && view.settings_current)
        values_due(values, cluster, &view.due);
    memcpy(view.restarted, fleet->restarted, sizeof(view.restarted));
    view.restarted_at = fleet->restarted_at;
    memcpy(view.revision, fleet->revision, sizeof(view.revision));
    memcpy(view.stamp, fleet->stamp, sizeof(view.stamp));
    memcpy(view.witness_stamp, fleet->witness_stamp, sizeof(view.witness_stamp));
    if (fleet->voters != NULL)
        view.voters = voters_seen(fleet->voters, view.now);
    mono_keep_since(&fleet->healthy_since, view.set_known && roll_is_healthy(&view), view.now);
    mono_keep_since(&fleet->barren_since, roll_is_barren(&view), view.now);
    view.healthy_since = fleet->healthy_since;
    view.barren_since = fleet->barren_since;
    mono_keep_since(&fleet->broken_since, roll_has_broken(&view), view.now);
    view.broken_since = fleet->broken_since;
    mono_keep_since(&fleet->staying_since, roll_witness_stays(&view), view.now);
    view.staying_since = fleet->staying_since;
    mono_keep_since(&fleet->stuck_since, recovery_is_stuck(&view), view.now);
    view.stuck_since = fleet->stuck_since;
    if (values != NULL)
        view.settings_modified = values_modified(values);
    member_alarms_fill(fleet->alarms, &view);
    return view;
}

/* True: something was done. */
static bool roll(struct fleet *fleet, const struct cluster_view *cluster,
                 const struct tls_gate *tls)
{
    struct roll_view view = roll_view(fleet, cluster);
    struct roll_decision decision = roll_decide(&view);
    const char *unapplied = NULL;
    if (decision.move == ROLL_DONE)
        unapplied = roles_obstacle(fleet->spec.roles, fleet->stamp, fleet->store, cluster->leader);
    if (unapplied != NULL)
        decision = (struct roll_decision){ .move = ROLL_WAIT, .reason = unapplied };
    if (tls->refusal != NULL)
        decision = (struct roll_decision){ .move = ROLL_WAIT, .reason = tls->refusal };
    else if (decision.move == ROLL_DONE && tls->pending != NULL)
        decision = (struct roll_decision){ .move = ROLL_WAIT, .reason = tls->pending };
    write_rollout(fleet, &decision);
    switch (decision.move) {
    case ROLL_DONE:
    case ROLL_WAIT:
        return false;
    case ROLL_DELETE:
        delete_pod(fleet, decision.pod, decision.reason);
        return true;
    case ROLL_SWITCHOVER:
        switch_over(fleet, cluster, decision.pod->name, decision.reason);
        return true;
    case ROLL_RESTART:
        restart(fleet, cluster, decision.pod);
        return true;
    }
    return false;
}

/* Replaces a pod where the ordinary rollout cannot run. True: something was done. */
static bool begin_anew(struct fleet *fleet, const struct cluster_view *cluster)
{
    struct roll_view view = roll_view(fleet, cluster);
    const struct pod *pod = roll_begin_anew(&view);
    const char *why = "it is outdated and no data pod has ever been ready";
    if (pod == NULL) {
        pod = recovery_next_pod(&view);
        why = "it is outdated, and the cluster has no primary or has not completed its bootstrap";
    }
    if (pod == NULL)
        return false;
    fleet->barren_since = (struct mono){ 0 }; /* what comes of it is waited for */
    fleet->stuck_since = (struct mono){ 0 };
    delete_pod(fleet, pod, why);
    return true;
}

/* ---- a cordoned node -------------------------------------------------------------------------- */

static bool leave_cordoned_node(struct fleet *fleet, const struct cluster_view *cluster)
{
    const struct pod *primary = labels_primary(cluster, fleet->spec.pods);
    struct mono now = loop_now(fleet->spec.loop);
    /* In the middle of a look one node's cordon may be known, and the other's not yet. */
    if (fleet->look != NULL || fleet->throttled || primary == NULL || !primary->cordoned ||
        cluster->paused || (fleet->moved_at.ms != 0 && mono_diff(now, fleet->moved_at) < CORDON_MS))
        return false;
    struct roll_view view = roll_view(fleet, cluster);
    const struct pod *pod = roll_successor(&view, true);
    if (pod == NULL)
        return false;
    fleet->moved_at = now;
    switch_over(fleet, cluster, pod->name, "the primary's node is cordoned");
    return true;
}

/* ---- scaled in -------------------------------------------------------------------------------- */

static bool has_pod(const struct fleet *fleet, const char *name)
{
    return pods_named(fleet->spec.pods, name) != NULL;
}

/* Its own key lasts until its lease ends; until then, and while it leads, the leader would refuse. */
static bool is_scaled_in(const struct fleet *fleet, const struct cluster_view *cluster,
                         const char *member)
{
    if (pod_ordinal(fleet->spec.options->release, member) < fleet->replicas ||
        has_pod(fleet, member) || strcmp(member, fleet->removed) == 0 ||
        strcmp(member, cluster->leader) == 0 || strlen(member) >= LIMIT_NAME)
        return false;
    auto_text struct text key = text_new(LIMIT_PATH);
    text_addf(&key, KEY_MEMBERS "%s", member);
    const struct etcd_entry *entry = store_get(fleet->store, text_str(&key));
    return entry == NULL || entry->lease == 0;
}

/* Its keys and its slot go; its PVC is a person's. */
static void remove_member(struct fleet *fleet, const struct cluster_view *cluster,
                          const char *member)
{
    auto_text struct text path = text_new(LIMIT_PATH);
    text_addf(&path, REST_MEMBERS "%s", member);
    log_with(LOG_LEVEL_INFO, begin(fleet, "member removal"),
             "fleet: removing member %s from the cluster after scale-in", member);
    (void)text_copy(fleet->removed, sizeof(fleet->removed), member);
    const struct rest_order order = { .api_url = leader_url(cluster),
                                      .method = "DELETE",
                                      .path = text_str(&path) };
    fleet->call = rest_send(fleet->spec.rest, &order, on_removed, fleet);
}

static const char *scaled_in_of(const struct fleet *fleet, const struct cluster_view *cluster,
                                const char *folder)
{
    const struct etcd_entry *entry = NULL;
    while ((entry = store_next(fleet->store, folder, entry ? entry->name : "")) != NULL)
        if (is_scaled_in(fleet, cluster, entry->name + strlen(folder)))
            return entry->name + strlen(folder);
    return NULL;
}

static void note_leaving(struct fleet *fleet)
{
    const struct pods *pods = fleet->spec.pods;
    for (size_t i = 0; i < pods->n; i++)
        if (pod_ordinal(fleet->spec.options->release, pods->pod[i].name) >= fleet->replicas)
            names_add(&fleet->leaving, pods->pod[i].name);
}

/* A member that ended has its data id left, when the lease of the other key is over. One that went on with
 * the claims of its predecessor has none: its pod was seen. */
static const char *next_scaled_in(const struct fleet *fleet, const struct cluster_view *cluster)
{
    const char *member = scaled_in_of(fleet, cluster, KEY_MEMBERS);
    if (member == NULL)
        member = scaled_in_of(fleet, cluster, KEY_DATA);
    for (size_t i = 0; i < fleet->leaving.n && member == NULL; i++)
        if (is_scaled_in(fleet, cluster, fleet->leaving.name[i]))
            member = fleet->leaving.name[i];
    return member;
}

static bool remove_scaled_in(struct fleet *fleet, const struct cluster_view *cluster)
{
    if (has_pod(fleet, fleet->removed))
        fleet->removed[0] = '\0';
    if (!fleet->set_known || fleet->replicas <= 0)
        return false;
    note_leaving(fleet);
    const char *member = next_scaled_in(fleet, cluster);
    if (member != NULL)
        remove_member(fleet, cluster, member);
    return member != NULL;
}

/* ---- life ------------------------------------------------------------------------------------- */

/* Only an outdated pod is ever deleted for having no vote. */
static void poll_voters(struct fleet *fleet)
{
    const struct pods *pods = fleet->spec.pods;
    bool outdated = false;
    for (size_t i = 0; i < pods->n; i++)
        outdated |= pods->pod[i].component == COMPONENT_DATA &&
                    strcmp(pods->pod[i].revision, fleet->revision) != 0;
    if (outdated && fleet->set_known && fleet->witness_exists && fleet->voters != NULL)
        voters_poll(fleet->voters, loop_now(fleet->spec.loop));
}

void fleet_step(struct fleet *fleet, const struct cluster_view *cluster, const struct tls_gate *tls)
{
    const struct options *options = fleet->spec.options;
    if (options->manages_roll)
        poll_voters(fleet);
    if (fleet->call != NULL || source_armed(fleet->pause) ||
        (options->manages_roll && tls->refusal == NULL && begin_anew(fleet, cluster)))
        return;
    if (!cluster->known)
        return;
    if (options->manages_roll)
        member_alarms_poll(fleet->alarms, cluster, loop_now(fleet->spec.loop));
    bool has_leader = leader_url(cluster)[0] != '\0';
    if (leave_cordoned_node(fleet, cluster))
        return;
    if (has_leader && options->manages_scale && remove_scaled_in(fleet, cluster))
        return;
    if (options->manages_roll)
        (void)roll(fleet, cluster, tls);
}

static void on_look(void *arg)
{
    fleet_look_begin(arg);
}

struct fleet *fleet_new(const struct fleet_spec *spec)
{
    struct fleet *fleet = mem_struct(struct fleet);
    fleet->spec = *spec;
    fleet->alarms = member_alarms_new(spec->rest);
    fleet->timer = loop_timer(spec->loop, on_look, fleet);
    fleet->pause = loop_timer(spec->loop, spec->changed, spec->arg);
    source_arm_in(fleet->timer, 0);
    return fleet;
}

void fleet_set_store(struct fleet *fleet, const struct store *store)
{
    fleet->write = etcd_call_free(fleet->write);
    fleet->store = store;
    voters_free(fleet->voters);
    fleet->voters = store != NULL ? voters_new(store_etcd(store)) : NULL;
}

void fleet_set_active(struct fleet *fleet, bool active)
{
    fleet->active = active;
}

struct fleet *fleet_free(struct fleet *fleet)
{
    if (fleet == NULL)
        return NULL;
    member_alarms_free(fleet->alarms);
    voters_free(fleet->voters);
    http_call_free(fleet->look);
    http_call_free(fleet->call);
    etcd_call_free(fleet->write);
    source_free(fleet->timer);
    source_free(fleet->pause);
    free(fleet);
    return NULL;
}
