#include "sidecar/core/operations/reinit.h"

#include "base/text.h"
#include "sidecar/core/health/damage.h"
#include "sidecar/core/remote/conflict.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/view/superseded.h"

static const char *objection_to_copying_remote(const struct view *view, bool basebackup)
{
    if (view->policy.promoting && conflict_of(view).kind == CONFLICT_NONE)
        return "the standby cluster is being promoted; set standby_cluster again to copy the remote";
    if (remote_can_be_copied(view, basebackup)) /* a standby leader deletes /sync by itself */
        return view->dcs.leader_exists && !view_distrusts_dcs(view) ? NULL
                                                                    : remote_repair_objection(view);
    if (view->policy.remote_streams)
        return "this member's file has no section for any method in "
               "standby_cluster.create_replica_methods; add one, or use from_leader";
    return "standby_cluster has no host to copy the data from; set its host, or "
           "its create_replica_methods to a method with no_leader and omit from_leader";
}

static const char *objection_to_copying_leader(const struct view *view)
{
    return view_other_leads(view) && damage_forbids_copy(view, view->dcs.leader)
               ? "the leader's data is damaged; see its alarm data-damaged"
               : NULL;
}

const char *reinit_objection(const struct view *view, bool from_remote, bool basebackup)
{
    if (view->policy.stopped)
        return "this member is stopped; run \"pgvigilctl start\" for it first";
    if (restore_kept_data_was_moved_back(view))
        return RESTORE_MOVED_BACK;
    return from_remote ? objection_to_copying_remote(view, basebackup)
                       : objection_to_copying_leader(view);
}

void reinit_request(struct view *view, bool from_leader)
{
    struct admin_requests *requests = &view->requests;
    requests->reinit_keeps_data = conflict_of(view).kind != CONFLICT_NONE ||
                                  (requests->reinit && requests->reinit_keeps_data);
    requests->reinit = true;
    requests->reinit_canceled[0] = '\0';
    requests->from_leader = from_leader;
    requests->from_remote = remote_is_wal_source(view);
    requests->reinit_trusted = !view_distrusts_dcs(view);
    requests->reinit_unsearched = view->memory.search_stuck ? view->dcs.leader_create_revision : 0;
    requests->reinit_emptied = false;
}

static bool another_member_has(const struct view *view, lsn_t position)
{
    for (size_t i = 0; view->pg.state == PG_UP && i < view->dcs.n_peers; i++) {
        const struct member *member = &view->dcs.peers[i].member;
        bool sound = view->dcs.peers[i].has_key && member->streaming && !member->damaged;
        if (sound && member->timeline == view->pg.timeline.tli && member->receive_lsn >= position)
            return true;
    }
    return false;
}

/* Without a host, nothing shows beforehand that the replica method works, so the last copy stays too. */
static bool old_data_is_needed(const struct view *view)
{
    const struct admin_requests *requests = &view->requests;
    bool last_copy = requests->from_remote && !view->policy.remote_streams &&
                     !another_member_has(view, LSN_NONE);
    bool has_files = view->pg.dir == DATA_DIR_VALID || view->pg.dir == DATA_DIR_BROKEN;
    bool has_data = has_files && !view->pg.down.rewinding && !requests->reinit_emptied;
    return (requests->reinit_keeps_data || last_copy) && has_data;
}

bool reinit_moves_data_aside(const struct view *view)
{
    return old_data_is_needed(view) && !view->pg.no_space;
}

/* Without space, the old data can only survive on a member that has all of it. */
static bool cannot_keep_data(const struct view *view)
{
    return old_data_is_needed(view) && view->pg.no_space &&
           !another_member_has(view, view->pg.standby.replayed);
}

static void cancel(struct view *view, const char *why, struct effects *effects)
{
    struct admin_requests *requests = &view->requests;
    requests->reinit = false;
    (void)text_copy(requests->reinit_canceled, sizeof(requests->reinit_canceled), why);
    effects->reinit_canceled = true;
}

static const char *reason_to_cancel(const struct view *view)
{
    const struct admin_requests *requests = &view->requests;
    if (view->policy.stopped)
        return "an administrator has stopped this member";
    if (requests->reinit_trusted && view_distrusts_dcs(view))
        return "etcd has been replaced or restored";
    if (restore_kept_data_was_moved_back(view))
        return "a restore keeps this data directory";
    if (requests->reinit_emptied &&
        (view->pg.dir == DATA_DIR_VALID || view->pg.dir == DATA_DIR_BROKEN))
        return "the data directory has been filled in another way";
    if (view_other_leads(view))
        return objection_to_copying_leader(view);
    if (cannot_keep_data(view))
        return "there is no space to keep the old data, and no other member has it; enlarge the volume, "
               "or stop the member and empty data_dir";
    if (remote_reinit_is_due(view))
        return NULL;
    if (requests->from_remote)
        return "standby_cluster no longer has a source to copy";
    return view->lease.owns_key ? "this member is now the leader" : NULL;
}

static bool makes_copy(enum action action)
{
    return action == ACT_RECLONE || action == ACT_CLONE || action == ACT_BOOTSTRAP;
}

bool reinit_source_is_chosen(const struct view *view, enum action running)
{
    return makes_copy(running) && !(view->requests.reinit && view->requests.from_leader);
}

/* A running plan passes the gate before it removes anything. */
void reinit_update(struct view *view, enum action running, struct effects *effects)
{
    if (!view->requests.reinit)
        return;
    view->requests.reinit_emptied |= view->pg.dir == DATA_DIR_EMPTY;
    const char *why = makes_copy(running) ? NULL : reason_to_cancel(view);
    if (why != NULL)
        cancel(view, why, effects);
}

