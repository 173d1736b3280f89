#include "sidecar/postgres/storage/archiver.h"

#include <inttypes.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "settings/parameters.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/upkeep/archive_progress.h"
#include "sidecar/postgres/storage/archive_conflict.h"
#include "sidecar/postgres/storage/archive_push.h"
#include "sidecar/postgres/storage/spool.h"
#include "sidecar/postgres/storage/wal_padding.h"
#include "sidecar/postgres/upkeep.h"

enum {
    SCAN_MS = 500,
    SCAN_IDLE_MS = 10000,  /* scan interval with archive_mode off, when only old files can remain */
    REPORT_WAIT_MS = 2000, /* wait after a promotion for the former primary's progress report */
    RETRY_MS = 2000,
    SPOOL_FAILING_MS = 10000, /* a new pod's first attempts can precede its network */
    FAILING_S = 5, /* alarm when the oldest .ready file is this old and archiving has failed */
    SLOW_S = 60,   /* alarm at this age even if archiving has not failed */
    PROGRESS_TIMEOUT_MS =
        15000, /* a former primary stuck this long leaves its files to the leader */
};

/* A thread pool job: optionally saves or removes a WAL file, then scans for unarchived ones. */
struct scan_job {
    struct archiver *archiver;
    struct pg_paths paths;
    char save[WAL_NAME_MAX], redo[WAL_NAME_MAX], remove[WAL_NAME_MAX];
    uint64_t received;   /* the segments before this one came from another server; 0: none is new */
    bool marks_received; /* PostgreSQL is not to archive them */
    struct err err;
    struct spool_query query;
    /* The segment that this primary was writing when the job began; tli is 0 on a non-leader. */
    struct wal_file writing;
    struct wal_range completed; /* the segments before it that the ledger has yet to pass */
    bool follows_queueing;      /* it began after the inherited file was marked .ready */
    struct spool_scan scan;
};

struct archiver {
    struct upkeep upkeep; /* schedules the scans for unarchived WAL */
    const struct scan_result *found;
    struct archive_push *push;
    struct archive_conflict *conflict;
    struct spool_scan scan;
    struct mono retry_at, progress_at, spool_failing_since;
    uint64_t segment_size;

    uint64_t system_id;      /* of the cluster whose WAL the fields below describe */
    int64_t restore;         /* the last restore in place that they follow */
    bool restore_unfinished; /* an undo can make WAL past the fork part of the history again */
    struct archive_keys keys;
    bool keys_known;
    /* This member leads a standby cluster, so the remote primary archives its WAL. */
    bool leads_standby_cluster;
    bool received_marked;  /* received WAL was marked .done since this standby began to stream */
    uint32_t inherited_on; /* the timeline for which this leader has done the same */
    struct leader_progress leader;
    struct former_progress former;

    bool pushing, from_spool;
    char spooled[WAL_NAME_MAX]; /* the spooled file of the last attempt */
    bool spool_fails, spooled_done;
    uint64_t held_in_turn; /* spooled files that were kept for an undo since the last attempt */
    enum push_result inherited_failure;
    struct err disk_error;
};

static bool acts_as_leader(const struct archiver *archiver)
{
    return archiver->upkeep.role == TASK_ROLE_LEAD;
}

static bool acts_as_standby(const struct archiver *archiver)
{
    return archiver->upkeep.role == TASK_ROLE_FOLLOW;
}

static const struct probe_state *last_probe(const struct archiver *archiver)
{
    return probe_state(archiver->upkeep.server->probe);
}

static struct mono archiver_now(const struct archiver *archiver)
{
    return loop_now(archiver->upkeep.server->loop);
}

/* Returns the WAL file that archive_ignore_before names; its timeline is 0 if that is not set. */
static struct wal_file ignore_before_file(const struct archiver *archiver)
{
    struct wal_file file = { .tli = 0 };
    const char *name = archiver->upkeep.server->settings->archive_ignore_before;
    if (name != NULL)
        (void)wal_file_parse(name, archiver->segment_size, &file);
    return file;
}

