/* A member's peer URL in etcd's member list shows whether it uses TLS (E6). To turn TLS on, each
 * member in turn changes that URL and restarts its etcd. The list is the only record, so a crash
 * loses no progress. */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/membership/member_rules.h"

bool member_url_is_secure(const char *url)
{
    return text_starts_with(url, "https:");
}

static const char *after_scheme(const char *url)
{
    return url + strcspn(url, ":");
}

void member_url_set_scheme(char url[LIMIT_URL], bool secure)
{
    char rest[LIMIT_URL];
    (void)text_copy(rest, sizeof(rest), after_scheme(url));
    (void)snprintf(url, LIMIT_URL, "%s%.*s", secure ? "https" : "http", LIMIT_URL - 6, rest);
}

static const struct member_listed *find_list_entry(const struct member_view *view,
                                                   const struct member_peer *peer)
{
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        if (strcmp(after_scheme(listed->peer_url), after_scheme(peer->peer_url)) == 0)
            return listed;
    }
    return member_entry_of_peer(view, peer);
}

static size_t count_https_peer_urls(const struct member_list *list)
{
    size_t n = 0;
    for (size_t at = 0; at < list->n; at++)
        n += member_url_is_secure(list->members[at].peer_url);
    return n;
}

/* Should this member's peer URL be https? It is http only if etcd itself shows that. A new cluster
 * uses TLS, and so does a new member once any other has switched. */
static bool peer_should_use_tls(const struct member_view *view, size_t at)
{
    const struct member_listed *entry = find_list_entry(view, &view->peers[at]);
    if ((at == view->self && view->tls.established) ||
        (entry != NULL && member_url_is_secure(entry->peer_url)))
        return true;
    if (at == view->self && member_own_peer(view)->status.data &&
        (entry == NULL || !view->list.current))
        return !view->tls.data_plain;
    return entry == NULL && (view->list.n == 0 || count_https_peer_urls(&view->list) > 0);
}

void member_tls_set_schemes(struct member_view *view)
{
    for (size_t at = 0; view->tls.negotiates && at < view->n; at++)
        member_url_set_scheme(view->peers[at].peer_url, peer_should_use_tls(view, at));
}

bool member_tls_accepts_plaintext(const struct member_view *view)
{
    return view->tls.negotiates && view->guard.alive && view->tls.listens != MEMBER_LISTENS_TLS;
}

static bool any_accepts_plaintext(const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++)
        if (view->peers[at].answered && view->peers[at].status.plaintext)
            return true;
    return false;
}

bool member_tls_is_complete(const struct member_view *view)
{
    return !any_accepts_plaintext(view) && view->list.current &&
           count_https_peer_urls(&view->list) == view->list.n;
}

/* May this member restart etcd for TLS now? Members restart one at a time, in the order of the
 * configuration, and only while all are voters. */
static bool is_our_turn_to_restart(const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (!peer->answered || !peer->status.voter || (at < view->self && peer->status.plaintext))
            return false;
    }
    return view->list.current && view->list.n == view->n;
}

/* Moves raft leadership away before the switch to TLS, because followers forward lease renewals to
 * the raft leader's peer URL, which is wrong until the restart. It goes to the previous configured
 * member, which has finished, or from the first member to the last. */
static bool move_raft_leader_first(const struct member_view *view, struct member_decision *decision)
{
    if (!member_is_raft_leader(view) || view->n == 1)
        return false;
    const struct member_peer *successor = &view->peers[(view->self + view->n - 1) % view->n];
    decision->target = successor->status.member_id;
    return member_set_decision(decision, MEMBER_MOVE,
                               "etcd is about to restart for TLS; moving raft leadership to %s",
                               successor->name);
}

/* Restarts etcd once its peer URL is https. Until then raft works over the connections that this
 * member opens. etcd is killed, because a graceful stop would wait seconds for the clients' watches
 * and serve no requests meanwhile. */
bool member_rule_tls_restart(const struct member_view *view, struct member_decision *decision)
{
    bool open =
        view->tls.listens == MEMBER_LISTENS_PLAIN || view->tls.listens == MEMBER_LISTENS_BOTH;
    if (!open || !member_url_is_secure(member_own_peer(view)->peer_url) ||
        !is_our_turn_to_restart(view))
        return false;
    decision->at_once = true;
    if (move_raft_leader_first(view, decision))
        return true;
    return member_set_decision(decision, MEMBER_END, "restarting etcd so that it accepts only TLS");
}

bool member_rule_switch_peer_url_to_https(const struct member_view *view,
                                          struct member_decision *decision)
{
    if (!view->tls.may_switch || view->tls.listens != MEMBER_LISTENS_BOTH ||
        !is_our_turn_to_restart(view))
        return false;
    if (move_raft_leader_first(view, decision))
        return true;
    return member_set_decision(decision, MEMBER_SECURE, "all members are ready for TLS");
}

bool member_tls_is_switching(const struct member_view *view)
{
    return view->tls.may_switch && any_accepts_plaintext(view);
}
