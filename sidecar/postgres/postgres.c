#include "sidecar/postgres/postgres.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/remote.h"
#include "sidecar/postgres/context.h"

enum {
    FOLLOW_STUCK_MS = 5000, /* a standby that has not streamed for this long may have diverged */
    READ_ROLE_MS = 2000,    /* time allowed to read the role of an already running server */
};

static void notify_view_stale(void *arg)
{
    struct postgres *postgres = arg;
    postgres->parts.stale(postgres->parts.arg);
}

static void on_probed(void *arg);

struct postgres *postgres_new(const struct postgres_parts *parts)
{
    struct postgres *postgres = mem_struct(struct postgres);
    struct err err = { .code = ERR_OK };
    postgres->parts = *parts;
    postgres->warned = mem_struct(struct text);
    *postgres->warned = text_new(LIMIT_FILE);
    postgres->activity = MEMBER_STATE_UNKNOWN;
    postgres->clone_percent = -1;
    postgres->state = PG_STARTING; /* until the guard reports that no server is running */
    postgres->state_since = loop_now(parts->loop);
    postgres->created_at = postgres->state_since;
    postgres->paths_valid = pg_paths_init(parts->config, &postgres->paths, &err) == ERR_OK;
    if (!postgres->paths_valid)
        log_error("configuration: %s", err.text);
    postgres->stale = loop_defer(parts->loop, notify_view_stale, postgres);
    postgres->tools = tools_new(parts->loop, parts->guard, parts->config->postgresql.bin_dir);
    tools_set_names(postgres->tools, &parts->config->postgresql);
    listen_name_resolve(postgres, false);
    postgres->probe =
        probe_new(parts->loop, &postgres->parts.config, &postgres->paths, on_probed, postgres);
    postgres->stall = stall_watch_new(postgres);
    remote_watch_settings(postgres);
    fallback_begin(postgres);
    hba_begin(postgres);
    reject_begin(&postgres->rejects);
    watch_begin(postgres);
    postgres->passwords = passwords_new(postgres);
    postgres->slots = slots_new(parts->loop, postgres->paths.slots);
    postgres->slot_upkeep = slot_upkeep_new(postgres);
    postgres->archiver = archiver_new(postgres);
    postgres->retention = retention_new(postgres);
    postgres->declared = declared_new(postgres);
    if (postgres->paths_valid)
        datadir_scan_init(postgres);
    postgres_guard_changed(postgres);
    return postgres;
}

struct postgres *postgres_free(struct postgres *postgres)
{
    if (postgres == NULL)
        return NULL;
    datadir_scan_done(postgres);
    listen_name_end(postgres);
    upstream_reset(postgres);
    remote_watch_end(postgres);
    wal_pins_end(&postgres->pins);
    source_free(postgres->compare);
    fallback_end(postgres);
    hba_end(postgres);
    watch_end(postgres);
    reject_end(&postgres->rejects);
    passwords_free(postgres->passwords);
    stall_watch_free(postgres->stall);
    probe_free(postgres->probe);
    free(postgres->pending);
    slots_free(postgres->slots);
    slot_upkeep_free(postgres->slot_upkeep);
    declared_free(postgres->declared);
    retention_free(postgres->retention);
    archiver_free(postgres->archiver);
    tool_call_free(postgres->restore.tool);
    tool_call_free(postgres->unmanaged.tool);
    tools_free(postgres->tools);
    source_free(postgres->stale);
    text_done(postgres->warned);
    free(postgres->warned);
    conf_files_done(&postgres->wanted);
    free(postgres);
    return NULL;
}

/* ---- changes of the settings, the guard and the probe ---- */

static void reconfigure(struct postgres *postgres)
{
    hba_retry(postgres);
    fallback_update_alarm(postgres);
    reject_forget(postgres, false);
    postgres->pending_round = 0;
    conf_compare(postgres);
    probe_refresh_settings(postgres->probe);
}

void postgres_settings_changed(struct postgres *postgres, const struct settings *settings)
{
    postgres->parts.settings = settings;
    slot_upkeep_settings_changed(postgres->slot_upkeep);
    remote_watch_settings(postgres);
    reconfigure(postgres);
}

void postgres_config_changed(struct postgres *postgres, const struct config *config)
{
    postgres->parts.config = config;
    declared_reload(postgres->declared);
    reject_forget(postgres, true);
    /* The administrator may have edited a file so that the sidecar can connect again. */
    if (postgres->state == PG_STARTING)
        postgres->reload_due = true;
    reconfigure(postgres);
}

