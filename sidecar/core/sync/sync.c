#include "sidecar/core/sync/sync.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/rejoin/cascade.h"
#include "sidecar/core/sync/senders.h"
#include "sidecar/core/sync/shown.h"
#include "sidecar/core/sync/site.h"
#include "sidecar/core/sync/stranger.h"

static const struct peer *best_replacement(const struct view *view, const struct names *present);
static const struct sync_backoff *find_backoff(const struct memory *memory, const char *name);

/* Commits wait, and the position that they wait for (flush, or replay with remote_apply) has not
 * advanced for that long (S5). */
static bool is_silent_for(const struct view *view, const struct peer *peer, int64_t ms)
{
    return view->pg.primary.waiters > 0 && mono_diff(view->now, peer->progress_at) > ms;
}

static bool standby_is_silent(const struct view *view, const struct peer *peer)
{
    return is_silent_for(view, peer, view->policy.ttl_ms);
}

bool sync_probes_apply(const struct view *view, const struct peer *peer)
{
    return view->policy.short_lease_ms > 0 && !view->policy.sync_strict &&
           names_has(&view->dcs.sync.standbys, peer->member.name);
}

bool sync_probe_is_due(const struct view *view, const struct peer *peer)
{
    return sync_probes_apply(view, peer) &&
           is_silent_for(view, peer, view->policy.short_lease_ms - SYNC_PROBES_AHEAD_MS);
}

/* A standby that is only slow keeps its whole ttl, because its kernel answers (N6). */
static bool node_is_lost(const struct view *view, const struct peer *peer)
{
    return sync_probe_is_due(view, peer) && peer->unanswered_probes >= SYNC_PROBES &&
           is_silent_for(view, peer, view->policy.short_lease_ms);
}

static bool reports_stopped(const struct peer *peer)
{
    return peer->member.state == MEMBER_STOPPED || peer->member.state == MEMBER_STOPPING ||
           peer->member.state == MEMBER_CRASHED || peer->member.state == MEMBER_CREATING_REPLICA;
}

bool sync_standby_lags(const struct view *view, const struct peer *peer)
{
    const struct walsender *sender = view_walsender(view, peer->member.name);
    int64_t max_lag = view->policy.max_lag_on_syncnode;
    if (max_lag <= 0 || sender == NULL)
        return false;
    bool in_replay = view->policy.remote_apply || peer->replay_owed;
    lsn_t position = in_replay ? sender->replay : sender->flush;
    return position != LSN_NONE && position + (lsn_t)max_lag < view->pg.position;
}

/* The peer is tagged nofailover or has no member key. */
static bool cannot_lead(const struct peer *peer)
{
    return peer != NULL && (peer->member.tags.nofailover || !peer->has_key);
}

/* Should this synchronous standby, which cannot lead, be replaced by one that can? Only members of
 * /sync may lead next (S4). A standby that recently failed to confirm WAL replaces none, and only
 * one standby is removed at a time. */
static bool should_replace_with_candidate(const struct view *view, const struct peer *peer)
{
    const struct names *present = &view->dcs.sync.standbys;
    if (!cannot_lead(peer) || (int)present->n < view->policy.sync_count)
        return false;
    const struct peer *joiner = best_replacement(view, present);
    if (joiner == NULL || cannot_lead(joiner))
        return false;
    const struct sync_backoff *backoff = find_backoff(&view->memory, joiner->member.name);
    if (backoff != NULL && mono_diff(view->now, backoff->retry_at) < SYNC_BACKOFF_MAX_MS)
        return false;
    size_t first = 0;
    while (!cannot_lead(view_peer(view, present->name[first])))
        first++;
    return strcmp(present->name[first], peer->member.name) == 0;
}

static bool has_diverged(const struct view *view, const char *name)
{
    const struct walsender *sender = view_walsender(view, name);
    return sender != NULL && sender->diverged;
}

