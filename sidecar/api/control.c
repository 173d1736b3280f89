/* Validates state-changing requests, with Patroni's messages and order of checks. A request that
 * cannot be answered from memory becomes a control request (control.h). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/backup.h"
#include "cluster/failover.h"
#include "cluster/rest.h"
#include "settings/option.h"
#include "sidecar/api/routes.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/operations/pause.h"
#include "sidecar/core/operations/reinit.h"
#include "sidecar/core/operations/restart.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/remote/remote.h"
#include "json/json.h"

#define API_REQUEST_NAME(name, text) [API_##name] = (text),
static const char *const request_names[] = { API_CONTROL_REQUESTS(API_REQUEST_NAME) };
static_assert(sizeof(request_names) / sizeof(request_names[0]) == API_CONTROL_MAX, "every order");

const char *api_control_name(enum api_control_kind kind)
{
    return request_names[kind];
}

/* The reply (status 0) with which the check_*() functions below indicate success. */
static const struct reply passed;

/* Python's truth test, as in Patroni: the value is not absent, null, "", zero or false. */
static bool field_is_truthy(const json_t *body, const char *key)
{
    const json_t *value = json_object_get(body, key);
    if (json_is_string(value))
        return json_string_value(value)[0] != '\0';
    if (json_is_integer(value))
        return json_integer_value(value) != 0;
    return value != NULL && !json_is_null(value) && !json_is_false(value);
}

/* Like field_is_truthy, but a string is parsed as a boolean, so "false" is false. */
static bool field_is_true(const json_t *body, const char *key)
{
    bool truth;
    const char *text = json_string_at(body, key);
    return text != NULL && option_parse_bool(text, &truth) ? truth : field_is_truthy(body, key);
}

static bool read_revision(const struct request *request, const char *name, int64_t *ret_revision)
{
    enum { DIGITS_MAX = 18 };
    const char *text = request_arg(request, name);
    if (text != NULL && (strlen(text) > DIGITS_MAX || text[strspn(text, "0123456789")] != '\0'))
        return false;
    *ret_revision = text != NULL ? strtoll(text, NULL, 10) : ANY_REVISION;
    return true;
}

struct reply api_patch_config(const struct api_state *, const struct request *request)
{
    struct reply reply = reply_with_control_request(API_CONFIG_PATCH);
    if (!read_revision(request, ARG_VALUES_REVISION, &reply.control.values_revision) ||
        !read_revision(request, ARG_CONFIG_REVISION, &reply.control.config_revision))
        return reply_text(400, ARG_VALUES_REVISION " and " ARG_CONFIG_REVISION
                                                   " must be etcd revisions, such as 42");
    return reply;
}

static bool is_one_of(const char *key, const char *const *known)
{
    while (*known != NULL && strcmp(*known, key) != 0)
        known++;
    return *known != NULL;
}

/* Returns true, with a 400 reply, if the body has a non-null key that is not in `known`. Ignoring a
 * key such as "schedule" would run at once what was meant for later. */
static bool has_unknown_key(const struct request *request, const char *const *known,
                            struct reply *ret_reply)
{
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)request->json, key, value) {
        if (!is_one_of(key, known) && !json_is_null(value)) {
            *ret_reply = reply_textf(400, "Unsupported key in the request body: %s", key);
            return true;
        }
    }
    return false;
}

/* Refuses the request unless `key` holds a valid timestamp that is not in the past. */
static struct reply check_schedule(const struct request *request, const char *key,
                                   const char *action)
{
    struct wall at;
    switch (iso_parse(json_string_or_empty(request->json, key), &at)) {
    case ISO_NO_ZONE:
        return reply_textf(400, "Timezone information is mandatory for the scheduled %s", action);
    case ISO_BAD:
        return reply_text(422, "Unable to parse scheduled timestamp. It should be in an "
                               "unambiguous format, e.g. ISO 8601");
    case ISO_OK:
        break;
    }
    return at.ms >= request->wall.ms ? passed
                                     : reply_textf(422, "Cannot schedule %s in the past", action);
}

/* ---- restart --------------------------------------------------------------------------------- */

