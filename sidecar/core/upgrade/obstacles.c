#include "sidecar/core/upgrade/obstacles.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "cluster/tested.h"
#include "sidecar/core/lease/failsafe.h"
#include "sidecar/core/upgrade/upgrade.h"
#include "sidecar/core/view/superseded.h"

static const struct {
    enum upgrade_verdict verdict;
    const char *text; /* follows the member's name */
} findings[] = {
    [UPGRADE_FOUND_UNKNOWN] = { UPGRADE_UNANSWERED,
                                "has not reported whether it is ready; it must run pgvigil, and check its databases in time" },
    [UPGRADE_FOUND_NOTHING] = { UPGRADE_POSSIBLE, "" },
    [UPGRADE_FOUND_NO_PROGRAMS] = { UPGRADE_REFUSED,
                                    "lacks the new version's programs; install a current release beside the old ones, with the same extensions" },
    [UPGRADE_FOUND_OLD_PGBACKREST] = { UPGRADE_REFUSED,
                                       "could not archive the new version; " PGBACKREST_REMEDY },
    [UPGRADE_FOUND_NO_FILE] = { UPGRADE_REFUSED,
                                "lacks a file for the new version; install its package there, or stop using it" },
    [UPGRADE_FOUND_UNCHECKED] = { UPGRADE_NOT_YET,
                                  "could not check the extensions of its databases, or its pgBackRest" },
    [UPGRADE_FOUND_BAD_CONFIG] = { UPGRADE_REFUSED,
                                   "would not start with the new data directory; correct its own configuration" },
    [UPGRADE_FOUND_UNREADABLE] = { UPGRADE_REFUSED,
                                   "has a file in its data directory that it could not keep; move it away, or change its owner" },
    [UPGRADE_FOUND_BIN_DIR] = { UPGRADE_REFUSED,
                                "is tied to one version by postgresql.bin_dir or bin_name; remove that setting, put both versions in PATH or the usual directories, and restart its sidecar" },
    [UPGRADE_FOUND_LAYOUT] = { UPGRADE_REFUSED,
                               "has a data or WAL directory that cannot be renamed; make both plain subdirectories of writable ones. An upgrade also needs the configuration in the data directory, without a separate config_dir" },
    [UPGRADE_FOUND_TABLESPACES] = { UPGRADE_REFUSED,
                                    "has tablespaces; for an upgrade, move their contents to pg_default and drop them; otherwise use logical replication, or restore into a new cluster" },
    [UPGRADE_FOUND_SHARED_ARCHIVE] = { UPGRADE_REFUSED,
                                       "may mix both versions' timelines in one WAL archive; use an archive_command, and any restore_command, whose location depends on $(cat PG_VERSION)" },
    [UPGRADE_FOUND_IGNORED_WAL] = { UPGRADE_REFUSED,
                                    "has archive_ignore_before, which would hide gaps in the new version's timelines; run \"pgvigilctl edit-config -s archive_ignore_before=\"" },
    [UPGRADE_FOUND_UNARCHIVED] = { UPGRADE_NOT_YET,
                                   "has WAL that is not archived; see \"pgvigilctl doctor\". If it is kept for an undo, finish that restore or accept \"unarchived\"" },
    [UPGRADE_FOUND_LEFTOVERS] = { UPGRADE_NOT_YET,
                                  "still has the directory <data_dir>.upgrade; wait for its removal, or see its log" },
    [UPGRADE_FOUND_NO_RESTORE] = { UPGRADE_REFUSED, "cannot restore this target" },
    [UPGRADE_FOUND_NO_SPACE] = { UPGRADE_REFUSED,
                                 "has no room for a clone beside its old data; enlarge its volume, or accept \"space\" to let it delete the old data first, which leaves an upgrade no way back" },
};

const char *upgrade_finding_text(enum upgrade_finding finding)
{
    return findings[finding].text;
}

static enum upgrade_verdict judge_member(const struct view *view, const char *name,
                                         struct upgrade_report report, bool needs_space,
                                         char why[LIMIT_REASON])
{
    if (report.survey != view->dcs.survey_revision)
        report = (struct upgrade_report){ .finding = UPGRADE_FOUND_UNKNOWN };
    if (report.finding == UPGRADE_FOUND_NO_SPACE && !needs_space)
        return UPGRADE_POSSIBLE;
    (void)snprintf(why, LIMIT_REASON, "%s %s%s%s", name, findings[report.finding].text,
                   report.detail[0] != '\0' ? ": " : "", report.detail);
    return findings[report.finding].verdict;
}

