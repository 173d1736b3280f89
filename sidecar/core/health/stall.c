#include "sidecar/core/health/stall.h"

#include <stdio.h>

#include "base/text.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/sync/sync.h"

enum {
    TEST_WRITE_SYNCS = 7, /* calls of fsync in PostgreSQL's test write */
    VERIFIED_MS = 2000,   /* how long a passed self-test stays valid */
    TAKEOVER_MS = 2000,   /* time to stop lease renewals after a kill, and to promote */
    FOLLOWS_MS = 600000,  /* a stall that recurs on the successor within this time has followed */
};

static const char *const cause_names[] = {
    [STALL_NONE] = "",         [STALL_WAL] = "wal",       [STALL_CONNECT] = "connect",
    [STALL_DISK] = "disk",     [STALL_STREAM] = "stream", [STALL_SHUTDOWN] = "shutdown",
    [STALL_KILLED] = "killed", [STALL_LOGIN] = "login",
};

int64_t stall_test_interval_ms(const struct policy *policy)
{
    return policy->ttl_ms * 3 / 10;
}

/* ---- finding a stall ---- */

static void keep_worse_stall(struct stall_verdict *found, const struct view *view,
                             struct stall_verdict stall, int64_t after_ms)
{
    if (!mono_true_for(stall.since, view->now, after_ms))
        return;
    bool older = stall.blocks == found->blocks && mono_before(stall.since, found->since);
    if (found->cause == STALL_NONE || older || (stall.blocks && !found->blocks))
        *found = stall;
}

/* Considers a test write that hangs. On a running primary it counts as blocking only once clients
 * wait too, because commits can continue if WAL is on another volume. */
static void keep_worse_disk_stall(struct stall_verdict *found, const struct view *view,
                                  struct mono since, int64_t after_ms, int syncs)
{
    const struct pg_view *pg = &view->pg;
    /* no query has succeeded yet */
    bool starts = pg->state == PG_STARTING && pg->timeline.tli == 0;
    keep_worse_stall(found, view,
                     (struct stall_verdict){ STALL_DISK, since, pg->in_recovery || starts },
                     after_ms);
    if (since.ms != 0 && pg->stall.clients_since.ms != 0 && !pg->in_recovery)
        keep_worse_stall(
            found, view,
            (struct stall_verdict){ STALL_DISK, mono_max(since, pg->stall.clients_since), true },
            syncs * view->policy.ttl_ms * 7 / 10);
}

/* Returns how long PostgreSQL's test write may take. It calls fsync seven times, which is slow on
 * some disks, so only a standby that is about to be promoted gets a short limit. A disk that has
 * completed a slow test gets the time to do so again. */
static int64_t fsync_limit_ms(const struct view *view)
{
    bool is_next =
        stall_self_test_is_requested(view) || (view->pg.in_recovery && view->guard.has_deadline);
    int64_t limit_ms = is_next ? view->policy.ttl_ms : stall_replace_after_ms(view, STALL_WAL);
    int64_t usual_ms = 2 * view->pg.stall.self_test_ms;
    return limit_ms > usual_ms ? limit_ms : usual_ms;
}