const char *sync_standby_fault(const struct view *view, const char *name)
{
    const struct peer *peer = view_peer(view, name);
    if (peer == NULL)
        return "is no longer a member";
    if (stranger_confirms_for(view, name))
        return "shares its name with another replication client, which could confirm commits";
    if (shown_is_withheld_from(view, peer))
        return SHOWN_WITHHELD;
    if (site_excludes(view, name))
        return "publishes no site that synchronous_cross_site allows";
    if (peer->member.tags.nosync)
        return "is tagged nosync or asked to leave /sync";
    if (!cascade_streams_from_leader(view, name))
        return "is tagged nostream or replicatefrom";
    if (has_diverged(view, name))
        return "has diverged, and receives nothing of this timeline";
    bool gone = view_walsender(view, name) == NULL;
    if (gone && reports_stopped(peer))
        return "has stopped";
    if (gone && mono_diff(view->now, peer->walsender_gone) > SYNC_RETURN_MS)
        return "disconnected and did not reconnect";
    if (node_is_lost(view, peer))
        return "has not confirmed WAL for short_lease while commits are waiting, and its node does not respond";
    if (standby_is_silent(view, peer))
        return "has not confirmed WAL for one ttl while commits are waiting";
    return NULL;
}

/* Returns the reason why this member must leave /sync, or NULL if it stays. */
static const char *removal_reason(const struct view *view, const char *name)
{
    const char *fault = sync_standby_fault(view, name);
    if (fault != NULL)
        return fault;
    const struct peer *peer = view_peer(view, name);
    if (sync_standby_lags(view, peer) && best_replacement(view, &view->dcs.sync.standbys) != NULL)
        return "lags more than maximum_lag_on_syncnode, and another standby can replace it";
    if (should_replace_with_candidate(view, peer))
        return "is not a failover candidate, and another standby can replace it";
    return NULL;
}

static bool outranks(const struct view *view, const struct peer *a, const struct peer *b)
{
    if (cannot_lead(a) != cannot_lead(b))
        return cannot_lead(b);
    if (sync_is_last_resort(view, a) != sync_is_last_resort(view, b))
        return sync_is_last_resort(view, b);
    if (site_is_preferred(view, a) != site_is_preferred(view, b))
        return site_is_preferred(view, a);
    return a->member.tags.sync_priority > b->member.tags.sync_priority;
}

/* Returns the standby to remove first; among equals, the last one. Every name must be a peer. */
static const struct peer *lowest_ranked(const struct view *view, const struct names *names)
{
    const struct peer *lowest = view_peer(view, names->name[0]);
    for (size_t i = 1; i < names->n; i++) {
        const struct peer *peer = view_peer(view, names->name[i]);
        if (!outranks(view, peer, lowest))
            lowest = peer;
    }
    return lowest;
}

struct names sync_standbys_to_keep(const struct view *view, char ret_why[LIMIT_REASON])
{
    const struct names *now = &view->dcs.sync.standbys;
    struct names keep = { .n = 0 };
    ret_why[0] = '\0';
    for (size_t i = 0; i < now->n; i++) {
        const char *why = removal_reason(view, now->name[i]);
        if (why == NULL)
            names_add(&keep, now->name[i]);
        else
            (void)snprintf(ret_why, LIMIT_REASON, "%s %s", now->name[i], why);
    }
    while ((int)keep.n > view->policy.sync_count) {
        const char *name = lowest_ranked(view, &keep)->member.name;
        (void)snprintf(ret_why, LIMIT_REASON, "%s exceeds synchronous_node_count", name);
        names_remove(&keep, name);
    }
    return keep;
}

static int64_t max_lag_to_join_bytes(const struct view *view)
{
    return view->policy.max_lag_on_syncnode > 0 ? view->policy.max_lag_on_syncnode
                                                : SYNC_CATCH_UP_BYTES;
}

/* ---- members that failed as synchronous standbys ---- */