/* Records that a postmaster has exited. That is a failed start if it never answered a query and no
 * stop was intended. */
static void record_postmaster_exit(struct postgres *postgres, const struct guard_status *guard)
{
    struct start_history *starts = &postgres->starts;
    bool wanted = starts->stop_requested || guard->killed_by_deadline || guard->stop_requested;
    starts->stop_requested = false;
    if (starts->answered && wanted)
        fallback_stopped(postgres);
    if (starts->answered || wanted)
        return;
    starts->failures++;
    fallback_start_failed(postgres);
    snprintf(postgres->last_error, sizeof(postgres->last_error),
             "PostgreSQL exited during startup (%s %d), %u times in a row; see the "
             "server log",
             WIFSIGNALED(guard->exit_status) ? "signal" : "exit status",
             WIFSIGNALED(guard->exit_status) ? WTERMSIG(guard->exit_status)
                                             : WEXITSTATUS(guard->exit_status),
             starts->failures);
    log_warn("%s", postgres->last_error);
}

/* Resets the per-postmaster state when the guard has started a new child, or is itself new. */
static void track_new_postmaster(struct postgres *postgres, const struct guard_status *guard)
{
    struct start_history *starts = &postgres->starts;
    bool same_guard = starts->guard_since.ms == guard->guard_since.ms;
    bool running = guard->child == GUARD_CHILD_RUNNING;
    if (starts->running)
        record_postmaster_exit(postgres, guard);
    starts->answered = false;
    postgres->shutdown_at = LSN_NONE;
    starts->stop_requested = false;
    upstream_reset(postgres); /* the data and the upstream may have changed */
    postgres->pending_round = 0;
    if (!same_guard)
        postgres->binary_version = 0; /* the image may have changed */
    if (!same_guard && postgres->paths_valid && postgres->state == PG_DOWN)
        datadir_rescan(postgres);
    if (!running && same_guard)
        record_postmaster_exit(postgres,
                               guard); /* it started and exited between two status reports */
    /* The server was started by a previous sidecar, and may have missed a change of the files. */
    if (running && !same_guard)
        postgres->reload_due = true;
}

static void apply_guard_status(struct postgres *postgres, const struct guard_status *guard)
{
    struct start_history *starts = &postgres->starts;
    bool running = guard->child == GUARD_CHILD_RUNNING;
    if (starts->child != guard->children || starts->guard_since.ms != guard->guard_since.ms)
        track_new_postmaster(postgres, guard);
    else if (starts->running && guard->child == GUARD_CHILD_NONE)
        record_postmaster_exit(postgres, guard);
    /* A DYING child counts as running until the guard reports that no process is left (G1). */
    if (running || guard->child == GUARD_CHILD_NONE)
        starts->running = running;
    starts->child = guard->children;
    starts->guard_since = guard->guard_since;
    probe_set_running(postgres->probe, running || postgres->unmanaged.running, guard->children);
    fallback_guard_changed(postgres);
}

static enum pg_state current_pg_state(const struct postgres *postgres)
{
    const struct guard_status *guard = guard_client_status(postgres->parts.guard);
    const struct probe_state *probe = probe_state(postgres->probe);
    bool known = guard->connected || guard->guard_since.ms != 0;
    if (known && guard->child == GUARD_CHILD_NONE)
        return PG_DOWN;
    if (guard->child == GUARD_CHILD_DYING || postgres->starts.stop_requested)
        return PG_STOPPING;
    if (!probe->queryable)
        return PG_STARTING;
    /* For a server that was already running, wait briefly until its upstream and
     * synchronous_standby_names have been read from the disk. */
    int64_t for_ms = mono_diff(loop_now(postgres->parts.loop), postgres->created_at);
    return postgres->role_known || for_ms > READ_ROLE_MS ? PG_UP : PG_STARTING;
}

/* A postmaster loads its libraries and allocates its shared memory before it listens. */
static bool may_not_listen_yet(const struct postgres *postgres, const struct probe_state *probe)
{
    enum { LISTEN_MS = 30000 };
    return !probe->answered && probe->answered_at.ms == MONO_NEVER.ms &&
           mono_diff(loop_now(postgres->parts.loop), postgres->state_since) < LISTEN_MS;
}

static void update_probe_alarm(struct postgres *postgres)
{
    const struct probe_state *probe = probe_state(postgres->probe);
    if (probe->stale && !may_not_listen_yet(postgres, probe))
        alarm_raise(&postgres->alarms, ALARM_PROBE_FAILING,
                    "cannot query PostgreSQL: %s. This member is not ready and cannot be promoted; "
                    "see the server log",
                    probe->last_error);
    else
        alarm_clear(&postgres->alarms, ALARM_PROBE_FAILING);
}