/* A release that does not know the version has not checked what it needs, such as pgBackRest. */
static enum upgrade_verdict judge_peer(const struct view *view, const struct member *member,
                                       const struct upgrade *request, char why[LIMIT_REASON])
{
    const struct upgrade_report *report = &member->upgrade;
    int newest = report->newest_major;
    if (upgrade_is_restore(request) || report->survey != view->dcs.survey_revision ||
        request->to <= newest)
        return judge_member(view, member->name, *report, !request->accepts_space, why);
    (void)snprintf(
        why, LIMIT_REASON,
        "%s runs a release of pgvigil for PostgreSQL up to %d; upgrade pgvigil there first",
        member->name, newest);
    return UPGRADE_REFUSED;
}

static const char *refusal(const struct view *view, const struct upgrade *request)
{
    const struct policy *policy = &view->policy;
    if (policy->standby_cluster)
        return "a standby cluster has its source's version; upgrade the source, then create this cluster again";
    if (policy->pause)
        return "the cluster is paused; run \"pgvigilctl resume\"";
    if (policy->sync_on && policy->sync_strict)
        return "in strict mode, commits would wait until a standby is cloned; set synchronous_mode_strict to false for the upgrade";
    if (!policy->sync_on && view->pg.primary.sync_names != SYNC_NAMES_EMPTY)
        return "commits would wait until a standby is cloned; remove synchronous_standby_names for the upgrade";
    if (view->pg.damage[0] != '\0')
        return "the primary's data is damaged; see its alarm data-damaged";
    if (restore_is_unfinished(&view->dcs.upgrade))
        return "the last restore could not be undone after an upgrade; if the data is right, run \"pgvigilctl restore --finish\"";
    if (request->to <= view->upgrade.major)
        return "the cluster has this major version or a later one already";
    if (request->to > POSTGRES_NEWEST_TESTED)
        return "this release of pgvigil does not support that version; upgrade pgvigil first";
    if (view->upgrade.subscribes && view->upgrade.major < UPGRADE_KEEPS_SLOTS_FROM)
        return "before version 17, a subscription loses its tables and position; stop the publisher's writes, let it catch up and disable it. After the upgrade, enable it and run REFRESH PUBLICATION WITH (copy_data = false)";
    unsigned lost = view->upgrade.major < UPGRADE_KEEPS_SLOTS_FROM ? view->upgrade.logical_slots
                                                                   : view->upgrade.idle_slots;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (view->dcs.peers[i].member.upgrade.own_slots && !request->accepts_slots)
            return "a standby has replication slots of its own, which its clone would lack; see pg_replication_slots there and drop them, or accept \"slots\" to lose them";
    if (lost > 0 && !request->accepts_slots)
        return "logical slots survive only an upgrade from version 17 or later, on the primary and with a running consumer; drop them, or accept \"slots\" to lose them";
    return NULL;
}

static const char *restore_refusal(const struct view *view, const struct upgrade *request)
{
    const struct restore_request *restore = &request->restore;
    if (view->policy.standby_cluster)
        return "a standby cluster has its source's data; restore the source, or promote this cluster first";
    if (view->policy.pause)
        return "the cluster is paused; run \"pgvigilctl resume\"";
    if (!view->pg.repository)
        return "the cluster does not archive to the built-in backup repository; restore into a new cluster (docs/backup/restore.md)";
    if (view_distrusts_dcs(view))
        return "etcd may have been replaced or restored; see \"pgvigilctl doctor\"";
    if (restore_kept_data_was_moved_back(view))
        return RESTORE_MOVED_BACK;
    if (restore->system_id != 0 && restore->system_id != view->dcs.initialize &&
        !restore->accepts_predecessor)
        return "the repository belongs to another cluster. If that one is permanently lost, accept \"predecessor\" to put its data in the place of this cluster's";
    if (restore->leaderless && view->tags.nofailover)
        return "this member is tagged nofailover, so it could not lead the restored cluster; choose another with --member";
    if (restore->leaderless && view->dcs.initialize != 0 && !restore->accepts_unarchived)
        return "the cluster has no leader, so its last commits may not be archived; bring the primary back, or accept \"unarchived\" to restore without them";
    return NULL;
}

