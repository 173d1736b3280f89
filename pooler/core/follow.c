#include "pooler/core/follow.h"

#include <string.h>

struct follow follow_initial_state(const struct target *former, struct mono now)
{
    return (struct follow){ .target = *former, .intent = INTENT_UNDECIDED, .waiting_since = now };
}

static bool is_recent(struct mono at, struct mono now)
{
    return at.ms != 0 && mono_diff(now, at) <= POOLER_VALID_MS;
}

/* Returns the member that reports the newest leader key. The current target's revision is a lower
 * bound only while its report is recent, because revisions start again in a rebuilt etcd. */
static const struct member_report *find_leader(const struct follow *follow,
                                               const struct member_report *sightings, size_t n,
                                               struct mono now)
{
    const struct member_report *leader = NULL;
    int64_t least = is_recent(follow->confirmed_at, now) ? follow->target.revision : 1;
    for (size_t i = 0; i < n; i++) {
        if (!is_recent(sightings[i].at, now) || sightings[i].report.leader_revision < least)
            continue;
        leader = &sightings[i];
        least = leader->report.leader_revision + 1;
    }
    return leader;
}

/* Returns true if another member leads, or the target reports its PostgreSQL as unavailable. A
 * missing response does not count, because PostgreSQL keeps serving while its sidecar restarts. */
static bool target_is_unavailable(const struct follow *follow,
                                  const struct member_report *sightings, size_t n,
                                  const struct member_report *leader, struct mono now)
{
    if (leader != NULL && strcmp(leader->server.member, follow->target.member) != 0)
        return true;
    for (size_t i = 0; i < n; i++)
        if (is_recent(sightings[i].at, now) &&
            sightings[i].report.server == POOLER_SERVER_UNAVAILABLE &&
            strcmp(sightings[i].server.member, follow->target.member) == 0)
            return true;
    return false;
}

static enum target_change set_target(struct follow *follow, const struct member_report *primary)
{
    const struct target former = follow->target;
    struct target *target = &follow->target;
    *target = primary->server;
    target->revision = primary->report.leader_revision;
    follow->confirmed_at = primary->at;
    target->verified_tls |= former.verified_tls;
    bool same_login = strcmp(former.database, target->database) == 0 &&
                      former.verified_tls == target->verified_tls &&
                      former.require_client_tls == target->require_client_tls;
    if (strcmp(former.host, target->host) == 0 && former.port == target->port)
        return same_login ? TARGET_SAME : TARGET_READDRESSED;
    return former.revision == target->revision ? TARGET_READDRESSED : TARGET_REPLACED;
}

static void set_intent_hold(struct follow *follow, int64_t pause, struct mono now)
{
    if (follow->timed_out && pause != follow->pause)
        follow->waiting_since = now;
    mono_track_since(&follow->waiting_since, true, now);
    follow->pause = pause;
    follow->intent = INTENT_HOLD;
}

static void set_intent_serve(struct follow *follow)
{
    follow->waiting_since = (struct mono){ 0 };
    follow->pause = 0;
    follow->intent = INTENT_SERVE;
}

enum target_change follow_apply_member_reports(struct follow *follow,
                                               const struct member_report *sightings, size_t n,
                                               struct mono now, int64_t hold_timeout_ms)
{
    const struct member_report *leader = find_leader(follow, sightings, n, now);
    enum target_change change = TARGET_SAME;
    if (leader != NULL && leader->report.restore > follow->restore) {
        follow->restore = leader->report.restore;
        follow->restores += follow->confirmed_at.ms != 0;
    }
    if (leader != NULL && leader->report.server == POOLER_SERVER_PRIMARY) {
        change = set_target(follow, leader);
        follow->reconnect = leader->report.reconnect;
        if (leader->report.share > 0)
            follow->share = leader->report.share;
        if (leader->report.pause != 0)
            set_intent_hold(follow, leader->report.pause, now);
        else
            set_intent_serve(follow);
    } else if (target_is_unavailable(follow, sightings, n, leader, now)) {
        set_intent_hold(follow, follow->pause, now);
    }
    follow->timed_out = mono_true_for(follow->waiting_since, now, hold_timeout_ms);
    if (follow->timed_out) /* never hold transactions indefinitely (P2) */
        follow->intent = INTENT_SERVE;
    return change;
}

int64_t follow_pause_to_acknowledge(const struct follow *follow)
{
    return follow->intent == INTENT_HOLD ? follow->pause : 0;
}
