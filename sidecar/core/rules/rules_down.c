/* Rules for when PostgreSQL is down and none of its processes is left (G1). */
#include <string.h>

#include "sidecar/core/election/basis.h"
#include "sidecar/core/election/last_leader.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/election/vote.h"
#include "sidecar/core/lease/failsafe.h"
#include "sidecar/core/operations/accept.h"
#include "sidecar/core/plan/await.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/cascade.h"
#include "sidecar/core/rejoin/divergence.h"
#include "sidecar/core/rejoin/repair.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/view/cluster_kind.h"

enum {
    START_FAILURES_MAX = 3,
    SUCCESSOR_MS = 2000, /* how long to wait for a successor to take over */
    RESTART_MS = 10000,  /* how long to wait for a restart in place to begin */
    HISTORY_MS = 5000,   /* a new leader writes its history as soon as it is primary */
};

static bool is_down(const struct view *view)
{
    return !view->guard.tree_alive;
}

static bool is_down_with_leader_key(const struct view *view)
{
    return is_down(view) && view->lease.owns_key;
}

static bool is_down_without_leader_key(const struct view *view)
{
    return is_down(view) && !view->lease.owns_key;
}

/* Should a crashed primary restart instead of failing over? As in Patroni, it should if the
 * standbys are asynchronous and may lack commits, unless the start fails or does not begin in
 * time. */
static bool prefers_restart_in_place(const struct view *view)
{
    bool preferred =
        !sync_mode_is_active(&view->dcs.sync) && view->policy.primary_start_timeout_ms > 0;
    /* A demoted primary stays the leader (R1). */
    return (preferred || cluster_demotion_in_progress(view)) && view->pg.start_failures == 0 &&
           mono_diff(view->now, view->pg.state_since) < RESTART_MS;
}

static bool can_take_over(const struct view *view, const struct peer *peer)
{
    if (peer == NULL || !view_peer_is_running(peer) || peer->member.tags.nofailover)
        return false;
    return !sync_mode_is_active(&view->dcs.sync) ||
           names_has(&view->dcs.sync.standbys, peer->member.name);
}

static bool has_stopped_cleanly(const struct view *view)
{
    return view->pg.dir == DATA_DIR_VALID && view->pg.down.clean_stop;
}

/* May the candidate lack commits? In asynchronous mode, only the shutdown record shows that it has
 * all WAL. */
static bool switchover_may_lose_commits(const struct view *view)
{
    return view->dcs.failover.leader[0] != '\0' && !sync_mode_is_active(&view->dcs.sync) &&
           cluster_kind(view)->leader_is_primary &&
           !(has_stopped_cleanly(view) &&
             standby_has_shutdown_record(view, view->dcs.failover.candidate));
}

static bool withhold_switchover(const struct view *view, struct decision *decision)
{
    if (view->guard.connected && (view->guard.tree_alive || view->pg.dir == DATA_DIR_UNKNOWN))
        return set_decision(decision, ACT_WAIT,
                            "checking for a clean shutdown before the switchover");
    const struct peer *candidate = view_peer(view, view->dcs.failover.candidate);
    if (has_stopped_cleanly(view) && !candidate->asked) {
        decision->poll_peers = true;
        return set_decision(decision, ACT_WAIT,
                            "asking %s for its WAL position before the switchover",
                            candidate->member.name);
    }
    if (has_stopped_cleanly(view))
        return set_decision(
            decision, ACT_CLEAR_FAILOVER,
            "switchover is not possible: %s has not shown that it has all WAL; run \"pgvigilctl "
            "restart %s\" first or, to accept a loss, \"pgvigilctl failover\"",
            candidate->member.name, view->self);
    return set_decision(
        decision, ACT_CLEAR_FAILOVER,
        "switchover is not possible: PostgreSQL is not known to have shut down cleanly, so the "
        "candidate may lack commits; to accept that, run \"pgvigilctl failover\"");
}