/* If no member has the keeper's name, this one may have been renamed. The undo's check finds out. */
static bool is_kept_elsewhere(const struct view *view)
{
    const char *keeper = view->dcs.upgrade.restored.keeper;
    const struct peer *peer = view_peer(view, keeper);
    return keeper[0] != '\0' && !text_equal(keeper, view->self) &&
           (!view->upgrade.files.has_abandoned || (peer != NULL && peer->has_key));
}

const char *restore_find_moved_back(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (view->dcs.peers[i].has_key && view->dcs.peers[i].member.upgrade.moved_back)
            return view->dcs.peers[i].member.name;
    return restore_kept_data_was_moved_back(view) ? view->self : NULL;
}

bool restore_may_undo_here(const struct view *view, char ret_why[LIMIT_REASON])
{
    const struct last_restore *restored = &view->dcs.upgrade.restored;
    if (restore_original_timeline(view, 0) == 0)
        (void)text_copy(
            ret_why, LIMIT_REASON,
            "no restore is left to undo. That is possible once, until \"restore --finish\", and not after \"--accept predecessor\". To return to an earlier state, restore to its time");
    else if (restored->undone != 0)
        (void)snprintf(
            ret_why, LIMIT_REASON,
            "%s has made the undo already; start a member that has its data. If all are lost, run \"pgvigilctl restore --latest --accept unarchived\", and add \"--timeline %u\" if the archive has only abandoned timelines",
            restored->keeper, restored->undone);
    else if (is_kept_elsewhere(view))
        (void)snprintf(
            ret_why, LIMIT_REASON,
            "another member keeps the original data; %s %s\" and repeat the command. If that member is lost, run \"pgvigilctl restore --latest --timeline %u\"",
            view->dcs.leader_exists ? "run \"pgvigilctl switchover --candidate" : "add \"--member",
            restored->keeper, restored->original);
    else
        return true;
    return false;
}

static void add_slots(char why[LIMIT_REASON], const char *member,
                      const struct upgrade_report *report)
{
    bool listed = report->finding == UPGRADE_FOUND_NOTHING && report->detail[0] != '\0';
    size_t len = strlen(why), room = LIMIT_REASON - len;
    if (snprintf(why + len, room, ". On %s: %s", member,
                 listed ? report->detail : "see pg_replication_slots") >= (int)room)
        memcpy(why + LIMIT_REASON - sizeof("..."), "...", sizeof("..."));
}

/* This comes last, because the slots' names are in the members' answers. */
static enum upgrade_verdict judge_lost_slots(const struct view *view,
                                             const struct upgrade_report *own,
                                             char why[LIMIT_REASON])
{
    static const char loss[] =
        "replication slots would not survive the restore, and their consumers have changes that it discards; accept \"slots\" to lose them";
    (void)text_copy(why, LIMIT_REASON, loss);
    if (view->upgrade.own_slots || view->upgrade.logical_slots > 0)
        add_slots(why, view->self, own);
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (view->dcs.peers[i].member.upgrade.own_slots)
            add_slots(why, view->dcs.peers[i].member.name, &view->dcs.peers[i].member.upgrade);
    return text_equal(why, loss) ? UPGRADE_POSSIBLE : UPGRADE_REFUSED;
}

bool restore_may_commit_without_key(const struct view *view, char ret_why[LIMIT_REASON])
{
    const struct lease_holder *holder = &view->dcs.holder;
    const char *why = NULL;
    if (view->dcs.leader_exists || view->lease.owns_key)
        why = "the cluster has a leader again; repeat the request if it is still needed";
    else if (!lease_may_acquire(holder, view->lease.id))
        why = "the previous leader's lease may not have expired yet";
    else if (holder->fencing_suspended && !holder->released)
        why = "the previous leader has not seen the pause end and may still be running; start it";
    if (why != NULL)
        (void)text_copy(ret_why, LIMIT_REASON, why);
    return why == NULL && !failsafe_blocks_race(view, ret_why);
}

