/* The etcd member's cycle: observe, decide, act, and publish the status. */
#include "sidecar/etcd_member/etcd_member.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/etcd_member/act.h"
#include "sidecar/etcd_member/member_alarms.h"
#include "sidecar/etcd_member/observe.h"
#include "sidecar/etcd_member/peer_status.h"
#include "json/json.h"

enum {
    QUICK_MS = 120,    /* cycle interval during a change */
    WAITING_MS = 1000, /* cycle interval while waiting for other members or an administrator */
    SLACK_MS = 350,    /* an idle cycle may be delayed this long to share a wake-up */
    URGENT_MS = 30000, /* how long the short interval is used after the last change */
    RESIGN_MS = 1000,  /* how long a stop waits for raft leadership to move */
};

struct etcd_member {
    struct member_io io;
    loop_fn *changed;
    void *arg;
    struct observer *observer;
    struct listens *listens;
    struct actor *actor;
    struct recovery recovery;
    struct source *timer;
    struct mono urgent_until;
    bool postgres_leader_here;
    struct mono stop_asked, needed_at; /* MONO_NEVER: no stop was requested */
    bool stop_logged, stopping;
    struct mono stop_since;

    struct member_view view;
    struct member_decision decision;
    char last_act[LIMIT_REASON];
    char last_warning[LIMIT_REASON];
    const char *last_rule;
    /* The previous decision was a warning. A rule can begin without a warning and add one later. */
    bool was_warning;

    /* The result of etcd_member_status. It is updated in place, so borrowers see the latest. */
    struct etcd_member_status published;
    char peer_status[PEER_STATUS_MAX + 1];
    char warning[LIMIT_REASON];
};

/* Schedules the cycle for the next iteration of the event loop. */
static void request_cycle(void *arg)
{
    struct etcd_member *member = arg;
    source_trigger(member->io.cycle);
}

/* --- publishing the status --- */

static void publish_peer_status(struct etcd_member *member)
{
    const struct member_view *view = &member->view;
    const struct member_peer *us = &view->peers[view->self];
    auto_text struct text json = text_new(PEER_STATUS_MAX);
    if (view->disk_known || (view->guard.alive && member_disk_facts(member->io.disk) != NULL))
        peer_status_write(&json, us->name, &us->status, member->decision.reason);
    else
        peer_status_write_starting(&json, us->name);
    (void)text_copy(member->peer_status, sizeof(member->peer_status), text_str(&json));
}

static int count_voters(const struct member_view *view)
{
    int voters = 0;
    for (size_t at = 0; at < view->list.n; at++)
        voters += !view->list.members[at].learner && view->list.members[at].name[0] != '\0';
    return voters;
}

/* Returns the first peer that reports PGDATA or, without `with_data`, that does not respond. A peer
 * that was once seen to be a witness is skipped, because it has no PostgreSQL. */
static const char *find_peer_by_pgdata_report(const struct member_view *view, bool with_data)
{
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        bool fits =
            peer->answered ? with_data && peer->status.pgdata : !with_data && !peer->status.witness;
        if (at != view->self && fits)
            return peer->name;
    }
    return "";
}

static uint32_t origin_of_peers(const struct member_view *view)
{
    uint32_t facts = 0;
    for (size_t at = 0; at < view->n; at++)
        if (view->peers[at].answered)
            facts |= view->peers[at].status.origin;
    return facts;
}

