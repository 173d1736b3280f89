#include "sidecar/core/upgrade/upgrade.h"

#include <stdio.h>

#include "base/text.h"
#include "cluster/tested.h"
#include "sidecar/core/health/replay_stall.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/upgrade/log_names.h"
#include "sidecar/core/upgrade/obstacles.h"

enum { REQUEST_MS = 900000, RESTART_MS = 10000 };

static uint32_t later(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

uint32_t restore_used_timeline(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    uint32_t used = later(
        later(view->pg.timeline.tli, history_latest_timeline(dcs)),
        later(dcs->reserved_timeline, restore_first_timeline(&dcs->upgrade, dcs->initialize)));
    for (size_t i = 0; i < dcs->n_peers; i++)
        used = later(used, dcs->peers[i].member.timeline);
    return used;
}

bool restore_runs_here_without_key(const struct view *view)
{
    return view->dcs.upgrade.restore.leaderless && text_equal(view->dcs.upgrade.leader, view->self);
}

/* On the member that keeps the original data, a clone from an old backup would be taken for it. */
bool upgrade_clones_from_leader(const struct view *view)
{
    return view->dcs.upgrade.phase == UPGRADE_COMMITTED ||
           view->upgrade.files.stage == STAGE_KEPT || view->memory.upgrade.abandoned ||
           restore_keeps_original_here(view);
}

bool upgrade_files_are_obsolete(const struct view *view)
{
    enum upgrade_stage stage = view->upgrade.files.stage;
    if (view->pg.state != PG_UP || view->pg.system_id != view->dcs.initialize ||
        upgrade_is_pending(&view->dcs.upgrade))
        return false;
    if (stage != STAGE_KEPT)
        return stage == STAGE_PREPARED || stage == STAGE_SPENT;
    return view->pg.damage[0] == '\0' && !view->pg.unsearched &&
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
    if (memory->running ||
        (!undoes && !leads_as_primary(view) && !restore_runs_here_without_key(view)))
        return false;
    if (memory->failure[0] != '\0')
        (void)text_copy(why, LIMIT_REASON, memory->failure);
    else if (record->phase == UPGRADE_RUNNING ||
             record->mod_revision < view->dcs.leader_mod_revision)
        (void)snprintf(
            why, LIMIT_REASON,
            "%s was interrupted before the commit, so the cluster keeps its data; see its log, and request the %s again",
            record->leader, upgrade_noun(record));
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

/* A member that has not seen the commit yet still shows its old timeline. One that is down for
 * another reason is not waited for. */
static bool awaits_clone(const struct member *member, uint32_t timeline)
{
    if (member->upgrade.superseded || (member->upgrade.unfinished && !member->tags.nostream))
        return true;
    if (member->timeline != 0)
        return member->timeline < timeline;
    return member->role == MEMBER_ROLE_UNINITIALIZED || member->state == MEMBER_STARTING ||
           member->state == MEMBER_CREATING_REPLICA;
}

static bool restore_is_complete(const struct view *view, char progress[LIMIT_REASON])
{
    const struct dcs_view *dcs = &view->dcs;
    const struct last_restore *restored = &dcs->upgrade.restored;
    for (size_t i = 0; i < dcs->n_peers; i++) {
        const struct member *member = &dcs->peers[i].member;
        bool joins_sync = view->policy.sync_on && dcs->sync.standbys.n == 0 && member->streaming &&
                          !member->tags.nosync &&
                          names_has(&dcs->upgrade.sync.standbys, member->name);
        if (dcs->peers[i].has_key && (joins_sync || awaits_clone(member, restored->timeline))) {
            (void)snprintf(progress, LIMIT_REASON, "cloning %s", member->name);
            return false;
        }
    }
    if (!view->upgrade.analyzed) /* its warnings are not known yet */
        return false;
    (void)snprintf(progress, LIMIT_REASON, "the %s data serves from timeline %u on%s%s",
                   restore_is_undo(&dcs->upgrade.restore) ? "original" : "restored",
                   restored->timeline, restored->stop[0] != '\0' ? "; " : "", restored->stop);
    return true;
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
    if (upgrade_is_restore(record) ? restore_is_complete(view, ret_record->reason)
                                   : is_complete(view, ret_record->reason))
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
    if (view->pg.timeline.tli != 0 || record->phase != UPGRADE_RUNNING)
        memory->timeline = view->pg.timeline.tli;
    memory->running = running == ACT_UPGRADE || running == ACT_RESTORE;
    memory->abandoned =
        restore_has_abandoned_data(view) || (memory->abandoned && view->pg.state != PG_UP);
    /* The data cannot follow this leader and is sound, or is being replaced. */
    if (upgrade_data_is_superseded(view) || running == ACT_RESTORE)
        view->memory.replay = (struct replay_memory){ .stall = REPLAY_STALL_NONE };
    if (view->guard.tree_alive)
        memory->restart_until = (struct mono){ 0 };
}

static const char *abort_cause(const struct view *view)
{
    if (!upgrade_is_pending(&view->dcs.upgrade))
        return "the request was canceled or replaced";
    if (view->guard.stop_requested)
        return "the member was shut down";
    return view->dcs.upgrade.restore.leaderless
               ? "a member became the leader"
               : "the leader lost its lease, as when etcd is slow or unreachable";
}

void upgrade_explain_abort(const struct view *view, struct err *err)
{
    err_set(err, ERR_REFUSED, "%s. Nothing was committed, so the cluster keeps its data%s",
            abort_cause(view),
            upgrade_is_pending(&view->dcs.upgrade)
                ? ". Run \"pgvigilctl doctor\", and repeat the command once it finds a quorum"
                : "");
}

/* A handover would empty unlogged tables, and the former primary would need a rewind. */
void upgrade_note_plan_end(struct view *view, const struct ended *end)
{
    struct upgrade_memory *memory = &view->memory.upgrade;
    if (end->action == ACT_PREPARE_UPGRADE)
        memory->prepared = end->plan == OUTCOME_COMPLETED;
    if ((end->action == ACT_PREPARE_UPGRADE || end->action == ACT_UPGRADE ||
         end->action == ACT_RESTORE) &&
        end->plan == OUTCOME_FAILED)
        (void)snprintf(memory->failure, LIMIT_REASON, "%.24s: %.293s",
                       step_name_in(view, end->kind), end->failure.text);
    if (end->kind == STEP_PG_UPGRADE || end->kind == STEP_RESTORE ||
        (end->kind == STEP_UNDO_UPGRADE && end->plan == OUTCOME_COMPLETED))
        memory->restart_until = mono_add(view->now, RESTART_MS);
}

/* The other version's positions and timelines mean nothing to the cluster. */
void upgrade_fill_member(const struct view *view, enum action running, struct member *member)
{
    member->upgrade = (struct upgrade_report){
        .survey = view->upgrade.survey,
        .finding = view->upgrade.finding,
        .superseded = upgrade_data_is_superseded(view),
        .unfinished = view->upgrade.files.stage != STAGE_NONE,
        .own_slots = view->upgrade.own_slots,
        .moved_back = restore_kept_data_was_moved_back(view),
        .newest_major = POSTGRES_NEWEST_TESTED,
    };
    (void)text_copy(member->upgrade.detail, UPGRADE_DETAIL_MAX, view->upgrade.detail);
    /* An unread directory may be superseded, and a new clone is "stopped" until its start. */
    if (upgrade_is_restore(&view->dcs.upgrade) && view->dcs.upgrade.phase == UPGRADE_COMMITTED)
        member->upgrade.unfinished |=
            view->pg.dir == DATA_DIR_UNKNOWN || running == ACT_CLONE || running == ACT_RECLONE;
    if (!member->upgrade.superseded)
        return;
    tags_forbid_failover(&member->tags);
    member->xlog_location = member->receive_lsn = member->replay_lsn = LSN_NONE;
    member->streaming = false;
    member->timeline = 0;
}
