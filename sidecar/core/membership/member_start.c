/* Rules while etcd is not running: bootstrap, join, restart, or wait with a reason (E1-E4). */
#include <stdio.h>
#include <string.h>

#include "sidecar/core/membership/member_rules.h"

enum { GUARD_UNREACHABLE_MS = 3000, CLEAN_EXITS_MAX = 2 };

bool member_rule_stopping(const struct member_view *view, struct member_decision *decision)
{
    if (!view->stopping)
        return false;
    return member_set_decision(decision, MEMBER_WAIT, "the node is shutting down");
}

bool member_rule_guard_unreachable(const struct member_view *view, struct member_decision *decision)
{
    if (view->guard.connected)
        return false;
    if (view->guard.disconnected_ms < GUARD_UNREACHABLE_MS && view->guard.last_error[0] == '\0')
        return member_set_decision(decision, MEMBER_WAIT, "connecting to etcd's guard");
    return member_warn(decision, "etcd's guard is not responding%s%s",
                       view->guard.last_error[0] != '\0' ? ": " : "", view->guard.last_error);
}

bool member_rule_check_data_dir(const struct member_view *view, struct member_decision *decision)
{
    if (view->disk_error[0] != '\0')
        return member_warn(decision, "cannot use the etcd data directory: %s", view->disk_error);
    if (view->disk_known)
        return false;
    return member_set_decision(decision, MEMBER_WAIT, "inspecting the etcd data directory");
}

/* Does the marker file record the requested quorum rebuild? It must before etcd starts: the new
 * quorum exists at once, even if the node is then killed, and members with the old data must be
 * recognizably older. Without etcd data, the marker must no longer name a cluster. */
static bool rebuild_is_recorded(const struct member_view *view)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    return view->markers_complete && us->requested == view->new_generation &&
           (us->data || us->cluster_id == 0);
}

/* Carries out an administrator's recovery request (E4). It was checked when it arrived, but a
 * sidecar that has just started may not have heard from a working quorum yet. */
bool member_rule_recover_quorum(const struct member_view *view, struct member_decision *decision)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    bool joins = view->request == MEMBER_REQUEST_JOIN;
    const char *what = joins ? "rejoin the other members" : "rebuild the quorum";
    if (view->request == MEMBER_REQUEST_NONE)
        return false;
    if (!joins && (view->awaits_peers || (view->just_started && view->n > 1)))
        return member_set_decision(decision, MEMBER_WAIT,
                                   "request to %s: polling the other members first", what);
    if (view->guard.alive && view->guard.running)
        return member_set_decision(decision, MEMBER_END, "request to %s", what);
    if (view->guard.alive)
        return member_set_decision(decision, MEMBER_WAIT, "request to %s: etcd is stopping", what);
    if (!joins && !rebuild_is_recorded(view))
        return member_set_decision(decision, MEMBER_RECORD_REQUEST, "request to %s", what);
    if (us->data)
        return member_set_decision(decision, joins ? MEMBER_SET_ASIDE : MEMBER_FORCE,
                                   "request to %s: etcd data exists", what);
    if (joins && us->marker)
        return member_set_decision(decision, MEMBER_REMOVE_MARKER,
                                   "request to %s: a marker file exists", what);
    if (joins)
        return false;
    return member_set_decision(decision, MEMBER_BOOTSTRAP, "request to %s: no etcd data exists",
                               what);
}

bool member_rule_etcd_exiting(const struct member_view *view, struct member_decision *decision)
{
    if (!view->guard.alive || view->guard.running)
        return false;
    return member_set_decision(decision, MEMBER_WAIT, "etcd is stopping");
}

bool member_rule_check_etcd_binary(const struct member_view *view, struct member_decision *decision)
{
    if (view->guard.program_known)
        return false;
    if (view->guard.last_error[0] != '\0')
        return member_warn(decision, "cannot start etcd: %s", view->guard.last_error);
    return member_set_decision(decision, MEMBER_WAIT, "checking the etcd version");
}

/* Moves the etcd data aside if the quorum was rebuilt without this member (E4). Also removes a
 * marker file that names the replaced cluster, which would keep this member from being added. */