/* Each threshold is about one ttl, minus the time that it takes to notice that kind of stall. */
struct stall_verdict stall_find(const struct view *view)
{
    const struct stall_facts *facts = &view->pg.stall;
    int64_t ttl_ms = view->policy.ttl_ms;
    struct stall_verdict found = { .cause = STALL_NONE };
    keep_worse_stall(&found, view,
                     (struct stall_verdict){ STALL_KILLED, facts->killed_since, true }, ttl_ms / 2);
    if (view->pg.state == PG_UP)
        keep_worse_stall(&found, view,
                         (struct stall_verdict){ STALL_SHUTDOWN, facts->shutdown_since, true },
                         ttl_ms / 4);
    if (found.cause != STALL_NONE)
        return found;
    keep_worse_stall(&found, view, (struct stall_verdict){ STALL_WAL, facts->wal_since, true },
                     ttl_ms * 7 / 10);
    keep_worse_stall(&found, view,
                     (struct stall_verdict){ STALL_CONNECT, facts->connect_since, true },
                     ttl_ms * 11 / 20);
    keep_worse_stall(&found, view,
                     (struct stall_verdict){ STALL_STREAM, facts->stream_since, true }, 0);
    keep_worse_disk_stall(&found, view, facts->disk_since, ttl_ms / 2, 1);
    keep_worse_disk_stall(&found, view, facts->fsync_since, fsync_limit_ms(view), TEST_WRITE_SYNCS);
    if (!found.blocks) /* each of the other causes can also block a login */
        keep_worse_stall(&found, view,
                         (struct stall_verdict){ STALL_LOGIN, facts->login_since, true },
                         ttl_ms / 2);
    return found;
}

bool stall_stops_clients(const struct view *view)
{
    return stall_find(view).blocks;
}

static bool has_waited_for(const struct view *view, int64_t ms)
{
    const struct stall_facts *facts = &view->pg.stall;
    return mono_true_for(facts->wal_since, view->now, ms) ||
           mono_true_for(facts->connect_since, view->now, ms) ||
           mono_true_for(facts->disk_since, view->now, ms) ||
           (facts->clients_since.ms != 0 && mono_true_for(facts->fsync_since, view->now, ms));
}

/* Failing logins also keep a standby from reconnecting. It stays in /sync only for as long as it
 * needs to take over, because the open sessions could commit without it. */
bool stall_is_suspected(const struct view *view)
{
    struct mono login_since = view->pg.stall.login_since;
    return has_waited_for(view, STALL_SUSPECT_MS) ||
           (login_since.ms != 0 &&
            mono_diff(view->now, login_since) < view->policy.stall_timeout_ms);
}

/* A wait for WAL shows in the next sample, unless the probe hangs too. */
static int64_t time_to_notice_ms(const struct view *view, enum stall_cause cause)
{
    if (cause != STALL_WAL)
        return stall_test_interval_ms(&view->policy);
    return mono_before(view->pg.stall.sampled_at, view->pg.stall.wal_since) ? STALL_SILENT_MS : 0;
}

/* Leaves time within primary_stall_timeout for the lease to expire, which is necessary if the
 * processes cannot be killed (G1). */
int64_t stall_replace_after_ms(const struct view *view, enum stall_cause cause)
{
    const struct policy *policy = &view->policy;
    int64_t unnoticed_ms = time_to_notice_ms(view, cause);
    int64_t left_ms = policy->stall_timeout_ms - policy->ttl_ms - TAKEOVER_MS - unnoticed_ms;
    return left_ms > policy->ttl_ms ? left_ms : policy->ttl_ms;
}

/* ---- standbys ---- */

bool stall_leader_is_stalled(const struct view *view)
{
    return view->lease.owns_key && view->guard.tree_alive && stall_find(view).blocks;
}

bool stall_self_test_is_requested(const struct view *view)
{
    const struct peer *leader = view_peer(view, view->dcs.leader);
    return view->pg.state == PG_UP && view->pg.in_recovery && view_other_leads(view) &&
           leader != NULL && leader->member.stalled;
}

/* If this standby was stalled too, it waits a full stall timeout before it replaces the leader,
 * which may be about to recover as well. */
bool stall_standby_passed_self_test(const struct view *view)
{
    const struct stall_facts *facts = &view->pg.stall;
    /* On a slow disk, the result must last until the next test can have ended. */
    int64_t valid_ms = VERIFIED_MS + 2 * facts->self_test_ms;
    bool passed = facts->verified_at.ms != 0 && mono_diff(view->now, facts->verified_at) < valid_ms;
    bool doubtful =
        facts->login_since.ms != 0 || has_waited_for(view, STALL_SUSPECT_MS + facts->self_test_ms);
    bool steady = facts->stalled_at.ms == 0 || mono_diff(view->now, facts->stalled_at) >=
                                                   stall_replace_after_ms(view, STALL_WAL);
    return stall_self_test_is_requested(view) && passed && steady && !doubtful;
}