static uint32_t next_skipped(const struct archiver *archiver)
{
    return ledger_next_skipped(&archiver->leader.ledger, &last_probe(archiver)->view.timeline);
}

static uint64_t count_inherited(const struct archiver *archiver)
{
    if (!acts_as_leader(archiver))
        return 0;
    return progress_count_inherited(&archiver->leader, &last_probe(archiver)->view.timeline);
}

/* ---- alarms ---- */

static const char *gap_remedy(const struct archiver *archiver)
{
    if (archiver->leader.ledger.n == 0) /* only skipped timelines are left */
        return "Make sure that archiving works and that restore_command reads the same archive";
    return archiver->inherited_failure == PUSH_MISSING
               ? "This member does not have them. Start the former primary"
               : "archive_command fails for them (see the server log). Repair it";
}

static void update_gap_alarm(struct archiver *archiver)
{
    const struct archive_ledger *ledger = &archiver->leader.ledger;
    char first[WAL_NAME_MAX];
    if (count_inherited(archiver) == 0)
        archiver->inherited_failure = PUSH_DONE;
    if (acts_as_leader(archiver) && ledger->untracked != 0) {
        alarm_raise(archiver->upkeep.server->alarms, ALARM_ARCHIVE_GAP,
                    "too many primaries have left WAL unarchived to keep track of it, so "
                    "point-in-time recovery may stop on timeline %u or earlier. Repair archiving, "
                    "take a new base backup and run \"pgvigilctl edit-config -s "
                    "archive_ignore_before=%08X.history\"",
                    ledger->untracked, ledger->tli);
        return;
    }
    if (archiver->inherited_failure == PUSH_DONE) {
        alarm_clear(archiver->upkeep.server->alarms, ALARM_ARCHIVE_GAP);
        return;
    }
    wal_file_name(ledger->n > 0 ? ledger_next_pending(ledger, (struct wal_file){ 0 })
                                : (struct wal_file){ next_skipped(archiver), WAL_HISTORY },
                  archiver->segment_size, first);
    alarm_raise(
        archiver->upkeep.server->alarms, ALARM_ARCHIVE_GAP,
        "%" PRIu64 " WAL files of a former primary, starting at %s, are not known to be in the "
        "archive; point-in-time recovery may stop there. %s, or take a new base backup and run "
        "\"pgvigilctl edit-config -s archive_ignore_before=%08X.history\"",
        count_inherited(archiver), first, gap_remedy(archiver), ledger->tli);
}

/* A file's age counts only while the server has been running. A former primary's files are not its
 * archiver's to send, and a shutdown leaves that with a failed attempt. */
static bool is_archiver_behind(const struct archiver *archiver)
{
    const struct pg_facts *facts = &last_probe(archiver)->facts;
    int64_t uptime_s = (clock_wall().ms - facts->postmaster_start_us / 1000) / 1000;
    int64_t limit_s = facts->archiver_failed ? FAILING_S : SLOW_S;
    bool archives = facts->archive_mode == ARCHIVE_ALWAYS ||
                    (facts->archive_mode == ARCHIVE_ON && !facts->in_recovery);
    return archives && archiver->scan.oldest_ready_age_s >= limit_s && llabs(uptime_s) >= limit_s;
}