static struct mono retry_time(struct mono now, unsigned times)
{
    int64_t pause_ms = SYNC_ADD_RETRY_MS;
    for (unsigned i = 1; i < times && pause_ms < SYNC_BACKOFF_MAX_MS; i++)
        pause_ms *= 2;
    return mono_add(now, pause_ms < SYNC_BACKOFF_MAX_MS ? pause_ms : SYNC_BACKOFF_MAX_MS);
}

bool sync_on_probation(const struct view *view, const char *name)
{
    for (size_t i = 0; i < view->memory.n_failed; i++)
        if (strcmp(view->memory.failed[i].name, name) == 0)
            return mono_before(view->now, view->memory.failed[i].retry_at);
    return false;
}

/* Starts a member's probation, which doubles with each failure. Failures during a probation count
 * as one, and the count restarts after a long time without any. */
static void put_on_probation(struct memory *memory, struct mono now, const char *name)
{
    size_t at = 0;
    while (at < memory->n_failed && strcmp(memory->failed[at].name, name) != 0)
        at++;
    if (at == LIMIT_MEMBERS)
        at = memory->n_failed = 0; /* The table is full of former members' names. */
    struct sync_backoff *failed = &memory->failed[at];
    if (at == memory->n_failed) {
        memory->n_failed++;
        *failed = (struct sync_backoff){ .retry_at = now };
        (void)text_copy(failed->name, LIMIT_NAME, name);
    }
    if (mono_before(now, failed->retry_at))
        return;
    failed->times = mono_diff(now, failed->retry_at) > SYNC_BACKOFF_MAX_MS ? 1 : failed->times + 1;
    failed->retry_at = retry_time(now, failed->times);
}

void sync_note_failures(struct view *view)
{
    const struct names *standbys = &view->dcs.sync.standbys;
    if (view->pg.state != PG_UP || view->pg.in_recovery)
        return;
    for (size_t i = 0; i < standbys->n; i++) {
        const char *name = standbys->name[i];
        if (sync_standby_fault(view, name) != NULL ||
            sync_standby_lags(view, view_peer(view, name)))
            put_on_probation(&view->memory, view->now, name);
    }
}

/* ---- members that did not confirm in time ---- */

static const struct sync_backoff *find_backoff(const struct memory *memory, const char *name)
{
    for (size_t i = 0; i < memory->n_backoffs; i++)
        if (strcmp(memory->backoffs[i].name, name) == 0)
            return &memory->backoffs[i];
    return NULL;
}

static void clear_backoff(struct memory *memory, const char *name)
{
    for (size_t i = 0; i < memory->n_backoffs; i++)
        if (strcmp(memory->backoffs[i].name, name) == 0)
            memory->backoffs[i] = memory->backoffs[--memory->n_backoffs];
}

static bool has_not_flushed_missed_lsn(const struct sync_backoff *backoff,
                                       const struct walsender *sender)
{
    return backoff != NULL && sender->flush < backoff->goal;
}

static bool is_in_backoff(const struct view *view, const struct walsender *sender)
{
    const struct sync_backoff *backoff = find_backoff(&view->memory, sender->name);
    bool commits_wait_anyway = view->policy.sync_strict && view->dcs.sync.standbys.n == 0;
    return has_not_flushed_missed_lsn(backoff, sender) &&
           mono_before(view->now, backoff->retry_at) && !commits_wait_anyway;
}

const struct sync_backoff *sync_find_backoff(const struct view *view)
{
    for (size_t i = 0; i < view->pg.n_walsenders; i++)
        if (is_in_backoff(view, &view->pg.walsenders[i]))
            return find_backoff(&view->memory, view->pg.walsenders[i].name);
    return NULL;
}

/* Delays the next attempt to add this standby. Skips members of /sync, except in quorum mode, where
 * a standby is listed there before commits wait for it. */
