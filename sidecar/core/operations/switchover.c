#include "sidecar/core/operations/switchover.h"

#include <string.h>

#include "cluster/failover.h"
#include "sidecar/core/rejoin/history.h"

enum { REASON_MS = 1500 }; /* the time for another member to publish why the request has ended */

struct journal_entry *switchover_request(struct journal *journal, const struct view *view,
                                         const struct failover_request *request,
                                         const char *refusal)
{
    struct journal_entry *entry =
        refusal == NULL ? journal_at_revision(journal, request->mod_revision) : NULL;
    if (entry != NULL)
        return entry;
    bool names_leader = request->leader[0] != '\0';
    entry = journal_begin(journal, names_leader ? OPERATION_SWITCHOVER : OPERATION_FAILOVER,
                          request->candidate, request->mod_revision);
    struct operation *record = &entry->record;
    copy_member_name(record->old_leader,
                     view->dcs.leader_exists ? view->dcs.leader : request->leader);
    if (request->scheduled_at_ms != 0) {
        record->scheduled_at.ms = request->scheduled_at_ms;
        record->expires_at.ms = request->scheduled_at_ms + FAILOVER_LATE_MS;
        journal_set_phase(journal, entry, "scheduled", "");
    }
    if (refusal != NULL)
        journal_end(journal, entry, OPERATION_FAILED, "%s", refusal);
    return entry;
}

/* A leader that releases its key names its successor in /failover, which is no new request. */
void switchover_notice(struct journal *journal, const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    int64_t revision = dcs->failover.mod_revision;
    if (dcs->failover.exists && revision != journal->failover_revision &&
        revision != dcs->holder.mod_revision && revision > dcs->leader_create_revision)
        (void)switchover_request(journal, view, &dcs->failover, NULL);
    journal->failover_revision = revision;
}

static bool leader_has_taken_over(const struct operation_cycle *cycle)
{
    const struct view *view = cycle->view;
    const struct peer *leader = view_peer(view, view->dcs.leader);
    if (strcmp(view->dcs.leader, view->self) == 0)
        return cycle->server->state == MEMBER_RUNNING && member_role_leads(cycle->server->role);
    return leader != NULL && leader->member.state == MEMBER_RUNNING &&
           member_role_leads(leader->member.role);
}

/* The reasons are Patroni's replies. */
static void end_with_new_leader(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    struct operation *record = &entry->record;
    const char *leader = cycle->view->dcs.leader;
    bool failover = record->kind == OPERATION_FAILOVER;
    copy_member_name(record->new_leader, leader);
    if (record->target[0] == '\0' || strcmp(record->target, leader) == 0)
        journal_end(cycle->journal, entry, OPERATION_SUCCEEDED, "Successfully %s over to \"%s\"",
                    failover ? "failed" : "switched", leader);
    else
        journal_end(cycle->journal, entry, OPERATION_FAILED, "%s over to \"%s\" instead of \"%s\"",
                    failover ? "Failed" : "Switched", leader, record->target);
}

static void end_with_old_leader(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    struct journal *journal = cycle->journal;
    const struct operation *record = &entry->record;
    bool missed = record->expires_at.ms != 0 && journal->wall.ms >= record->expires_at.ms;
    if (entry->stage == ENTRY_REFUSED)
        journal_end(journal, entry, missed ? OPERATION_EXPIRED : OPERATION_FAILED, "%s",
                    record->reason);
    else if (!mono_true_for(entry->since, journal->now, REASON_MS))
        return;
    else if (entry->stage == ENTRY_BEGUN)
        journal_end(journal, entry, OPERATION_FAILED,
                    "no standby took over, and %s leads again; see the candidate's log",
                    record->old_leader);
    else if (cycle->view->dcs.failover.exists)
        journal_end(journal, entry, OPERATION_CANCELED, "another request has replaced it");
    else
        journal_end(journal, entry, missed ? OPERATION_EXPIRED : OPERATION_FAILED,
                    "the request was withdrawn, or %s refused it; see that member's log",
                    record->old_leader);
}

