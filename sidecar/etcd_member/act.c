/* Carries out the decisions, one operation at a time: on disk, through the guard, or in etcd. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "sidecar/etcd_member/membership_internal.h"

enum {
    OPERATION_MS = 5000,
    DEFRAG_MS = 60000,
    MOVE_MS = 3000,
    RETRY_MS = 400,
    RETRY_REFUSED_MS = 1000,
    SUCCESSOR_LAG_MAX = 200, /* raft log entries that a new raft leader may lack */
};

static struct etcd_options via_local_member(const struct membership *membership, int64_t timeout_ms)
{
    return (struct etcd_options){ timeout_ms, membership->endpoint };
}

/* --- completing an operation --- */

/* The cached member list predates the operation, so it must be read again. */
static void forget_list(struct membership *membership)
{
    membership->list.call = etcd_call_free(membership->list.call);
    membership->list.wanted = true;
    membership->list.is_quorum = false;
}

static void finish_operation(struct membership *membership, const struct etcd_outcome *outcome)
{
    struct operation *operation = &membership->operation;
    const char *what = member_action_name(operation->action);
    struct mono now = loop_now(membership->spec.loop);
    forget_list(membership);
    if (outcome->code == ERR_OK || outcome->failure != ETCD_FAIL_UNHEALTHY)
        operation->unhealthy_refusals = 0;
    else if (operation->unhealthy_refusals < MEMBER_REFUSALS_MAX)
        operation->unhealthy_refusals++;
    if (outcome->code == ERR_OK) {
        log_with(LOG_LEVEL_INFO, (struct log_fields){ .action = what, .outcome = "completed" },
                 "etcd-member: %s: completed", what);
        operation->failed = MEMBER_WAIT;
        membership->last_act[0] = '\0';
    } else {
        /* Log a repeated failure of the same action only at debug level. */
        bool is_new = operation->failed != operation->action;
        log_with(is_new ? LOG_LEVEL_INFO : LOG_LEVEL_DEBUG,
                 (struct log_fields){ .action = what, .outcome = "failed" },
                 "etcd-member: could not %s: %s; will retry", what, outcome->error);
        operation->failed = operation->action;
        bool refused = outcome->code == ERR_REFUSED &&
                       outcome->failure != ETCD_FAIL_LEARNER_NOT_READY &&
                       outcome->failure != ETCD_FAIL_UNHEALTHY;
        operation->pause_until = mono_add(now, refused ? RETRY_REFUSED_MS : RETRY_MS);
    }
    operation->action = MEMBER_WAIT;
    operation->call = etcd_call_free(operation->call); /* This also frees the error text. */
    membership_request_cycle(membership);
}

static void on_members(void *arg, const struct etcd_members_result *result)
{
    finish_operation(arg, &result->outcome);
}

static void on_outcome(void *arg, const struct etcd_outcome *outcome)
{
    finish_operation(arg, outcome);
}

static void on_alarms(void *arg, const struct etcd_alarms_result *result)
{
    finish_operation(arg, &result->outcome);
}

/* --- maintenance (E5) --- */

/* Disarms the first NOSPACE alarm. The next cycle disarms the next one. */
static void on_alarm_list(void *arg, const struct etcd_alarms_result *result)
{
    struct membership *membership = arg;
    struct operation *operation = &membership->operation;
    for (size_t at = 0; result->outcome.code == ERR_OK && at < result->n_alarms; at++) {
        if (result->alarms[at].kind != ETCD_ALARM_NOSPACE)
            continue;
        struct etcd_alarm alarm = result->alarms[at];
        operation->call = etcd_call_free(operation->call);
        operation->call =
            etcd_alarm_disarm(membership->spec.etcd, alarm,
                              via_local_member(membership, OPERATION_MS), on_alarms, membership);
        return;
    }
    finish_operation(membership, &result->outcome);
}

/* The endpoint of a listed member, or ETCD_ANY if it is not a configured member. */
static int endpoint_of(const struct membership *membership, uint64_t id)
{
    const struct member_view *view = &membership->view;
    const struct member_listed *listed = NULL;
    for (size_t at = 0; at < view->list.n; at++) {
        if (view->list.members[at].id == id)
            listed = &view->list.members[at];
    }
    for (size_t at = 0; listed != NULL && at < view->n; at++) {
        if (strcmp(view->peers[at].peer_url, listed->peer_url) == 0)
            return membership->peers[at].endpoint;
    }
    return ETCD_ANY;
}

