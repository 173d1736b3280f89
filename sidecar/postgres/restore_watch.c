#include "sidecar/postgres/restore_watch.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "sidecar/core/remote.h"
#include "sidecar/postgres/processes.h"
#include "sidecar/postgres/steps/op.h"

enum { PROMOTING_MS = 200, IDLE_MS = 2000, CHECK_TIMEOUT_MS = 2000, BYPASS_MS = 30000 };

/* A promotion runs restore_command several times, so during one the stall time accumulates across
 * those runs until replay advances. */
static void on_restore_command_checked(void *arg, const struct tool_result *result)
{
    struct postgres *postgres = arg;
    struct restore_watch *watch = &postgres->restore;
    struct mono now = loop_now(postgres->parts.loop);
    long pid = strtol(result->output + strcspn(result->output, "0123456789"), NULL, 10);
    watch->tool = tool_call_free(watch->tool);
    if (pid == 0 || watch->pid == 0 || (pid != watch->pid && !watch->promoting))
        watch->since = now;
    watch->pid = pid;
    watch->stalled_ms = mono_diff(now, watch->since);
}

static void end_bypass_if_due(struct postgres *postgres, struct view *view, bool healthy)
{
    struct restore_watch *watch = &postgres->restore;
    if (!healthy && !view->pg.wal_missing && mono_before(view->now, watch->bypass_ends_at) &&
        !view_needs_archive(view))
        return;
    watch->returning = true;
    log_info("restore_command is enabled again");
    watch->bypassed = false;
    watch->needed = !healthy;
    view->pg.wal_missing = false; /* the archive may have it */
    upstream_reset(postgres);
    conf_compare(postgres);
}

/* Recovery reads the backup repository only while the upstream lacks the WAL that comes next, or if
 * this member may be promoted without WAL that the last leader has reported (I2). */
static void update_repository_use(struct postgres *postgres, struct view *view, bool healthy)
{
    struct restore_watch *watch = &postgres->restore;
    /* A backup that was restored without a leader has no other way to become consistent. */
    bool restored = view->policy.clone_without_leader && !view->dcs.leader_exists &&
                    view->pg.state != PG_UP && postgres->scan.result.dir.backup_label;
    bool may_promote = !view->policy.pause || view_failover_due(view) || view->lease.owns_key;
    bool behind = may_promote && view_needs_archive(view) && view->pg.position < view->dcs.optime;
    bool lacks = view->pg.wal_missing || view->tags.nostream || restored || behind;
    bool wanted = (watch->from_repository || lacks) && !healthy;
    if (!postgres->parts.config->backup.enabled || wanted == watch->from_repository)
        return;
    watch->from_repository = wanted;
    if (wanted) {
        watch->returning = true;
        log_info("fetching the missing WAL from the backup repository");
        view->pg.wal_missing = false;
        upstream_reset(postgres);
    }
    conf_compare(postgres);
}

/* Tracks the newest timeline in the archive ledger. Until the leader has archived its history file,
 * the latest one in the archive may belong to another cluster. */
static void update_newest_timeline(struct postgres *postgres)
{
    struct restore_watch *watch = &postgres->restore;
    const struct archive_ledger *ledger = archiver_known_ledger(postgres->archiver);
    if (ledger == NULL ||
        (watch->ledger_read && (ledger->tli == watch->newest_timeline || ledger->history_pending)))
        return;
    watch->ledger_read = true;
    watch->newest_timeline = ledger->tli;
    if (watch->from_repository)
        conf_compare(postgres);
}

/* The first start can come before the ledger is read, and PostgreSQL keeps any history file that it
 * has fetched. */
void restore_watch_update(struct postgres *postgres, struct view *view)
{
    struct restore_watch *watch = &postgres->restore;
    const struct pg_view *pg = &view->pg;
    const struct probe_state *probe = probe_state(postgres->probe);
    lsn_t replayed = probe->facts.replayed;
    bool streams = pg->streaming && probe->not_streaming_since.ms == MONO_NEVER.ms;
    bool healthy = pg->state == PG_UP && (!pg->in_recovery || streams);
    bool recovers = (pg->state == PG_UP || pg->state == PG_STARTING) && pg->in_recovery && !healthy;
    bool promoting = view->lease.owns_key && !view->policy.standby_cluster;
    int64_t interval_ms = promoting ? PROMOTING_MS : IDLE_MS;
    if (!recovers || replayed != watch->replayed) {
        watch->tool = tool_call_free(watch->tool);
        watch->pid = watch->stalled_ms = 0;
        watch->check_at = mono_add(view->now, interval_ms);
        watch->bypass_ends_at = mono_add(view->now, BYPASS_MS);
    }
    watch->replayed = replayed;
    watch->promoting = promoting;
    watch->needed &= !healthy;
    watch->check_at = mono_min(watch->check_at, mono_add(view->now, interval_ms));
    watch->returning &= postgres->compare != NULL || postgres->writing || pg->pending_reload;
    update_newest_timeline(postgres);
    update_repository_use(postgres, view, healthy);
    if (watch->bypassed)
        end_bypass_if_due(postgres, view, healthy);
    view->pg.archive_skipped = watch->bypassed || watch->returning;
    bool only_source = remote_is_source(view) && !view->policy.remote_streams;
    if ((watch->needed && !watch->promoting) || only_source)
        return;
    view->pg.restore_stalled_ms = watch->stalled_ms;
    if (mono_before(view->now, watch->check_at) || tools_busy(postgres->tools))
        return;
    watch->check_at = mono_add(view->now, interval_ms);
    if (!postgres_reads_archive(postgres))
        return;
    const char *const args[] = { "-c", FIND_RESTORE_COMMAND, postgres->paths.data, NULL };
    watch->tool = tools_run(postgres->tools,
                            &(struct tool_spec){ .program = "/bin/sh",
                                                 .args = args,
                                                 .deadline = mono_add(view->now, CHECK_TIMEOUT_MS),
                                                 .done = on_restore_command_checked,
                                                 .arg = postgres });
}

void pg_bypass_archive(struct pg_op *op)
{
    op->pg->restore.bypassed = true;
    op->pg->restore.bypass_ends_at = mono_add(loop_now(op->pg->parts.loop), BYPASS_MS);
    op_done(op);
}
