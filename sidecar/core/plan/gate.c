#include "sidecar/core/plan/gate.h"

#include <string.h>

#include "base/text.h"
#include "sidecar/core/decision.h"
#include "sidecar/core/election/archive_need.h"
#include "sidecar/core/election/basis.h"
#include "sidecar/core/election/candidate.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/election/vote.h"
#include "sidecar/core/health/damage.h"
#include "sidecar/core/plan/await_replay.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/archive_start.h"
#include "sidecar/core/remote/other_timelines.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/view/superseded.h"

enum { SCAN_MS = 5000 };

static const struct gate open_gate = { GATE_OPEN, NULL };

static struct gate closed(const char *why)
{
    return (struct gate){ GATE_CLOSED, why };
}

/* --- which copy survives (H2) --- */

void gate_fill_member(const struct view *view, struct member *member)
{
    damage_fill_member(view, member);
    if (!view->lease.owns_key && gate_for_leading(view).verdict == GATE_CLOSED)
        tags_forbid_failover(&member->tags);
}

void gate_review(const struct view *view, struct decision *decision)
{
    enum action action = decision->action;
    bool keeps_data = decision->keeps_data && !upgrade_keeps_data_until_cloned(view);
    bool destroys = action == ACT_REWIND || (action == ACT_RECLONE && !keeps_data);
    if (!destroys || !damage_forbids_copy(view, decision->peer))
        return;
    decision->source_damaged = true;
    (void)set_decision(decision, ACT_WAIT,
                       "the data of leader %s is damaged, so this member does not copy it",
                       view->dcs.leader);
}

/* --- steps --- */

static struct gate gate_for_remote(const struct view *view, const struct step *step)
{
    bool rewinds = step->kind == STEP_REWIND || step->kind == STEP_RECOVER;
    bool usable = rewinds
                      ? remote_is_usable(view, true)
                      : remote_is_usable(view, view->requests.reinit && view->requests.from_leader);
    return usable ? open_gate : closed("standby_cluster has changed, so the data is kept");
}

/* A new data ID makes the leader search for damage, but its key shows that only a moment later. */
static bool search_is_unannounced(const struct view *view, const struct plan_memory *memory)
{
    int64_t checked = view_peer(view, view->dcs.leader)->member.checked;
    return checked != 0 && checked <= memory->data_id_revision;
}

static bool search_is_stuck(const struct view *view, const struct plan_memory *memory)
{
    return search_is_unannounced(view, memory)
               ? mono_diff(view->now, memory->data_id_at) >= DAMAGE_STUCK_MS
               : view_peer(view, view->dcs.leader)->member.unsearched[0] != '\0';
}

/* Has something changed that the decision rested on? The settings include the pause. */
static bool decision_is_outdated(const struct view *view, const struct plan_memory *memory)
{
    return view->dcs.config_mod_revision != memory->config_mod_revision ||
           view->requests.reinit != memory->reinit ||
           view->requests.reinit_unsearched != memory->reinit_unsearched;
}

/* No time limit ends this wait, unless the step destroys nothing. The leader may still be checking
 * for a later data ID than this plan's. */
static struct gate gate_for_search(const struct view *view, enum step_kind kind,
                                   const struct plan_memory *memory)
{
    const struct member *leader = &view_peer(view, view->dcs.leader)->member;
    if ((!search_is_unannounced(view, memory) && !leader->checking) ||
        (memory->data_id_revision != 0 && leader->searched >= memory->data_id_revision))
        return open_gate;
    if (decision_is_outdated(view, memory))
        return (struct gate){ GATE_YIELDS, "the settings or the request have changed" };
    bool waived = memory->reinit && memory->reinit_unsearched != 0 &&
                  memory->reinit_unsearched == view->dcs.leader_create_revision;
    bool harmless = kind == STEP_SET_ASIDE || view->pg.dir == DATA_DIR_EMPTY;
    return waived || (harmless && search_is_stuck(view, memory))
               ? open_gate
               : (struct gate){ GATE_PENDING, "the leader is checking its databases" };
}

