/* Validates state-changing requests, with Patroni's messages and order of checks. A request that
 * cannot be answered from memory becomes a control request (control.h). */
#include <stdio.h>
#include <string.h>

#include "cluster/backup.h"
#include "cluster/failover.h"
#include "cluster/rest.h"
#include "settings/option.h"
#include "sidecar/api/routes.h"
#include "sidecar/core/promotion.h"
#include "json/json.h"

#define API_REQUEST_NAME(name, text) [API_##name] = (text),
static const char *const request_names[] = { API_CONTROL_REQUESTS(API_REQUEST_NAME) };
_Static_assert(sizeof(request_names) / sizeof(request_names[0]) == API_CONTROL_MAX, "every order");

const char *api_control_name(enum api_control_kind kind)
{
    return request_names[kind];
}

/* Python's truth test, as in Patroni: the value is not absent, null, "", zero or false. */
static bool is_given(const json_t *body, const char *key)
{
    const json_t *value = json_object_get(body, key);
    if (json_is_string(value))
        return json_string_value(value)[0] != '\0';
    if (json_is_integer(value))
        return json_integer_value(value) != 0;
    return value != NULL && !json_is_null(value) && !json_is_false(value);
}

/* Like is_given, but a string is parsed as a boolean, so "false" is false. */
static bool is_on(const json_t *body, const char *key)
{
    bool truth;
    const char *text = json_string_at(body, key);
    return text != NULL && option_parse_bool(text, &truth) ? truth : is_given(body, key);
}

/* Unknown keys are refused, because ignoring one such as "schedule" would run at once what was
 * meant for later. A null value counts as absent. */
static bool has_unknown_key(const struct request *request, const char *const *known,
                            struct reply *ret_reply)
{
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)request->json, key, value) {
        size_t i = 0;
        while (known[i] != NULL && strcmp(known[i], key) != 0)
            i++;
        if (known[i] == NULL && !json_is_null(value)) {
            *ret_reply = reply_textf(400, "Unsupported key in the request body: %s", key);
            return true;
        }
    }
    return false;
}

/* Returns true if the key holds a valid timestamp that is not in the past. */
static bool check_schedule(const struct request *request, const char *key, const char *action,
                           struct reply *ret_reply)
{
    struct wall at;
    const char *text = json_string_or_empty(request->json, key);
    switch (iso_parse(text, &at)) {
    case ISO_NO_ZONE:
        *ret_reply =
            reply_textf(400, "Timezone information is mandatory for the scheduled %s", action);
        return false;
    case ISO_BAD:
        *ret_reply = reply_text(422, "Unable to parse scheduled timestamp. It should be in an "
                                     "unambiguous format, e.g. ISO 8601");
        return false;
    case ISO_OK:
        break;
    }
    if (at.ms >= request->wall.ms)
        return true;
    *ret_reply = reply_textf(422, "Cannot schedule %s in the past", action);
    return false;
}

/* ---- restart --------------------------------------------------------------------------------- */

/* Converts "17.4" or "9.6.1" to the format of server_version_num; returns 0 if it is invalid. */
static int version_number(const char *text)
{
    unsigned major, minor, patch;
    char end;
    int n = sscanf(text, "%u.%u.%u%c", &major, &minor, &patch, &end);
    if ((n != 2 && n != 3) || text[strlen(text) - 1] == '.' || major < 9 || major > 99 ||
        minor > 99)
        return 0;
    if (n == 3)
        return patch > 99 ? 0 : (int)(major * 10000 + minor * 100 + patch);
    return (int)(major * 10000 + minor);
}

static bool read_timeout(const json_t *value, int64_t *ret_ms)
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

