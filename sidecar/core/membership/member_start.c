/* Rules while etcd does not run: found, join, restart, or wait and say for what (E1 to E4). */
#include <stdio.h>
#include <string.h>

#include "sidecar/core/membership/member_rules.h"

enum { GUARD_AWAY_MS = 3000, RETIRED = 2 };

bool member_rule_stopping(const struct member_view *view, struct member_decision *decision)
{
    return view->stopping && member_say(decision, MEMBER_WAIT, "the node is shutting down");
}

bool member_rule_guard_away(const struct member_view *view, struct member_decision *decision)
{
    if (view->guard.connected)
        return false;
    if (view->guard.away_ms < GUARD_AWAY_MS && view->guard.trouble[0] == '\0')
        return member_say(decision, MEMBER_WAIT, "connecting to etcd's guard");
    return member_warn(decision, "etcd's guard is not responding%s%s",
                       view->guard.trouble[0] != '\0' ? ": " : "", view->guard.trouble);
}

bool member_rule_disk(const struct member_view *view, struct member_decision *decision)
{
    if (view->disk_trouble[0] != '\0')
        return member_warn(decision, "cannot use the etcd data directory: %s", view->disk_trouble);
    return !view->disk_known &&
           member_say(decision, MEMBER_WAIT, "inspecting the etcd data directory");
}

/* From its first moment on the new quorum is there, whoever is killed then: what comes back with the old data
 * must not be taken for its equal. Without data the mark names no cluster any more. */
static bool is_noted(const struct member_view *view)
{
    const struct member_word *us = &member_us(view)->word;
    return view->marks_complete && us->ordered == view->founding &&
           (us->data || us->cluster_id == 0);
}

/* E4: a person's order. It was checked when it came; but who has just begun may not hear a living quorum yet. */
bool member_rule_recover(const struct member_view *view, struct member_decision *decision)
{
    const struct member_word *us = &member_us(view)->word;
    bool joins = view->order == MEMBER_ORDER_JOIN;
    const char *what = joins ? "rejoin the other members" : "rebuild the quorum";
    if (view->order == MEMBER_ORDER_NONE)
        return false;
    if (!joins && (view->unasked || (view->young && view->n > 1)))
        return member_say(decision, MEMBER_WAIT, "request to %s: polling the other members first",
                          what);
    if (view->guard.alive && view->guard.running)
        return member_say(decision, MEMBER_END, "request to %s", what);
    if (view->guard.alive)
        return member_say(decision, MEMBER_WAIT, "request to %s: etcd is stopping", what);
    if (!joins && !is_noted(view))
        return member_say(decision, MEMBER_NOTE, "request to %s", what);
    if (us->data)
        return member_say(decision, joins ? MEMBER_SET_ASIDE : MEMBER_FORCE,
                          "request to %s: etcd data exists", what);
    if (joins && us->mark)
        return member_say(decision, MEMBER_FORGET, "request to %s: a marker file exists", what);
    return !joins && member_say(decision, MEMBER_FOUND, "request to %s: no etcd data exists", what);
}

bool member_rule_ending(const struct member_view *view, struct member_decision *decision)
{
    return view->guard.alive && !view->guard.running &&
           member_say(decision, MEMBER_WAIT, "etcd is stopping");
}

bool member_rule_program(const struct member_view *view, struct member_decision *decision)
{
    if (view->guard.program_known)
        return false;
    if (view->guard.trouble[0] != '\0')
        return member_warn(decision, "cannot start etcd: %s", view->guard.trouble);
    return member_say(decision, MEMBER_WAIT, "checking the etcd version");
}

/* E4: the quorum was made anew without us; what we have is of before. So is the mark of a cluster that a
 * new one was founded in place of: with it we would not be let in. */
bool member_rule_superseded(const struct member_view *view, struct member_decision *decision)
{
    const struct member_word *us = &member_us(view)->word;
    const struct member_peer *newer = member_newer(view);
    bool foreign = newer != NULL && us->cluster_id != 0 && us->cluster_id != newer->word.cluster_id;
    if (newer == NULL || (!us->data && !foreign))
        return false;
    if (!newer->word.voter)
        return member_warn(decision,
                           "the quorum was rebuilt on %s; waiting for it to become a voter",
                           newer->name);
    return member_say(decision, us->data ? MEMBER_SET_ASIDE : MEMBER_FORGET,
                      "the quorum was rebuilt on %s without this member's %s", newer->name,
                      us->data ? "data" : "cluster");
}

/* E4: data of a quorum that a person had made anew are one by themselves as soon as they run, and end the one of
 * before (measured). Where that lives after all, or nobody knows what came of the order, only a person starts
 * them; the others hear no more that ours is newer. */