static bool gives_up_data(const struct plan *plan, enum step_kind kind)
{
    return kind == STEP_REMOVE_DATA || kind == STEP_SET_ASIDE || kind == STEP_REWIND ||
           kind == STEP_RECOVER || (kind == STEP_KEEP_OLD_DATA && plan->action == ACT_RECLONE);
}

static struct gate gate_for_giving_up_data(const struct view *view, const struct step *step,
                                           const struct plan_memory *memory)
{
    if (view_distrusts_dcs(view) && (!view->requests.reinit || view->requests.reinit_trusted))
        return closed("etcd has been replaced or restored, so the data is kept");
    if (is_remote_primary_name(step->name))
        return gate_for_remote(view, step);
    if (!view_leader_is_primary(view) || strcmp(view->dcs.leader, step->name) != 0)
        return closed("the leader has stopped or changed, so the data is kept");
    if (step->kind != STEP_SET_ASIDE && damage_forbids_copy(view, step->name))
        return closed("the leader's data is damaged");
    return gate_for_search(view, step->kind, memory);
}

/* A node that is told to stop does so with or without a successor (G2). */
static bool replaces_running_leader(const struct view *view, const struct plan *plan,
                                    enum step_kind kind)
{
    return (kind == STEP_BEFORE_STOP || kind == STEP_PAUSE_POOLERS || kind == STEP_STOP_FAST ||
            kind == STEP_KILL_TREE) &&
           plan->successor[0] != '\0' && view->pg.state == PG_UP && view_is_primary(view) &&
           !view_is_told_to_stop(view) && (kind != STEP_KILL_TREE || plan->action == ACT_RELEASE);
}

/* A checkpoint can take minutes. A handover that can no longer end would only stop the writes. */
static struct gate gate_for_replacing_leader(const struct view *view, const struct plan *plan)
{
    struct gate gate = gate_for_survivor(view, plan->successor);
    if (gate.verdict != GATE_OPEN || plan->action != ACT_HANDOVER)
        return gate;
    if (!view->dcs.reachable)
        return closed("etcd is unreachable");
    return view_peer_is_running(view_peer(view, plan->successor))
               ? open_gate
               : closed("the other member's server has stopped");
}

/* Once /sync is reset, no other member may lead (S4). */
static bool commits_to_promotion(const struct view *view, const struct plan *plan,
                                 enum step_kind kind)
{
    return (plan->action == ACT_ACQUIRE || plan->action == ACT_PROMOTE) &&
           view_needs_promotion(view) &&
           (kind == STEP_DROP_CONFIRMED || kind == STEP_WRITE_SYNC ||
            kind == STEP_RESERVE_TIMELINE);
}

static bool reads_archive(const struct plan *plan)
{
    for (size_t i = 0; i < plan->n; i++)
        if (plan->steps[i].kind == STEP_READ_ARCHIVE)
            return true;
    return false;
}

/* The steps before can take minutes (V5). */
static struct gate gate_for_promotion(const struct view *view, const struct plan *plan)
{
    if (candidate_objection(view) != NULL)
        return (struct gate){ GATE_YIELDS, candidate_objection(view) };
    if (archive_need_is_unmet(view) || (archive_need_is_readable(view) && !reads_archive(plan)))
        return (struct gate){ GATE_YIELDS, "the archive must be read first" };
    return gate_for_leading(view);
}

/* Only the files of the stopped server show whether a start would aim at a later timeline (W3). */
static struct gate gate_for_standby_restart(const struct view *view)
{
    bool unread = view->pg.dir == DATA_DIR_UNKNOWN;
    if (unread && mono_diff(view->now, view->pg.state_since) < SCAN_MS)
        return (struct gate){ GATE_PENDING, "the data directory is being read" };
    bool begins_hold = admission_holds(view) && !view->pg.held;
    if (unread || admission_needs_search(view) || begins_hold || archive_start_rejects(view) != 0)
        return (struct gate){ GATE_YIELDS, "the WAL must be compared with a later timeline first" };
    return open_gate;
}