bool member_rule_discard_superseded_data(const struct member_view *view,
                                         struct member_decision *decision)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    const struct member_peer *newer = member_with_newer_generation(view);
    bool foreign =
        newer != NULL && us->cluster_id != 0 && us->cluster_id != newer->status.cluster_id;
    if (newer == NULL || (!us->data && !foreign))
        return false;
    if (!newer->status.voter)
        return member_warn(decision,
                           "the quorum was rebuilt on %s; waiting for it to become a voter",
                           newer->name);
    return member_set_decision(decision, us->data ? MEMBER_SET_ASIDE : MEMBER_REMOVE_MARKER,
                               "the quorum was rebuilt on %s without this member's %s", newer->name,
                               us->data ? "data" : "cluster");
}

bool member_rebuild_failed(const struct member_view *view)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    return view->request == MEMBER_REQUEST_NONE && us->requested != 0 && us->data &&
           !view->guard.alive && view->guard.data_failures > 0;
}

/* Keeps etcd stopped if the quorum was rebuilt here, and the former cluster is still alive or the
 * outcome is unknown (E4). The rebuilt data would form a quorum by itself and stop the former
 * members. Rewrites the marker file so that the others no longer see a newer generation here. */
bool member_rule_unconfirmed_rebuild(const struct member_view *view,
                                     struct member_decision *decision)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    const struct member_peer *other_voter = member_in_other_quorum(view);
    if (!us->data || (other_voter == NULL && us->requested == 0))
        return false;
    if (other_voter == NULL && member_rebuild_failed(view))
        return member_warn(
            decision,
            "etcd exited while rebuilding the quorum; see its output in the log. If its data is damaged on every member, rename \"member\" in etcd's data directory here, and run \"pgvigilctl recover-quorum --force --member %s\"",
            member_own_peer(view)->name);
    if (other_voter == NULL)
        return member_warn(
            decision,
            "the quorum was rebuilt on this node but no other member has joined it, so etcd stays stopped. Run \"pgvigilctl recover-quorum --member %s\" to repeat the recovery",
            member_own_peer(view)->name);
    if (us->requested == 0 || us->generation != other_voter->status.generation)
        return member_set_decision(decision, MEMBER_RECORD_REQUEST,
                                   "%s still votes in the previous quorum", other_voter->name);
    return member_warn(
        decision,
        "the quorum was rebuilt on this node but %s still votes in the previous one. Run \"pgvigilctl recover-quorum --member %s\" to discard this node's etcd data and rejoin",
        other_voter->name, member_own_peer(view)->name);
}

/* Do the other voters form a majority without this member? A current member list alone does not
 * show that: it stays current briefly after our etcd has exited, and may have named only us. */
static bool others_are_a_majority(const struct member_view *view)
{
    const struct member_listed *ours = member_entry_of_peer(view, member_own_peer(view));
    size_t voters = 0, others = 0;
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        voters += !listed->learner;
        others += !listed->learner && listed != ours;
    }
    return view->list.current && others > voters / 2;
}

/* Moves the data of a removed member aside, because it never returns under its old ID (E3). If the
 * marker file does not identify the data, as after a restore, etcd shows the removal by exiting
 * with status 0. */
bool member_rule_discard_removed_data(const struct member_view *view,
                                      struct member_decision *decision)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    if (!us->data || !others_are_a_majority(view) || us->cluster_id != view->list.cluster_id)
        return false;
    if (view->guard.clean_exits >= CLEAN_EXITS_MAX)
        return member_set_decision(
            decision, MEMBER_SET_ASIDE,
            "etcd exits at startup because its data belongs to a removed member");
    if (us->member_id == 0 || member_entry_by_id(view, us->member_id) != NULL)
        return false;
    return member_set_decision(decision, MEMBER_SET_ASIDE,
                               "member %llx was removed from the cluster",
                               (unsigned long long)us->member_id);
}

