/* The etcd member's cycle: observe, decide, act, and publish the status. */
#include "sidecar/etcd_member/membership_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"

enum {
    QUICK_MS = 120,    /* cycle interval during a change */
    WAITING_MS = 1000, /* cycle interval while waiting for other members or an administrator */
    SLACK_MS = 350,    /* an idle cycle may be delayed this long to share a wake-up */
    URGENT_MS = 30000, /* how long the short interval is used after the last change */
    RESIGN_MS = 1000,  /* how long a stop waits for raft leadership to move */
};

/* --- publishing the status --- */

static void publish_peer_status(struct membership *membership)
{
    const struct member_view *view = &membership->view;
    const struct member_peer *us = &view->peers[view->self];
    auto_text struct text json = text_new(PEER_STATUS_MAX);
    if (view->disk_known || (view->guard.alive && member_disk_facts(membership->disk) != NULL))
        peer_status_write(&json, us->name, &us->status, membership->decision.reason);
    else
        peer_status_write_starting(&json, us->name);
    (void)text_copy(membership->peer_status, sizeof(membership->peer_status), text_str(&json));
}

static int count_voters(const struct member_view *view)
{
    int voters = 0;
    for (size_t at = 0; at < view->list.n; at++)
        voters += !view->list.members[at].learner && view->list.members[at].name[0] != '\0';
    return voters;
}

/*
 * Returns the first peer that reports PGDATA or, without `with_data`, that does not respond. A peer
 * that was once seen to be a witness is skipped, because it has no PostgreSQL.
 */
static const char *first_peer(const struct member_view *view, bool with_data)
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

static void publish_status(struct membership *membership)
{
    const struct member_view *view = &membership->view;
    const struct member_decision *decision = &membership->decision;
    struct etcd_member_status *shown = &membership->published;
    bool voter = view->peers[view->self].status.voter;
    const char *warning = decision->is_warning ? decision->reason : "";
    if (voter != shown->voter)
        log_info("etcd-member: this member %s",
                 voter ? "is a voter" : "is no longer a voter in a quorum");
    if (!decision->is_warning && voter && decision->action == MEMBER_WAIT && !act_busy(membership))
        membership->last_warning[0] = '\0'; /* Log the warning again if it recurs. */
    bool secure = view->tls.negotiates && member_tls_is_complete(view);
    bool changed = voter != shown->voter || secure != shown->secure ||
                   decision->is_warning != (shown->warning != NULL) ||
                   view->me.no_space != shown->no_space ||
                   strcmp(warning, membership->warning) != 0;
    (void)text_copy(membership->warning, sizeof(membership->warning), warning);
    publish_peer_status(membership);
    *shown = (struct etcd_member_status){
        .voter = voter,
        .peer_status = membership->peer_status,
        .warning = decision->is_warning ? membership->warning : NULL,
        .no_space = view->me.no_space,
        .with_data = first_peer(view, true),
        .unreported = first_peer(view, false),
        .voters = count_voters(view),
        .db_bytes = membership->status.result.db_bytes,
        .accepts_tls =
            view->tls.listens == MEMBER_LISTENS_BOTH || view->tls.listens == MEMBER_LISTENS_TLS,
        .secure = secure,
    };
    if (changed)
        membership->spec.changed(membership->spec.arg);
}

const struct etcd_member_status *membership_status(const struct membership *membership)
{
    return &membership->published;
}

/* --- the cycle --- */

static bool update_if_changed(char *last, const char *text)
{
    if (strcmp(last, text) == 0)
        return false;
    (void)text_copy(last, LIMIT_REASON, text);
    return true;
}

/* Logs each action and each warning once. A successful operation resets this (act.c). */
static void log_decision(struct membership *membership)
{
    const struct member_decision *decision = &membership->decision;
    bool acts = decision->action != MEMBER_WAIT;
    bool same_rule = membership->last_rule == decision->rule;
    bool already_warned = same_rule && membership->was_warning;
    membership->last_rule = decision->rule;
    membership->was_warning = decision->is_warning;
    if (acts || !same_rule)
        membership->urgent_until = mono_add(membership->view.now, URGENT_MS);
    const struct log_fields fields = { .rule = decision->rule,
                                       .action = member_action_name(decision->action) };
    if (acts && update_if_changed(membership->last_act, decision->reason))
        log_with(LOG_LEVEL_INFO, fields, "etcd-member: %s: %s (action: %s)", fields.rule,
                 decision->reason, fields.action);
    if (!decision->is_warning)
        return;
    /* Do not repeat a warning whose text differs only in a growing number. */
    if (update_if_changed(membership->last_warning, decision->reason) && !already_warned)
        log_with(LOG_LEVEL_WARN, fields, "etcd-member: %s: %s", fields.rule, decision->reason);
}

/* This member or the cluster has not reached its steady state yet. */
static bool is_changing(const struct membership *membership)
{
    const struct member_view *view = &membership->view;
    bool stopping = membership->stop_asked.ms != MONO_NEVER.ms;
    if (!view->peers[view->self].status.voter || stopping ||
        observe_peer_wants_to_join(membership) || view->me.no_space)
        return true;
    for (size_t at = 0; at < view->list.n; at++) {
        if (view->list.members[at].learner)
            return true;
    }
    return view->list.n < view->n || !view->list.current;
}

/* A request to join the others is complete once no data or marker of the former cluster is left. */
static void end_recovery(struct membership *membership)
{
    struct member_view *view = &membership->view;
    const struct member_peer_status *us = &view->peers[view->self].status;
    if (view->request == MEMBER_REQUEST_JOIN && !view->guard.alive && view->disk_known &&
        !us->data && !us->marker)
        membership->recovery.request = view->request = MEMBER_REQUEST_NONE;
}