struct gate gate_for_step(const struct view *view, const struct plan *plan, size_t at,
                          const struct plan_memory *memory)
{
    const struct step *step = &plan->steps[at];
    enum step_kind kind = step->kind;
    if (view->policy.stopped &&
        (gives_up_data(plan, kind) || kind == STEP_START_STANDBY || kind == STEP_START_PRIMARY))
        return (struct gate){ GATE_YIELDS, "a stop was requested" };
    if (gives_up_data(plan, kind))
        return gate_for_giving_up_data(view, step, memory);
    if (plan->action == ACT_RESTART && kind == STEP_START_STANDBY && !step->holds)
        return gate_for_standby_restart(view);
    if (at > 0 && plan->steps[at - 1].kind == STEP_AWAIT_REPLAY && !await_replay_is_brief(view))
        return (struct gate){ GATE_YIELDS, "the handover is decided again after its wait" };
    if (replaces_running_leader(view, plan, kind))
        return gate_for_replacing_leader(view, plan);
    return commits_to_promotion(view, plan, kind) ? gate_for_promotion(view, plan) : open_gate;
}

void gate_note_wait(struct view *view, const struct run *run)
{
    struct memory *memory = &view->memory;
    size_t next = run->at + 1;
    memory->awaits_search =
        run->running && run->gated && gives_up_data(&run->plan, run->plan.steps[next].kind) &&
        gate_for_step(view, &run->plan, next, &run->memory).verdict == GATE_PENDING;
    memory->search_stuck = memory->awaits_search && search_is_stuck(view, &run->memory);
}

void gate_explain_wait(const struct view *view, struct decision *decision)
{
    if (view->memory.awaits_search)
        (void)set_decision(
            decision, decision->action,
            "keeping the data until leader %s has searched its databases for lost files",
            view->dcs.leader);
}

/* --- timelines --- */

/* A standby cluster's restore_command reads the archive of its remote. */
bool gate_asks_archive(const struct view *view)
{
    bool own = view->pg.has_archived && view->memory.promotion.cleared_for == 0;
    return (view->pg.repository || own) && !view->memory.saw_primary;
}

static uint32_t later(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

uint32_t gate_used_timeline(const struct view *view, const struct plan_memory *memory)
{
    if (memory->reserved_timeline != 0)
        return memory->reserved_timeline - 1;
    uint32_t used = later(later(view->pg.timeline.tli, history_latest_timeline(&view->dcs)),
                          later(view->pg.foreign_timeline, memory->archived_timeline));
    used = later(used, view->archive.newest);
    if (view->memory.promotion.cleared_for != 0) /* pgvigil/reserved may not have it yet */
        used = later(used, other_timelines_highest(view));
    /* A member that repeats its own attempt keeps the number, unless PostgreSQL has spent it. */
    uint32_t reserved = view->dcs.reserved_timeline;
    bool own = reserved > view->pg.newest_history && text_equal(view->dcs.reserved_by, view->self);
    return later(used, own ? reserved - 1 : reserved);
}

/* A restored etcd has a primary's keys too, but nobody writes them. */
void gate_update_memory(struct view *view)
{
    struct memory *memory = &view->memory;
    const struct dcs_view *dcs = &view->dcs;
    int64_t revision = dcs->renewed_mod_revision > dcs->sync.mod_revision
                           ? dcs->renewed_mod_revision
                           : dcs->sync.mod_revision;
    bool written = memory->primary_revision != 0 && revision > memory->primary_revision;
    memory->primary_revision = revision;
    memory->saw_primary |= (view->pg.state == PG_UP && view_is_primary(view)) ||
                           (written && view_leader_is_primary(view));
    memory->saw_primary &= !view_distrusts_dcs(view) && cluster_kind(view)->leader_is_primary;
}