static void update_backlog_alarm(struct archiver *archiver)
{
    const struct spool_scan *scan = &archiver->scan;
    const struct pg_facts *facts = &last_probe(archiver)->facts;
    struct alarms *alarms = archiver->upkeep.server->alarms;
    char spool[LIMIT_PATH];
    if (scan->spooled == 0)
        archiver->spool_fails = false;
    mono_track_since(&archiver->spool_failing_since, archiver->spool_fails, archiver_now(archiver));
    if (archiver->disk_error.code != ERR_OK)
        alarm_raise(alarms, ALARM_ARCHIVE_FAILING, "%s", archiver->disk_error.text);
    else if (is_archiver_behind(archiver))
        alarm_raise(
            alarms, ALARM_ARCHIVE_FAILING,
            "WAL archiving is %s: %u files are waiting, starting at %s. pg_wal grows until they "
            "are archived; check archive_command and the server log",
            facts->archiver_failed ? "failing" : "slow or stuck", scan->ready, scan->oldest_ready);
    else if (mono_true_for(archiver->spool_failing_since, archiver_now(archiver), SPOOL_FAILING_MS))
        alarm_raise(
            alarms, ALARM_ARCHIVE_FAILING,
            "could not archive %u WAL files from this member's time as primary; they are kept in "
            "%s/%s and retried. Check archive_command and the server log",
            scan->spooled, pg_paths_outside_data(&archiver->upkeep.server->paths),
            spool_name(&archiver->upkeep.server->paths, spool));
    else
        alarm_clear(alarms, ALARM_ARCHIVE_FAILING);
}

/* ---- archiving ---- */

/* No recovery reads a .partial file, and another promotion may have archived one of that name. */
static bool spooled_file_is_unneeded(const struct archiver *archiver)
{
    struct wal_file file;
    char limit[WAL_NAME_MAX];
    wal_file_name(ignore_before_file(archiver), archiver->segment_size, limit);
    return strcmp(archiver->spooled, limit) < 0 || strstr(archiver->spooled, ".partial") != NULL ||
           (wal_file_parse(archiver->spooled, archiver->segment_size, &file) &&
            ledger_is_archived(&archiver->leader.ledger, &last_probe(archiver)->view.timeline,
                               archiver->segment_size, file));
}

static bool is_past_fork(const struct archiver *archiver, const char *name)
{
    struct wal_file file;
    return wal_file_parse(name, archiver->segment_size, &file) &&
           wal_file_is_past_fork(file, &last_probe(archiver)->view.timeline,
                                 archiver->segment_size);
}

static void on_archive_result(void *arg, enum push_result result)
{
    struct archiver *archiver = arg;
    struct wal_file file = progress_chosen(&archiver->leader);
    char name[WAL_NAME_MAX];
    archiver->pushing = false;
    if (result == PUSH_DONE)
        log_info("archive: archived %s, left by a former primary",
                 archiver->from_spool ? archiver->spooled
                                      : wal_file_name(file, archiver->segment_size, name));
    if (archiver->from_spool) {
        archiver->spooled_done =
            result == PUSH_DONE || (result == PUSH_FAILED && spooled_file_is_unneeded(archiver));
        archiver->spool_fails |= result == PUSH_FAILED && !archiver->spooled_done;
    } else if (result == PUSH_DONE) {
        progress_note_archived(&archiver->leader);
    } else if (result == PUSH_QUEUED) {
        archiver->leader.queued = true;
    } else if (result != PUSH_INTERRUPTED && archiver->inherited_failure != PUSH_MISSING) {
        archiver->inherited_failure = result;
    }
    if (result == PUSH_DONE || result == PUSH_QUEUED || archiver->spooled_done)
        archiver->progress_at = archiver_now(archiver);
    else
        archiver->retry_at = mono_add(archiver_now(archiver), RETRY_MS);
    archiver->upkeep.due = archiver_now(archiver);
    pg_server_changed(archiver->upkeep.server);
}

static bool former_primary_is_archiving(const struct archiver *archiver)
{
    for (size_t i = 0; i < archiver->keys.n_reports; i++)
        if (archiver->keys.reports[i].busy)
            return true;
    return false;
}