/* Carries out or refuses a /failover request while the leader's server is down or starting. */
static bool decide_failover_request(const struct view *view, struct decision *decision)
{
    const struct failover_request *request = &view->dcs.failover;
    if (!view_failover_due(view) || takeover_is_named(view))
        return false;
    if (request->mod_revision < view->dcs.leader_create_revision ||
        (request->leader[0] != '\0' && strcmp(request->leader, view->self) != 0))
        return set_decision(decision, ACT_CLEAR_FAILOVER,
                            "the failover request concerns another leader");
    if (!can_take_over(view, view_peer(view, request->candidate)))
        return set_decision(
            decision, ACT_CLEAR_FAILOVER,
            "failover is not possible: the candidate is not running, is tagged nofailover "
            "or is not a synchronous standby");
    if (!vote_enough_voters_running(view))
        return set_decision(decision, ACT_CLEAR_FAILOVER,
                            "failover is not possible: too few voters in /sync are running");
    if (switchover_may_lose_commits(view))
        return withhold_switchover(view, decision);
    copy_member_name(decision->peer, request->candidate);
    return set_decision(decision, ACT_RELEASE,
                        "PostgreSQL is %s and a failover to %s was requested",
                        view->pg.state == PG_STARTING ? "starting" : "down", request->candidate);
}

/* A request that cannot be met without the server, such as an asynchronous switchover, is left for
 * later. */
bool decide_failover_without_primary(const struct view *view, struct decision *decision)
{
    struct decision answer = *decision;
    if (!decide_failover_request(view, &answer) || answer.action != ACT_RELEASE)
        return false;
    *decision = answer;
    return true;
}

/* If the primary's postmaster has died and a standby is ready, release the key at once. */
bool rule_release_to_successor(const struct view *view, struct decision *decision)
{
    bool ended = is_down(view) || view_cannot_commit(view);
    if (!ended || !view->lease.owns_key)
        return false;
    if (view->policy.pause)
        return decide_failover_request(view, decision);
    if (view->dcs.failover.leader[0] == '\0' && decide_failover_without_primary(view, decision))
        return true;
    if (prefers_restart_in_place(view) ||
        mono_before(view->now, view->memory.upgrade.restart_until) ||
        (mono_before(view->now, view->memory.pause.restart_until) && view->pg.start_failures == 0))
        return false;
    const struct peer *successor = view_ready_successor(view);
    if (successor == NULL || !vote_enough_voters_running(view))
        return false;
    return set_decision(decision, ACT_RELEASE, "PostgreSQL is down and %s is ready to take over",
                        successor->member.name);
}

/* Releases the leader key if PostgreSQL's whole container has exited, as when out of memory. The
 * guard returns only with the container, which can take minutes on Kubernetes. */
bool rule_release_without_guard(const struct view *view, struct decision *decision)
{
    return view->guard.gone && view->no_time_jump && view->dcs.loaded && view->dcs.reachable &&
           rule_release_to_successor(view, decision);
}

static bool data_dir_may_be_started(const struct view *view)
{
    return view->pg.dir == DATA_DIR_VALID && !view->pg.down.rewinding &&
           view->pg.start_failures < START_FAILURES_MAX && !view_wal_was_reset_beside_peer(view);
}

/* Before a crashed primary restarts, checks that its WAL reaches the confirmed position (S7). The
 * control file shows only the last checkpoint, and a disk can lose writes that it reported as
 * flushed. A standby without a leader is searched at the fork that its own files show (W3). */
bool rule_read_wal(const struct view *view, struct decision *decision)
{
    if (!view_other_leads(view) && admission_needs_search(view))
        return set_decision(decision, read_wal_to(WAL_SEARCH_FORK, decision),
                            "checking whether this member has WAL that timeline %u lacks",
                            admission_history(view)->tli);
    if (!is_down_with_leader_key(view) || !data_dir_may_be_started(view))
        return false;
    if (last_leader_decide_check(view, decision))
        return true;
    if (!view_may_have_confirmed_wal(view))
        return false;
    return set_decision(
        decision, read_wal_to(WAL_VERIFY_CONFIRMED, decision),
        "checking that the local WAL reaches the cluster's confirmed position before a "
        "restart in place");
}