/* Validates one key of a restart request. Returns false if the request is refused. */
static bool check_restart_key(const struct request *request, const char *key, const json_t *value,
                              struct api_control_request *control, struct reply *ret_reply)
{
    if (strcmp(key, "schedule") == 0) {
        if (!check_schedule(request, key, "restart", ret_reply))
            return false;
        (void)iso_normalize(json_string_or_empty(request->json, key), control->schedule);
        return true;
    }
    if (strcmp(key, "role") == 0 && !is_restart_role(json_string_or_empty(request->json, key))) {
        *ret_reply =
            reply_text(400, "PostgreSQL role should be either primary, standby_leader, or replica");
        return false;
    }
    if (strcmp(key, "postgres_version") == 0 &&
        version_number(json_string_or_empty(request->json, key)) == 0) {
        *ret_reply = reply_textf(400,
                                 "Invalid PostgreSQL version '%s'. Please specify a version like "
                                 "17.4",
                                 json_string_or_empty(request->json, key));
        return false;
    }
    if (strcmp(key, "timeout") == 0 && !read_timeout(value, &control->timeout_ms)) {
        *ret_reply = reply_text(400, "Timeout should be a positive number of seconds");
        return false;
    }
    static const char *const known[] = { "role", "postgres_version", "timeout", "restart_pending" };
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
        if (strcmp(key, known[i]) == 0)
            return true;
    *ret_reply = reply_textf(400, "Unknown filter for the scheduled restart: %s", key);
    return false;
}

const char *api_restart_mismatch(const struct api_state *state, const json_t *body)
{
    const char *role = json_string_or_empty(body, "role");
    if (role[0] != '\0' && strcmp(role, member_role_name(state->postgres.role)) != 0)
        return "the role does not match";
    const char *version = json_string_or_empty(body, "postgres_version");
    if (version[0] != '\0' && version_number(version) <= state->postgres.server_version)
        return "PostgreSQL is already at the requested version";
    if (json_object_get(body, "restart_pending") != NULL && !state->pending_restart)
        return "no restart is pending";
    return NULL;
}

static struct reply validate_restart(const struct api_state *state,
                                     const struct api_control_request *control, const json_t *body)
{
    if (control->schedule[0] != '\0') {
        if (state->scheduled_restart != NULL)
            return reply_text(409, "Another restart is already scheduled");
        return (struct reply){ .control = *control };
    }
    if (api_restart_mismatch(state, body) != NULL)
        return reply_text(503, "restart conditions are not satisfied");
    if (state->running != NULL)
        return reply_textf(503, "%s already in progress", state->running);
    if (state->postgres.state == MEMBER_STARTING)
        return reply_text(503, "postgres is still starting");
    return (struct reply){ .control = *control };
}

struct reply api_post_restart(const struct api_state *state, const struct request *request)
{
    struct api_control_request control = { .kind = API_RESTART };
    const json_t *body = request->json;
    if (api_paused(state) && json_object_get(body, "schedule") != NULL)
        return reply_text(500, "Can't schedule restart in the paused state");
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)body, key, value) {
        struct reply refusal;
        if (!check_restart_key(request, key, value, &control, &refusal))
            return refusal;
    }
    if (control.schedule[0] != '\0')
        control.kind = API_RESTART_SCHEDULE;
    return validate_restart(state, &control, body);
}

struct reply api_delete_restart(const struct api_state *state, const struct request *request)
{
    (void)request;
    if (state->scheduled_restart == NULL)
        return reply_text(404, "no restarts are scheduled");
    return reply_with_control_request(API_RESTART_CANCEL);
}

struct reply api_post_reinitialize(const struct api_state *state, const struct request *request)
{
    static const char *const known[] = { "force", "from_leader", "from-leader", NULL };
    struct reply reply = reply_with_control_request(API_REINITIALIZE);
    if (has_unknown_key(request, known, &reply))
        return reply;
    reply.control.force = is_on(request->json, "force");
    reply.control.from_leader =
        is_on(request->json, "from_leader") || is_on(request->json, "from-leader");
    if (api_cluster_unlocked(state))
        return reply_text(503, "Cluster has no leader, can not reinitialize");
    bool leads = api_holds_lock(state, request->now) || view_self_leads(state->view);
    /* A standby leader clones from the remote. */
    if (leads && state->postgres.role != MEMBER_ROLE_STANDBY_LEADER)
        return reply_text(503, "I am the leader, can not reinitialize");
    if (!reply.control.force && state->running != NULL)
        return reply_textf(503, "%s already in progress", state->running);
    return reply;
}