static void publish_status(struct etcd_member *member)
{
    const struct member_view *view = &member->view;
    const struct member_decision *decision = &member->decision;
    struct etcd_member_status *shown = &member->published;
    bool voter = view->peers[view->self].status.voter;
    char warning[LIMIT_REASON] = "";
    bool wrong_series = member_series_explain(view, warning);
    if (!wrong_series && decision->is_warning)
        (void)text_copy(warning, sizeof(warning), decision->reason);
    if (wrong_series && !shown->wrong_series)
        log_warn("etcd-member: %s", warning);
    if (voter != shown->voter)
        log_info("etcd-member: this member %s",
                 voter ? "is a voter" : "is no longer a voter in a quorum");
    if (!decision->is_warning && voter && decision->action == MEMBER_WAIT &&
        !actor_busy(member->actor))
        member->last_warning[0] = '\0'; /* Log the warning again if it recurs. */
    bool secure = view->tls.negotiates && member_tls_is_complete(view);
    bool changed = voter != shown->voter || secure != shown->secure ||
                   view->me.no_space != shown->no_space || strcmp(warning, member->warning) != 0;
    (void)text_copy(member->warning, sizeof(member->warning), warning);
    publish_peer_status(member);
    *shown = (struct etcd_member_status){
        .voter = voter,
        .peer_status = member->peer_status,
        .warning = warning[0] != '\0' ? member->warning : NULL,
        .wrong_series = wrong_series,
        .no_space = view->me.no_space,
        .with_data = find_peer_by_pgdata_report(view, true),
        .unreported = find_peer_by_pgdata_report(view, false),
        .origin = origin_of_peers(view),
        .voters = count_voters(view),
        .configured_voters = (int)view->n,
        .db_bytes = observer_status(member->observer)->db_bytes,
        .accepts_tls =
            view->tls.listens == MEMBER_LISTENS_BOTH || view->tls.listens == MEMBER_LISTENS_TLS,
        .secure = secure,
    };
    if (changed)
        member->changed(member->arg);
}

const struct etcd_member_status *etcd_member_status(const struct etcd_member *member)
{
    return &member->published;
}

void etcd_member_add_alarms(const struct etcd_member *member, const struct config *config,
                            struct alarms *alarms)
{
    if (member == NULL)
        return;
    if (member->published.wrong_series)
        alarm_raise(alarms, ALARM_VERSION_MISMATCH, "%s", member->warning);
    member_alarms_add_unconfigured(&member->view, &config->managed, alarms);
    if (member->view.guard.alive)
        member_alarms_add_loaded(loaded_files_difference(member->io.loaded), alarms);
}

void etcd_member_note_reload(struct etcd_member *member)
{
    if (member != NULL)
        loaded_files_refresh(member->io.loaded);
}

/* --- the cycle --- */

static bool update_if_changed(char *last, const char *text)
{
    if (strcmp(last, text) == 0)
        return false;
    (void)text_copy(last, LIMIT_REASON, text);
    return true;
}

/* Logs each action and each warning once. */
static void log_decision(struct etcd_member *member)
{
    const struct member_decision *decision = &member->decision;
    bool acts = decision->action != MEMBER_WAIT;
    bool same_rule = member->last_rule == decision->rule;
    bool already_warned = same_rule && member->was_warning;
    member->last_rule = decision->rule;
    member->was_warning = decision->is_warning;
    if (acts || !same_rule)
        member->urgent_until = mono_add(member->view.now, URGENT_MS);
    const struct log_fields fields = { .rule = decision->rule,
                                       .action = member_action_name(decision->action) };
    if (acts && update_if_changed(member->last_act, decision->reason))
        log_with(LOG_LEVEL_INFO, fields, "etcd-member: %s: %s (action: %s)", fields.rule,
                 decision->reason, fields.action);
    if (!decision->is_warning)
        return;
    /* Do not repeat a warning whose text differs only in a growing number. */
    if (update_if_changed(member->last_warning, decision->reason) && !already_warned)
        log_with(LOG_LEVEL_WARN, fields, "etcd-member: %s: %s", fields.rule, decision->reason);
}

/* Forgets the last logged action, so that the next is logged even if it has the same reason. */
static void on_operation_succeeded(void *arg)
{
    struct etcd_member *member = arg;
    member->last_act[0] = '\0';
}