/* A stalled standby that holds the leader key gives up only if another member can take over. None
 * can once the promotion has reset /sync (S4). Without a leader, failing logins are an obstacle only until
 * a restart has repaired them; any other repair may need a primary. */
bool stall_blocks_promotion(const struct view *view)
{
    struct stall_verdict stall = stall_find(view);
    if (stall.cause == STALL_LOGIN && !view->pg.stall.restart_repairs && !view_other_leads(view))
        return false;
    return view->pg.in_recovery && stall.blocks &&
           (!view->lease.owns_key || view_ready_successor(view) != NULL);
}

void stall_fill_member(const struct view *view, struct member *member)
{
    member->stalled = stall_leader_is_stalled(view);
    (void)text_copy(member->stall, sizeof(member->stall),
                    cause_names[member->stalled ? stall_find(view).cause : STALL_NONE]);
    member->verified = stall_standby_passed_self_test(view);
    if (stall_blocks_promotion(view))
        tags_forbid_failover(&member->tags);
}

/* ---- the successor ---- */

/* Does the peer report a passed self-test? It must also respond, because its member key may be left
 * over from a sidecar that has died. */
static bool peer_passed_self_test(const struct peer *peer)
{
    return peer->has_key && peer->member.verified && peer->answered;
}

/* In asynchronous mode this holds only for a leader in recovery, which has acknowledged no commits.
 * One that does not answer queries and has a deadline may have been promoted since (L4). */
bool stall_standbys_have_all_commits(const struct view *view)
{
    if (!sync_mode_is_active(&view->dcs.sync))
        return view->pg.in_recovery && (view->pg.state == PG_UP || !view->guard.has_deadline);
    return view->pg.state != PG_UP || view->pg.in_recovery || sync_key_is_enforced(view);
}

/* Have enough quorum standbys passed the self-test to elect one of them? Each needs a working disk,
 * because it rewrites its configuration in order to vote (S9). */
static bool enough_voters_passed_self_test(const struct view *view)
{
    const struct sync_state *sync = &view->dcs.sync;
    int working = 0;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        working += peer_passed_self_test(peer) && names_has(&sync->standbys, peer->member.name);
    }
    return sync->quorum == 0 || working > sync->quorum;
}

static const struct peer *find_self_tested_successor(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (peer_passed_self_test(&view->dcs.peers[i]) &&
            gate_for_survivor(view, view->dcs.peers[i].member.name).verdict == GATE_OPEN &&
            view_peer_can_take_over(view, &view->dcs.peers[i]))
            return &view->dcs.peers[i];
    return NULL;
}

/* A stall from which the leader has recovered has caused no handover, and is forgotten. */
void stall_update_memory(struct view *view)
{
    struct memory *memory = &view->memory;
    const struct peer *leader = view_peer(view, view->dcs.leader);
    if (stall_leader_is_stalled(view))
        memory->own_stall_at = view->now;
    if (!view_other_leads(view) || leader == NULL)
        return;
    if (leader->member.stall[0] != '\0' &&
        !text_equal(leader->member.stall, cause_names[STALL_KILLED])) {
        (void)text_copy(memory->former_stall, MEMBER_STALL_MAX, leader->member.stall);
        memory->former_stall_at = view->now;
        memory->stalled_in_turn =
            memory->own_stall_at.ms != 0 && mono_diff(view->now, memory->own_stall_at) < FOLLOWS_MS;
    } else if (!leader->member.stalled && view_leader_is_primary(view) &&
               mono_true_for(memory->former_stall_at, view->now, view->policy.ttl_ms)) {
        memory->former_stall_at = (struct mono){ 0 };
    }
}

/* Did the previous leader have the same stall, or is this the third in a row? Damaged files are
 * this member's own. */