/* ---- switchover and failover ----------------------------------------------------------------- */

struct switchover_request {
    const char *action; /* "switchover", "failover" */
    const char *leader;
    const char *candidate;
    bool scheduled;
};

static bool member_exists(const struct api_state *state, const char *name)
{
    for (size_t i = 0; i < state->dcs.n_members; i++)
        if (strcmp(state->dcs.members[i].name, name) == 0)
            return true;
    return false;
}

static bool candidate_must_be_sync(const struct api_state *state,
                                   const struct switchover_request *switchover)
{
    if (state->view == NULL || !sync_in_force(&state->view->dcs.sync))
        return false;
    /* A failover to a member outside /sync is allowed only after the leader was lost (S1). */
    return strcmp(switchover->action, "switchover") == 0 || state->view->dcs.leader_exists;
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

/* Returns true, with a refusal in `ret_reply`, if the cluster state alone rules the request out.
 * The candidates themselves are contacted later. */
static bool switchover_is_impossible(const struct api_state *state,
                                     const struct switchover_request *switchover,
                                     struct reply *ret_reply)
{
    const char *leader = state->view != NULL ? state->view->dcs.leader : "";
    bool unlocked = api_cluster_unlocked(state);
    if (switchover->leader[0] != '\0' && (unlocked || strcmp(leader, switchover->leader) != 0)) {
        *ret_reply = reply_text(412, "leader name does not match");
        return true;
    }
    bool sync = candidate_must_be_sync(state, switchover);
    if (switchover->candidate[0] != '\0') {
        bool exists = member_exists(state, switchover->candidate);
        bool outside = sync && !names_has(&state->view->dcs.sync.standbys, switchover->candidate);
        /* Patroni checks /sync first, and only for a switchover. */
        if (outside && (exists || strcmp(switchover->action, "switchover") == 0)) {
            *ret_reply = reply_text(412, "candidate name does not match with sync_standby");
            return true;
        }
        if (exists)
            return false;
        *ret_reply = reply_text(412, "candidate does not exists");
        return true;
    }
    if (count_other_members(state, sync) > 0)
        return false;
    *ret_reply = reply_textf(412, "%s is not possible: %s", switchover->action,
                             count_other_members(state, false) > 0
                                 ? "can not find sync_standby"
                                 : "cluster does not have members except leader");
    return true;
}

/* Validates the request's fields up to the schedule, in the same order as Patroni. */
static bool switchover_is_invalid(const struct api_state *state, const struct request *request,
                                  const struct switchover_request *switchover,
                                  struct reply *ret_reply)
{
    bool failover = strcmp(switchover->action, "failover") == 0;
    const char *text = NULL;
    if (failover && switchover->candidate[0] == '\0')
        text = "Failover could be performed only to a specific candidate";
    else if (!failover && switchover->leader[0] == '\0')
        text = "Switchover could be performed only from a specific leader";
    else if (switchover->scheduled && failover)
        text = "Failover can't be scheduled";
    else if (switchover->scheduled && api_paused(state))
        text = "Can't schedule switchover in the paused state";
    if (text != NULL) {
        *ret_reply = reply_text(400, text);
        return true;
    }
    return switchover->scheduled &&
           !check_schedule(request, "scheduled_at", switchover->action, ret_reply);
}

static struct reply validate_switchover(const struct api_state *state,
                                        const struct request *request, const char *action)
{
    const json_t *body = request->json;
    struct switchover_request switchover = {
        .action = action,
        .leader = json_string_or_empty(body, "leader"),
        .candidate =
            json_string_or_empty(body, is_given(body, "candidate") ? "candidate" : "member"),
        .scheduled = is_given(body, "scheduled_at")
    };
    static const char *const known[] = { "leader",       "candidate", "member",
                                         "scheduled_at", "force",     NULL };
    struct reply reply;
    if (switchover_is_invalid(state, request, &switchover, &reply) ||
        has_unknown_key(request, known, &reply))
        return reply;
    if ((switchover.leader[0] == '\0' && is_given(body, "leader")) ||
        (switchover.candidate[0] == '\0' &&
         (is_given(body, "candidate") || is_given(body, "member"))))
        return reply_text(400, "leader and candidate must be strings");
    if (api_paused(state) && switchover.candidate[0] == '\0')
        return reply_text(400,
                          "Switchover is possible only to a specific candidate in a paused state");
    if (switchover.leader[0] != '\0')
        switchover.action = "switchover"; /* a failover that names the leader is a switchover */
    if (strcmp(switchover.leader, switchover.candidate) == 0)
        return reply_text(400, "Switchover target and source are the same");
    if (!switchover.scheduled && switchover_is_impossible(state, &switchover, &reply))
        return reply;
    reply = reply_with_control_request(API_SWITCHOVER);
    struct api_control_request *control = &reply.control;
    control->failover = strcmp(switchover.action, "failover") == 0;
    if (switchover.scheduled)
        (void)iso_normalize(json_string_or_empty(body, "scheduled_at"), control->schedule);
    if (!text_copy(control->leader, sizeof(control->leader), switchover.leader) ||
        !text_copy(control->member, sizeof(control->member), switchover.candidate))
        return reply_text(400, "leader or candidate name is too long");
    return reply;
}

struct reply api_post_switchover(const struct api_state *state, const struct request *request)
{
    return validate_switchover(state, request, "switchover");
}

struct reply api_post_failover(const struct api_state *state, const struct request *request)
{
    return validate_switchover(state, request, "failover");
}

/* ---- failsafe and pgvigil's own routes ---- */

struct reply api_post_failsafe(const struct api_state *state, const struct request *request)
{
    /* L6: until etcd has been read, failsafe_mode is unknown. Acknowledging is then safe, because
     * it binds only this member. */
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

/* {"check": "true"} must not be taken for a real recovery. */
static struct reply validate_recover(const json_t *body)
{
    static const char *const flags[] = { "join", "check", "force" };
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++)
        if (is_given(body, flags[i]) && !json_true_at(body, flags[i]))
            return reply_textf(400, "%s must be true or false", flags[i]);
    return reply_with_control_request(API_ETCD_RECOVER);
}

static struct reply validate_relocate(const struct request *request)
{
    static const char *const keys[] = { "as", "check", NULL };
    const char *as = json_string_at(request->json, "as");
    struct reply refusal;
    if (has_unknown_key(request, keys, &refusal))
        return refusal;
    if (!text_equal(as, "copy") && !text_equal(as, "moved"))
        return reply_text(400, "as must be \"copy\" or \"moved\"");
    if (is_given(request->json, "check") && !json_true_at(request->json, "check"))
        return reply_text(400, "check must be true or false");
    return reply_with_control_request(API_RELOCATE);
}

static struct reply validate_accept_loss(const struct api_state *state,
                                         const struct request *request)
{
    static const char *const none[] = { NULL };
    struct reply reply = reply_with_control_request(API_ACCEPT_LOSS);
    if (has_unknown_key(request, none, &reply) ||
        (state->view != NULL && promotion_is_pending(state->view)))
        return reply;
    return reply_text(409, "no promotion of this member is pending");
}

struct reply api_pgvigil_post(const struct api_state *state, const struct request *request)
{
    static const char *const accept[] = { "dead", "force", NULL };
    static const char *const recover[] = { "member", "join", "check", "force", NULL };
    struct reply refusal;
    if (strcmp(request->path, REST_ACCEPT_LOSS) == 0)
        return validate_accept_loss(state, request);
    if (strcmp(request->path, REST_ACCEPT) == 0)
        return has_unknown_key(request, accept, &refusal) ? refusal
                                                          : reply_with_control_request(API_ACCEPT);
    if (strcmp(request->path, REST_ETCD_RECOVER) == 0)
        return has_unknown_key(request, recover, &refusal) ? refusal
                                                           : validate_recover(request->json);
    if (strcmp(request->path, REST_RELOCATE) == 0)
        return validate_relocate(request);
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