static void start_backoff(struct memory *memory, const struct view *view, const char *name)
{
    const struct walsender *sender = view_walsender(view, name);
    if (sender == NULL || (names_has(&view->dcs.sync.standbys, name) && !view->policy.sync_quorum))
        return;
    const struct sync_backoff *former = find_backoff(memory, name);
    struct sync_backoff backoff = { .times = 1, .goal = view->pg.position };
    if (has_not_flushed_missed_lsn(former, sender))
        backoff.times = former->times + 1;
    backoff.retry_at = retry_time(view->now, backoff.times);
    put_on_probation(memory, view->now, name);
    (void)text_copy(backoff.name, LIMIT_NAME, name);
    clear_backoff(memory, name);
    if (memory->n_backoffs < LIMIT_MEMBERS)
        memory->backoffs[memory->n_backoffs++] = backoff;
}

void sync_note_add_result(struct memory *memory, const struct view *view, const struct step *step,
                          bool completed)
{
    if (!completed)
        memory->sync_add_failed_at = view->now;
    for (size_t i = 0; i < step->names.n; i++) {
        if (completed)
            clear_backoff(memory, step->names.name[i]);
        else if (step->kind == STEP_AWAIT_SYNC)
            start_backoff(memory, view, step->names.name[i]);
    }
}

/* ---- choosing standbys to add ---- */

bool sync_is_last_resort(const struct view *view, const struct peer *peer)
{
    return peer->member.state == MEMBER_STARTING && view->policy.sync_strict;
}

/* Any client can have the member's name and slot, so its key must say that it streams (S11). */
bool sync_may_join(const struct view *view, const struct peer *peer)
{
    const struct walsender *sender = view_walsender(view, peer->member.name);
    bool usable = (peer->member.state == MEMBER_RUNNING && peer->member.streaming) ||
                  (sync_is_last_resort(view, peer) && !peer->member.unproven);
    if (!peer->has_key || !usable || peer->member.tags.nosync ||
        peer->unanswered_probes >= SYNC_PROBES)
        return false;
    if (!cascade_streams_from_leader(view, peer->member.name) ||
        site_excludes(view, peer->member.name))
        return false;
    /* A member must be in /failsafe before it joins /sync, which lets it become leader (L6). */
    if (view->policy.failsafe && !names_has(&view->dcs.failsafe, peer->member.name))
        return false;
    if (sender == NULL || !sender->streaming || !sender->only_one || !sender->holds_slot ||
        sender->stranger_confirms || !sender_replays_timeline(view, sender, peer))
        return false;
    if (is_in_backoff(view, sender) || peer->replay_owed || sync_standby_lags(view, peer))
        return false;
    return sender->flush != LSN_NONE &&
           sender->flush + (lsn_t)max_lag_to_join_bytes(view) >= view->pg.position;
}

/* Ranks failover candidates first, then those that accept sessions, then by site, sync_priority,
 * flush position and name. */
static bool is_better_standby_to_add(const struct view *view, const struct peer *a,
                                     const struct peer *b)
{
    if (a->member.tags.nofailover != b->member.tags.nofailover)
        return b->member.tags.nofailover;
    if (a->member.state != b->member.state)
        return a->member.state == MEMBER_RUNNING;
    if (site_is_preferred(view, a) != site_is_preferred(view, b))
        return site_is_preferred(view, a);
    if (a->member.tags.sync_priority != b->member.tags.sync_priority)
        return a->member.tags.sync_priority > b->member.tags.sync_priority;
    lsn_t flush_a = view_walsender(view, a->member.name)->flush;
    lsn_t flush_b = view_walsender(view, b->member.name)->flush;
    if (flush_a != flush_b)
        return flush_a > flush_b;
    return strcmp(a->member.name, b->member.name) < 0;
}

static const struct peer *best_standby_to_add(const struct view *view, const struct names *present)
{
    const struct peer *best = NULL;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (names_has(present, peer->member.name) || !sync_may_join(view, peer))
            continue;
        if (best == NULL || is_better_standby_to_add(view, peer, best))
            best = peer;
    }
    return best;
}

