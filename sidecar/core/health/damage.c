#include "sidecar/core/health/damage.h"

#include "sidecar/core/health/stall.h"
#include "sidecar/core/plan/gate.h"

/* A busy machine gets the time for a search. One through very many databases would delay every
 * takeover, so it is cut short if an earlier one has covered them. */
enum { PATIENCE_MS = 5000, MANY_DATABASES = 8, MANY_DATABASES_MS = 500 };

enum { RUNS = 1, NO_STREAM = 2, NO_LEADER = 4, REQUESTED = 8, FIRST_PEER = 16 };

static bool handover_is_near(const struct view *view)
{
    return view_other_leads(view) &&
           (view_failover_due(view) || stall_self_test_is_requested(view));
}

static uint32_t stopped_peers(const struct view *view)
{
    uint32_t signs = 0;
    for (size_t i = 0; i < view->dcs.n_peers && !view_needs_promotion(view); i++)
        if (view->dcs.peers[i].has_key && view->dcs.peers[i].member.state != MEMBER_RUNNING)
            signs |= (uint32_t)FIRST_PEER << i;
    return signs;
}

uint32_t damage_occasions(const struct view *view)
{
    if (view->lease.owns_key)
        return RUNS | stopped_peers(view);
    return (uint32_t)(RUNS | (view->pg.standby.streaming ? 0 : NO_STREAM) |
                      (view->dcs.leader_exists ? 0 : NO_LEADER) |
                      (handover_is_near(view) ? REQUESTED : 0));
}

int64_t damage_last_copy_revision(const struct view *view)
{
    int64_t last = 0;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (view->dcs.peers[i].data_id_revision > last)
            last = view->dcs.peers[i].data_id_revision;
    return last;
}

int64_t damage_patience_ms(const struct view *view, unsigned passed_again)
{
    return passed_again >= MANY_DATABASES && !view_is_primary(view) ? MANY_DATABASES_MS
                                                                    : PATIENCE_MS;
}

void damage_fill_member(const struct view *view, struct member *member)
{
    member->damaged = view->pg.damage[0] != '\0';
    member->checking = view->pg.checking &&
                       (view->lease.owns_key || view_is_primary(view) || handover_is_near(view));
    member->checked = view->lease.owns_key ? damage_last_copy_revision(view) + 1 : 0;
    if (!view->lease.owns_key && gate_for_leading(view).verdict == GATE_CLOSED)
        tags_forbid_failover(&member->tags);
}

void damage_raise_alarm(struct alarms *alarms, const struct view *view,
                        const struct decision *decision)
{
    const char *damage = view->pg.damage;
    if (decision->source_damaged && view->pg.dir == DATA_DIR_VALID && damage[0] == '\0' &&
        !view->pg.down.rewinding)
        alarm_raise(alarms, ALARM_DATA_DAMAGED,
                    "%s. Repair or drop what is damaged there. To continue with this member's "
                    "copy instead, and lose the leader's later commits, stop %s and run "
                    "\"pgvigilctl failover --candidate %s\"",
                    decision->reason, view->dcs.leader, view->self);
    else if (decision->source_damaged)
        alarm_raise(alarms, ALARM_DATA_DAMAGED, "%s. Repair or drop what is damaged there",
                    decision->reason);
    else if (damage[0] != '\0' && view->lease.owns_key)
        alarm_raise(alarms, ALARM_DATA_DAMAGED,
                    "%s. No member copies this one. If a standby is sound, run \"pgvigilctl "
                    "switchover\" and then \"pgvigilctl reinit %s\"; otherwise repair or drop "
                    "what is damaged",
                    damage, view->self);
    else if (damage[0] != '\0')
        alarm_raise(alarms, ALARM_DATA_DAMAGED,
                    "%s. This member is not promoted automatically. While a sound member leads, "
                    "run \"pgvigilctl reinit %s\"",
                    damage, view->self);
}