bool rule_release_without_data(const struct view *view, struct decision *decision)
{
    if (!is_down_with_leader_key(view) || view->pg.dir == DATA_DIR_UNKNOWN)
        return false;
    if (data_dir_may_be_started(view) && view_has_confirmed_wal(view))
        return false;
    if (view->pg.dir != DATA_DIR_VALID || view->pg.down.rewinding)
        return set_decision(decision, ACT_RELEASE,
                            "this member holds the leader key but has no usable data directory");
    if (view_wal_was_reset_beside_peer(view))
        return set_decision(decision, ACT_RELEASE, "pg_resetwal has run on this member's data");
    if (!view_has_confirmed_wal(view))
        return set_decision(decision, ACT_RELEASE,
                            "this member lacks WAL that the cluster has confirmed");
    return set_decision(decision, ACT_RELEASE,
                        "PostgreSQL did not start in %u consecutive attempts",
                        view->pg.start_failures);
}

/* The postmaster has died and no other member takes over: restart it and keep the leader key. */
bool rule_restart_in_place(const struct view *view, struct decision *decision)
{
    if (!is_down_with_leader_key(view) || view->pg.dir != DATA_DIR_VALID)
        return false;
    if (!cluster_kind(view)->leader_is_primary) {
        copy_member_name(decision->peer, cluster_kind(view)->leader_upstream);
        return set_decision(decision, ACT_START_STANDBY,
                            "PostgreSQL is down, and this member leads a standby cluster");
    }
    if (view_restarts_as_standby(view))
        return set_decision(decision, ACT_START_STANDBY,
                            "this member holds the leader key but has not been promoted yet");
    const struct peer *other = view_ready_successor(view);
    if (other != NULL)
        return set_decision(decision, ACT_START_PRIMARY,
                            "PostgreSQL is down, and %s may lack acknowledged commits",
                            other->member.name);
    return set_decision(decision, ACT_START_PRIMARY,
                        "PostgreSQL is down and no other member can take over");
}

bool rule_data_broken(const struct view *view, struct decision *decision)
{
    if (!is_down_without_leader_key(view) || view->pg.dir != DATA_DIR_BROKEN)
        return false;
    if (view->pg.down.wrong_version)
        return set_decision(
            decision, ACT_WAIT,
            "the data directory is of another major version than the PostgreSQL programs, "
            "so PostgreSQL is not started; restore the previous image or packages");
    decision->needs_reinit = true;
    if (view->pg.down.restored_by_hand)
        return set_decision(decision, ACT_WAIT,
                            "the data directory was restored by hand and is left untouched; see "
                            "the alarm manual-restore");
    return set_decision(
        decision, ACT_WAIT,
        "the data directory is not usable, so PostgreSQL is not started; fix the cause "
        "shown in the log or, if the data is damaged, run \"pgvigilctl reinit %s\" to "
        "replace it",
        view->self);
}

/* Returns another member that reports having last run as primary, or NULL. */
static const char *find_other_former_primary(const struct dcs_view *dcs)
{
    for (size_t i = 0; i < dcs->n_peers; i++)
        if (dcs->peers[i].has_key && dcs->peers[i].member.role == MEMBER_ROLE_DEMOTED)
            return dcs->peers[i].member.name;
    return NULL;
}

/*
 * If etcd has no cluster, a member that last ran as primary initializes it with its own data, as in
 * Patroni. The system identifier is written before PostgreSQL is started, because a start would
 * change the role in the control file. The leader race then picks the leader. A standby's data may
 * lack commits, so only an administrator can accept it.
 */