static bool has_followed_clients(const struct view *view)
{
    struct stall_verdict stall = stall_find(view);
    return view->memory.former_stall_at.ms != 0 && view->pg.damage[0] == '\0' &&
           (view->memory.stalled_in_turn ||
            text_equal(view->memory.former_stall, cause_names[stall.cause])) &&
           mono_diff(stall.since, view->memory.former_stall_at) < FOLLOWS_MS;
}

/* Returns the reason why a stalled leader is not replaced, or NULL if it can be. A possible loss
 * comes first, because the other reasons suggest a failover without a warning. */
static const char *replacement_obstacle(const struct view *view)
{
    if (!stall_standbys_have_all_commits(view))
        return "the standbys may lack acknowledged commits; to accept that, run \"pgvigilctl "
               "failover\"";
    if (sync_mode_is_active(&view->dcs.sync) && view->dcs.sync.standbys.n == 0)
        return "there is no synchronous standby; to accept the loss of commits, stop this member "
               "and run \"pgvigilctl failover\"";
    if (view->policy.pause)
        return "the cluster is paused; to replace it, run \"pgvigilctl failover\"";
    if (view->policy.stall_timeout_ms == 0)
        return "primary_stall_timeout is 0; to replace it, run \"pgvigilctl failover\"";
    if (has_followed_clients(view))
        return "the previous leader stalled too, so the cause may follow the clients; to "
               "replace it anyway, run \"pgvigilctl failover\"";
    if (find_self_tested_successor(view) == NULL || !enough_voters_passed_self_test(view))
        return "the standbys have not shown yet that they can take over";
    return NULL;
}

/* ---- messages ---- */

static const char *const cause_texts[] = {
    [STALL_NONE] = "the checkpoint makes no progress",
    [STALL_WAL] = "PostgreSQL cannot write WAL",
    [STALL_CONNECT] = "the postmaster accepts no connections",
    [STALL_DISK] = "a test write on the data, WAL or state volume does not finish",
    [STALL_STREAM] = "a WAL sender or receiver process is not running",
    [STALL_SHUTDOWN] = "the postmaster has begun a smart shutdown and accepts no connections",
    [STALL_KILLED] = "PostgreSQL was killed, but some of its processes do not exit",
    [STALL_LOGIN] = "PostgreSQL cannot start new sessions",
};

const char *stall_cause_text(enum stall_cause cause)
{
    return cause_texts[cause];
}

void stall_raise_alarm(struct alarms *alarms, const struct view *view)
{
    struct stall_verdict stall = stall_find(view);
    char outlook[LIMIT_REASON] = "Check the node and its storage";
    if (stall.cause == STALL_NONE)
        return;
    if (stall.cause == STALL_SHUTDOWN) {
        (void)snprintf(outlook, sizeof(outlook), "%s",
                       "Run \"pg_ctl stop -m fast\" or \"pgvigilctl restart\"");
    } else if (stall.cause == STALL_LOGIN &&
               !(stall_leader_is_stalled(view) &&
                 (replacement_obstacle(view) == NULL || has_followed_clients(view)))) {
        (void)snprintf(outlook, sizeof(outlook),
                       "Correct the cause in the server log, or run \"pgvigilctl restart %s\"",
                       view->self);
    } else if (stall.cause != STALL_KILLED && stall_leader_is_stalled(view)) {
        const char *why = replacement_obstacle(view);
        (void)snprintf(outlook, sizeof(outlook), "This leader %s%s",
                       why != NULL ? "is not replaced: " : "is replaced unless it recovers",
                       why != NULL ? why : "");
    }
    alarm_raise(alarms, ALARM_POSTGRES_STALLED, "%s%s. %s", cause_texts[stall.cause],
                stall_stops_clients(view) ? ", so this member cannot serve" : "", outlook);
}

const struct peer *stall_find_successor(const struct view *view)
{
    return replacement_obstacle(view) == NULL ? find_self_tested_successor(view) : NULL;
}