/* Returns the best standby that may take the place of one that works. */
static const struct peer *best_replacement(const struct view *view, const struct names *present)
{
    struct names passed_over = *present;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (sync_is_last_resort(view, &view->dcs.peers[i]))
            names_add(&passed_over, view->dcs.peers[i].member.name);
    return best_standby_to_add(view, &passed_over);
}

bool sync_has_standby_to_add(const struct view *view)
{
    return best_standby_to_add(view, &view->dcs.sync.standbys) != NULL;
}

bool sync_expects_standby_soon(const struct view *view)
{
    if (!view->policy.sync_on || view->dcs.sync.standbys.n > 0 ||
        mono_diff(view->now, view->memory.promoted_at) >= SYNC_EXPECTED_MS)
        return false;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (view->dcs.peers[i].member.state == MEMBER_RUNNING &&
            !site_excludes(view, view->dcs.peers[i].member.name))
            return true;
    return false;
}

/* Adds a member to a full set if it has a better site or sync_priority, or replaces a last resort.
 * sync_standbys_to_keep then removes the lowest ranked. In that order, no commit is acknowledged with
 * fewer copies than synchronous_node_count. */
static void add_better_standby(const struct view *view, struct names *expanded)
{
    char why[LIMIT_REASON];
    struct names passed_over = *expanded;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (sync_on_probation(view, view->dcs.peers[i].member.name))
            names_add(&passed_over, view->dcs.peers[i].member.name);
    const struct peer *joiner = best_replacement(view, &passed_over);
    if (joiner == NULL || sync_standbys_to_keep(view, why).n != expanded->n)
        return;
    const struct peer *lowest = lowest_ranked(view, expanded);
    if (outranks(view, joiner, lowest) &&
        (sync_is_last_resort(view, lowest) ||
         (site_is_preferred(view, joiner) && !site_is_preferred(view, lowest)) ||
         joiner->member.tags.sync_priority > lowest->member.tags.sync_priority))
        names_add(expanded, joiner->member.name);
}

struct names sync_set_with_new_standbys(const struct view *view)
{
    struct names expanded = view->dcs.sync.standbys;
    if ((int)expanded.n == view->policy.sync_count)
        add_better_standby(view, &expanded);
    while ((int)expanded.n < view->policy.sync_count && !names_full(&expanded)) {
        const struct peer *joiner = best_standby_to_add(view, &expanded);
        if (joiner == NULL)
            break;
        names_add(&expanded, joiner->member.name);
    }
    return expanded;
}

enum sync_names_kind sync_names_kind_for(const struct view *view, const struct names *standbys)
{
    if (standbys->n > 0)
        return SYNC_NAMES_LIST;
    return view->policy.sync_strict && view->policy.sync_on ? SYNC_NAMES_PLACEHOLDER
                                                            : SYNC_NAMES_EMPTY;
}

bool sync_first_commits_must_wait(const struct view *view)
{
    return view->policy.sync_on ? view->policy.sync_strict : view->pg.standby.own_sync_names;
}

bool sync_key_is_enforced(const struct view *view)
{
    const struct commit_rule recorded = sync_state_commit_rule(&view->dcs.sync);
    const struct commit_rule enforced =
        sync_names_commit_rule(&view->pg.primary.sync_names_list, view->pg.primary.sync_names_any);
    if (recorded.needed == 0)
        return recorded.names.n == 0;
    return view->pg.primary.sync_names == SYNC_NAMES_PLACEHOLDER ||
           (view->pg.primary.sync_names == SYNC_NAMES_LIST &&
            commit_rule_implies(&enforced, &recorded));
}

/* Returns a standby's flush LSN if it counts toward the confirmed position. While the voters
 * change, /sync also names those that are leaving (S8). WAL that only they have must not bar the
 * others from promotion later, so only voters that commits wait for are counted. */