bool rule_initialize_from_local_data(const struct view *view, struct decision *decision)
{
    const struct dcs_view *dcs = &view->dcs;
    bool usable =
        view->pg.dir == DATA_DIR_VALID && !view->pg.down.rewinding && view->pg.system_id != 0;
    /*
     * Exclude data prepared as a standby: a copy of a running primary also shows "in production".
     */
    bool was_primary =
        is_down_without_leader_key(view) && view->pg.down.was_primary && !view->pg.in_recovery;
    if (dcs->initialize != 0 || dcs->leader_exists || view->lease.owns_key || !usable ||
        !(was_primary || view->requests.claim || cluster_kind(view)->data_is_copy))
        return false;
    if (dcs->recording)
        return set_decision(
            decision, ACT_WAIT,
            "the cluster is not initialized in etcd; waiting for the etcd cluster ID to be "
            "saved to the state file");
    if (view_distrusts_dcs(view))
        return false; /* etcd may have been replaced or restored (S6) */
    if (dcs_has_initialize(dcs) && dcs->initialize_lease != view->lease.id)
        return set_decision(decision, ACT_WAIT, "another member is bootstrapping the cluster");
    const char *other = view->requests.claim ? NULL : find_other_former_primary(dcs);
    if (other != NULL)
        return set_decision(
            decision, ACT_WAIT,
            "the cluster is not initialized in etcd, and both this member and %s last ran "
            "as primary; run \"pgvigilctl accept MEMBER\" for the member whose data should "
            "be kept",
            other);
    if (cluster_kind(view)->data_is_copy)
        return set_decision(
            decision, ACT_CLAIM,
            "the standby cluster is not initialized in etcd, and this member has data");
    return set_decision(decision, ACT_CLAIM, "the cluster is not initialized in etcd, and %s",
                        was_primary ? "this member last ran as primary"
                                    : "an administrator ran pgvigilctl accept for this member");
}

static bool is_empty_without_leader_key(const struct view *view)
{
    return is_down_without_leader_key(view) &&
           (view->pg.dir == DATA_DIR_EMPTY || view->pg.dir == DATA_DIR_STAGED);
}

/* Do not bootstrap a second cluster while another member has, or may have, data (E4). */
static bool wait_for_member_with_data(const struct view *view, struct decision *decision)
{
    const struct dcs_view *dcs = &view->dcs;
    const char *member_name = other_member_with_data(dcs);
    if (member_name != NULL)
        return set_decision(
            decision, ACT_WAIT,
            "the cluster is not initialized in etcd, but %s has a data directory; waiting "
            "for it to become leader",
            member_name);
    if (dcs->unreported[0] == '\0' || view->requests.claim)
        return false;
    return set_decision(
        decision, ACT_WAIT,
        "the cluster is not initialized in etcd; waiting for %s to report whether it "
        "has data",
        dcs->unreported);
}

/*
 * This member created the new cluster's data, but has not yet moved it into place or finished its
 * recovery.
 */
static bool bootstrap_is_unfinished(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    bool begun = view->pg.dir == DATA_DIR_STAGED ||
                 (view->pg.dir == DATA_DIR_VALID && view->pg.down.restoring);
    return begun && view->pg.system_id == dcs->initialize &&
           lease_may_acquire(&dcs->holder, view->lease.id) && !dcs->holder.fencing_suspended;
}

/* An omission is never a request: a new database would take writes, and nothing restores over it. */
static bool wait_for_source(const struct view *view, struct decision *decision)
{
    uint32_t facts = view->origin;
    if (facts == 0 || view->pg.dir == DATA_DIR_STAGED || view->requests.claim)
        return false;
    if (facts == ORIGIN_UNREAD)
        return set_decision(decision, ACT_WAIT,
                            "reading whether the cluster was meant to have data");
    decision->needs_source = true;
    const char *after_loss =
        view->pg.repository
            ? "this cluster has had data before. Bring back its volumes, configure a restore, run \"pgvigilctl restore --latest --accept predecessor\""
            : "this cluster has had data before. Bring back its volumes, configure a restore";
    return set_decision(
        decision, ACT_WAIT,
        "initdb refused: %s or, to create a new database without that data, run \"pgvigilctl accept %s\"",
        (facts & ORIGIN_HAD_DATA) != 0
            ? after_loss
            : "this cluster was to get its data from a restore, an import or a remote primary. "
              "Configure that source again",
        view->self);
}