bool member_rule_disputed(const struct member_view *view, struct member_decision *decision)
{
    const struct member_word *us = &member_us(view)->word;
    const struct member_peer *beside = member_beside(view);
    if (!us->data || (beside == NULL && us->ordered == 0))
        return false;
    if (beside == NULL)
        return member_warn(
            decision,
            "the quorum was rebuilt on this node but no other member has joined it, so etcd stays stopped. Run \"pgvigilctl recover-quorum --member %s\" to repeat the recovery",
            member_us(view)->name);
    if (us->ordered == 0 || us->generation != beside->word.generation)
        return member_say(decision, MEMBER_NOTE, "%s still votes in the previous quorum",
                          beside->name);
    return member_warn(
        decision,
        "the quorum was rebuilt on this node but %s still votes in the previous one. Run \"pgvigilctl recover-quorum --member %s\" to discard this node's etcd data and rejoin",
        beside->name, member_us(view)->name);
}

/* A list stays fresh for a moment after our own etcd has ended, and may have been ours alone. */
static bool others_are_a_majority(const struct member_view *view)
{
    const struct member_listed *ours = member_listed_peer(view, member_us(view));
    size_t voters = 0, others = 0;
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        voters += !listed->learner;
        others += !listed->learner && listed != ours;
    }
    return view->list.fresh && others > voters / 2;
}

/* E3: who was removed never comes back under its old id; a quorum has said so. Where the mark does not
 * tell whose the data are (they were put back from elsewhere), etcd does: it ends with status 0. */
bool member_rule_removed(const struct member_view *view, struct member_decision *decision)
{
    const struct member_word *us = &member_us(view)->word;
    if (!us->data || !others_are_a_majority(view) || us->cluster_id != view->list.cluster_id)
        return false;
    if (view->guard.retired >= RETIRED)
        return member_say(decision, MEMBER_SET_ASIDE,
                          "etcd exits at startup because its data belongs to a removed member");
    if (us->member_id == 0 || member_listed_id(view, us->member_id) != NULL)
        return false;
    return member_say(decision, MEMBER_SET_ASIDE, "member %llx was removed from the cluster",
                      (unsigned long long)us->member_id);
}

/* E3: data that etcd cannot live with, while all the others have everything: as good as lost. */
bool member_rule_spoilt(const struct member_view *view, struct member_decision *decision)
{
    const struct member_word *us = &member_us(view)->word;
    if (!us->data || view->guard.data_failures < MEMBER_SPOILT || !others_are_a_majority(view) ||
        us->cluster_id != view->list.cluster_id)
        return false;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at != view->self && (!peer->answered || !peer->word.voter))
            return false;
    }
    return member_say(decision, MEMBER_SET_ASIDE,
                      "etcd has exited %d times with this data and all other members are healthy",
                      view->guard.data_failures);
}

bool member_rule_pause(const struct member_view *view, struct member_decision *decision)
{
    if (!mono_before(view->now, view->guard.start_at))
        return false;
    if (view->guard.failures < 3)
        return member_say(decision, MEMBER_WAIT, "etcd exited unexpectedly; waiting to restart it");
    return member_warn(
        decision, "etcd has exited unexpectedly %d times%s%s; see its output in the log",
        view->guard.failures, view->guard.trouble[0] != '\0' ? ": " : "", view->guard.trouble);
}

struct survey {
    bool all_answered;
    const struct member_peer *first_missing;
    const struct member_peer *second_missing;
    const struct member_peer *with_data;   /* first of the others that answered so */
    const struct member_peer *with_traces; /* PGDATA or a mark */
};

static struct survey survey(const struct member_view *view)
{
    struct survey found = { .all_answered = true };
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        bool us = at == view->self;
        if (!us && !peer->answered) {
            found.all_answered = false;
            if (found.first_missing == NULL)
                found.first_missing = peer;
            else if (found.second_missing == NULL)
                found.second_missing = peer;
            continue;
        }
        if (!us && found.with_data == NULL && (peer->word.data || peer->word.running))
            found.with_data = peer;
        if (found.with_traces == NULL && (peer->word.pgdata || peer->word.mark))
            found.with_traces = peer;
    }
    return found;
}

static bool wait_for_missing(const struct survey *found, struct member_decision *decision)
{
    const struct member_peer *second = found->second_missing;
    return member_warn(decision, "waiting for %s's sidecar at %s%s%s%s%s",
                       found->first_missing->name, found->first_missing->api_url,
                       second != NULL ? " and " : "", second != NULL ? second->name : "",
                       second != NULL ? "'s at " : "", second != NULL ? second->api_url : "");
}

/* E1: founding was cut short. An etcd that was killed between making its log and the first entry in it
 * never has a leader (etcd's issue 12578). Until there is a mark nobody else can have joined. */