static void update_pg_state(struct postgres *postgres)
{
    update_probe_alarm(postgres);
    enum pg_state state = current_pg_state(postgres);
    if (state == postgres->state)
        return;
    postgres->state = state;
    postgres->wal_read = postgres->fork_checked = false;
    postgres->shutdown_at = LSN_NONE;
    postgres->state_since = loop_now(postgres->parts.loop);
    if (state == PG_DOWN && postgres->paths_valid)
        datadir_rescan(postgres);
    if (state == PG_UP)
        postgres->last_error[0] = '\0';
    postgres_notify_changed(postgres);
}

static void refresh_state(struct postgres *postgres)
{
    const struct guard_status *guard = guard_client_status(postgres->parts.guard);
    if (guard->connected || guard->guard_since.ms != 0)
        apply_guard_status(postgres, guard);
    update_pg_state(postgres);
}

void postgres_guard_changed(struct postgres *postgres)
{
    refresh_state(postgres);
    postgres_notify_changed(postgres);
}

void postgres_note_stop_requested(struct postgres *postgres)
{
    if (!postgres->starts.running)
        return;
    postgres->starts.stop_requested = true;
    update_pg_state(postgres);
}

/* Updates the followers only after a successful probe round, which advances viewed_at. */
static void update_followers(struct postgres *postgres, const struct probe_state *probe)
{
    if (postgres->followers_updated_at.ms == probe->viewed_at.ms)
        return;
    postgres->followers_updated_at = probe->viewed_at;
    followers_update(postgres->followers, &probe->view, probe->viewed_at);
}

/* LSNs are left out: they change constantly, and the next regular cycle sees them soon enough. */
static struct probe_fingerprint compute_fingerprint(const struct probe_state *probe)
{
    const struct pg_view *view = &probe->view;
    struct probe_fingerprint fingerprint = { .n_senders = (unsigned)view->n_walsenders };
    fingerprint.flags =
        (probe->queryable ? 1u : 0) | (view->in_recovery ? 2u : 0) | (view->streaming ? 4u : 0) |
        (view->waiters > 0 ? 8u : 0) | (view->checkpointed ? 16u : 0) |
        (view->final_position != LSN_NONE ? 32u : 0) | (unsigned)view->sync_names << 8;
    fingerprint.timeline = view->timeline.tli;
    fingerprint.n_slots = (unsigned)probe->facts.n_slots;
    fingerprint.settings_round = probe->settings_round;
    for (size_t i = 0; i < view->n_walsenders; i++) {
        const struct walsender *sender = &view->walsenders[i];
        fingerprint.senders[i] = (sender->streaming ? 1u : 0) | (sender->only_one ? 2u : 0) |
                                 (sender->holds_slot ? 4u : 0) | (sender->sync ? 8u : 0) |
                                 (unsigned)sender->sync_priority << 8;
    }
    return fingerprint;
}

static bool is_replication_stuck(const struct postgres *postgres)
{
    const struct probe_state *probe = probe_state(postgres->probe);
    struct mono now = loop_now(postgres->parts.loop);
    return postgres->state == PG_UP && probe->view.in_recovery &&
           mono_diff(now, probe->not_streaming_since) > FOLLOW_STUCK_MS;
}

/* I2: a standby that is still replaying its own WAL has not asked for a stream yet. */
static bool is_starved_of_wal(const struct postgres *postgres)
{
    return is_replication_stuck(postgres) && probe_state(postgres->probe)->view.wal_exhausted;
}

/* A standby that is still starting may be replaying WAL, or waiting for WAL that never comes. The
 * server does not report which. */
static bool is_standby_start_slow(const struct postgres *postgres)
{
    struct mono now = loop_now(postgres->parts.loop);
    return postgres->state == PG_STARTING && postgres->role.standby &&
           mono_diff(now, postgres->state_since) > FOLLOW_STUCK_MS;
}

/* PostgreSQL pauses replay indefinitely at WAL from a primary with higher settings (such as
 * max_connections), even if they have since been lowered. The control file has those values. A
 * rescan makes them the minimums of this member's parameters, so lower ones become pending a
 * restart (postgres_replay_held). */