/* True if the next spooled file is not to be archived. It is dropped once no undo can need it. */
static bool skip_file_past_fork(struct archiver *archiver)
{
    if (!is_past_fork(archiver, archiver->scan.next_spooled))
        return false;
    memcpy(archiver->spooled, archiver->scan.next_spooled, WAL_NAME_MAX);
    if (archiver->restore_unfinished) {
        if (++archiver->held_in_turn >= archiver->scan.spooled) /* nothing else is left */
            archiver->spool_fails = false;
        return true;
    }
    log_info("archive: dropping %s, which lies past the fork", archiver->spooled);
    archiver->spooled_done = true;
    archiver->upkeep.due = archiver_now(archiver);
    return true;
}

/* Starts archiving the next file that a former primary left. Rotates through this member's spool
 * and the pending files listed in etcd, so that one failing file does not block the rest. */
static void archive_next_file(struct archiver *archiver)
{
    char name[WAL_NAME_MAX];
    bool inherits = count_inherited(archiver) > 0 && !archiver->leader.queued &&
                    !former_primary_is_archiving(archiver);
    if (archiver->pushing || archiver->spooled_done || archiver->upkeep.server->state != PG_UP ||
        mono_before(archiver_now(archiver), archiver->retry_at))
        return;
    bool has_spooled = archiver->scan.spooled > 0 && !skip_file_past_fork(archiver);
    if (archiver->spooled_done || (!inherits && !has_spooled))
        return;
    archiver->pushing = true;
    archiver->from_spool = has_spooled && !(inherits && archiver->from_spool);
    if (archiver->from_spool) {
        archiver->held_in_turn = 0;
        memcpy(archiver->spooled, archiver->scan.next_spooled, WAL_NAME_MAX);
        archive_push(archiver->push, archiver->spooled, PUSH_FROM_SPOOL, archiver->segment_size);
        return;
    }
    progress_choose_inherited(&archiver->leader, &last_probe(archiver)->view.timeline);
    enum push_source skipped = archiver->leader.reserving == archiver->leader.ledger.reported
                                   ? PUSH_REPORTED
                                   : PUSH_RESERVATION;
    archive_push(archiver->push,
                 wal_file_name(progress_chosen(&archiver->leader), archiver->segment_size, name),
                 archiver->leader.reserving != 0 ? skipped : PUSH_FROM_PG_WAL,
                 archiver->segment_size);
}

/* ---- scanning ---- */

static void run_scan(void *arg)
{
    struct scan_job *job = arg;
    char wal[LIMIT_PATH];
    if (job->remove[0] != '\0')
        (void)spool_remove(&job->paths, job->remove, &job->err);
    if (job->save[0] != '\0')
        (void)spool_save(&job->paths, path_join(wal, job->paths.data, "pg_wal"), job->save,
                         job->redo, true, &job->err);
    if (job->received != 0)
        (void)wal_clear_received_padding(path_join(wal, job->paths.data, "pg_wal"),
                                         job->query.segment_size, job->received, &job->err);
    if (job->received != 0 && job->marks_received)
        wal_mark_received_done(wal, job->query.segment_size, job->received);
    enum err_code marked =
        wal_mark_missed_ready(path_join(wal, job->paths.data, "pg_wal"), job->query.segment_size,
                              job->completed, &job->err);
    spool_scan(&job->paths, &job->query, &job->scan);
    job->scan.readable &= marked == ERR_OK;
}

static void update_progress(struct archiver *archiver, const struct scan_job *job)
{
    const struct unarchived found = { .readable = job->scan.readable,
                                      .ready = job->scan.ready,
                                      .spooled = job->scan.spooled,
                                      .history_ready = job->scan.history_ready,
                                      .oldest_ready = job->scan.oldest_ready_segment,
                                      .tli = job->query.tli,
                                      .oldest_of_tli = job->scan.oldest_of_timeline };
    unsigned still_spooled = archiver->scan.spooled;
    if (job->remove[0] != '\0' && still_spooled > 0)
        still_spooled--;
    report_note_scan(&archiver->former, &found, still_spooled);
    if (acts_as_leader(archiver) && job->writing.tli != 0 &&
        job->writing.tli == last_probe(archiver)->view.timeline.tli)
        progress_note_scan(&archiver->leader, &found, job->writing, job->follows_queueing);
}