static void report_progress(const struct operation_cycle *cycle, struct journal_entry *entry,
                            const char *phase)
{
    enum action running = run_current_action(cycle->run);
    if (entry->acting && (running == ACT_HANDOVER || running == ACT_RELEASE))
        journal_set_phase(cycle->journal, entry, step_name(run_current_step(cycle->run)->kind), "");
    else if (entry->acting)
        journal_set_phase(cycle->journal, entry, phase, cycle->decision->reason);
    else if (entry->stage == ENTRY_BEGUN && strcmp(entry->record.phase, phase) != 0)
        journal_set_phase(cycle->journal, entry, phase, "");
}

/* If an immediate request replaces another, both are judged by who takes over. */
static bool is_still_requested(const struct view *view, const struct operation *record)
{
    const struct failover_request *request = &view->dcs.failover;
    return request->exists && (request->mod_revision == record->revision ||
                               (request->scheduled_at_ms == 0 && record->scheduled_at.ms == 0));
}

static void await_handover(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    const struct view *view = cycle->view;
    const struct operation *record = &entry->record;
    bool early = cycle->journal->wall.ms < record->scheduled_at.ms;
    bool over = !is_still_requested(view, record) && run_current_action(cycle->run) != ACT_HANDOVER;
    mono_track_since(&entry->since, over, view->now);
    if (over && early && entry->stage != ENTRY_REFUSED) {
        if (entry->acting || mono_true_for(entry->since, view->now, REASON_MS))
            journal_end(cycle->journal, entry, OPERATION_CANCELED,
                        "the schedule was deleted or replaced");
    } else if (over) {
        end_with_old_leader(cycle, entry);
    } else if (cycle->decision->action == ACT_CLEAR_FAILOVER && entry->stage != ENTRY_BEGUN) {
        entry->stage = ENTRY_REFUSED;
        journal_set_phase(cycle->journal, entry, "refused", cycle->decision->reason);
    } else if (!early && run_current_action(cycle->run) != ACT_CLEAR_FAILOVER) {
        if (entry->stage == ENTRY_REFUSED)
            entry->stage = ENTRY_REQUESTED;
        report_progress(cycle, entry, "requested");
    }
}

/* The delay lets a takeover that is under way end the request. */
static void await_leader(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    const struct view *view = cycle->view;
    const struct failover_request *request = &view->dcs.failover;
    const struct journal_entry *current =
        journal_at_revision(cycle->journal, request->mod_revision);
    bool over = !request->exists || (current != NULL && current != entry);
    if (entry->stage == ENTRY_REFUSED && over && !view->dcs.leader_exists) {
        journal_end(cycle->journal, entry, OPERATION_FAILED, "%s", entry->record.reason);
        return;
    }
    if (entry->acting && !over && cycle->decision->action == ACT_CLEAR_FAILOVER &&
        !view->dcs.leader_exists) {
        entry->stage = ENTRY_REFUSED;
        journal_set_phase(cycle->journal, entry, "refused", cycle->decision->reason);
        return;
    }
    entry->stage = ENTRY_BEGUN;
    mono_track_since(&entry->since, over && !view->dcs.leader_exists && view->dcs.reachable,
                     view->now);
    if (mono_true_for(entry->since, view->now, 2 * view->policy.ttl_ms))
        journal_end(cycle->journal, entry, OPERATION_CANCELED,
                    "the request was deleted or replaced, and there is no leader");
    else
        report_progress(cycle, entry, view->dcs.leader_exists ? "promoting" : "leader race");
}

void switchover_advance(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    const struct dcs_view *dcs = &cycle->view->dcs;
    const struct operation *record = &entry->record;
    bool is_restored_key =
        view_distrusts_dcs(cycle->view) && dcs->leader_create_revision < record->revision;
    entry->acting =
        strcmp(dcs->leader_exists ? dcs->leader : record->target, cycle->view->self) == 0;
    if (dcs->leader_exists && strcmp(dcs->leader, record->old_leader) == 0) {
        await_handover(cycle, entry);
    } else if (cycle->journal->wall.ms + FAILOVER_LATE_MS < record->scheduled_at.ms) {
        /* The margin is for a leader whose clock is ahead. */
        if (dcs->leader_exists)
            journal_end(cycle->journal, entry, OPERATION_CANCELED,
                        "%s became the leader before the scheduled time", dcs->leader);
    } else if (dcs->leader_exists && !is_restored_key && leader_has_taken_over(cycle)) {
        end_with_new_leader(cycle, entry);
    } else {
        await_leader(cycle, entry);
    }
}