static bool parse_restart_timeout(const json_t *value, int64_t *ret_ms)
{
    int64_t seconds = 0;
    if (json_is_integer(value))
        seconds = json_integer_value(value);
    else if (!json_is_string(value) || !option_parse_unit(json_string_value(value), "s", &seconds))
        return false;
    if (seconds <= 0 || seconds > INT32_MAX)
        return false;
    *ret_ms = seconds * 1000;
    return true;
}

static bool is_restart_role(const char *role)
{
    return strcmp(role, "primary") == 0 || strcmp(role, "standby_leader") == 0 ||
           strcmp(role, "replica") == 0;
}

static struct reply check_restart_key(const struct request *request, const char *key,
                                      struct restart_options *restart)
{
    const char *text = json_string_or_empty(request->json, key);
    if (strcmp(key, "schedule") == 0) {
        struct reply refusal = check_schedule(request, key, "restart");
        if (refusal.status == 0)
            (void)iso_normalize(text, restart->schedule);
        return refusal;
    }
    if (strcmp(key, "role") == 0 &&
        !(is_restart_role(text) && text_copy(restart->role, LIMIT_NAME, text)))
        return reply_text(400,
                          "PostgreSQL role should be either primary, standby_leader, or replica");
    if (strcmp(key, "postgres_version") == 0 &&
        (restart_parse_version(text) == 0 || !text_copy(restart->below_version, LIMIT_NAME, text)))
        return reply_textf(
            400, "Invalid PostgreSQL version '%s'. Please specify a version like 17.4", text);
    if (strcmp(key, "timeout") == 0 &&
        !parse_restart_timeout(json_object_get(request->json, key), &restart->timeout_ms))
        return reply_text(400, "Timeout should be a positive number of seconds");
    static const char *const known[] = { "role", "postgres_version", "timeout", "restart_pending",
                                         NULL };
    return is_one_of(key, known)
               ? passed
               : reply_textf(400, "Unknown filter for the scheduled restart: %s", key);
}

static bool meets_restart_conditions(const struct api_state *state,
                                     const struct restart_options *restart)
{
    const struct server_report server = { .role = state->postgres.role,
                                          .version = state->postgres.server_version,
                                          .pending_restart = state->pending_restart };
    return restart_mismatch(restart, &server) == NULL;
}

struct reply api_post_restart(const struct api_state *state, const struct request *request)
{
    struct api_control_request control = { .kind = API_RESTART, .restart.checked = true };
    const json_t *body = request->json;
    control.restart.postmaster_start_us = state->postgres.postmaster_start_us;
    control.restart.if_pending = json_object_get(body, "restart_pending") != NULL;
    if (api_paused(state) && json_object_get(body, "schedule") != NULL)
        return reply_text(500, "Can't schedule restart in the paused state");
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)body, key, value) {
        struct reply refusal = check_restart_key(request, key, &control.restart);
        if (refusal.status != 0)
            return refusal;
    }
    if (control.restart.schedule[0] != '\0') {
        if (state->scheduled_restart != NULL)
            return reply_text(409, "Another restart is already scheduled");
        control.kind = API_RESTART_SCHEDULE;
        return (struct reply){ .control = control };
    }
    if (!meets_restart_conditions(state, &control.restart))
        return reply_text(503, "restart conditions are not satisfied");
    if (state->running != NULL)
        return reply_textf(503, "%s already in progress", state->running);
    if (state->postgres.state == MEMBER_STARTING)
        return reply_text(503, "postgres is still starting");
    return (struct reply){ .control = control };
}

struct reply api_delete_restart(const struct api_state *state, const struct request *)
{
    if (state->scheduled_restart == NULL)
        return reply_text(404, "no restarts are scheduled");
    return reply_with_control_request(API_RESTART_CANCEL);
}

/* A standby cluster's member that cannot start could never become the leader, so it may copy the
 * remote without one. */