static const char *reason_to_wait(const struct view *view, const struct upgrade *request)
{
    if (request->restore.leaderless)
        return NULL;
    if (view->pg.state != PG_UP || !view_is_primary(view) || !view_self_leads(view))
        return "this member is not the running primary; send the request to the leader";
    if (view_failover_due(view))
        return "a switchover is under way; repeat the request after it";
    if (upgrade_is_restore(request))
        return view->upgrade.files.stage == STAGE_SPENT && !upgrade_is_pending(&view->dcs.upgrade)
                   ? "the leader is still removing <data_dir>.upgrade"
                   : NULL;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct walsender *sender = view_walsender(view, view->dcs.peers[i].member.name);
        if (view->dcs.peers[i].has_key && sender != NULL && sender->streaming)
            return NULL;
    }
    return "no standby is streaming, so there would be no way back; start one";
}

enum upgrade_verdict upgrade_judge(const struct view *view, const struct upgrade *request,
                                   char ret_why[LIMIT_REASON])
{
    const char *refused =
        upgrade_is_restore(request) ? restore_refusal(view, request) : refusal(view, request);
    if (refused == NULL && view->policy.any_stopped)
        refused =
            "a member is stopped, and could not take part; \"pgvigilctl doctor\" names it, and \"pgvigilctl start\" starts it";
    const char *why = refused != NULL ? refused : reason_to_wait(view, request);
    if (why != NULL) {
        (void)text_copy(ret_why, LIMIT_REASON, why);
        return refused != NULL ? UPGRADE_REFUSED : UPGRADE_NOT_YET;
    }
    if (request->restore.leaderless && !restore_may_commit_without_key(view, ret_why))
        return UPGRADE_NOT_YET;
    struct upgrade_report own = { view->upgrade.survey, view->upgrade.finding };
    (void)text_copy(own.detail, sizeof(own.detail), view->upgrade.detail);
    enum upgrade_verdict verdict = judge_member(view, view->self, own, false, ret_why);
    for (size_t i = 0; i < view->dcs.n_peers && verdict == UPGRADE_POSSIBLE; i++)
        if (view->dcs.peers[i].has_key)
            verdict = judge_peer(view, &view->dcs.peers[i].member, request, ret_why);
    if (verdict == UPGRADE_POSSIBLE && upgrade_is_restore(request) && !request->accepts_slots)
        return judge_lost_slots(view, &own, ret_why);
    return verdict;
}

const char *upgrade_revert_objection(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    const struct upgrade_files *files = &view->upgrade.files;
    if (dcs->upgrade.phase != UPGRADE_COMMITTED || upgrade_is_restore(&dcs->upgrade))
        return "no upgrade is between its commit and its end; restore a backup to return to an earlier version";
    if (view->policy.pause)
        return "the cluster is paused, so the new version may be started by hand; run \"pgvigilctl resume\"";
    if (view->policy.stopped)
        return "this member is stopped; run \"pgvigilctl start\" for it first";
    if (dcs->leader_exists)
        return "the cluster has a leader; stop that member, and repeat the command when its key has expired";
    for (size_t i = 0; i < dcs->n_peers; i++)
        if (view_peer_is_running(&dcs->peers[i]) && !dcs->peers[i].member.upgrade.superseded)
            return "another member runs the new version and has later commits; promote it with \"pgvigilctl failover\"";
    if (view->pg.system_id == dcs->initialize && view_standby_is_running(view))
        return "this member has a clone of the new version; promote it with \"pgvigilctl failover\"";
    bool kept = files->stage == STAGE_KEPT;
    if ((kept ? files->system_id : view->pg.system_id) != dcs->upgrade.old_system_id)
        return "this member has no data of the old version; choose another, or restore a backup";
    if (!kept && view->pg.down.wrong_version)
        return "this member lacks the old version's programs; install them first (Helm: restore upgrade.from)";
    return NULL;
}

uint32_t restore_original_timeline(const struct view *view, uint32_t left)
{
    const struct last_restore *last = &view->dcs.upgrade.restored;
    if (!restore_is_unfinished(&view->dcs.upgrade))
        return 0;
    bool lacks_undo = last->undone != 0 && left < last->timeline &&
                      view->memory.upgrade.timeline < last->timeline;
    return lacks_undo ? last->undone : last->original;
}

uint32_t restore_new_original_timeline(const struct view *view, uint32_t left)
{
    const struct last_restore *last = &view->dcs.upgrade.restored;
    bool own = last->system_id == view->dcs.initialize;
    return own && last->undone != 0 && left < last->timeline ? last->undone : left;
}
