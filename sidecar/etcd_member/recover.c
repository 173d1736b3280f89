/* E4: a person's order to make the quorum anew from this node's data, or to give them up and join the
 * others'. Nothing is done unless every check holds; the facts are in the answer, for pgvigilctl and the
 * person behind it. */
#include <inttypes.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "sidecar/etcd_member/membership_internal.h"
#include "json/json.h"

/* Another member whose data may be as good as ours, or better; NULL. */
static const struct member_peer *rival(const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at != view->self && peer->answered && (peer->word.data || peer->word.running))
            return peer;
    }
    return NULL;
}

/* Another one that was ordered to make a new quorum; NULL. */
static const struct member_peer *other_founder(const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at != view->self && peer->answered && peer->word.founds)
            return peer;
    }
    return NULL;
}

/* Why the order is refused; nothing when it is not. */
static void refuse(const struct member_view *view, const struct membership_recover *order,
                   struct text *why)
{
    const struct member_word *us = &view->peers[view->self].word;
    bool quorum = member_others_vote(view);
    const struct member_peer *founder = other_founder(view);
    /* One of two quorums can be given up for the other. */
    bool ours =
        view->me.answers && view->me.leader != 0 && !(order->join && member_beside(view) != NULL);
    bool joins = view->list.fresh && !us->data &&
                 (us->cluster_id == 0 || us->cluster_id == view->list.cluster_id);
    if (ours)
        text_add(why, "this member is part of a quorum; there is nothing to recover");
    else if (joins)
        text_add(why, "a quorum exists and this member will join it automatically");
    else if (!view->guard.connected || !view->disk_known)
        text_add(why, "this node has not determined its own state yet; try again");
    else if (order->join && !quorum)
        text_add(why, "no reachable member votes in a quorum that this node could join");
    else if (!order->join && quorum)
        text_add(
            why,
            "the other members have a quorum, and rebuilding would create a second cluster; this member can only join them");
    else if (!order->join && founder != NULL)
        text_addf(why, "%s is already rebuilding the quorum; wait for the result", founder->name);
    else if (!order->join && !order->force && rival(view) != NULL)
        text_addf(
            why,
            "%s is reachable and has etcd data, so the quorum may return; stop its node first, or use --force",
            rival(view)->name);
}

static void add_member(struct text *to, const struct member_view *view, size_t at)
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
                  peer->word.data ? "true" : "false", peer->word.pgdata ? "true" : "false",
                  peer->word.mark ? "true" : "false", peer->word.running ? "true" : "false",
                  peer->word.generation);
    text_add(to, "}");
}

static void add_facts(struct text *to, const struct member_view *view, const struct text *why)
{
    text_add(to, "{\"node\": ");
    json_write_string(to, view->peers[view->self].name);
    text_addf(to, ", \"quorum\": %s, \"refused\": ", member_others_vote(view) ? "true" : "false");
    if (why->len > 0)
        json_write_string(to, text_str(why));
    else
        text_add(to, "null");
    text_add(to, ", \"members\": [");
    for (size_t at = 0; at < view->n; at++)
        add_member(to, view, at);
    text_add(to, "]}");
}

/* Whatever is of before must be older than what is founded now, also a quorum that was made on a node that is
 * lost and of which nobody here knows: the time tells. */
static int64_t next_generation(const struct member_view *view)
{
    const struct member_word *us = &view->peers[view->self].word;
    int64_t most = us->ordered > us->generation ? us->ordered : us->generation;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (peer->answered && peer->word.generation > most)
            most = peer->word.generation;
    }
    int64_t now_ms = clock_wall().ms;
    return most < now_ms ? now_ms : most + 1;
}

int membership_recover(struct membership *membership, struct membership_recover order,
                       struct text *ret_body)
{
    const struct member_view *view = &membership->view;
    auto_text struct text why = text_new(LIMIT_LOG_LINE);
    if (order.member != NULL && strcmp(order.member, view->peers[view->self].name) != 0) {
        text_addf(ret_body, "this member is %s, not %s", view->peers[view->self].name,
                  order.member);
        return 400;
    }
    refuse(view, &order, &why);
    if (order.only_check) {
        add_facts(ret_body, view, &why);
        return 200;
    }
    if (why.len > 0) {
        text_add(ret_body, text_str(&why));
        return 409;
    }
    text_add(
        ret_body,
        order.join
            ? "its etcd data will be moved aside and it will join the other members as a learner"
            : "etcd will restart as the only member");
    log_warn("etcd-member: quorum recovery requested: %s", text_str(ret_body));
    membership->recovery.order = order.join ? MEMBER_ORDER_JOIN : MEMBER_ORDER_FOUND;
    membership->recovery.generation = order.join ? 0 : next_generation(view);
    membership->recovery.founding_since = order.join ? MONO_NEVER : loop_now(membership->spec.loop);
    membership->recovery.agreed = false;
    if (!order.join)
        observe_anew(membership);
    membership_soon(membership);
    return 202;
}

/* Two persons, or one with two orders, on two nodes at once: each would found a cluster of its own. Both say
 * first that they will, then ask: at least one hears of the other, and gives way. A quorum may come back until
 * the new one is there: ending etcd and writing the mark take their time. */
void membership_agree(struct membership *membership)
{
    struct member_view *view = &membership->view;
    if (view->order != MEMBER_ORDER_FOUND || view->unasked)
        return;
    const struct member_peer *founder = membership->recovery.agreed ? NULL : other_founder(view);
    bool quorum = member_others_vote(view);
    membership->recovery.agreed = true;
    if (!quorum && founder == NULL)
        return;
    log_warn("etcd-member: request to rebuild the quorum cancelled: %s takes precedence",
             quorum ? "the existing quorum" : founder->name);
    membership->recovery.order = view->order = MEMBER_ORDER_NONE;
    membership->recovery.founding_since = MONO_NEVER;
}