/* True until this member and the etcd cluster have reached their steady state. */
static bool membership_is_changing(const struct etcd_member *member)
{
    const struct member_view *view = &member->view;
    bool stopping = !mono_is_never(member->stop_asked);
    if (!view->peers[view->self].status.voter || stopping ||
        observer_peer_wants_to_join(member->observer) || view->me.no_space)
        return true;
    for (size_t at = 0; at < view->list.n; at++) {
        if (view->list.members[at].learner)
            return true;
    }
    return view->list.n < view->n || !view->list.current;
}

static int64_t cycle_interval_ms(const struct etcd_member *member)
{
    bool urgent = mono_before(member->view.now, member->urgent_until);
    if (actor_busy(member->actor))
        return QUICK_MS;
    if (!membership_is_changing(member))
        return MEMBER_IDLE_MS;
    return urgent ? QUICK_MS : WAITING_MS;
}

static void fill_view(struct etcd_member *member)
{
    struct member_view *view = &member->view;
    view->now = loop_now(member->io.loop);
    /* A stop request from the guard means that etcd's container is stopping (G2). */
    view->stopping = member->stopping || etcd_child_stop_requested(member->io.child);
    view->we_lead_postgres = member->postgres_leader_here;
    observer_fill_view(member->observer, view);
    listens_fill_view(member->listens, view);
    actor_fill_view(member->actor, view);
    recovery_update_view(&member->recovery, view);
}

static void cycle(void *arg)
{
    struct etcd_member *member = arg;
    source_disarm(member->timer);
    fill_view(member);
    member->decision = member_decide(&member->view);
    log_decision(member);
    actor_start_action(member->actor, &member->decision);
    int64_t interval_ms = cycle_interval_ms(member);
    observer_poll(member->observer, interval_ms, member->published.no_space);
    listens_probe_client_port(member->listens);
    publish_status(member);
    source_arm_with_slack(member->timer, interval_ms, interval_ms == MEMBER_IDLE_MS ? SLACK_MS : 0);
}

/* --- stopping --- */

static void note_stop_request(struct etcd_member *member, struct mono now)
{
    if (!mono_is_never(member->stop_asked))
        return;
    member->stop_asked = member->needed_at = now;
    request_cycle(member);
}

/*
 * Delays a shutdown while the quorum needs this member's vote, because a witness can be restarted
 * while a data node is down. The peers' last reports may predate the stop request, so they are
 * polled once more. A missing quorum may be just an election, so it has to persist.
 */
static bool must_delay_stop(struct etcd_member *member, struct mono now)
{
    int64_t timeout_ms = member->io.config->managed.stop_timeout_s * 1000;
    note_stop_request(member, now);
    int64_t for_ms = mono_diff(now, member->stop_asked);
    if (for_ms >= timeout_ms)
        return false;
    if (for_ms <= MEMBER_ANSWER_MS)
        return true;
    enum member_vote_need vote = member_vote_need(&member->view);
    if (vote == MEMBER_VOTE_NEEDED) {
        member->needed_at = now;
        if (!member->stop_logged)
            log_warn(
                "etcd-member: delaying shutdown because etcd would lose its quorum; waiting for another voter for up to %d s",
                (int)(timeout_ms / 1000));
        member->stop_logged = true;
    }
    return vote != MEMBER_VOTE_SPARE && mono_diff(now, member->needed_at) < MEMBER_SILENCE_MS;
}

bool etcd_member_stop(struct etcd_member *member)
{
    struct mono now = loop_now(member->io.loop);
    if (!member->stopping && must_delay_stop(member, now))
        return false;
    if (!member->stopping) {
        member->stopping = true;
        request_cycle(member);
        member->stop_since = now;
        actor_give_up_raft_leadership(member->actor);
    }
    bool moving = actor_moves_raft_leadership(member->actor) &&
                  mono_diff(now, member->stop_since) < RESIGN_MS;
    return !moving && etcd_child_stop(member->io.child);
}

/* --- input from the sidecar --- */