static bool needs_copy_of_remote(const struct api_state *state)
{
    const struct view *view = state->view;
    if (view == NULL || !view->dcs.reachable || !remote_is_wal_source(view) ||
        view->pg.state == PG_UP)
        return false;
    return (view->pg.dir == DATA_DIR_EMPTY && view->dcs.initialize != 0) ||
           view->pg.down.rewinding || alarm_active(&state->alarms, ALARM_REINIT_REQUIRED) ||
           alarm_active(&state->alarms, ALARM_TIMELINE_CONFLICT);
}

struct reply api_post_reinitialize(const struct api_state *state, const struct request *request)
{
    static const char *const known[] = { "force", "from_leader", "from-leader", NULL };
    struct reply reply = reply_with_control_request(API_REINITIALIZE);
    if (has_unknown_key(request, known, &reply))
        return reply;
    reply.control.force = field_is_true(request->json, "force");
    reply.control.from_leader =
        field_is_true(request->json, "from_leader") || field_is_true(request->json, "from-leader");
    bool leaderless = api_cluster_unlocked(state);
    if (leaderless && !needs_copy_of_remote(state))
        return reply_text(503, "Cluster has no leader, can not reinitialize");
    bool leads = api_holds_lock(state, request->now) || view_self_leads(state->view);
    /* A standby leader may be reinitialized, because it clones from the remote server. */
    if (leads && state->postgres.role != MEMBER_ROLE_STANDBY_LEADER)
        return reply_text(503, "I am the leader, can not reinitialize");
    const char *objection =
        reinit_objection(state->view, leads || leaderless, reply.control.from_leader);
    if (objection != NULL)
        return reply_text(503, objection);
    if (pause_keeps_leader_down(state->view))
        return reply_textf(503,
                           "the cluster is paused, and the leader's server is down; first run "
                           "\"pgvigilctl restart %s\" or \"pgvigilctl resume\"",
                           state->view->dcs.leader);
    if (!reply.control.force && state->running != NULL)
        return reply_textf(503, "%s already in progress", state->running);
    return reply;
}

/* ---- switchover and failover ----------------------------------------------------------------- */

struct switchover_request {
    bool failover;
    const char *leader;
    const char *candidate;
    bool scheduled;
    bool forced;
};

static bool member_exists(const struct api_state *state, const char *name)
{
    for (size_t i = 0; i < state->dcs.n_members; i++)
        if (strcmp(state->dcs.members[i].name, name) == 0)
            return true;
    return false;
}

static bool rejects_ssl_settings(const struct api_state *state, const char *name)
{
    for (size_t i = 0; i < state->dcs.n_members; i++) {
        if (strcmp(state->dcs.members[i].name, name) != 0)
            continue;
        auto_json json_t *member = json_loads(state->dcs.members[i].json, 0, NULL);
        return json_true_at(member, "pgvigil_ssl_rejected");
    }
    return false;
}

static bool candidate_must_be_sync(const struct api_state *state,
                                   const struct switchover_request *switchover)
{
    if (state->view == NULL || !sync_mode_is_active(&state->view->dcs.sync))
        return false;
    /* A failover to a member outside /sync is allowed only after the leader was lost (S1). */
    return !switchover->failover || state->view->dcs.leader_exists;
}

static size_t count_other_members(const struct api_state *state, bool in_sync)
{
    size_t n = 0;
    for (size_t i = 0; i < state->dcs.n_members; i++) {
        const char *name = state->dcs.members[i].name;
        bool leads = state->view != NULL && strcmp(state->view->dcs.leader, name) == 0;
        bool sync = state->view != NULL && names_has(&state->view->dcs.sync.standbys, name);
        n += !leads && (sync || !in_sync) ? 1 : 0;
    }
    return n;
}

