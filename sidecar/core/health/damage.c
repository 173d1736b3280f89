#include "sidecar/core/health/damage.h"

#include <string.h>

#include "base/text.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/view/superseded.h"

enum { RUNS = 1, LOGINS_FAIL = 2, FIRST_PEER = 4 };

/* The leader may have a standby's damage too. */
uint32_t damage_occasions(const struct view *view)
{
    uint32_t occasions = view->pg.stall.login_since.ms != 0 || view->pg.stall.one_database
                             ? RUNS | LOGINS_FAIL
                             : RUNS;
    for (size_t i = 0; i < view->dcs.n_peers && view->lease.owns_key; i++)
        if (view->dcs.peers[i].member.damaged)
            occasions |= (uint32_t)FIRST_PEER << i;
    return occasions;
}

int64_t damage_last_copy_revision(const struct view *view)
{
    int64_t last = 0;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (view->dcs.peers[i].data_id_revision > last)
            last = view->dcs.peers[i].data_id_revision;
    return last;
}

bool damage_answers_copies(const struct view *view)
{
    return (view->lease.owns_key && takeover_phase(view) != TAKEOVER_PROMOTING) ||
           (view->pg.state == PG_UP && view_is_primary(view));
}

bool damage_is_within(const char *part, const char *whole)
{
    for (const char *at = part; *at != '\0';) {
        char finding[LIMIT_REASON] = "";
        size_t len = 1 + strcspn(at + 1, "(");
        if (strstr(whole, memcpy(finding, at, len)) == NULL)
            return false;
        at += len;
    }
    return part[0] != '\0' && strstr(part, DAMAGE_UNTRACKED) == NULL;
}

bool damage_remember_leader(const struct view *view, char lost[LIMIT_REASON])
{
    const struct peer *leader = view_peer(view, view->dcs.leader);
    const char *now = view->pg.state == PG_UP && view_is_primary(view) ? "" : lost;
    if (view_leader_is_primary(view) && (leader->member.damaged || !leader->member.checking ||
                                         leader->member.unsearched[0] != '\0'))
        now = leader->member.lost;
    if (text_equal(now, lost))
        return false;
    return text_copy(lost, LIMIT_REASON, now);
}

bool damage_forbids_copy(const struct view *view, const char *source)
{
    const struct peer *peer = view_peer(view, source);
    return peer != NULL && peer->member.damaged && view->pg.dir != DATA_DIR_EMPTY &&
           !damage_is_within(peer->member.lost, view->pg.lost);
}

void damage_fill_member(const struct view *view, struct member *member)
{
    bool leads = view->lease.owns_key || view_is_primary(view);
    member->damaged = view->pg.damage[0] != '\0' && (leads || !view->pg.damage_shared);
    memcpy(member->lost, view->pg.lost, sizeof(member->lost));
    member->checking = (view->pg.checking || view->pg.search_demanded) && leads;
    (void)text_copy(member->unsearched, sizeof(member->unsearched),
                    leads ? view->pg.search_obstacle : "");
    member->searched = member->checking ? view->pg.searched_revision : 0;
    member->checked = damage_answers_copies(view) ? damage_last_copy_revision(view) + 1 : 0;
}

static void raise_stuck_search(struct alarms *alarms, const struct view *view)
{
    const struct peer *leader = view_peer(view, view->dcs.leader);
    const char *where = leader != NULL ? leader->member.unsearched : "";
    alarm_raise(
        alarms, ALARM_TRANSFER_STALLED,
        "this member keeps its data, because leader %s cannot search for lost files in %s. It keeps "
        "trying; end any session that blocks it there, or turn strict mode off if its commit "
        "waits (docs/runbook.md#transfer-stalled). To replace "
        "the data without that search, run \"pgvigilctl reinit %s --force\"",
        view->dcs.leader, where[0] != '\0' ? where : "its databases", view->self);
}

void damage_raise_alarm(struct alarms *alarms, const struct view *view,
                        const struct decision *decision)
{
    const char *damage = view->pg.damage;
    if (view->memory.search_stuck)
        raise_stuck_search(alarms, view);
    if (decision->source_damaged && view->pg.dir == DATA_DIR_VALID && damage[0] == '\0' &&
        !view->pg.down.rewinding && !upgrade_data_is_superseded(view))
        alarm_raise(alarms, ALARM_DATA_DAMAGED,
                    "%s. Repair or drop what is damaged there. To continue with this member's "
                    "copy instead, and lose the leader's later commits, stop %s and run "
                    "\"pgvigilctl failover --candidate %s\"",
                    decision->reason, view->dcs.leader, view->self);
    else if (decision->source_damaged)
        alarm_raise(alarms, ALARM_DATA_DAMAGED, "%s. Repair or drop what is damaged there",
                    decision->reason);
    else if (damage[0] != '\0' && view->lease.owns_key)
        alarm_raise(
            alarms, ALARM_DATA_DAMAGED,
            "%s. No sound copy is replaced by this one. If a standby is sound, run \"pgvigilctl "
            "switchover\" and then \"pgvigilctl reinit %s\"; otherwise repair or drop "
            "what is damaged",
            damage, view->self);
    else if (view->pg.damage_shared)
        alarm_raise(alarms, ALARM_DATA_DAMAGED,
                    "%s. The leader has the same damage; repair or drop it there", damage);
    else if (damage[0] != '\0' && damage_forbids_copy(view, view->dcs.leader))
        alarm_raise(alarms, ALARM_DATA_DAMAGED,
                    "%s. This member is not promoted automatically, and the leader is damaged too. "
                    "Repair the leader until its alarm ends (docs/runbook.md#data-damaged), and "
                    "then run \"pgvigilctl reinit %s\"",
                    damage, view->self);
    else if (damage[0] != '\0')
        alarm_raise(alarms, ALARM_DATA_DAMAGED,
                    "%s. This member is not promoted automatically. While a sound member leads, "
                    "run \"pgvigilctl reinit %s\"",
                    damage, view->self);
}