/*
 * In an empty cluster, one member creates /initialize with an empty value under its lease, and
 * later writes the system identifier to it. If the key has the identifier of the local data
 * already, this member resumes the bootstrap.
 */
bool rule_bootstrap(const struct view *view, struct decision *decision)
{
    const struct dcs_view *dcs = &view->dcs;
    if (!is_down_without_leader_key(view) || dcs->leader_exists || !view->policy.may_bootstrap ||
        view->policy.pause)
        return false;
    bool chosen = dcs_has_initialize(dcs) && dcs->initialize != 0;
    if (chosen && bootstrap_is_unfinished(view))
        return set_decision(
            decision, ACT_BOOTSTRAP,
            "resuming an interrupted bootstrap: the new data directory is not in place yet");
    if (chosen || !is_empty_without_leader_key(view))
        return false;
    if (dcs_has_initialize(dcs) && dcs->initialize_lease != view->lease.id)
        return set_decision(decision, ACT_WAIT, "another member is bootstrapping the cluster");
    bool existed = etcd_has_former_cluster(view);
    if (existed || view->lease.id == 0 || (!dcs->same_cluster && !view->accept_restored))
        return false;
    if (!dcs_has_initialize(dcs) && wait_for_member_with_data(view, decision))
        return true;
    if (view->upgrade.files.stage == STAGE_KEPT) /* it would be deleted beside the new cluster */
        return set_decision(
            decision, ACT_WAIT,
            "the cluster is not initialized in etcd, and this member has data from before a major "
            "upgrade; start the primary or, for an empty cluster, move <data_dir>.upgrade away");
    if (wait_for_source(view, decision))
        return true;
    return set_decision(decision, ACT_BOOTSTRAP, "the cluster is empty");
}

/* Decides to wait while /sync names this member, which must not clone until it is removed (S2). */
static bool wait_for_removal_from_sync(const struct view *view, struct decision *decision)
{
    if (!sync_lists_member(&view->dcs.sync, view->self))
        return false;
    return set_decision(
        decision, ACT_WAIT,
        "/sync still names this member; waiting for the leader to remove it before cloning");
}

/* Restores an empty member as a standby with a no_leader replica method. Does not apply during a
 * bootstrap, whose last write is /config. */
static bool decide_clone_without_leader(const struct view *view, struct decision *decision)
{
    const struct dcs_view *dcs = &view->dcs;
    bool bootstraps = dcs_has_initialize(dcs) ? dcs->initialize == 0 || !dcs_has_config(dcs)
                                              : view->policy.may_bootstrap;
    if (!view->policy.clone_without_leader || !is_empty_without_leader_key(view) ||
        view->policy.pause || bootstraps)
        return false;
    if (sync_lists_member(&dcs->sync, view->self))
        return set_decision(
            decision, ACT_WAIT,
            "/sync names this member, so a backup must not take its place; start another "
            "member of /sync or, if all are lost, restore under a new member name");
    return set_decision(
        decision, ACT_CLONE,
        "the data directory is empty and there is no leader; using a replica method "
        "with no_leader");
}

bool rule_clone(const struct view *view, struct decision *decision)
{
    if (!view->dcs.leader_exists)
        return decide_clone_without_leader(view, decision);
    if (!is_empty_without_leader_key(view) || !view_leader_is_primary(view) || view->policy.pause ||
        !dcs_has_config(&view->dcs)) /* the bootstrap writes /config after creating the roles */
        return false;
    if (wait_for_removal_from_sync(view, decision))
        return true;
    copy_member_name(decision->peer, view->dcs.leader);
    return set_decision(decision, ACT_CLONE, "the data directory is empty and %s is the leader",
                        view->dcs.leader);
}