static void on_scanned(void *arg)
{
    auto_free struct scan_job *job = arg;
    struct archiver *archiver = job->archiver;
    uint64_t before = archiver->leader.ledger.next + archiver->former.report.next;
    archiver->upkeep.work = source_free(archiver->upkeep.work);
    update_progress(archiver, job);
    archiver->scan = job->scan;
    archiver->disk_error = job->err;
    archive_next_file(archiver);
    if (job->save[0] != '\0' && job->err.code == ERR_OK)
        archiver->upkeep.due = archiver_now(archiver);
    if (before != archiver->leader.ledger.next + archiver->former.report.next ||
        !mono_before(archiver_now(archiver), archiver->upkeep.due))
        pg_server_changed(archiver->upkeep.server);
}

/* Returns the end of the segments that this member has received, once after it begins to stream or
 * to lead; else 0. The ledger has those that a former primary has not archived. */
static uint64_t newly_received_end(struct archiver *archiver, const struct view *view)
{
    const struct timeline *timeline = &view->pg.timeline;
    bool archives = last_probe(archiver)->facts.archive_mode != ARCHIVE_OFF;
    bool streamed = archiver->received_marked;
    archiver->received_marked = archives && acts_as_standby(archiver) && view->pg.standby.streaming;
    if (archiver->received_marked && !streamed)
        return view->pg.position / archiver->segment_size;
    if (!acts_as_leader(archiver) || timeline->n == 0 ||
        archiver->leader.ledger.tli != timeline->tli || archiver->inherited_on == timeline->tli)
        return 0;
    archiver->inherited_on = timeline->tli;
    return timeline->entries[timeline->n - 1].switch_at / archiver->segment_size;
}

static void start_scan(struct archiver *archiver, const struct view *view)
{
    enum archive_mode mode = last_probe(archiver)->facts.archive_mode;
    bool idle = view->pg.state == PG_UP && mode == ARCHIVE_OFF;
    struct scan_job *job = mem_struct(struct scan_job);
    job->archiver = archiver;
    job->paths = archiver->upkeep.server->paths;
    job->query = (struct spool_query){ archiver->segment_size, archiver->former.written_to.tli };
    memcpy(job->query.after, archiver->spooled, WAL_NAME_MAX);
    if (archiver->spooled_done)
        memcpy(job->remove, archiver->spooled, WAL_NAME_MAX);
    archiver->spooled_done = false;
    if (acts_as_standby(archiver) && mode == ARCHIVE_ON)
        memcpy(job->save, archiver->scan.oldest_ready, WAL_NAME_MAX);
    job->received = newly_received_end(archiver, view);
    job->follows_queueing = archiver->leader.queued;
    job->marks_received = mode == ARCHIVE_ON;
    controldata_redo_file(&archiver->found->control, job->redo);
    if (acts_as_leader(archiver) && mode != ARCHIVE_OFF)
        job->writing =
            (struct wal_file){ view->pg.timeline.tli, view->pg.position / archiver->segment_size };
    if (job->writing.tli != 0 && job->writing.tli == archiver->leader.ledger.tli)
        job->completed = (struct wal_range){ job->writing.tli, archiver->leader.ledger.next,
                                             job->writing.segment };
    archiver->upkeep.due = mono_add(view->now, idle ? SCAN_IDLE_MS : SCAN_MS);
    archiver->upkeep.work =
        loop_work(archiver->upkeep.server->loop, run_scan, on_scanned, free, job);
}

/* ---- the cycle ---- */

/* A report would count that segment as archived. Without one, the next leader archives it. */
static bool ledger_needs_missed_segment(const struct archiver *archiver)
{
    struct wal_file missed;
    return wal_file_parse(archiver->found->dir.missed_segment, archiver->segment_size, &missed) &&
           missed.segment >= ledger_oldest_needed(&archiver->leader.ledger);
}