static int64_t cycle_interval_ms(const struct membership *membership)
{
    bool urgent = mono_before(membership->view.now, membership->urgent_until);
    if (act_busy(membership))
        return QUICK_MS;
    if (!is_changing(membership))
        return MEMBERSHIP_IDLE_MS;
    return urgent ? QUICK_MS : WAITING_MS;
}

static void cycle(void *arg)
{
    struct membership *membership = arg;
    source_disarm(membership->timer);
    observe_fill(membership, &membership->view);
    end_recovery(membership);
    membership_check_rebuild(membership);
    membership->decision = member_decide(&membership->view);
    log_decision(membership);
    act_begin(membership);
    membership->interval_ms = cycle_interval_ms(membership);
    observe_send_requests(membership, membership->interval_ms);
    publish_status(membership);
    source_arm_with_slack(membership->timer, membership->interval_ms,
                          membership->interval_ms == MEMBERSHIP_IDLE_MS ? SLACK_MS : 0);
}

/* --- stopping --- */

static void begin_to_stop(struct membership *membership, struct mono now)
{
    if (membership->stop_asked.ms != MONO_NEVER.ms)
        return;
    membership->stop_asked = membership->needed_at = now;
    membership_request_cycle(membership);
}

/*
 * Delays a shutdown while the quorum needs this member's vote, because a witness can be restarted
 * while a data node is down. The peers' last reports may predate the stop request, so they are
 * polled once more. A missing quorum may be just an election, so it has to persist.
 */
static bool must_delay_stop(struct membership *membership, struct mono now)
{
    int64_t timeout_ms = membership->spec.config->managed.stop_timeout_s * 1000;
    begin_to_stop(membership, now);
    int64_t for_ms = mono_diff(now, membership->stop_asked);
    if (for_ms >= timeout_ms)
        return false;
    if (for_ms <= MEMBER_ANSWER_MS)
        return true;
    enum member_vote_need vote = member_vote_need(&membership->view);
    if (vote == MEMBER_VOTE_NEEDED) {
        membership->needed_at = now;
        if (!membership->stop_logged)
            log_warn(
                "etcd-member: delaying shutdown because etcd would lose its quorum; waiting for another voter for up to %d s",
                (int)(timeout_ms / 1000));
        membership->stop_logged = true;
    }
    return vote != MEMBER_VOTE_SPARE && mono_diff(now, membership->needed_at) < MEMBER_SILENCE_MS;
}

bool membership_stop(struct membership *membership)
{
    struct mono now = loop_now(membership->spec.loop);
    if (!membership->stopping && must_delay_stop(membership, now))
        return false;
    if (!membership->stopping) {
        membership->stopping = true;
        membership_request_cycle(membership);
        membership->stop_since = now;
        (void)act_give_up_raft_leadership(membership);
    }
    bool moving = membership->operation.action == MEMBER_MOVE &&
                  mono_diff(now, membership->stop_since) < RESIGN_MS;
    return !moving && etcd_child_stop(membership->child);
}

void membership_set_postgres_leader(struct membership *membership, bool leads)
{
    if (leads && !membership->postgres_leader_here)
        membership_request_cycle(membership);
    membership->postgres_leader_here = leads;
}

void membership_set_tls(struct membership *membership, struct etcd_member_tls tls)
{
    if (tls.may_switch != membership->tls.may_switch ||
        tls.established != membership->tls.established) {
        membership->list.wanted = true;
        membership_request_cycle(membership);
    }
    membership->tls = tls;
}

/* --- creation and destruction --- */

struct membership *membership_new(const struct etcd_member_spec *spec)
{
    struct membership *membership = mem_struct(struct membership);
    membership->spec = *spec;
    membership->cycle_soon = loop_defer(spec->loop, cycle, membership);
    membership->timer = loop_timer(spec->loop, cycle, membership);
    membership->began = loop_now(spec->loop);
    membership->urgent_until = mono_add(membership->began, URGENT_MS);
    membership->interval_ms = QUICK_MS;
    membership->recovery.rebuild_since = MONO_NEVER;
    membership->stop_asked = MONO_NEVER;
    membership->moved_at = MONO_NEVER;
    membership->compacted_at = MONO_NEVER;
    membership->defragged_at = MONO_NEVER;
    observe_init(membership);
    membership->disk =
        member_disk_new(spec->loop, spec->config, membership_request_cycle, membership);
    membership->child = etcd_child_new(&(struct etcd_child_spec){
        .loop = spec->loop,
        .config = spec->config,
        .guard_path = spec->guard_path,
        .ttl_ms = spec->ttl_ms,
        .changed = membership_request_cycle,
        .arg = membership,
    });
    etcd_on_health_hint(spec->etcd, observe_on_health_hint, membership);
    publish_peer_status(membership);
    membership->published.peer_status = membership->peer_status;
    membership->published.with_data = "";
    membership->published.unreported = first_peer(&membership->view, false);
    membership_request_cycle(membership);
    return membership;
}

struct membership *membership_free(struct membership *membership)
{
    if (membership == NULL)
        return NULL;
    etcd_on_health_hint(membership->spec.etcd, NULL, NULL);
    source_free(membership->timer);
    source_free(membership->cycle_soon);
    observe_done(membership);
    etcd_call_free(membership->operation.call);
    etcd_child_free(membership->child);
    member_disk_free(membership->disk);
    free(membership);
    return NULL;
}