/* Adds a way out to Patroni's words for a request that /sync rules out. */
static struct reply refuse_outside_sync(const struct api_state *state, const char *words)
{
    const struct dcs_view *dcs = &state->view->dcs;
    for (size_t i = 0; i < dcs->sync.standbys.n; i++) {
        const char *name = dcs->sync.standbys.name[i];
        const struct peer *peer = view_peer(state->view, name);
        const struct tags *tags = peer != NULL ? &peer->member.tags : &state->view->tags;
        if (member_exists(state, name) && !tags->nofailover &&
            (peer == NULL || view_peer_is_running(peer)))
            return reply_textf(412, "%s. Choose %s, which loses no commit", words, name);
    }
    if (!dcs->leader_exists)
        return reply_text(412, words);
    return reply_textf(
        412,
        "%s. No standby is known to have every commit, so no change of leader is safe now. To lose "
        "nothing, repair what \"pgvigilctl doctor\" reports, and wait for a synchronous standby. To "
        "accept a loss, run \"pgvigilctl stop %s\" and then \"pgvigilctl failover\"",
        words, dcs->leader);
}

/* Refuses a request that the cluster state alone rules out. The candidates themselves are contacted
 * later. */
static struct reply check_switchover_possible(const struct api_state *state,
                                              const struct switchover_request *switchover)
{
    const char *leader = state->view != NULL ? state->view->dcs.leader : "";
    bool unlocked = api_cluster_unlocked(state);
    if (switchover->leader[0] != '\0' && (unlocked || strcmp(leader, switchover->leader) != 0))
        return reply_text(412, "leader name does not match");
    if (!switchover->failover && !switchover->forced && rejects_ssl_settings(state, leader))
        return reply_text(412, "the leader could not start again with its SSL settings; correct "
                               "what its alarm names, or use failover with a candidate");
    bool sync = candidate_must_be_sync(state, switchover);
    if (switchover->candidate[0] != '\0') {
        bool exists = member_exists(state, switchover->candidate);
        bool outside = sync && !names_has(&state->view->dcs.sync.standbys, switchover->candidate);
        /* Patroni checks /sync first, and only for a switchover. */
        if (outside && (exists || !switchover->failover))
            return refuse_outside_sync(state, "candidate name does not match with sync_standby");
        return exists ? passed : reply_text(412, "candidate does not exists");
    }
    if (count_other_members(state, sync) > 0)
        return passed;
    /* A failover always has a candidate. */
    if (count_other_members(state, false) > 0)
        return refuse_outside_sync(state, "switchover is not possible: can not find sync_standby");
    return reply_text(412,
                      "switchover is not possible: cluster does not have members except leader");
}

/* Validates the request's fields up to the schedule, in the same order as Patroni. */
static struct reply check_switchover_fields(const struct api_state *state,
                                            const struct request *request,
                                            const struct switchover_request *switchover)
{
    if (switchover->failover && switchover->candidate[0] == '\0')
        return reply_text(400, "Failover could be performed only to a specific candidate");
    if (!switchover->failover && switchover->leader[0] == '\0')
        return reply_text(400, "Switchover could be performed only from a specific leader");
    if (!switchover->scheduled)
        return passed;
    if (switchover->failover)
        return reply_text(400, "Failover can't be scheduled");
    if (api_paused(state))
        return reply_text(400, "Can't schedule switchover in the paused state");
    return check_schedule(request, "scheduled_at", "switchover");
}

static struct reply validate_switchover(const struct api_state *state,
                                        const struct request *request, bool failover)
{
    const json_t *body = request->json;
    struct switchover_request switchover = {
        .failover = failover,
        .leader = json_string_or_empty(body, "leader"),
        .candidate =
            json_string_or_empty(body, field_is_truthy(body, "candidate") ? "candidate" : "member"),
        .forced = field_is_truthy(body, "force"),
        .scheduled = field_is_truthy(body, "scheduled_at")
    };
    static const char *const known[] = { "leader",       "candidate", "member",
                                         "scheduled_at", "force",     "accept_loss",
                                         "accept_delay", "dead",      NULL };
    struct reply reply = check_switchover_fields(state, request, &switchover);
    if (reply.status != 0 || has_unknown_key(request, known, &reply))
        return reply;
    if ((switchover.leader[0] == '\0' && field_is_truthy(body, "leader")) ||
        (switchover.candidate[0] == '\0' &&
         (field_is_truthy(body, "candidate") || field_is_truthy(body, "member"))))
        return reply_text(400, "leader and candidate must be strings");
    if (api_paused(state) && switchover.candidate[0] == '\0')
        return reply_text(400,
                          "Switchover is possible only to a specific candidate in a paused state");
    if (switchover.leader[0] != '\0')
        switchover.failover = false; /* a failover that names the leader is a switchover */
    if (strcmp(switchover.leader, switchover.candidate) == 0)
        return reply_text(400, "Switchover target and source are the same");
    reply = switchover.scheduled ? passed : check_switchover_possible(state, &switchover);
    if (reply.status != 0)
        return reply;
    reply = reply_with_control_request(API_SWITCHOVER);
    struct api_control_request *control = &reply.control;
    control->failover = switchover.failover;
    control->force = switchover.forced || json_true_at(body, "accept_loss");
    control->accepts_delay = switchover.forced || json_true_at(body, "accept_delay");
    if (switchover.scheduled)
        (void)iso_normalize(json_string_or_empty(body, "scheduled_at"), control->schedule);
    if (!text_copy(control->leader, sizeof(control->leader), switchover.leader) ||
        !text_copy(control->member, sizeof(control->member), switchover.candidate))
        return reply_text(400, "leader or candidate name is too long");
    return reply;
}