/* Notes the last complete segment of this former primary while it is stopped. Only then do its
 * .done files prove archiving, because a standby marks everything .done. After the crash recovery for
 * its rewind, only standby.signal tells a standby from a primary. */
static void note_end_of_own_wal(struct archiver *archiver, const struct view *view)
{
    struct wal_file end;
    const struct pg_view *pg = &view->pg;
    if (pg->state != PG_DOWN || !pg->down.was_primary || pg->down.rewinding ||
        archiver->found->dir.signal != STANDBY_SIGNAL_ABSENT ||
        pg->system_id != view->dcs.initialize ||
        !wal_file_parse(archiver->found->dir.newest_segment, archiver->segment_size, &end) ||
        end.tli != pg->timeline.tli || ledger_needs_missed_segment(archiver))
        return;
    if (report_note_stop(&archiver->former, end))
        archiver->upkeep.due = archiver->progress_at = view->now;
}

static void update_leader_ledger(struct archiver *archiver, const struct view *view)
{
    const struct leader_facts facts = {
        .leader_key = view->dcs.leader_create_revision,
        .archives = last_probe(archiver)->facts.archive_mode != ARCHIVE_OFF,
        .timeline = &view->pg.timeline,
        .segment_size = archiver->segment_size,
        .reports = archiver->keys.reports,
        .n_reports = archiver->keys.n_reports,
        .ignore_before = ignore_before_file(archiver),
    };
    if (progress_lead(&archiver->leader, &facts))
        archiver->retry_at = mono_add(view->now, REPORT_WAIT_MS);
}

/* Timelines begin again after a major upgrade, and positions after a restore in place. */
static void follow_identity(struct archiver *archiver, const struct view *view)
{
    const struct upgrade *record = &view->dcs.upgrade;
    bool restored = archiver->restore != record->restored.id;
    archiver->restore = record->restored.id;
    archiver->restore_unfinished = restore_is_unfinished(record);
    if (restored && record->phase == UPGRADE_COMMITTED && upgrade_is_restore(record) &&
        text_equal(record->leader, view->self))
        progress_note_restore(&archiver->leader, archiver->system_id == view->dcs.initialize);
    if (archiver->system_id != 0 &&
        (restored || archiver->system_id == upgrade_predecessor(record))) {
        report_withdraw(&archiver->former);
        archiver->leader.leader_key = archiver->inherited_on = 0;
    }
    archiver->system_id = view->dcs.initialize;
}

void archiver_update(struct archiver *archiver, const struct view *view,
                     const struct archive_keys *keys)
{
    const struct scan_result *found = archiver->found;
    bool up = view->pg.state == PG_UP;
    if (found->control_known)
        archiver->segment_size = found->control.segment_size;
    archiver->keys_known = view->dcs.loaded && archiver->segment_size != 0;
    if (!archiver->keys_known)
        return;
    archiver->keys = *keys;
    follow_identity(archiver, view);
    (void)upkeep_set_role(&archiver->upkeep, archive_task_role(view));
    archiver->leads_standby_cluster = is_running_standby_leader(view);
    progress_read_ledger(&archiver->leader, &keys->ledger, view->dcs.leader_create_revision);
    if (archiver->leads_standby_cluster)
        archiver->leader.ledger = (struct archive_ledger){ .tli = 0 };
    if (acts_as_leader(archiver))
        update_leader_ledger(archiver, view);
    else
        archiver->leader.queued = false;
    note_end_of_own_wal(archiver, view);
    if (archiver->spool_fails || mono_diff(view->now, archiver->progress_at) > PROGRESS_TIMEOUT_MS)
        archiver->former.report.busy = false;
    update_gap_alarm(archiver);
    update_backlog_alarm(archiver);
    archive_conflict_update(archiver->conflict, view,
                            acts_as_leader(archiver) ? &archiver->leader.ledger : NULL,
                            is_archiver_behind(archiver));
    if (!up)
        archiver->upkeep.due = mono_min(archiver->upkeep.due, mono_add(view->now, SCAN_MS));
    if (view->pg.standby.streaming && !archiver->received_marked &&
        last_probe(archiver)->facts.archive_mode == ARCHIVE_ON && acts_as_standby(archiver))
        archiver->upkeep.due = view->now;
    if (upkeep_is_due(&archiver->upkeep, view->now))
        start_scan(archiver, view);
}