/* --- moving raft leadership --- */

/* A lagging successor would block writes until it has caught up, so its status is checked first. */
static void on_successor_status(void *arg, const struct etcd_status_result *result)
{
    struct membership *membership = arg;
    struct operation *operation = &membership->operation;
    const struct etcd_status_result *us = &membership->status.result;
    struct etcd_outcome outcome = result->outcome;
    if (outcome.code == ERR_OK &&
        (result->learner || outcome.header.member_id != operation->target ||
         result->leader != us->outcome.header.member_id ||
         result->raft_applied + SUCCESSOR_LAG_MAX < us->raft_applied)) {
        outcome.code = ERR_CONFLICT;
        outcome.error = "the new raft leader has not caught up";
    }
    if (outcome.code != ERR_OK) {
        finish_operation(membership, &outcome);
        return;
    }
    operation->call = etcd_call_free(operation->call);
    operation->call =
        etcd_move_leader(membership->spec.etcd, operation->target,
                         via_local_member(membership, MOVE_MS), on_outcome, membership);
}

static struct etcd_call *check_successor(struct membership *membership, uint64_t target)
{
    membership->moved_at = loop_now(membership->spec.loop);
    int endpoint = endpoint_of(membership, target);
    return etcd_status(membership->spec.etcd, (struct etcd_options){ MOVE_MS, endpoint },
                       on_successor_status, membership);
}

bool act_give_up_raft_leadership(struct membership *membership)
{
    const struct member_view *view = &membership->view;
    uint64_t target = 0;
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        for (size_t peer = 0; peer < view->n; peer++) {
            bool fit = strcmp(view->peers[peer].peer_url, listed->peer_url) == 0 &&
                       peer != view->self && view->peers[peer].answered &&
                       view->peers[peer].status.voter && !listed->learner;
            if (fit && (target == 0 || view->peers[peer].status.witness))
                target = listed->id;
        }
    }
    if (target == 0 || !view->me.answers || view->me.leader != view->me.id)
        return false;
    struct operation *operation = &membership->operation;
    etcd_call_free(operation->call);
    operation->action = MEMBER_MOVE;
    operation->target = target;
    operation->call = check_successor(membership, target);
    return true;
}

/* --- starting etcd --- */

static void start_etcd(struct membership *membership, enum etcd_begin begin,
                       const char *initial_cluster)
{
    etcd_child_start(membership->child, begin, listens_choose(membership), initial_cluster);
}

/* Lists every member of the cluster. etcd compares only the URLs, but the names must be unique. */
static void write_initial_cluster(const struct membership *membership, struct text *to)
{
    const struct member_view *view = &membership->view;
    const struct member_peer *us = &view->peers[view->self];
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        bool ours = strcmp(listed->peer_url, us->peer_url) == 0;
        text_add(to, at > 0 ? "," : "");
        if (ours)
            text_add(to, us->name);
        else
            text_addf(to, "m%" PRIx64, listed->id);
        text_addf(to, "=%s", listed->peer_url);
    }
}

static void start_as_learner(struct membership *membership)
{
    const struct member_view *view = &membership->view;
    struct text cluster = text_new(LIMIT_FRAME / 2);
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        if (strcmp(listed->peer_url, view->peers[view->self].peer_url) != 0)
            continue;
        membership->tries = membership->tried_id == listed->id ? membership->tries + 1 : 1;
        membership->tried_id = listed->id;
    }
    write_initial_cluster(membership, &cluster);
    start_etcd(membership, ETCD_BEGIN_JOIN, text_str(&cluster));
    text_done(&cluster);
}

/* This completes a recovery request. The marker records the result once there is a quorum. */
static void start_new_cluster(struct membership *membership, enum etcd_begin begin)
{
    start_etcd(membership, begin, NULL);
    forget_list(membership);
    membership->recovery.request = MEMBER_REQUEST_NONE;
}

/* --- running an action --- */

