#include "sidecar/etcd_member/act.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"

enum {
    OPERATION_MS = 5000,
    DEFRAG_MS = 60000,
    MOVE_MS = 3000,
    COMPACT_EVERY_MS = 30000,
    DEFRAG_EVERY_MS = 600000,
    RETRY_MS = 400,
    RETRY_REFUSED_MS = 1000,
    SUCCESSOR_LAG_MAX = 200, /* raft log entries that a new raft leader may lack */
};

/* The etcd operation in progress. There is one at a time. */
struct operation {
    enum member_action action; /* MEMBER_WAIT: none */
    struct etcd_call *call;
    uint64_t target;
    uint64_t from; /* MEMBER_MOVE: the raft leader; 0: this member */
    struct mono pause_until;
    enum member_action failed; /* the last action, if it failed; else MEMBER_WAIT */
    int unhealthy_refusals;    /* consecutive, up to MEMBER_REFUSALS_MAX */
};

struct actor {
    const struct member_io *io;
    struct observer *observer;
    struct listens *listens;
    struct recovery *recovery;
    loop_fn *succeeded;
    void *arg;
    struct operation operation;
    int64_t tries; /* attempts to join as `tried_id` */
    uint64_t tried_id;
    struct mono moved_at, compacted_at, defragged_at; /* MONO_NEVER: never */
};

static struct etcd_options local_request_options(const struct actor *actor, int64_t timeout_ms)
{
    int endpoint = observer_endpoint(actor->observer, actor->io->view->self);
    return (struct etcd_options){ timeout_ms, endpoint };
}

/* --- completing an operation --- */