void archiver_note_backlog_saved(struct archiver *archiver)
{
    archiver->former.backlog_saved = true;
}

const struct archive_ledger *archiver_ledger_to_publish(const struct archiver *archiver)
{
    bool in_use = archiver->leader.ledger.tli != 0 || archiver->keys.ledger.tli != 0;
    return (acts_as_leader(archiver) || archiver->leads_standby_cluster) && in_use
               ? &archiver->leader.ledger
               : NULL;
}

const struct archive_ledger *archiver_known_ledger(const struct archiver *archiver)
{
    return archiver->keys_known ? &archiver->leader.ledger : NULL;
}

void archiver_fill_view(const struct archiver *archiver, struct view *view)
{
    const struct pg_server *server = archiver->upkeep.server;
    view->pg.foreign_timeline = archiver->leader.ledger.foreign;
    view->pg.has_archived = !archiver->keys_known || archiver->leader.ledger.tli != 0;
    view->pg.repository =
        server->config->backup.enabled && !server->settings->isolated &&
        parameters_find(server->settings->parameters, "archive_command") == NULL &&
        parameters_find(server->settings->parameters, "archive_library") == NULL;
}

void archiver_set_foreign_timeline(struct archiver *archiver, uint32_t tli)
{
    if (!acts_as_leader(archiver) || archiver->leader.ledger.foreign == tli)
        return;
    archiver->leader.ledger.foreign = tli;
    pg_server_changed(archiver->upkeep.server);
}

const struct archive_report *archiver_report_to_publish(const struct archiver *archiver)
{
    return report_to_publish(&archiver->former, &archiver->leader.ledger);
}

uint64_t archiver_backlog(const struct archiver *archiver)
{
    return archiver->scan.ready + archiver->scan.spooled + count_inherited(archiver);
}

bool archiver_is_behind(const struct archiver *archiver)
{
    return archiver->scan.spooled + count_inherited(archiver) > 0 || is_archiver_behind(archiver) ||
           (acts_as_leader(archiver) && archiver->scan.ready > 0 &&
            last_probe(archiver)->facts.archiver_failed);
}

uint64_t archiver_lag_s(const struct archiver *archiver)
{
    int64_t age_s = archiver->scan.oldest_ready_age_s;
    return archiver->scan.ready > 0 && age_s > 0 ? (uint64_t)age_s : 0;
}

bool archiver_oldest_needed_lsn(const struct archiver *archiver, lsn_t *ret_lsn)
{
    const struct archive_ledger *ledger = &archiver->leader.ledger;
    bool needs = ledger->tli != 0 && (!acts_as_leader(archiver) || ledger->n > 0);
    *ret_lsn = needs ? ledger_oldest_needed(ledger) * archiver->segment_size : LSN_NONE;
    return archiver->keys_known && archiver->upkeep.role != TASK_ROLE_NONE;
}

struct archiver *archiver_new(const struct pg_server *server, const struct scan_result *found)
{
    struct archiver *archiver = mem_struct(struct archiver);
    archiver->upkeep.server = server;
    archiver->found = found;
    archiver->push = archive_push_new(server, on_archive_result, archiver);
    archiver->conflict = archive_conflict_new(server, found);
    return archiver;
}

void archiver_free(struct archiver *archiver)
{
    archive_push_free(archiver->push);
    archive_conflict_free(archiver->conflict);
    upkeep_done(&archiver->upkeep);
    free(archiver);
}