bool rule_wait_with_empty_data_dir(const struct view *view, struct decision *decision)
{
    if (!is_empty_without_leader_key(view))
        return false;
    if (view->dcs.leader_exists)
        return set_decision(decision, ACT_WAIT,
                            "the data directory is empty; waiting until %s accepts "
                            "connections",
                            view->dcs.leader);
    if (view->dcs.initialize != 0 && other_member_with_data(&view->dcs) == NULL)
        return set_decision(
            decision, ACT_WAIT,
            "the data directory is empty and there is no leader; start a member that has the data or, if all are lost, %s",
            lost_data_remedy(view));
    return set_decision(
        decision, ACT_WAIT,
        "the data directory is empty and there is no leader; waiting for a member that "
        "has the cluster's data");
}

/* Clones again after "pgvigilctl reinit". The data is removed only after the member left /sync. */
bool rule_reinit(const struct view *view, struct decision *decision)
{
    if (!view->requests.reinit || view->lease.owns_key || !view_leader_is_primary(view))
        return false;
    copy_member_name(decision->peer, view->dcs.leader);
    return set_decision(decision, ACT_RECLONE, "reinitialization was requested");
}

/* Should a standby that may have diverged be started instead of rewound? A failed start is no
 * evidence of divergence (I2). After repeated failures, pg_rewind may compare the histories once,
 * but only after a clean shutdown: otherwise it would run crash recovery as on a primary. */
static bool prefers_start_to_rewind(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    return !admission_holds(view) && !pg->down.was_primary &&
           (pg->start_failures < START_FAILURES_MAX || !pg->down.clean_stop ||
            !view->policy.use_rewind || view->memory.rewind_failed);
}

/* How long a successor has had to take over. */
static int64_t takeover_ms(const struct view *view)
{
    struct mono down = view->pg.state_since, away = view->memory.dcs_away_at;
    return mono_diff(view->now, mono_before(down, away) ? away : down);
}

/* A candidate that may lack commits yields to the last primary, but only to a running one (V5). */
static bool may_replace_candidate(const struct view *view)
{
    return basis_of_other_is_open(view) && basis_is_last_copy(view) &&
           takeover_ms(view) >= SUCCESSOR_MS;
}

/*
 * Compares the timeline histories, including the switch LSNs. The member then follows the leader,
 * is rewound or, if the settings allow it, is cloned again.
 */
bool rule_rewind_stopped_server(const struct view *view, struct decision *decision)
{
    if (!is_down_without_leader_key(view) || view->pg.dir != DATA_DIR_VALID ||
        !view_other_leads(view) || may_replace_candidate(view))
        return false;
    if ((admission_holds(view) || view->pg.down.was_primary) && !view_leader_is_primary(view))
        return set_decision(
            decision, ACT_WAIT,
            "this member was primary or is held; waiting for %s to be promoted before comparing timelines",
            view->dcs.leader);
    if (admission_needs_search(view) || admission_of(view) == ADMISSION_UNCHECKED)
        return set_decision(decision, read_wal_to(WAL_SEARCH_FORK, decision),
                            "checking whether this member has WAL that %s lacks", view->dcs.leader);
    enum history_verdict verdict = divergence_to_repair(view);
    if (verdict == HISTORY_SAME || (verdict == HISTORY_UNKNOWN && prefers_start_to_rewind(view)))
        return false;
    if (verdict == HISTORY_UNKNOWN && history_of_leader(view) == NULL &&
        mono_diff(view->now, view->pg.state_since) < HISTORY_MS)
        return set_decision(decision, ACT_WAIT, "waiting for the timeline history of %s",
                            view->dcs.leader);
    return repair_decide(view, decision, verdict);
}

/* A new pod's first polls can fail. Nobody can lead anyway while its earlier key lasts. */
static bool may_respond(const struct view *view, const struct peer *peer)
{
    return !peer->asked || peer->answered ||
           (view->dcs.leader_exists && takeover_ms(view) < view->policy.ttl_ms / 2);
}

/* Can the standbys in /sync elect one of themselves without the last leader's vote (S9)? */
static bool voters_suffice(const struct view *view)
{
    int ready = 0;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        ready += view_peer_can_take_over(view, peer) && may_respond(view, peer);
    }
    return ready > view->dcs.sync.quorum;
}