static void finish_operation(struct actor *actor, const struct etcd_outcome *outcome)
{
    struct operation *operation = &actor->operation;
    const char *what = member_action_name(operation->action);
    struct mono now = loop_now(actor->io->loop);
    observer_invalidate_member_list(actor->observer);
    if (outcome->code == ERR_OK || outcome->failure != ETCD_FAIL_UNHEALTHY)
        operation->unhealthy_refusals = 0;
    else if (operation->unhealthy_refusals < MEMBER_REFUSALS_MAX)
        operation->unhealthy_refusals++;
    if (outcome->code == ERR_OK) {
        log_with(LOG_LEVEL_INFO, (struct log_fields){ .action = what, .outcome = "completed" },
                 "etcd-member: %s: completed", what);
        operation->failed = MEMBER_WAIT;
        actor->succeeded(actor->arg);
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
    source_trigger(actor->io->cycle);
}

static void on_membership_changed(void *arg, const struct etcd_members_result *result)
{
    finish_operation(arg, &result->outcome);
}

static void on_operation_done(void *arg, const struct etcd_outcome *outcome)
{
    finish_operation(arg, outcome);
}

static void on_alarm_disarmed(void *arg, const struct etcd_alarms_result *result)
{
    finish_operation(arg, &result->outcome);
}

/* --- maintenance (E5) --- */

/* Disarms the first NOSPACE alarm. The next cycle disarms the next one. */
static void on_alarm_list(void *arg, const struct etcd_alarms_result *result)
{
    struct actor *actor = arg;
    struct operation *operation = &actor->operation;
    for (size_t at = 0; result->outcome.code == ERR_OK && at < result->n_alarms; at++) {
        if (result->alarms[at].kind != ETCD_ALARM_NOSPACE)
            continue;
        struct etcd_alarm alarm = result->alarms[at];
        operation->call = etcd_call_free(operation->call);
        operation->call =
            etcd_alarm_disarm(actor->io->etcd, alarm, local_request_options(actor, OPERATION_MS),
                              on_alarm_disarmed, actor);
        return;
    }
    finish_operation(actor, &result->outcome);
}

/* The endpoint of a listed member, or ETCD_ANY if it is not a configured member. */
static int endpoint_of(const struct actor *actor, uint64_t id)
{
    const struct member_view *view = actor->io->view;
    const struct member_listed *listed = NULL;
    for (size_t at = 0; at < view->list.n; at++) {
        if (view->list.members[at].id == id)
            listed = &view->list.members[at];
    }
    for (size_t at = 0; listed != NULL && at < view->n; at++) {
        if (strcmp(view->peers[at].peer_url, listed->peer_url) == 0)
            return observer_endpoint(actor->observer, at);
    }
    return ETCD_ANY;
}

/* --- moving raft leadership --- */

/* Transfers Raft leadership if the successor has caught up; a lagging one would block writes. */
static void on_successor_status(void *arg, const struct etcd_status_result *result)
{
    struct actor *actor = arg;
    struct operation *operation = &actor->operation;
    const struct etcd_status_result *us = observer_status(actor->observer);
    uint64_t leader = operation->from != 0 ? operation->from : us->outcome.header.member_id;
    struct etcd_outcome outcome = result->outcome;
    if (outcome.code == ERR_OK &&
        (result->learner || outcome.header.member_id != operation->target ||
         result->leader != leader || result->raft_applied + SUCCESSOR_LAG_MAX < us->raft_applied)) {
        outcome.code = ERR_CONFLICT;
        outcome.error = "the new raft leader has not caught up";
    }
    if (outcome.code != ERR_OK) {
        finish_operation(actor, &outcome);
        return;
    }
    operation->call = etcd_call_free(operation->call);
    struct etcd_options options = local_request_options(actor, MOVE_MS);
    if (operation->from != 0)
        options.endpoint = endpoint_of(actor, operation->from);
    operation->call =
        etcd_move_leader(actor->io->etcd, operation->target, options, on_operation_done, actor);
}

static struct etcd_call *start_raft_leader_transfer(struct actor *actor, uint64_t target)
{
    actor->moved_at = loop_now(actor->io->loop);
    int endpoint = endpoint_of(actor, target);
    return etcd_status(actor->io->etcd, (struct etcd_options){ MOVE_MS, endpoint },
                       on_successor_status, actor);
}

void actor_give_up_raft_leadership(struct actor *actor)
{
    const struct member_view *view = actor->io->view;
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
        return;
    struct operation *operation = &actor->operation;
    etcd_call_free(operation->call);
    operation->action = MEMBER_MOVE;
    operation->target = target;
    operation->from = 0;
    operation->call = start_raft_leader_transfer(actor, target);
}

/* --- starting etcd --- */

static void start_etcd(struct actor *actor, enum etcd_begin begin, const char *initial_cluster)
{
    enum member_listens listens = listens_choose_protocols(actor->listens);
    loaded_files_note_start(actor->io->loaded, listens != MEMBER_LISTENS_PLAIN);
    etcd_child_start(actor->io->child, begin, listens, initial_cluster);
}

/* Formats etcd's --initial-cluster. etcd compares only the URLs, but the names must be unique. */
static void write_initial_cluster(const struct actor *actor, struct text *to)
{
    const struct member_view *view = actor->io->view;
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

static void start_as_learner(struct actor *actor)
{
    const struct member_view *view = actor->io->view;
    struct text cluster = text_new(LIMIT_FRAME / 2);
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        if (strcmp(listed->peer_url, view->peers[view->self].peer_url) != 0)
            continue;
        actor->tries = actor->tried_id == listed->id ? actor->tries + 1 : 1;
        actor->tried_id = listed->id;
    }
    write_initial_cluster(actor, &cluster);
    start_etcd(actor, ETCD_BEGIN_JOIN, text_str(&cluster));
    text_done(&cluster);
}

/* Starts etcd as a new single-member cluster, which fulfills any quorum recovery request. */
static void start_new_cluster(struct actor *actor, enum etcd_begin begin)
{
    start_etcd(actor, begin, NULL);
    observer_invalidate_member_list(actor->observer);
    recovery_complete(actor->recovery);
}

/* --- running an action --- */

static void run_local_action(struct actor *actor, const struct member_decision *decision)
{
    enum member_action action = decision->action;
    if (action == MEMBER_BOOTSTRAP)
        start_new_cluster(actor, ETCD_BEGIN_NEW);
    else if (action == MEMBER_FORCE)
        start_new_cluster(actor, ETCD_BEGIN_FORCE);
    else if (action == MEMBER_JOIN)
        start_as_learner(actor);
    else if (action == MEMBER_START)
        start_etcd(actor, ETCD_BEGIN_EXISTING, NULL);
    else if (action == MEMBER_END)
        etcd_child_signal_stop(actor->io->child, decision->at_once);
    else if (action == MEMBER_SET_ASIDE)
        member_disk_run(actor->io->disk, MEMBER_DISK_SET_ASIDE, NULL);
    else if (action == MEMBER_REMOVE_MARKER)
        member_disk_run(actor->io->disk, MEMBER_DISK_REMOVE_MARKER, NULL);
    else if (action == MEMBER_WRITE_MARKER || action == MEMBER_WRITE_JOIN_MARKER ||
             action == MEMBER_RECORD_REQUEST) {
        const struct member_marker marker = member_marker(actor->io->view, action);
        member_disk_run(actor->io->disk, MEMBER_DISK_WRITE_MARKER, &marker);
    }
}

static struct etcd_call *start_etcd_request(struct actor *actor,
                                            const struct member_decision *decision)
{
    const struct member_view *view = actor->io->view;
    struct etcd *etcd = actor->io->etcd;
    struct etcd_options options = local_request_options(actor, OPERATION_MS);
    if (decision->action == MEMBER_ADD)
        return etcd_member_add(etcd, view->peers[decision->peer].peer_url, options,
                               on_membership_changed, actor);
    if (decision->action == MEMBER_REMOVE)
        return etcd_member_remove(etcd, decision->target, options, on_membership_changed, actor);
    if (decision->action == MEMBER_PROMOTE)
        return etcd_member_promote(etcd, decision->target, options, on_membership_changed, actor);
    if (decision->action == MEMBER_UPDATE || decision->action == MEMBER_SECURE) {
        const char *url = decision->action == MEMBER_UPDATE
                              ? view->peers[view->self].peer_url
                              : actor->io->config->managed.members[view->self].peer_url;
        return etcd_member_update(etcd, (struct etcd_member_change){ view->me.id, url }, options,
                                  on_membership_changed, actor);
    }
    if (decision->action == MEMBER_MOVE) {
        observer_record_defrag_attempt(actor->observer, view->me.id);
        return start_raft_leader_transfer(actor, decision->target);
    }
    if (decision->action == MEMBER_DISARM)
        return etcd_alarm_list(etcd, options, on_alarm_list, actor);
    if (decision->action == MEMBER_COMPACT) {
        actor->compacted_at = view->now;
        return etcd_compact(etcd, view->me.revision, options, on_operation_done, actor);
    }
    actor->defragged_at = view->now;
    observer_record_defrag_attempt(actor->observer, decision->target);
    options = (struct etcd_options){ DEFRAG_MS, endpoint_of(actor, decision->target) };
    observer_invalidate_db_sizes(actor->observer);
    return etcd_defragment(etcd, options, on_operation_done, actor);
}

static bool needs_etcd_request(enum member_action action)
{
    return action == MEMBER_ADD || action == MEMBER_REMOVE || action == MEMBER_PROMOTE ||
           action == MEMBER_UPDATE || action == MEMBER_SECURE || action == MEMBER_MOVE ||
           action == MEMBER_COMPACT || action == MEMBER_DEFRAG || action == MEMBER_DISARM;
}

bool actor_busy(const struct actor *actor)
{
    return actor->operation.action != MEMBER_WAIT || member_disk_busy(actor->io->disk);
}

void actor_start_action(struct actor *actor, const struct member_decision *decision)
{
    struct operation *operation = &actor->operation;
    if (actor->io->view->me.leader != actor->io->view->me.id)
        operation->unhealthy_refusals = 0;
    if (decision->action == MEMBER_WAIT || actor_busy(actor))
        return;
    if (!needs_etcd_request(decision->action)) {
        run_local_action(actor, decision);
        return;
    }
    if (mono_before(actor->io->view->now, operation->pause_until))
        return;
    operation->action = decision->action;
    operation->target = decision->target;
    operation->from = decision->from;
    operation->call = start_etcd_request(actor, decision);
}

bool actor_moves_raft_leadership(const struct actor *actor)
{
    return actor->operation.action == MEMBER_MOVE;
}

void actor_fill_view(const struct actor *actor, struct member_view *view)
{
    view->peers[view->self].status.tries = actor->tries;
    view->tried_id = actor->tried_id;
    view->unhealthy_refusals = actor->operation.unhealthy_refusals;
    view->may_move = member_interval_elapsed(actor->moved_at, view->now, MEMBER_MOVE_MS);
    view->may_move_off_slow =
        member_interval_elapsed(actor->moved_at, view->now, MEMBER_SLOW_MOVE_MS);
    view->may_compact = member_interval_elapsed(actor->compacted_at, view->now, COMPACT_EVERY_MS);
    view->may_defrag = member_interval_elapsed(actor->defragged_at, view->now, DEFRAG_EVERY_MS);
}

struct actor *actor_new(const struct actor_spec *spec)
{
    struct actor *actor = mem_struct(struct actor);
    *actor = (struct actor){ .io = spec->io,
                             .observer = spec->observer,
                             .listens = spec->listens,
                             .recovery = spec->recovery,
                             .succeeded = spec->succeeded,
                             .arg = spec->arg,
                             .moved_at = MONO_NEVER,
                             .compacted_at = MONO_NEVER,
                             .defragged_at = MONO_NEVER };
    return actor;
}

void actor_free(struct actor *actor)
{
    etcd_call_free(actor->operation.call);
    free(actor);
}