struct reply api_post_switchover(const struct api_state *state, const struct request *request)
{
    return validate_switchover(state, request, false);
}

struct reply api_post_failover(const struct api_state *state, const struct request *request)
{
    return validate_switchover(state, request, true);
}

/* ---- failsafe and pgvigil's own routes ---- */

struct reply api_post_failsafe(const struct api_state *state, const struct request *request)
{
    /* Until etcd has been read, failsafe_mode is unknown. Acknowledging is safe then, because it
     * only keeps this member from becoming leader (L6). */
    if (state->view == NULL || state->witness ||
        (state->view->dcs.loaded && !state->view->policy.failsafe))
        return reply_html(502, "Bad Gateway");
    if (api_holds_lock(state, request->now))
        return reply_text(500, "Running as a leader");
    return reply_with_control_request(API_FAILSAFE);
}

struct reply api_post_backup(const struct api_state *state, const struct request *request)
{
    const json_t *type = json_object_get(request->json, "type");
    const json_t *since = json_object_get(request->json, "since");
    if (json_object_size(request->json) > (size_t)(type != NULL) + (since != NULL))
        return reply_text(400, "unknown key; the keys are type and since");
    if (type != NULL && backup_type_parse(json_string_value(type)) == BACKUP_NONE)
        return reply_text(400, "type must be full, diff or incr");
    if (since != NULL && !json_is_integer(since))
        return reply_text(400, "since must be a time in seconds since 1970");
    if (state->witness)
        return reply_text(503, "this member is a witness; ask the leader");
    return reply_with_control_request(API_BACKUP);
}

/* Requires JSON booleans, so that {"check": "true"} is not mistaken for a real recovery. */
static struct reply validate_recover(const json_t *body)
{
    static const char *const flags[] = { "join", "check", "force" };
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++)
        if (field_is_truthy(body, flags[i]) && !json_true_at(body, flags[i]))
            return reply_textf(400, "%s must be true or false", flags[i]);
    return reply_with_control_request(API_ETCD_RECOVER);
}

static struct reply validate_relocate(const struct request *request)
{
    static const char *const keys[] = { "as", "check", "keep_etcd", NULL };
    const char *as = json_string_at(request->json, "as");
    struct reply refusal;
    if (has_unknown_key(request, keys, &refusal))
        return refusal;
    if (!text_equal(as, "copy") && !text_equal(as, "moved"))
        return reply_text(400, "as must be \"copy\" or \"moved\"");
    if (field_is_truthy(request->json, "check") && !json_true_at(request->json, "check"))
        return reply_text(400, "check must be true or false");
    return reply_with_control_request(API_RELOCATE);
}

static struct reply validate_accept_loss(const struct api_state *state,
                                         const struct request *request)
{
    static const char *const none[] = { NULL };
    struct reply reply = reply_with_control_request(API_ACCEPT_LOSS);
    if (has_unknown_key(request, none, &reply) ||
        (state->view != NULL && takeover_is_pending(state->view)))
        return reply;
    return reply_text(409, "no promotion of this member is pending");
}