/* Any new copy fulfills the request. A remote that does not respond may be permanently lost, and a
 * pending request would keep the member from starting or from being restored in another way. */
void reinit_note_step(struct view *view, const struct step *last, struct effects *effects)
{
    const struct ended *end = &effects->ended;
    if (end->kind == STEP_BASE_BACKUP && end->step == OUTCOME_COMPLETED)
        view->requests.reinit = false;
    if (end->plan == OUTCOME_FAILED && end->kind == STEP_REACH_LEADER &&
        is_remote_primary_name(last->name) && remote_is_wal_source(view) &&
        remote_reinit_is_due(view))
        cancel(view,
               "the connection to the remote primary failed; see this member's log for the cause",
               effects);
}

/* --- the record --- */

enum { FAILED_STARTS_MAX = 3 };

void reinit_record_step(struct journal *journal, struct journal_entry *entry,
                        const struct ended *end)
{
    if ((end->kind == STEP_BASE_BACKUP && end->step == OUTCOME_COMPLETED) ||
        ((end->action == ACT_CLONE || end->action == ACT_RECLONE) &&
         end->plan == OUTCOME_COMPLETED)) {
        entry->stage = ENTRY_COPIED;
        journal_expire_in(journal, entry, 0);
        journal_set_phase(journal, entry, "starting", "");
    } else if (makes_copy(end->action) && end->plan == OUTCOME_FAILED) {
        journal_count_failure(journal, entry);
    }
}

static void await_start(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    const struct view *view = cycle->view;
    if (view->pg.start_failures > entry->start_failures && !view->pg.fallback_due)
        entry->failed_starts++;
    bool stays_down = view->pg.state == PG_DOWN && view->pg.dir != DATA_DIR_UNKNOWN &&
                      view->dcs.reachable && view->guard.connected && !cycle->run->running &&
                      cycle->decision->action == ACT_WAIT;
    const char *unusable = server_alarm_or(cycle->server, ALARM_REINIT_REQUIRED, NULL);
    mono_track_since(&entry->since, stays_down || unusable != NULL, view->now);
    if (view->pg.state == PG_UP || view_standby_is_closed(view))
        journal_end(cycle->journal, entry, OPERATION_SUCCEEDED, "PostgreSQL runs on the new copy");
    else if (entry->failed_starts >= FAILED_STARTS_MAX ||
             mono_true_for(entry->since, view->now, 2 * view->policy.ttl_ms))
        journal_end(cycle->journal, entry, OPERATION_FAILED, "the new copy does not start: %s",
                    server_alarm_or(cycle->server, ALARM_START_FAILED,
                                    unusable != NULL ? unusable : cycle->decision->reason));
    else
        journal_set_phase(cycle->journal, entry, "starting", cycle->decision->reason);
}

/* Without the request, only an empty data directory is cloned, and not in a pause. */
static bool ended_with_sidecar(const struct view *view)
{
    return !view->requests.reinit && (view->pg.state == PG_UP || view->pg.dir == DATA_DIR_VALID ||
                                      view->pg.dir == DATA_DIR_BROKEN || view->policy.pause);
}

static void await_copy(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    struct journal *journal = cycle->journal;
    struct view *view = cycle->view;
    const char *obstacle =
        entry->record.failures > 0
            ? server_alarm_or(cycle->server, ALARM_OPERATION_FAILED, cycle->decision->reason)
            : cycle->decision->reason;
    if (view->memory.search_stuck)
        obstacle =
            "the leader cannot search its databases for lost files; see this member's alarm transfer-stalled";
    if (view->pg.dir == DATA_DIR_EMPTY) /* nothing is left to lose */
        journal_expire_in(journal, entry, 0);
    if (entry->inherited && entry->from_leader) {
        journal_end(
            journal, entry, OPERATION_LOST,
            "the sidecar restarted before the leader was copied, and an empty data directory is filled from any configured source; repeat the request");
    } else if (view->memory.awaits_search && !view->memory.search_stuck) {
        journal_set_phase(journal, entry, "waiting", cycle->decision->reason);
    } else if (makes_copy(run_current_action(cycle->run)) && !view->memory.search_stuck) {
        journal_set_phase(journal, entry, step_name(run_current_step(cycle->run)->kind),
                          cycle->server->progress != NULL ? cycle->server->progress : "");
    } else if (ended_with_sidecar(view)) {
        journal_end(journal, entry, OPERATION_LOST,
                    "the sidecar restarted before a new copy was complete, and does not resume a "
                    "deletion; repeat the request if it is still needed");
    } else if (journal_has_expired(journal, entry)) {
        cancel(view, "it has expired", cycle->effects);
        journal_end(journal, entry, OPERATION_EXPIRED,
                    "the copy could not begin within %d minutes: %s", CONSENT_MS / 60000, obstacle);
    } else {
        journal_set_phase(journal, entry, "waiting", obstacle);
    }
}

void reinit_advance(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    const struct admin_requests *requests = &cycle->view->requests;
    if (requests->reinit_canceled[0] != '\0')
        journal_end(cycle->journal, entry, OPERATION_CANCELED, "%s", requests->reinit_canceled);
    else if (entry->stage == ENTRY_COPIED && !requests->reinit)
        await_start(cycle, entry);
    else
        await_copy(cycle, entry);
    entry->start_failures = cycle->view->pg.start_failures;
}