static void rescan_if_replay_paused(struct postgres *postgres, const struct pg_facts *facts)
{
    lsn_t paused_at = facts->paused ? facts->replayed : LSN_NONE;
    if (paused_at != LSN_NONE && paused_at != postgres->paused_at)
        datadir_rescan(postgres);
    postgres->paused_at = paused_at;
}

static void on_probed(void *arg)
{
    struct postgres *postgres = arg;
    const struct probe_state *probe = probe_state(postgres->probe);
    struct probe_fingerprint fingerprint = compute_fingerprint(probe);
    bool changed = memcmp(&fingerprint, &postgres->fingerprint, sizeof(fingerprint)) != 0;
    postgres->fingerprint = fingerprint;
    if (probe->answered && !postgres->starts.answered) {
        postgres->starts.answered = true;
        postgres->starts.failures = 0;
    }
    if (probe->queryable)
        update_followers(postgres, probe);
    update_pg_state(postgres);
    conf_update_role(postgres);
    fallback_probed(postgres);
    hba_probed(postgres);
    stall_watch_probed(postgres->stall);
    if (upstream_address_probed(postgres))
        conf_compare(postgres);
    rescan_if_replay_paused(postgres, &probe->facts);
    upstream_check_if_stuck(postgres,
                            is_starved_of_wal(postgres) || is_standby_start_slow(postgres));
    if (changed || postgres->busy || (fingerprint.flags & 8u) != 0)
        postgres_notify_changed(postgres);
}

void postgres_set_busy(struct postgres *postgres, bool busy)
{
    postgres->busy = busy;
    probe_set_busy(postgres->probe, busy);
}

/* ---- the view ---- */

static void fill_stopped_view(const struct postgres *postgres, struct pg_view *pg)
{
    const struct datadir_scan *scan = &postgres->scan;
    pg->dir = scan->dir_known ? scan->result.dir.dir : DATA_DIR_UNKNOWN;
    if (!postgres->paths_valid)
        pg->dir = DATA_DIR_BROKEN;
    pg->wrong_version = scan->dir_known && scan->result.wrong_version;
    pg->in_recovery = scan->result.dir.standby_signal;
    if (!scan->dir_known || !scan->result.control_known)
        return;
    pg->system_id = scan->result.control.system_id;
    pg->timeline = scan->result.timeline;
    pg->position = controldata_position(&scan->result.control);
    pg->clean_stop = controldata_clean(&scan->result.control);
    pg->was_primary = scan_result_was_primary(&scan->result);
    pg->rewinding = scan->result.dir.rewinding;
    pg->restoring = scan->result.dir.restoring;
    pg->wal_read = postgres->wal_read;
    pg->wal_verified_to = postgres->wal_read ? postgres->wal_verified_to : LSN_NONE;
    pg->fork_checked = postgres->fork_checked;
    pg->ends_by = postgres->fork_checked ? postgres->ends_by : LSN_NONE;
    pg->continues_at = postgres->fork_checked ? postgres->continues_at : LSN_NONE;
    pg->in_backup = scan_result_in_backup(&scan->result);
}

/* A standby that does not answer yet has at least the WAL that its control file names. */
static void fill_starting_view(const struct postgres *postgres, struct pg_view *pg)
{
    const struct datadir_scan *scan = &postgres->scan;
    pg->in_recovery = postgres->role.standby;
    if (!pg->in_recovery || !scan->dir_known || !scan->result.control_known)
        return;
    pg->timeline = scan->result.timeline;
    pg->position = controldata_position(&scan->result.control);
    pg->in_backup = scan_result_in_backup(&scan->result);
}

static void fill_running_view(const struct postgres *postgres, struct pg_view *pg)
{
    const struct probe_state *probe = probe_state(postgres->probe);
    const struct datadir_scan *scan = &postgres->scan;
    if (probe->answered)
        *pg = probe->view;
    else
        fill_starting_view(postgres, pg);
    pg->dir = DATA_DIR_VALID;
    pg->system_id = probe->system_id != 0        ? probe->system_id
                    : scan->result.control_known ? scan->result.control.system_id
                                                 : 0;
    pg->unobserved = probe->unobserved;
    pg->shutdown_at = postgres->shutdown_at;
    pg->replay_held = postgres_replay_held(postgres);
    pg->follow_stuck = is_replication_stuck(postgres) && !pg->streaming;
    pg->starved = is_starved_of_wal(postgres);
    pg->upstream_check = postgres->upstream.check;
    text_copy(pg->upstream_fault, sizeof(pg->upstream_fault), postgres->upstream.fault);
    pg->wal_missing = postgres->upstream.wal_missing;
    pg->archive = (probe->answered || pg->wal_missing) && postgres_reads_archive(postgres);
}

