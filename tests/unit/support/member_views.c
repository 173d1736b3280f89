#include "member_views.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"

static const char *const names[N] = { "n1", "n2", "w" };

void set_url(char *to, const char *name)
{
    (void)snprintf(to, LIMIT_URL, "http://%s:2380", name);
}

struct member_view empty_view(size_t self)
{
    struct member_view view = { .now = { 100000 },
                                .n = N,
                                .self = self,
                                .disk_known = true,
                                .max_learners = 1,
                                .may_move = true,
                                .quota_bytes = 256 << 20 };
    for (size_t at = 0; at < N; at++) {
        struct member_peer *peer = &view.peers[at];
        (void)text_copy(peer->name, LIMIT_NAME, names[at]);
        set_url(peer->peer_url, names[at]);
        (void)snprintf(peer->api_url, LIMIT_URL, "http://%s:8008", names[at]);
        peer->answered = true;
        peer->status.wants_to_join = at != FOUNDER;
        peer->status.witness = at == WITNESS;
    }
    view.guard = (struct member_guard){ .connected = true, .program_known = true };
    return view;
}

struct member_listed *list_member(struct member_view *view, size_t at, bool started, bool learner)
{
    struct member_listed *listed = &view->list.members[view->list.n++];
    *listed = (struct member_listed){ .id = 0xa0 + at, .learner = learner };
    (void)text_copy(listed->name, LIMIT_NAME, started ? names[at] : "");
    set_url(listed->peer_url, names[at]);
    view->list.current = true;
    view->list.cluster_id = CLUSTER;
    return listed;
}

void runs(struct member_view *view, size_t at, bool voter)
{
    struct member_peer_status *word = &view->peers[at].status;
    word->data = word->marker = word->running = true;
    word->voter = voter;
    word->leader = 0xa0 + FOUNDER;
    word->wants_to_join = false;
    word->cluster_id = CLUSTER;
    word->member_id = 0xa0 + at;
}

struct member_view formed_view(size_t self)
{
    struct member_view view = empty_view(self);
    for (size_t at = 0; at < N; at++) {
        list_member(&view, at, true, false);
        runs(&view, at, true);
    }
    view.guard.alive = view.guard.running = true;
    view.markers_complete = true;
    view.me = (struct member_self){
        .answers = true, .id = 0xa0 + self, .cluster_id = CLUSTER, .leader = 0xa0 + FOUNDER
    };
    return view;
}

void lose(struct member_view *view, size_t at)
{
    view->peers[at].status =
        (struct member_peer_status){ .wants_to_join = true, .witness = at == WITNESS };
}

void unheard(struct member_view *view, size_t by, size_t whom, int64_t ago_ms)
{
    struct member_peer_status *word = &view->peers[by].status;
    word->contacts[word->n_contacts++] = (struct member_contact){ 0xa0 + whom, ago_ms };
}

void expect(const struct member_view *view, const char *rule, enum member_action action)
{
    struct member_decision decision = member_decide(view);
    ck_assert_msg(strcmp(decision.rule, rule) == 0 && decision.action == action,
                  "wanted %s -> %s, got %s -> %s: %s", rule, member_action_name(action),
                  decision.rule, member_action_name(decision.action), decision.reason);
}
