#include "sidecar/postgres/restore_watch.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "sidecar/core/rejoin/remote.h"
#include "sidecar/core/view/cluster_kind.h"

enum { PROMOTING_MS = 200, IDLE_MS = 2000, CHECK_TIMEOUT_MS = 2000, BYPASS_MS = 30000 };
enum {
    FATAL_EXITS = 2, /* one exit may have any cause */
    TRIAL_MS = 3000, /* a command that was fatal runs this long before a promotion relies on it */
    FORGET_EXITS_MS = 300000,
};

struct restore_watch {
    const struct pg_server *server;
    struct pg_conf *conf;
    struct upstream *upstream;
    const struct archiver *archiver;
    const struct scan_result *found;

    struct tool_call *tool;
    struct mono check_at;
    bool promoting;
    lsn_t replayed;
    long pid;          /* PID of the running restore_command; 0: none */
    struct mono since; /* when that restore_command was first seen running */
    int64_t stalled_ms;
    struct conf_archive archive;
    struct mono bypass_ends_at; /* when to end the bypass if it has not helped */
    bool returning; /* restore_command is enabled again, but the server is not reloaded yet */
    bool needed;    /* a bypass did not help: do not repeat it, except to promote */
    bool ledger_read;
    unsigned exits_seen;
    unsigned exits; /* consecutive exits of a standby that had a restore_command */
    struct mono exited_at, enabled_at;
};

/* Updates how long restore_command has been running. A promotion runs it several times, so during
 * one the time accumulates across those runs until replay advances. */
static void on_restore_command_checked(void *arg, const struct tool_result *result)
{
    struct restore_watch *watch = arg;
    struct mono now = loop_now(watch->server->loop);
    long pid = strtol(result->output + strcspn(result->output, "0123456789"), NULL, 10);
    watch->tool = tool_call_free(watch->tool);
    if (pid == 0 || watch->pid == 0 || (pid != watch->pid && !watch->promoting))
        watch->since = now;
    watch->pid = pid;
    watch->stalled_ms = mono_diff(now, watch->since);
}

/* May a standby without sessions still be making progress without the archive? Enabling a fatal
 * command would make it replay the same WAL again and again. */
static bool may_still_replay(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    bool only_source =
        view->tags.nostream || pg->standby.wal_missing ||
        (remote_is_wal_source(view) && !view->policy.remote_streams && !view->policy.promoting) ||
        (pg->in_backup && !view_other_leads(view));
    return !view_standby_is_running(view) && !only_source;
}

static void end_bypass_if_due(struct restore_watch *watch, struct view *view, bool healthy)
{
    bool fatal = watch->exits >= FATAL_EXITS;
    if (fatal && may_still_replay(view))
        watch->bypass_ends_at = mono_add(view->now, BYPASS_MS);
    bool needed = !fatal && (view->pg.standby.wal_missing || view_needs_archive(view));
    /* A promotion that may skip a fatal command must not meet it again. */
    bool due = !mono_before(view->now, watch->bypass_ends_at) && !(fatal && watch->promoting);
    if (!healthy && !needed && !due) {
        view->pg.standby.wal_missing = false; /* the archive may have it (I2) */
        return;
    }
    watch->enabled_at = view->now;
    watch->returning = true;
    log_info("restore_command is enabled again");
    watch->archive.bypassed = false;
    conf_set_archive(watch->conf, watch->archive);
    watch->needed = !healthy;
    view->pg.standby.wal_missing = false; /* the archive may have the missing WAL */
    upstream_reset(watch->upstream);
    conf_compare_with_disk(watch->conf);
}

/* Lets recovery read the backup repository, but only while the upstream lacks the next WAL, or if
 * this member may be promoted without WAL that the last leader has reported (I2). */
static void update_repository_use(struct restore_watch *watch, struct view *view, bool healthy)
{
    /* A backup that was restored without a leader has no other way to become consistent. */
    bool restored = view->policy.clone_without_leader && !view->dcs.leader_exists &&
                    view->pg.state != PG_UP && watch->found->dir.backup_label;
    bool may_promote = !view->policy.pause || view_failover_due(view) || view->lease.owns_key;
    bool behind = may_promote && view_needs_archive(view) && view->pg.position < view->dcs.optime;
    bool lacks = view->pg.standby.wal_missing || view->tags.nostream || restored || behind;
    bool wanted = (watch->archive.from_repository || lacks) && !healthy;
    if (!watch->server->config->backup.enabled || wanted == watch->archive.from_repository)
        return;
    watch->archive.from_repository = wanted;
    conf_set_archive(watch->conf, watch->archive);
    if (wanted) {
        watch->returning = true;
        log_info("fetching the missing WAL from the backup repository");
        view->pg.standby.wal_missing = false;
        upstream_reset(watch->upstream);
    }
    conf_compare_with_disk(watch->conf);
}