/* Data on which etcd keeps exiting is moved aside, if all other members are healthy (E3). */
bool member_rule_corrupt_data(const struct member_view *view, struct member_decision *decision)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    if (!us->data || view->guard.data_failures < MEMBER_DATA_FAILURES_MAX ||
        member_with_later_series(view) != NULL || !others_are_a_majority(view) ||
        us->cluster_id != view->list.cluster_id)
        return false;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at != view->self && (!peer->answered || !peer->status.voter))
            return false;
    }
    return member_set_decision(
        decision, MEMBER_SET_ASIDE,
        "etcd has exited %d times with this data and all other members are healthy",
        view->guard.data_failures);
}

bool member_rule_restart_delay(const struct member_view *view, struct member_decision *decision)
{
    if (!mono_before(view->now, view->guard.start_at))
        return false;
    if (view->guard.failures < 3)
        return member_set_decision(decision, MEMBER_WAIT,
                                   "etcd exited unexpectedly; waiting to restart it");
    return member_warn(decision,
                       "etcd has exited unexpectedly %d times%s%s; see its output in the log",
                       view->guard.failures, view->guard.last_error[0] != '\0' ? ": " : "",
                       view->guard.last_error);
}

struct peer_summary {
    bool all_answered;
    const struct member_peer *first_missing;
    const struct member_peer *second_missing;
    const struct member_peer *with_data;      /* the first peer that reports etcd data */
    const struct member_peer *with_leftovers; /* the first member with PGDATA or a marker file */
};

static struct peer_summary summarize_peer_status(const struct member_view *view)
{
    struct peer_summary found = { .all_answered = true };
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
        if (!us && found.with_data == NULL && (peer->status.data || peer->status.running))
            found.with_data = peer;
        if (found.with_leftovers == NULL && (peer->status.pgdata || peer->status.marker))
            found.with_leftovers = peer;
    }
    return found;
}

static bool wait_for_unresponsive_peers(const struct peer_summary *found,
                                        struct member_decision *decision)
{
    const struct member_peer *second = found->second_missing;
    return member_warn(decision, "waiting for %s's sidecar at %s%s%s%s%s",
                       found->first_missing->name, found->first_missing->api_url,
                       second != NULL ? " and " : "", second != NULL ? second->name : "",
                       second != NULL ? "'s at " : "", second != NULL ? second->api_url : "");
}

/* Moves the data of an interrupted bootstrap aside (E1). An etcd that was killed between creating
 * its log and writing the first entry never elects a leader (etcd issue 12578). No other member can
 * have joined before the marker was written. */
bool member_rule_interrupted_bootstrap(const struct member_view *view,
                                       struct member_decision *decision)
{
    struct peer_summary found = summarize_peer_status(view);
    if (view->self != 0 || !member_own_peer(view)->status.data || view->list.current ||
        found.with_data != NULL || found.with_leftovers != NULL)
        return false;
    if (!found.all_answered)
        return wait_for_unresponsive_peers(&found, decision);
    return member_set_decision(
        decision, MEMBER_SET_ASIDE,
        "bootstrap was interrupted: there is no marker file and no other member has data");
}

/*
 * The data is from a rebuilt quorum, and no peer has responded since our recent start. Our own
 * network may not be up yet.
 */
static bool network_may_be_starting(const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++) {
        if (at != view->self && view->peers[at].answered)
            return false;
    }
    return view->n > 1 && view->just_started && member_own_peer(view)->status.generation > 0;
}

/* Restart with the existing data (E2). A member that was rebuilt as a one-member cluster (E4) has a
 * quorum as soon as it runs, so the peers are polled first: they know if it has since been
 * superseded. */
bool member_rule_restart(const struct member_view *view, struct member_decision *decision)
{
    if (!member_own_peer(view)->status.data)
        return false;
    if (view->awaits_peers || network_may_be_starting(view))
        return member_set_decision(decision, MEMBER_WAIT,
                                   "etcd data exists; polling the other members first");
    return member_set_decision(decision, MEMBER_START, "etcd data exists");
}

