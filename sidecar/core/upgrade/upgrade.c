#include "sidecar/core/upgrade/upgrade.h"

#include <stdio.h>

#include "base/text.h"
#include "sidecar/core/health/replay_stall.h"
#include "sidecar/core/upgrade/obstacles.h"

enum { REQUEST_MS = 900000, RESTART_MS = 10000 };

bool upgrade_clones_from_leader(const struct view *view)
{
    return view->dcs.upgrade.phase == UPGRADE_COMMITTED || view->upgrade.files.stage == STAGE_KEPT;
}

bool upgrade_files_are_obsolete(const struct view *view)
{
    enum upgrade_stage stage = view->upgrade.files.stage;
    if (view->pg.state != PG_UP || view->pg.system_id != view->dcs.initialize ||
        upgrade_is_pending(&view->dcs.upgrade))
        return false;
    if (stage != STAGE_KEPT)
        return stage == STAGE_PREPARED || stage == STAGE_SPENT;
    return view->pg.damage[0] == '\0' && !view->pg.checking &&
           (standby_streams_steadily(view) || view->dcs.upgrade.phase == UPGRADE_DONE);
}

bool upgrade_holds_primary(const struct view *view)
{
    return view->dcs.upgrade.phase == UPGRADE_RUNNING && view->dcs.reachable &&
           text_equal(view->dcs.leader, view->dcs.upgrade.leader);
}

/* --- the record --- */

static bool leads_as_primary(const struct view *view)
{
    return view->pg.state == PG_UP && view_is_primary(view) && view_self_leads(view);
}

/* An upgrade is never resumed (U2). A stopped member records that only if it has pg_upgrade to
 * undo, so that no failover waits for it. */
static bool has_failed(const struct view *view, char why[LIMIT_REASON])
{
    const struct upgrade *record = &view->dcs.upgrade;
    const struct upgrade_memory *memory = &view->memory.upgrade;
    bool undoes =
        view->upgrade.files.stage == STAGE_LINKING && text_equal(record->leader, view->self);
    if (memory->running || (!undoes && !leads_as_primary(view)))
        return false;
    if (memory->failure[0] != '\0')
        (void)text_copy(why, LIMIT_REASON, memory->failure);
    else if (record->phase == UPGRADE_RUNNING ||
             record->mod_revision < view->dcs.leader_mod_revision)
        (void)snprintf(
            why, LIMIT_REASON,
            "%s was interrupted before the commit; see its log, and request the upgrade again",
            record->leader);
    else if (mono_diff(view->now, memory->since) > REQUEST_MS)
        (void)text_copy(why, LIMIT_REASON,
                        "the leader was busy for 15 minutes, and the request has expired");
    else
        return upgrade_judge(view, record, why) != UPGRADE_POSSIBLE;
    return true;
}

static bool is_complete(const struct view *view, char progress[LIMIT_REASON])
{
    const struct dcs_view *dcs = &view->dcs;
    bool streams = false;
    for (size_t i = 0; i < dcs->n_peers; i++) {
        const struct member *member = &dcs->peers[i].member;
        streams |= member->streaming;
        if (member->upgrade.superseded || (member->upgrade.unfinished && !member->tags.nostream)) {
            (void)snprintf(progress, LIMIT_REASON, "cloning %s", member->name);
            return false;
        }
    }
    const char *step = NULL;
    if (!streams ||
        (view->policy.sync_on && dcs->upgrade.sync.standbys.n > 0 && dcs->sync.standbys.n == 0))
        step = "waiting for a standby";
    else if (!view->upgrade.analyzed)
        step = "collecting planner statistics";
    else if (view->upgrade.files.stage == STAGE_SPENT)
        step = "removing the old data directory";
    if (step != NULL)
        (void)text_copy(progress, LIMIT_REASON, step);
    else
        (void)snprintf(
            progress, LIMIT_REASON, "the cluster runs PostgreSQL %d%s%s", dcs->upgrade.to,
            view->upgrade.analyze_failed ? "; ANALYZE failed in a database" : "",
            view->upgrade.has_warnings ? "; there are warnings, which \"pgvigilctl doctor\" lists"
                                       : "");
    return step == NULL;
}

bool upgrade_next_record(const struct view *view, struct upgrade *ret_record)
{
    const struct upgrade *record = &view->dcs.upgrade;
    *ret_record = *record;
    if (upgrade_is_pending(record)) {
        ret_record->phase = UPGRADE_FAILED;
        return has_failed(view, ret_record->reason);
    }
    if (record->phase != UPGRADE_COMMITTED || !leads_as_primary(view))
        return false;
    if (is_complete(view, ret_record->reason))
        ret_record->phase = UPGRADE_DONE;
    return !text_equal(ret_record->reason, record->reason);
}

/* --- this member --- */

void upgrade_update_memory(struct view *view, enum action running)
{
    const struct upgrade *record = &view->dcs.upgrade;
    struct upgrade_memory *memory = &view->memory.upgrade;
    if (record->phase == UPGRADE_PREPARING && record->mod_revision != memory->request)
        *memory = (struct upgrade_memory){ .request = record->mod_revision, .since = view->now };
    memory->running = running == ACT_UPGRADE;
    if (upgrade_data_is_superseded(view)) /* it cannot follow this leader, and is sound */
        view->memory.replay = (struct replay_memory){ .stall = REPLAY_STALL_NONE };
    if (view->guard.tree_alive)
        memory->restart_until = (struct mono){ 0 };
}

/* A handover would empty unlogged tables, and the former primary would need a rewind. */
void upgrade_note_plan_end(struct view *view, const struct ended *end)
{
    struct upgrade_memory *memory = &view->memory.upgrade;
    if (end->action == ACT_PREPARE_UPGRADE)
        memory->prepared = end->plan == OUTCOME_COMPLETED;
    if ((end->action == ACT_PREPARE_UPGRADE || end->action == ACT_UPGRADE) &&
        end->plan == OUTCOME_FAILED)
        (void)snprintf(memory->failure, LIMIT_REASON, "%s: %.280s", step_name(end->kind),
                       end->failure.text);
    if (end->kind == STEP_PG_UPGRADE ||
        (end->kind == STEP_UNDO_UPGRADE && end->plan == OUTCOME_COMPLETED))
        memory->restart_until = mono_add(view->now, RESTART_MS);
}

/* The other version's positions and timelines mean nothing to the cluster. */
void upgrade_fill_member(const struct view *view, struct member *member)
{
    member->upgrade =
        (struct upgrade_report){ view->upgrade.survey, view->upgrade.finding,
                                 upgrade_data_is_superseded(view),
                                 view->upgrade.files.stage != STAGE_NONE, view->upgrade.own_slots };
    (void)text_copy(member->upgrade.detail, UPGRADE_DETAIL_MAX, view->upgrade.detail);
    if (!member->upgrade.superseded)
        return;
    tags_forbid_failover(&member->tags);
    member->xlog_location = member->receive_lsn = member->replay_lsn = LSN_NONE;
    member->streaming = false;
    member->timeline = 0;
}