static struct reply for_leader(const struct api_state *state, const struct request *request,
                               enum api_control_kind kind)
{
    if (state->view != NULL && api_holds_lock(state, request->now))
        return reply_with_control_request(kind);
    return reply_text(503, "this member is not the leader; send the request to the leader");
}

static struct reply validate_end_sessions(const struct request *request)
{
    static const char *const keys[] = { BODY_OLDER_THAN, NULL };
    const json_t *age = json_object_get(request->json, BODY_OLDER_THAN);
    struct reply refusal;
    if (has_unknown_key(request, keys, &refusal))
        return refusal;
    if (age != NULL && !json_is_integer(age))
        return reply_text(400, BODY_OLDER_THAN " must be a whole number of milliseconds");
    return reply_with_control_request(API_END_SESSIONS);
}

static struct reply validate_dismiss(const struct api_state *state, const struct request *request)
{
    static const char *const keys[] = { "timeline", "member", "undo", NULL };
    const json_t *body = request->json, *undo = json_object_get(body, "undo");
    json_int_t tli = json_int_at(body, "timeline");
    struct reply refusal;
    if (has_unknown_key(request, keys, &refusal))
        return refusal;
    bool names_one = json_object_size(body) == (undo != NULL ? 2 : 1);
    if (!names_one || !(json_string_at(body, "member") != NULL || (tli > 0 && tli <= UINT32_MAX)))
        return reply_text(400, "expected either a timeline's number or a member's name");
    if (undo != NULL && !json_is_boolean(undo))
        return reply_text(400, "undo must be true or false");
    return for_leader(state, request, API_DISMISS);
}

struct reply api_pgvigil_post(const struct api_state *state, const struct request *request)
{
    static const char *const accept[] = { "dead", "force", "revert_upgrade", NULL };
    static const char *const recover[] = { "member", "join", "check", "force", NULL };
    struct reply refusal;
    if (strcmp(request->path, REST_ACCEPT_LOSS) == 0)
        return validate_accept_loss(state, request);
    if (strcmp(request->path, REST_DISMISS) == 0)
        return validate_dismiss(state, request);
    if (strcmp(request->path, REST_ACCEPT) == 0)
        return has_unknown_key(request, accept, &refusal) ? refusal
                                                          : reply_with_control_request(API_ACCEPT);
    if (strcmp(request->path, REST_ETCD_RECOVER) == 0)
        return has_unknown_key(request, recover, &refusal) ? refusal
                                                           : validate_recover(request->json);
    if (strcmp(request->path, REST_RELOCATE) == 0)
        return validate_relocate(request);
    if (strcmp(request->path, REST_POOLER_RECONNECT) == 0)
        return for_leader(state, request, API_POOLER_RECONNECT);
    if (strcmp(request->path, REST_END_SESSIONS) == 0)
        return validate_end_sessions(request);
    if (strcmp(request->path, REST_UPGRADE) == 0)
        return for_leader(state, request, API_UPGRADE);
    if (strcmp(request->path, REST_RESTORE) == 0)
        return state->view != NULL && state->view->dcs.reachable
                   ? reply_with_control_request(API_RESTORE)
                   : reply_text(503, "this member has no data directory, or cannot reach etcd");
    return reply_html(501, "Unsupported method");
}

struct reply api_pgvigil_delete(const struct api_state *state, const struct request *request)
{
    static const char prefix[] = REST_MEMBERS;
    const char *member = request->path + sizeof(prefix) - 1;
    if (!text_starts_with(request->path, prefix) || *member == '\0' || strchr(member, '/') != NULL)
        return reply_html(501, "Unsupported method");
    if (state->view == NULL || !api_holds_lock(state, request->now))
        return reply_text(503,
                          "only the leader can remove a member; send the request to the leader");
    struct reply reply = reply_with_control_request(API_MEMBER_REMOVE);
    if (!text_copy(reply.control.member, sizeof(reply.control.member), member))
        return reply_text(400, "member name is too long");
    return reply;
}