static void act_local(struct membership *membership, enum member_action action)
{
    if (action == MEMBER_BOOTSTRAP)
        start_new_cluster(membership, ETCD_BEGIN_NEW);
    else if (action == MEMBER_FORCE)
        start_new_cluster(membership, ETCD_BEGIN_FORCE);
    else if (action == MEMBER_JOIN)
        start_as_learner(membership);
    else if (action == MEMBER_START)
        start_etcd(membership, ETCD_BEGIN_EXISTING, NULL);
    else if (action == MEMBER_END)
        etcd_child_signal_stop(membership->child, membership->decision.at_once);
    else if (action == MEMBER_SET_ASIDE)
        member_disk_run(membership->disk, MEMBER_DISK_SET_ASIDE, NULL);
    else if (action == MEMBER_REMOVE_MARKER)
        member_disk_run(membership->disk, MEMBER_DISK_REMOVE_MARKER, NULL);
    else if (action == MEMBER_WRITE_MARKER || action == MEMBER_WRITE_JOIN_MARKER ||
             action == MEMBER_RECORD_REQUEST) {
        const struct member_marker marker = member_marker(&membership->view, action);
        member_disk_run(membership->disk, MEMBER_DISK_WRITE_MARKER, &marker);
    }
}

/* E5: records that a member had its turn to be defragmented under NOSPACE, whatever the result. */
static void record_defrag_turn(struct membership *membership, uint64_t id)
{
    const struct member_view *view = &membership->view;
    for (size_t at = 0; at < view->n && view->me.no_space; at++) {
        struct peer_watch *watch = &membership->peers[at];
        if ((at == view->self ? view->me.id : watch->id) == id)
            watch->defragged_at = view->now;
    }
}

static struct etcd_call *act_remote(struct membership *membership)
{
    const struct member_view *view = &membership->view;
    const struct member_decision *decision = &membership->decision;
    struct etcd *etcd = membership->spec.etcd;
    struct etcd_options options = via_local_member(membership, OPERATION_MS);
    if (decision->action == MEMBER_ADD)
        return etcd_member_add(etcd, view->peers[decision->peer].peer_url, options, on_members,
                               membership);
    if (decision->action == MEMBER_REMOVE)
        return etcd_member_remove(etcd, decision->target, options, on_members, membership);
    if (decision->action == MEMBER_PROMOTE)
        return etcd_member_promote(etcd, decision->target, options, on_members, membership);
    if (decision->action == MEMBER_UPDATE || decision->action == MEMBER_SECURE) {
        const char *url = decision->action == MEMBER_UPDATE
                              ? view->peers[view->self].peer_url
                              : membership->spec.config->managed.members[view->self].peer_url;
        return etcd_member_update(etcd, (struct etcd_member_change){ view->me.id, url }, options,
                                  on_members, membership);
    }
    if (decision->action == MEMBER_MOVE) {
        record_defrag_turn(membership, view->me.id);
        return check_successor(membership, decision->target);
    }
    if (decision->action == MEMBER_DISARM)
        return etcd_alarm_list(etcd, options, on_alarm_list, membership);
    if (decision->action == MEMBER_COMPACT) {
        membership->compacted_at = view->now;
        return etcd_compact(etcd, view->me.revision, options, on_outcome, membership);
    }
    membership->defragged_at = view->now;
    record_defrag_turn(membership, decision->target);
    options = (struct etcd_options){ DEFRAG_MS, endpoint_of(membership, decision->target) };
    for (size_t at = 0; at < view->n; at++) /* the known sizes become obsolete */
        membership->peers[at].status_at = membership->peers[at].status_asked = MONO_NEVER;
    return etcd_defragment(etcd, options, on_outcome, membership);
}

static bool is_remote(enum member_action action)
{
    return action == MEMBER_ADD || action == MEMBER_REMOVE || action == MEMBER_PROMOTE ||
           action == MEMBER_UPDATE || action == MEMBER_SECURE || action == MEMBER_MOVE ||
           action == MEMBER_COMPACT || action == MEMBER_DEFRAG || action == MEMBER_DISARM;
}

bool act_busy(const struct membership *membership)
{
    return membership->operation.action != MEMBER_WAIT || member_disk_busy(membership->disk);
}

void act_begin(struct membership *membership)
{
    const struct member_decision *decision = &membership->decision;
    struct operation *operation = &membership->operation;
    if (membership->view.me.leader != membership->view.me.id)
        operation->unhealthy_refusals = 0;
    if (decision->action == MEMBER_WAIT || act_busy(membership))
        return;
    if (!is_remote(decision->action)) {
        act_local(membership, decision->action);
        return;
    }
    if (mono_before(membership->view.now, operation->pause_until))
        return;
    operation->action = decision->action;
    operation->target = decision->target;
    operation->call = act_remote(membership);
}