/* A crashed primary's files are compared while it is down (W3). It stays down for that while
 * a successor responds that can lead without it, also until its own earlier key has expired.
 * Without /sync it may have the only copy of some commits, so it starts and joins the race. */
static bool awaits_comparison(const struct view *view, const struct peer *successor)
{
    const struct dcs_view *dcs = &view->dcs;
    bool able = successor->answered ? successor->position >= dcs->confirmed_lsn
                                    : may_respond(view, successor);
    return able && !view->pg.down.clean_stop && sync_mode_is_active(&dcs->sync) &&
           voters_suffice(view) && !takeover_is_named(view) &&
           !failsafe_excludes_member(view, successor->member.name) &&
           takeover_ms(view) < 2 * view->policy.ttl_ms;
}

/* Keeps a former primary down while a successor is about to be promoted, so that the timelines can
 * be compared before it starts, and so that the start does not slow the takeover. */
bool rule_wait_for_successor(const struct view *view, struct decision *decision)
{
    if (!is_down_without_leader_key(view) || view->pg.dir != DATA_DIR_VALID ||
        !view->pg.down.was_primary || view_other_leads(view))
        return false;
    const struct peer *successor = view_ready_successor(view);
    bool recent =
        !view->dcs.leader_exists && mono_diff(view->now, view->pg.state_since) < SUCCESSOR_MS;
    if (successor == NULL || !(recent || awaits_comparison(view, successor)))
        return false;
    decision->poll_peers = !view->pg.down.clean_stop;
    return set_decision(decision, ACT_WAIT, "this member was primary; %s is about to take over",
                        successor->member.name);
}

/* Keeps an interrupted restore from starting as a standby, which would lose its recovery target.
 * rule_bootstrap resumes it as soon as possible. */
static bool wait_to_resume_restore(const struct view *view, struct decision *decision)
{
    if (!view->pg.down.restoring || view_other_leads(view))
        return false;
    if (view->dcs.initialize == 0)
        return set_decision(
            decision, ACT_WAIT,
            "a restore was interrupted and the cluster is not initialized in etcd; run "
            "\"pgvigilctl accept %s\" to resume it",
            view->self);
    return set_decision(
        decision, ACT_WAIT,
        "a restore was interrupted; it resumes when the previous leader lease has expired");
}

static bool wait_for_clone(const struct view *view, struct decision *decision)
{
    const char *cause =
        "pg_rewind was interrupted or rejected, so PostgreSQL cannot start from this data "
        "directory; waiting for a leader to clone from";
    if (!cluster_kind(view)->data_is_copy)
        return set_decision(decision, ACT_WAIT, "%s", cause);
    return set_decision(decision, ACT_WAIT,
                        "%s, or for \"pgvigilctl reinit %s\" to copy the remote", cause,
                        view->self);
}

bool rule_start_standby(const struct view *view, struct decision *decision)
{
    if (!is_down_without_leader_key(view) || view->pg.dir != DATA_DIR_VALID)
        return false;
    if (wait_to_resume_restore(view, decision))
        return true;
    if (view->pg.down.rewinding)
        return wait_for_clone(view, decision);
    if (view->pg.start_failures >= START_FAILURES_MAX &&
        mono_diff(view->now, view->pg.state_since) < view->policy.ttl_ms)
        return set_decision(
            decision, ACT_WAIT,
            "PostgreSQL did not start in %u consecutive attempts; waiting before the next "
            "one. See the server log for the cause",
            view->pg.start_failures);
    copy_member_name(decision->peer, cascade_own_upstream(view));
    if (view_other_leads(view) && decision->peer[0] == '\0')
        return set_decision(decision, ACT_START_STANDBY,
                            "PostgreSQL is down; recovering from the archive (nostream)");
    return set_decision(decision, ACT_START_STANDBY, "PostgreSQL is down; %s%s",
                        decision->peer[0] != '\0' ? "following " : "there is no leader",
                        decision->peer);
}