/* Warns if the marker file names another cluster than the running one. */
bool member_rule_other_cluster(const struct member_view *view, struct member_decision *decision)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    if (us->cluster_id == 0 || !view->list.current || us->cluster_id == view->list.cluster_id)
        return false;
    return member_warn(
        decision,
        "this node belongs to etcd cluster %llx but the other members to %llx. Run \"pgvigilctl recover-quorum --member %s\" to join them",
        (unsigned long long)us->cluster_id, (unsigned long long)view->list.cluster_id,
        member_own_peer(view)->name);
}

/* Must the marker file be rewritten before joining? It needs the cluster's generation. If it kept
 * our former member ID, the new data would be mistaken for a removed member's. */
static bool needs_join_marker(const struct member_view *view)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    return !us->marker || !view->markers_complete || us->member_id != 0 || us->requested != 0 ||
           us->cluster_id != view->list.cluster_id || us->generation != member_generation(view);
}

/* Starts etcd as a new learner once the member list has an unstarted entry for this member. */
bool member_rule_join(const struct member_view *view, struct member_decision *decision)
{
    if (!view->list.current)
        return false;
    const struct member_listed *entry = member_entry_of_peer(view, member_own_peer(view));
    if (entry == NULL || member_has_started(entry))
        return false;
    if (entry->id == view->tried_id && member_own_peer(view)->status.tries >= MEMBER_TRIES)
        return member_set_decision(decision, MEMBER_WAIT,
                                   "joining failed %lld times; asking to be added again",
                                   (long long)member_own_peer(view)->status.tries);
    if (needs_join_marker(view))
        return member_set_decision(decision, MEMBER_WRITE_JOIN_MARKER, "added as member %llx",
                                   (unsigned long long)entry->id);
    return member_set_decision(decision, MEMBER_JOIN, "added as member %llx",
                               (unsigned long long)entry->id);
}

/* The first configured member bootstraps the cluster, alone and only once (E1). Only here is it
 * certain that no data exists, so only here does a missing choice of TLS hold anything up. */
bool member_rule_bootstrap(const struct member_view *view, struct member_decision *decision)
{
    struct peer_summary found = summarize_peer_status(view);
    if (view->self != 0 || view->list.current || !found.all_answered || found.with_data != NULL ||
        found.with_leftovers != NULL)
        return false;
    if (view->tls.undecided)
        return member_warn(
            decision,
            "no cluster is created, because without TLS anyone who reaches etcd could control it. Write the members' files with \"pgvigilctl init\", configure pgvigil.tls, or set pgvigil.tls.mode to off; then restart this member");
    return member_set_decision(decision, MEMBER_BOOTSTRAP,
                               "no member has etcd data, PGDATA or a marker file");
}

/* Waits for all members' status as long as it is unknown whether a cluster exists. */
bool member_rule_wait_for_peer_status(const struct member_view *view,
                                      struct member_decision *decision)
{
    struct peer_summary found = summarize_peer_status(view);
    if (found.all_answered || found.with_data != NULL || view->list.current)
        return false;
    return wait_for_unresponsive_peers(&found, decision);
}

/* Warns if there is PGDATA or a marker file, but no member has etcd data (E4). */
bool member_rule_all_data_lost(const struct member_view *view, struct member_decision *decision)
{
    struct peer_summary found = summarize_peer_status(view);
    if (!found.all_answered || found.with_data != NULL || found.with_leftovers == NULL ||
        view->list.current)
        return false;
    return member_warn(
        decision,
        "%s has %s but no member has etcd data, so no cluster is bootstrapped. Run \"pgvigilctl recover-quorum\" to rebuild the quorum",
        found.with_leftovers->name,
        found.with_leftovers->status.pgdata ? "PGDATA" : "a marker file");
}

bool member_rule_wait_to_be_added(const struct member_view *view, struct member_decision *decision)
{
    struct peer_summary found = summarize_peer_status(view);
    if (!view->list.current && found.with_data == NULL)
        return member_set_decision(decision, MEMBER_WAIT,
                                   "waiting for %s to bootstrap the etcd cluster",
                                   view->peers[0].name);
    if (!view->list.current)
        return member_warn(decision, "cannot join because the other members have no quorum");
    return member_set_decision(decision, MEMBER_WAIT,
                               "waiting to be added by the raft leader's sidecar");
}