/* Limits recovery to the newest timeline that this cluster has archived (the archive ledger). Until
 * the leader has archived its history file, the archive's latest may be another cluster's. */
static void update_newest_timeline(struct restore_watch *watch)
{
    const struct archive_ledger *ledger = archiver_known_ledger(watch->archiver);
    if (ledger == NULL || (watch->ledger_read && (ledger->tli == watch->archive.newest_timeline ||
                                                  ledger->history_pending)))
        return;
    watch->ledger_read = true;
    watch->archive.newest_timeline = ledger->tli;
    conf_set_archive(watch->conf, watch->archive);
    if (watch->archive.from_repository)
        conf_compare_with_disk(watch->conf);
}

/* Tries the next start without restore_command if the standby keeps exiting with it. If that start
 * fails too, the command was not the cause, or recovery cannot begin without it. */
static void bypass_if_fatal(struct restore_watch *watch, unsigned exits, const struct view *view,
                            bool healthy)
{
    if (healthy ||
        (!watch->archive.bypassed && mono_diff(view->now, watch->exited_at) > FORGET_EXITS_MS))
        watch->exits = 0;
    if (exits == watch->exits_seen)
        return;
    watch->exits_seen = exits;
    watch->exited_at = view->now;
    if (watch->archive.bypassed) {
        watch->exits = 0;
        watch->archive.bypassed = false;
        conf_set_archive(watch->conf, watch->archive);
    } else if (conf_role(watch->conf)->standby && conf_reads_archive(watch->conf) &&
               ++watch->exits >= FATAL_EXITS) {
        log_warn(
            "the standby keeps exiting; starting it without restore_command, whose exit status above 125 is fatal. Check the server log and the archive");
        restore_watch_bypass(watch);
    }
}

void restore_watch_update(struct restore_watch *watch, unsigned exits, struct view *view)
{
    const struct pg_view *pg = &view->pg;
    const struct probe_state *probe = probe_state(watch->server->probe);
    lsn_t replayed = probe->facts.replayed;
    bool streams = pg->standby.streaming && probe->not_streaming_since.ms == MONO_NEVER.ms;
    bool healthy = pg->state == PG_UP && (!pg->in_recovery || streams);
    bool recovers = (pg->state == PG_UP || pg->state == PG_STARTING) && pg->in_recovery && !healthy;
    bool promoting = view->lease.owns_key && cluster_kind(view)->leader_is_primary;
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
    watch->returning &= conf_busy(watch->conf) || pg->pending_reload;
    update_newest_timeline(watch);
    bypass_if_fatal(watch, exits, view, healthy);
    update_repository_use(watch, view, healthy);
    if (watch->archive.bypassed)
        end_bypass_if_due(watch, view, healthy);
    view->pg.standby.archive_skipped = watch->archive.bypassed || watch->returning;
    view->pg.standby.archive_fatal =
        watch->exits >= FATAL_EXITS &&
        (view->pg.standby.archive_skipped || mono_diff(view->now, watch->enabled_at) < TRIAL_MS);
    bool only_source = remote_is_wal_source(view) && !view->policy.remote_streams;
    if ((watch->needed && !watch->promoting) || only_source)
        return;
    view->pg.standby.restore_stalled_ms = watch->stalled_ms;
    if (mono_before(view->now, watch->check_at) || tools_busy(watch->server->tools))
        return;
    watch->check_at = mono_add(view->now, interval_ms);
    if (!conf_reads_archive(watch->conf))
        return;
    const char *const args[] = { GUARD_FIND_RESTORE_COMMAND, watch->server->paths.data, NULL };
    watch->tool = pg_server_run_program(watch->server, GUARD_PROGRAM, args, CHECK_TIMEOUT_MS,
                                        on_restore_command_checked, watch);
}

void restore_watch_bypass(struct restore_watch *watch)
{
    watch->archive.bypassed = true;
    conf_set_archive(watch->conf, watch->archive);
    watch->bypass_ends_at = mono_add(loop_now(watch->server->loop), BYPASS_MS);
}

struct restore_watch *restore_watch_new(const struct pg_server *server, struct pg_conf *conf,
                                        struct upstream *upstream, const struct archiver *archiver,
                                        const struct scan_result *found)
{
    struct restore_watch *watch = mem_struct(struct restore_watch);
    *watch = (struct restore_watch){ server, conf, upstream, archiver, found };
    /* The first start can come before the ledger is read, and PostgreSQL keeps any history file
     * that it has fetched. */
    watch->archive.newest_timeline = 1;
    conf_set_archive(conf, watch->archive);
    return watch;
}

void restore_watch_free(struct restore_watch *watch)
{
    tool_call_free(watch->tool);
    free(watch);
}
