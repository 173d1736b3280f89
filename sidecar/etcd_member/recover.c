#include "sidecar/etcd_member/recover.h"

#include <inttypes.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "json/json.h"

enum { REBUILD_MS = 60000 }; /* a requested rebuild is advertised for up to this long */

/* Returns another member whose data may be as recent as ours or newer, or NULL. */
static const struct member_peer *find_peer_with_data(const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at != view->self && peer->answered && (peer->status.data || peer->status.running))
            return peer;
    }
    return NULL;
}

/* Returns another member that was asked to rebuild the quorum, or NULL. */
static const struct member_peer *find_rebuilding_peer(const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at != view->self && peer->answered && peer->status.rebuilding)
            return peer;
    }
    return NULL;
}

/* Appends the reason for refusing the request to `why`, or nothing if it is acceptable. */
static void explain_refusal(const struct member_view *view, const struct recovery_request *request,
                            struct text *why)
{
    const struct member_peer_status *us = &view->peers[view->self].status;
    bool quorum = member_others_have_quorum(view);
    const struct member_peer *rebuilder = find_rebuilding_peer(view);
    /* If there are two quorums, a member of one may leave it for the other. */
    bool ours = view->me.answers && view->me.leader != 0 &&
                !(request->join && member_in_other_quorum(view) != NULL);
    bool joins = view->list.current && !us->data &&
                 (us->cluster_id == 0 || us->cluster_id == view->list.cluster_id);
    if (ours)
        text_add(why, "this member is part of a quorum; there is nothing to recover");
    else if (joins)
        text_add(why, "a quorum exists and this member will join it automatically");
    else if (!view->guard.connected || !view->disk_known)
        text_add(why, "this node has not determined its own state yet; try again");
    else if (request->join && !quorum)
        text_add(why, "no reachable member votes in a quorum that this node could join");
    else if (!request->join && quorum)
        text_add(
            why,
            "the other members have a quorum, and rebuilding would create a second cluster; this member can only join them");
    else if (!request->join && rebuilder != NULL)
        text_addf(why, "%s is already rebuilding the quorum; wait for the result", rebuilder->name);
    else if (!request->join && !request->force && find_peer_with_data(view) != NULL)
        text_addf(
            why,
            "%s is reachable and has etcd data, so the quorum may return; stop its node first, or use --force",
            find_peer_with_data(view)->name);
}

static void append_member_json(struct text *to, const struct member_view *view, size_t at)
{
    const struct member_peer *peer = &view->peers[at];
    bool answered = at == view->self || peer->answered;
    text_add(to, at > 0 ? ", {\"name\": " : "{\"name\": ");
    json_write_string(to, peer->name);
    text_addf(to, ", \"answered\": %s", answered ? "true" : "false");
    if (answered)
        text_addf(to,
                  ", \"data\": %s, \"pgdata\": %s, \"mark\": %s, \"running\": %s, "
                  "\"generation\": %" PRId64,
                  peer->status.data ? "true" : "false", peer->status.pgdata ? "true" : "false",
                  peer->status.marker ? "true" : "false", peer->status.running ? "true" : "false",
                  peer->status.generation);
    text_add(to, "}");
}

static void format_recovery_check(struct text *to, const struct member_view *view,
                                  const struct text *why)
{
    text_add(to, "{\"node\": ");
    json_write_string(to, view->peers[view->self].name);
    text_addf(
        to, ", \"quorum\": %s, \"refused\": ", member_others_have_quorum(view) ? "true" : "false");
    if (why->len > 0)
        json_write_string(to, text_str(why));
    else
        text_add(to, "null");
    text_add(to, ", \"members\": [");
    for (size_t at = 0; at < view->n; at++)
        append_member_json(to, view, at);
    text_add(to, "]}");
}

/* Returns the generation number for a rebuilt etcd cluster. It must exceed all earlier ones, even
 * one created on a lost node and unknown here, so it is at least the wall-clock time. */
static int64_t next_generation(const struct member_view *view)
{
    const struct member_peer_status *us = &view->peers[view->self].status;
    int64_t highest = us->requested > us->generation ? us->requested : us->generation;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (peer->answered && peer->status.generation > highest)
            highest = peer->status.generation;
    }
    int64_t now_ms = clock_wall().ms;
    return highest < now_ms ? now_ms : highest + 1;
}

int recovery_request(struct recovery *recovery, const struct member_view *view,
                     struct recovery_request request, struct mono now, struct text *ret_body)
{
    auto_text struct text why = text_new(LIMIT_LOG_LINE);
    if (request.member != NULL && strcmp(request.member, view->peers[view->self].name) != 0) {
        text_addf(ret_body, "this member is %s, not %s", view->peers[view->self].name,
                  request.member);
        return 400;
    }
    explain_refusal(view, &request, &why);
    if (request.only_check) {
        format_recovery_check(ret_body, view, &why);
        return 200;
    }
    if (why.len > 0) {
        text_add(ret_body, text_str(&why));
        return 409;
    }
    text_add(
        ret_body,
        request.join
            ? "its etcd data will be moved aside and it will join the other members as a learner"
            : "etcd will restart as the only member");
    log_warn("etcd-member: quorum recovery requested: %s", text_str(ret_body));
    recovery->request = request.join ? MEMBER_REQUEST_JOIN : MEMBER_REQUEST_REBUILD;
    recovery->generation = request.join ? 0 : next_generation(view);
    recovery->rebuild_since = request.join ? MONO_NEVER : now;
    recovery->agreed = false;
    return 202;
}

/* Cancels a requested rebuild if other members have a quorum or are rebuilding one. Two nodes that
 * get the request at once both advertise it before they poll, so at least one sees the other. The
 * quorum is checked in every cycle, because it may return while etcd is being stopped and the
 * marker is written. */
static void cancel_conflicting_rebuild(struct recovery *recovery, struct member_view *view)
{
    if (view->request != MEMBER_REQUEST_REBUILD || view->awaits_peers)
        return;
    const struct member_peer *rebuilder = recovery->agreed ? NULL : find_rebuilding_peer(view);
    bool quorum = member_others_have_quorum(view);
    recovery->agreed = true;
    if (!quorum && rebuilder == NULL)
        return;
    log_warn("etcd-member: request to rebuild the quorum cancelled: %s takes precedence",
             quorum ? "the existing quorum" : rebuilder->name);
    recovery->request = view->request = MEMBER_REQUEST_NONE;
    recovery->rebuild_since = MONO_NEVER;
}

void recovery_update_view(struct recovery *recovery, struct member_view *view)
{
    struct member_peer_status *us = &view->peers[view->self].status;
    bool advertised = !mono_is_never(recovery->rebuild_since) &&
                      mono_diff(view->now, recovery->rebuild_since) < REBUILD_MS;
    us->rebuilding = recovery->request == MEMBER_REQUEST_REBUILD || (!us->voter && advertised);
    /* A request to join is complete once no data or marker of the former cluster is left. */
    if (recovery->request == MEMBER_REQUEST_JOIN && !view->guard.alive && view->disk_known &&
        !us->data && !us->marker)
        recovery->request = MEMBER_REQUEST_NONE;
    view->request = recovery->request;
    view->new_generation = recovery->generation;
    cancel_conflicting_rebuild(recovery, view);
    us->rebuild_failed = member_rebuild_failed(view);
    if (us->rebuild_failed) /* another member may try its data at once */
        recovery->rebuild_since = MONO_NEVER;
}

void recovery_complete(struct recovery *recovery)
{
    recovery->request = MEMBER_REQUEST_NONE;
}