bool member_rule_half_founded(const struct member_view *view, struct member_decision *decision)
{
    struct survey found = survey(view);
    if (view->self != 0 || !member_us(view)->word.data || view->list.fresh ||
        found.with_data != NULL || found.with_traces != NULL)
        return false;
    if (!found.all_answered)
        return wait_for_missing(&found, decision);
    return member_say(
        decision, MEMBER_SET_ASIDE,
        "bootstrap was interrupted: there is no marker file and no other member has data");
}

/* Data of a quorum that was made anew: where nobody is heard at first, it may be our network that is late. */
static bool may_be_early(const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++) {
        if (at != view->self && view->peers[at].answered)
            return false;
    }
    return view->n > 1 && view->young && member_us(view)->word.generation > 0;
}

/* E2. Who was made a quorum of its own (E4) is one again as soon as it runs: if a person has given it up
 * since, the others know. */
bool member_rule_restart(const struct member_view *view, struct member_decision *decision)
{
    if (!member_us(view)->word.data)
        return false;
    if (view->unasked || may_be_early(view))
        return member_say(decision, MEMBER_WAIT,
                          "etcd data exists; polling the other members first");
    return member_say(decision, MEMBER_START, "etcd data exists");
}

/* Our volumes remember another cluster than the one that is there: a person must say which counts. */
bool member_rule_other_cluster(const struct member_view *view, struct member_decision *decision)
{
    const struct member_word *us = &member_us(view)->word;
    if (us->cluster_id == 0 || !view->list.fresh || us->cluster_id == view->list.cluster_id)
        return false;
    return member_warn(
        decision,
        "this node belongs to etcd cluster %llx but the other members to %llx. Run \"pgvigilctl recover-quorum --member %s\" to join them",
        (unsigned long long)us->cluster_id, (unsigned long long)view->list.cluster_id,
        member_us(view)->name);
}

/* The mark must not name whom we were when new data appear: they would be taken for a removed member's.
 * It takes over how often the quorum was made anew. */
static bool must_enter(const struct member_view *view)
{
    const struct member_word *us = &member_us(view)->word;
    return !us->mark || !view->marks_complete || us->member_id != 0 || us->ordered != 0 ||
           us->cluster_id != view->list.cluster_id || us->generation != member_generation(view);
}

/* An entry for us that nobody has started: we have been let in. */
bool member_rule_join(const struct member_view *view, struct member_decision *decision)
{
    if (!view->list.fresh)
        return false;
    const struct member_listed *entry = member_listed_peer(view, member_us(view));
    if (entry == NULL || member_started(entry))
        return false;
    if (entry->id == view->tried_id && member_us(view)->word.tries >= MEMBER_TRIES)
        return member_say(decision, MEMBER_WAIT,
                          "joining failed %lld times; asking to be added again",
                          (long long)member_us(view)->word.tries);
    if (must_enter(view))
        return member_say(decision, MEMBER_ENTER, "added as member %llx",
                          (unsigned long long)entry->id);
    return member_say(decision, MEMBER_JOIN, "added as member %llx", (unsigned long long)entry->id);
}

/* E1: once in a cluster's life, by the founder, alone. */
bool member_rule_found(const struct member_view *view, struct member_decision *decision)
{
    struct survey found = survey(view);
    if (view->self != 0 || view->list.fresh || !found.all_answered || found.with_data != NULL ||
        found.with_traces != NULL)
        return false;
    return member_say(decision, MEMBER_FOUND, "no member has etcd data, PGDATA or a marker file");
}

/* First formation waits for all, and says so; so does who cannot know whether there is a cluster. */
bool member_rule_formation(const struct member_view *view, struct member_decision *decision)
{
    struct survey found = survey(view);
    if (found.all_answered || found.with_data != NULL || view->list.fresh)
        return false;
    return wait_for_missing(&found, decision);
}

/* E4 */
bool member_rule_nothing_left(const struct member_view *view, struct member_decision *decision)
{
    struct survey found = survey(view);
    if (!found.all_answered || found.with_data != NULL || found.with_traces == NULL ||
        view->list.fresh)
        return false;
    return member_warn(
        decision,
        "%s has %s but no member has etcd data, so no cluster is bootstrapped. Run \"pgvigilctl recover-quorum\" to rebuild the quorum",
        found.with_traces->name, found.with_traces->word.pgdata ? "PGDATA" : "a marker file");
}

bool member_rule_ask(const struct member_view *view, struct member_decision *decision)
{
    struct survey found = survey(view);
    if (!view->list.fresh && found.with_data == NULL)
        return member_say(decision, MEMBER_WAIT, "waiting for %s to bootstrap the etcd cluster",
                          view->peers[0].name);
    if (!view->list.fresh)
        return member_warn(decision, "cannot join because the other members have no quorum");
    return member_say(decision, MEMBER_WAIT, "waiting to be added by the raft leader's sidecar");
}