static lsn_t confirmed_flush_lsn(const struct view *view, const char *name)
{
    const struct walsender *sender = view_walsender(view, name);
    bool counts = sender != NULL && (sender->sync || view->dcs.sync.quorum == 0);
    return counts ? sender->flush : LSN_NONE;
}

lsn_t sync_confirmed_lsn(const struct view *view)
{
    struct commit_rule rule = sync_state_commit_rule(&view->dcs.sync);
    int enforced =
        sync_names_commit_rule(&view->pg.primary.sync_names_list, view->pg.primary.sync_names_any)
            .needed;
    if (view->dcs.sync.quorum > 0 && enforced > rule.needed)
        rule.needed = enforced;
    lsn_t confirmed = LSN_NONE;
    for (size_t i = 0; i < rule.names.n; i++) {
        lsn_t flush = confirmed_flush_lsn(view, rule.names.name[i]);
        int having = 0;
        for (size_t other = 0; other < rule.names.n; other++)
            having += confirmed_flush_lsn(view, rule.names.name[other]) >= flush;
        if (having >= rule.needed && flush > confirmed)
            confirmed = flush;
    }
    return confirmed;
}

bool sync_commits_need_wakeup(const struct view *view)
{
    const struct commit_rule rule = sync_state_commit_rule(&view->dcs.sync);
    int complete = 0;
    for (size_t i = 0; i < rule.names.n; i++) {
        const struct walsender *sender = view_walsender(view, rule.names.name[i]);
        complete += sender != NULL && sender->sync && sender->replay >= view->pg.position;
    }
    return rule.needed > 0 && complete >= rule.needed &&
           view->pg.primary.stalled_ms >= SYNC_WAKEUP_MS;
}

static bool standby_delays_commits(const struct view *view, const struct peer *peer)
{
    return names_has(&view->dcs.sync.standbys, peer->member.name) && view->pg.primary.waiters > 0 &&
           mono_diff(view->now, peer->progress_at) > view->policy.ttl_ms / 2;
}

/* While a standby is being added, a commit that it has flushed also waits until it is woken. */
static bool is_excluded_for_replay(const struct view *view, const struct peer *peer)
{
    const struct walsender *sender = view_walsender(view, peer->member.name);
    return peer->replay_owed && (sender == NULL || !sender->sync);
}

const struct peer *sync_find_stalled_standby(const struct view *view)
{
    int stuck = 0;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        stuck += standby_delays_commits(view, &view->dcs.peers[i]);
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        bool blocks = stuck > view->dcs.sync.quorum && standby_delays_commits(view, peer);
        if (names_has(&view->dcs.sync.standbys, peer->member.name)
                ? blocks
                : is_excluded_for_replay(view, peer))
            return peer;
    }
    return NULL;
}

bool sync_commits_lack_any_standby(const struct view *view)
{
    int64_t long_ms = view->policy.ttl_ms / 2;
    size_t allowed = 0;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (site_excludes(view, peer->member.name))
            continue;
        if (!is_silent_for(view, peer, long_ms))
            return false;
        allowed++;
    }
    return view->pg.primary.sync_names == SYNC_NAMES_PLACEHOLDER && view->policy.sync_strict &&
           view->dcs.sync.standbys.n == 0 && (allowed > 0 || view->pg.primary.stalled_ms > long_ms);
}

/* A standby that shuts down also sets nosync, but is still connected then, so it does not count. */
bool sync_standby_needs_clone(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        bool asks = peer->member.tags.nosync &&
                    (peer->member.state == MEMBER_CREATING_REPLICA ||
                     mono_diff(view->now, peer->walsender_gone) > view->policy.ttl_ms);
        bool reported = peer->has_key && (asks || peer->member.role == MEMBER_ROLE_UNINITIALIZED);
        if (names_has(&view->dcs.sync.standbys, peer->member.name) &&
            (reported || has_diverged(view, peer->member.name)))
            return true;
    }
    return false;
}