void etcd_member_set_leader(struct etcd_member *member, const char *leader, bool may_move)
{
    member->view.holds_leader_key = leader != NULL && strcmp(leader, member->io.config->name) == 0;
    bool leads = may_move && member->view.holds_leader_key;
    if (leads && !member->postgres_leader_here)
        request_cycle(member);
    member->postgres_leader_here = leads;
}

void etcd_member_set_tls(struct etcd_member *member, struct etcd_member_tls tls)
{
    if (!listens_set_tls(member->listens, tls))
        return;
    observer_refresh_member_list(member->observer);
    request_cycle(member);
}

int etcd_member_recover(struct etcd_member *member, struct recovery_request request,
                        struct text *ret_body)
{
    int status = recovery_request(&member->recovery, &member->view, request,
                                  loop_now(member->io.loop), ret_body);
    if (status != 202)
        return status;
    if (!request.join)
        observer_repoll_peers(member->observer);
    request_cycle(member);
    return status;
}

static void on_recover(void *arg, const struct api_control_request *request,
                       struct api_pending *pending)
{
    struct etcd_member *member = arg;
    auto_text struct text body = text_new(LIMIT_LOG_LINE * 4);
    const struct recovery_request recover = {
        .member = json_string_at(request->body, "member"),
        .join = json_true_at(request->body, "join"),
        .only_check = json_true_at(request->body, "check"),
        .force = json_true_at(request->body, "force"),
    };
    int status = etcd_member_recover(member, recover, &body);
    api_pending_reply(pending, status, text_str(&body));
}

void etcd_member_install_recover_handler(struct etcd_member *member, struct api_control *control)
{
    control->ops[API_ETCD_RECOVER] = (struct api_op){ on_recover, member };
}

/* --- creation and destruction --- */

struct etcd_member *etcd_member_new(const struct etcd_member_spec *spec)
{
    struct etcd_member *member = mem_struct(struct etcd_member);
    struct member_io *io = &member->io;
    *io = (struct member_io){ .loop = spec->loop,
                              .config = spec->config,
                              .etcd = spec->etcd,
                              .http = spec->http,
                              .etcd_tls = spec->etcd_tls,
                              .peer_tls = spec->peer_tls,
                              .view = &member->view,
                              .cycle = loop_defer(spec->loop, cycle, member) };
    member->changed = spec->changed;
    member->arg = spec->arg;
    member->timer = loop_timer(spec->loop, cycle, member);
    member->urgent_until = mono_add(loop_now(spec->loop), URGENT_MS);
    member->recovery = RECOVERY_NONE;
    member->stop_asked = MONO_NEVER;
    member->observer = observer_new(io, &member->view);
    io->disk = member_disk_new(spec->loop, spec->config, request_cycle, member);
    io->loaded = loaded_files_new(spec->loop, spec->config, spec->changed, spec->arg);
    io->child = etcd_child_new(&(struct etcd_child_spec){
        .loop = spec->loop,
        .config = spec->config,
        .guard_path = spec->guard_path,
        .ttl_ms = spec->ttl_ms,
        .changed = request_cycle,
        .arg = member,
    });
    member->listens = listens_new(io);
    member->actor = actor_new(&(struct actor_spec){
        .io = io,
        .observer = member->observer,
        .listens = member->listens,
        .recovery = &member->recovery,
        .succeeded = on_operation_succeeded,
        .arg = member,
    });
    publish_peer_status(member);
    member->published.peer_status = member->peer_status;
    member->published.configured_voters = (int)member->view.n;
    member->published.with_data = "";
    member->published.unreported = find_peer_by_pgdata_report(&member->view, false);
    request_cycle(member);
    return member;
}

struct etcd_member *etcd_member_free(struct etcd_member *member)
{
    if (member == NULL)
        return NULL;
    source_free(member->timer);
    source_free(member->io.cycle);
    observer_free(member->observer);
    listens_free(member->listens);
    actor_free(member->actor);
    etcd_child_free(member->io.child);
    member_disk_free(member->io.disk);
    loaded_files_free(member->io.loaded);
    free(member);
    return NULL;
}