static bool slots_differ(struct postgres *postgres, const struct view *view)
{
    struct slot_plan plan;
    const struct settings *settings = postgres->parts.settings;
    const struct probe_state *probe = probe_state(postgres->probe);
    if (!settings->use_slots || view->pg.state != PG_UP ||
        (view->pg.in_recovery && !remote_self_leads(view)) || !probe->queryable)
        return false;
    slots_plan(postgres->slots, view->now, &probe->facts, settings->member_slots_ttl_s, &plan);
    return plan.n_create > 0 || plan.n_drop > 0;
}

const char *postgres_saved_dynamic_config(const struct postgres *postgres)
{
    return postgres->scan.config;
}

bool postgres_drop_slot(struct postgres *postgres, const char *member)
{
    char slot[LIMIT_NAME];
    member_slot_name(member, slot);
    return slots_expire_now(postgres->slots, slot);
}

/* A reload needs no session. Any reply shows that the postmaster has installed its SIGHUP
 * handler. */
static bool can_reload(const struct postgres *postgres)
{
    bool replied = probe_state(postgres->probe)->answered_at.ms != MONO_NEVER.ms;
    return postgres->state == PG_UP ||
           (postgres->state == PG_STARTING && postgres->role_known && replied);
}

void postgres_fill_view(struct postgres *postgres, struct view *view)
{
    /* The view may have a newer guard status than postgres_guard_changed has delivered. */
    refresh_state(postgres);
    struct pg_view pg = { .state = postgres->state };
    enum pg_state state = postgres->state;
    if (state == PG_DOWN) {
        fill_stopped_view(postgres, &pg);
    } else {
        fill_running_view(postgres, &pg);
        pg.state = state;
    }
    pg.state_since = postgres->state_since;
    pg.start_failures = postgres->starts.failures;
    pg.fallback_due = postgres->fallback.due;
    pg.sync_names_disk = postgres->sync_names_disk;
    pg.sync_names_disk_list = postgres->sync_names_disk_list;
    pg.sync_names_disk_any = postgres->sync_names_disk_any;
    pg.pending_reload = can_reload(postgres) && (postgres->files_differ || postgres->reload_due);
    if (pg.in_recovery)
        text_copy(pg.upstream, sizeof(pg.upstream), postgres->role.upstream);
    pg.no_space = mono_before(view->now, postgres->no_space_until);
    view->pg = pg;
    unmanaged_update(postgres, view);
    remote_watch_update(postgres, view);
    restore_watch_update(postgres, view);
    stall_watch_update(postgres->stall, view);
    wal_pins_update(&postgres->pins, postgres->parts.loop, &postgres->paths, view,
                    probe_state(postgres->probe)->viewed_at,
                    alarm_active(&postgres->alarms, ALARM_DISK_LOW) ||
                        alarm_active(&postgres->alarms, ALARM_SLOT_RETENTION));
    upstream_address_resolve_members(postgres, view);
    declared_update(postgres->declared, view);
    probe_set_members(postgres->probe, &view->dcs);
    slots_update_members(postgres->slots, view, postgres->parts.settings->member_slots_ttl_s);
    slots_manage_streamed(postgres->slots, &probe_state(postgres->probe)->facts);
    slot_upkeep_run(postgres->slot_upkeep, view);
    view->pg.slots_differ = slots_differ(postgres, view);
    const struct probe_state *probe = probe_state(postgres->probe);
    followers_fill_view(postgres->followers, &probe->view, probe->viewed_at, view);
    passwords_observe(postgres->passwords, view);
}

const struct pg_facts *postgres_facts(const struct postgres *postgres)
{
    /* Built on demand. The inputs do not change within one iteration of the loop. */
    facts_fill((struct postgres *)(uintptr_t)postgres);
    return &postgres->facts;
}

const struct alarms *postgres_alarms(const struct postgres *postgres)
{
    return &postgres->alarms;
}

struct archiver *postgres_archiver(const struct postgres *postgres)
{
    return postgres->archiver;
}

struct slot_upkeep *postgres_slot_upkeep(const struct postgres *postgres)
{
    return postgres->slot_upkeep;
}

void postgres_storage(const struct postgres *postgres, struct storage_usage *ret_usage)
{
    *ret_usage = *retention_usage(postgres->retention);
    ret_usage->archive_pending = archiver_backlog(postgres->archiver);
    ret_usage->archive_lag_s = archiver_lag_s(postgres->archiver);
}
