#include "sidecar/postgres/postgres.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/postgres/conf/conf_fallback.h"
#include "sidecar/postgres/context.h"
#include "sidecar/postgres/routine.h"
#include "sidecar/postgres/storage/file_access.h"

enum {
    FOLLOW_STUCK_MS = 5000
}; /* a standby that has not streamed for this long may have diverged */

static void on_probed(void *arg);

static void on_saved_conf_read(void *arg, json_t *saved)
{
    struct postgres *postgres = arg;
    fallback_set_saved_conf(postgres->conf, saved);
}

static void on_datadir_scanned(void *arg)
{
    struct postgres *postgres = arg;
    postgres->pending.round = 0; /* the minimum parameter values in pg_control may have changed */
    conf_load_role_from_scan(postgres->conf);
}

static void on_postmaster_replaced(void *arg)
{
    struct postgres *postgres = arg;
    upstream_reset(&postgres->upstream); /* the data and the upstream may have changed */
    wal_end_watch_reset(postgres->wal_end);
    postgres->pending.round = 0;
}

static void init_server(struct postgres *postgres, const struct postgres_parts *parts)
{
    struct pg_server *server = &postgres->server;
    struct err err = { .code = ERR_OK };
    server->loop = parts->loop;
    server->guard = parts->guard;
    server->config = parts->config;
    server->settings = parts->settings;
    server->password_set = parts->password_set;
    server->password_arg = parts->arg;
    server->alarms = &postgres->alarms;
    server->paths_valid = pg_paths_init(parts->config, &server->paths, &err) == ERR_OK;
    if (!server->paths_valid)
        log_error("configuration: %s", err.text);
    server->stale = loop_defer(parts->loop, parts->stale, parts->arg);
    server->tools = tools_new(parts->loop, parts->guard, parts->config->postgresql.bin_dir);
    tools_set_program_names(server->tools, &parts->config->postgresql);
    server->probe = probe_new(parts->loop, &server->config, &server->paths,
                              &server->database.unavailable, on_probed, postgres);
    server->routine = routine_session_new(server);
}

struct postgres *postgres_new(const struct postgres_parts *parts)
{
    struct postgres *postgres = mem_struct(struct postgres);
    postgres->http = parts->http;
    postgres->peer_tls = parts->peer_tls;
    struct pg_server *server = &postgres->server;
    struct upstream *upstream = &postgres->upstream;
    init_server(postgres, parts);
    postgres->activity = (struct pg_activity){ .state = MEMBER_STATE_UNKNOWN, .clone_percent = -1 };
    postgres->scan = datadir_scan_new(
        &(struct datadir_scan_spec){ server, on_saved_conf_read, on_datadir_scanned, postgres });
    const struct scan_result *found = &datadir_scan_state(postgres->scan)->result;
    struct pg_conf *conf = postgres->conf = pg_conf_new(server, postgres->scan, parts->http);
    postgres->postmaster = postmaster_new(&(struct postmaster_spec){
        server, conf, postgres->scan, &postgres->activity, on_postmaster_replaced, postgres });
    postgres->unmanaged = unmanaged_new(server, postgres->scan);
    *upstream = (struct upstream){ .server = server, .conf = conf };
    postgres->remote = remote_watch_new(server, conf, upstream, found);
    receiver_watch_init(&postgres->receiver, server);
    postgres->wal_end = wal_end_watch_new(server, conf);
    postgres->login = login_check_new(server, &server->database);
    postgres->stall = stall_watch_new(server, conf_role(conf), postgres->login);
    postgres->damage = damage_check_new(server);
    postgres->replay = replay_watch_new(server, conf_role(conf));
    postgres->peer_logins = peer_logins_new(server, parts->http, parts->peer_tls);
    postgres->ssl = ssl_check_new(server, conf);
    postgres->checkup = checkup_new(server);
    grants_init(&postgres->grants, server);
    oid_gap_init(&postgres->oid_gap, server);
    postgres->passwords = passwords_new(server, conf);
    postgres->slots = slots_new(parts->loop, server->paths.slots);
    postgres->slot_upkeep = slot_upkeep_new(server, conf, postgres->slots);
    postgres->archiver = archiver_new(server, found);
    postgres->restore = restore_watch_new(server, conf, upstream, postgres->archiver, found);
    postgres->retention = retention_new(server, conf, postgres->slots, postgres->archiver);
    postgres->declared = declared_new(server);
    postgres->survey =
        (struct upgrade_survey){ server, conf, postgres->archiver, postgres->ssl, postgres->slots };
    postgres->sweep.upkeep.server = server;
    postgres->file_access.server = postgres->shown.server = server;
    postgres->transfer = (struct transfer_watch){ { server }, &postgres->activity };
    upgrade_warnings_init(&postgres->warnings, server);
    upgrade_analyze_init(&postgres->analyze, server, &postgres->warnings);
    warm_setup_init(&postgres->warm_setup, server);
    postgres->warm_reader = warm_reader_new(server);
    datadir_rescan(postgres->scan);
    postgres_guard_changed(postgres);
    return postgres;
}

struct postgres *postgres_free(struct postgres *postgres)
{
    if (postgres == NULL)
        return NULL;
    warm_reader_free(postgres->warm_reader);
    upkeep_done(&postgres->warm_setup.upkeep);
    upgrade_analyze_done(&postgres->analyze);
    upgrade_warnings_done(&postgres->warnings);
    upkeep_done(&postgres->sweep.upkeep);
    upkeep_done(&postgres->transfer.upkeep);
    upgrade_survey_done(&postgres->survey);
    declared_free(postgres->declared);
    retention_free(postgres->retention);
    restore_watch_free(postgres->restore);
    archiver_free(postgres->archiver);
    slot_upkeep_free(postgres->slot_upkeep);
    slots_free(postgres->slots);
    passwords_free(postgres->passwords);
    upkeep_done(&postgres->file_access);
    upkeep_done(&postgres->oid_gap);
    upkeep_done(&postgres->grants);
    checkup_free(postgres->checkup);
    ssl_check_free(postgres->ssl);
    peer_logins_free(postgres->peer_logins);
    replay_watch_free(postgres->replay);
    damage_check_free(postgres->damage);
    stall_watch_free(postgres->stall);
    login_check_free(postgres->login);
    shown_watch_done(&postgres->shown);
    wal_end_watch_free(postgres->wal_end);
    upkeep_done(&postgres->receiver.upkeep);
    remote_watch_free(postgres->remote);
    upstream_reset(&postgres->upstream);
    unmanaged_free(postgres->unmanaged);
    free(postgres->postmaster);
    pg_conf_free(postgres->conf);
    datadir_scan_free(postgres->scan);
    wal_pins_cancel_job(&postgres->pins);
    session_free(postgres->server.routine);
    probe_free(postgres->server.probe);
    tools_free(postgres->server.tools);
    source_free(postgres->server.stale);
    free(postgres->pending.item);
    free(postgres);
    return NULL;
}

void postgres_settings_changed(struct postgres *postgres, const struct settings *settings)
{
    postgres->server.settings = settings;
    slot_upkeep_settings_changed(postgres->slot_upkeep);
    postgres->pending.round = 0;
    conf_settings_changed(postgres->conf);
}

void postgres_config_changed(struct postgres *postgres, const struct config *config)
{
    postgres->server.config = config;
    session_close(postgres->server.routine); /* the database may have changed */
    declared_reload(postgres->declared);
    upkeep_schedule_in(&postgres->grants, 0);
    upkeep_schedule_in(&postgres->file_access, 0);
    upkeep_schedule_in(&postgres->warm_setup.upkeep, 0);
    warm_reader_reload(postgres->warm_reader);
    postgres->pending.round = 0;
    conf_config_changed(postgres->conf);
}

void postgres_guard_changed(struct postgres *postgres)
{
    postmaster_refresh(postgres->postmaster, unmanaged_running(postgres->unmanaged));
    pg_server_changed(&postgres->server);
}

/* Updates the state of this server's standbys, once for each successful probe round. */
static void update_followers(struct postgres *postgres, const struct probe_state *probe)
{
    if (postgres->followers_updated_at.ms == probe->viewed_at.ms)
        return;
    postgres->followers_updated_at = probe->viewed_at;
    if (shown_watch_probed(&postgres->shown)) /* no probe need have seen a short recovery */
        memset(postgres->followers, 0, sizeof(postgres->followers));
    followers_update(postgres->followers, &probe->view, probe->viewed_at);
}

/* Summarizes a probe result, to detect changes. LSNs are left out: they change constantly, and the
 * next regular cycle sees them soon enough. */
static struct probe_fingerprint compute_fingerprint(const struct probe_state *probe)
{
    const struct pg_view *view = &probe->view;
    struct probe_fingerprint fingerprint = { .n_senders = (unsigned)view->n_walsenders };
    fingerprint.flags = (probe->queryable ? 1u : 0) | (view->in_recovery ? 2u : 0) |
                        (view->standby.streaming ? 4u : 0) | (view->primary.waiters > 0 ? 8u : 0) |
                        (view->primary.checkpointed ? 16u : 0) |
                        (view->standby.final_position != LSN_NONE ? 32u : 0) |
                        (unsigned)view->primary.sync_names << 8;
    fingerprint.timeline = view->timeline.tli;
    fingerprint.n_slots = (unsigned)probe->facts.n_slots;
    fingerprint.settings_round = probe->settings_round;
    for (size_t i = 0; i < view->n_walsenders; i++) {
        const struct walsender *sender = &view->walsenders[i];
        fingerprint.senders[i] = (sender->streaming ? 1u : 0) | (sender->only_one ? 2u : 0) |
                                 (sender->holds_slot ? 4u : 0) | (sender->sync ? 8u : 0) |
                                 (sender->stranger_confirms ? 16u : 0);
    }
    for (size_t i = 0; i < probe->facts.n_walsenders; i++)
        fingerprint.senders[i % LIMIT_MEMBERS] += (unsigned)probe->facts.walsenders[i].sync_priority
                                                  << 8;
    return fingerprint;
}

static bool is_replication_stuck(const struct postgres *postgres)
{
    const struct probe_state *probe = probe_state(postgres->server.probe);
    struct mono now = loop_now(postgres->server.loop);
    return postgres->server.state == PG_UP && probe->view.in_recovery &&
           mono_diff(now, probe->not_streaming_since) > FOLLOW_STUCK_MS;
}

/* True if the standby has replayed all its WAL and has not streamed for FOLLOW_STUCK_MS. One that
 * is still replaying has not asked for a stream yet, so nothing is known (I2). */
static bool is_starved_of_wal(const struct postgres *postgres)
{
    return is_replication_stuck(postgres) &&
           probe_state(postgres->server.probe)->view.standby.wal_exhausted;
}

/* True if a standby has been starting for FOLLOW_STUCK_MS. It may be replaying WAL, or waiting for
 * WAL that never comes; the server does not report which. */
static bool is_standby_start_slow(const struct postgres *postgres)
{
    struct mono now = loop_now(postgres->server.loop);
    return postgres->server.state == PG_STARTING && conf_role(postgres->conf)->standby &&
           !wal_end_watch_is_urgent(postgres->wal_end) &&
           mono_diff(now, postgres->server.state_since) > FOLLOW_STUCK_MS;
}

/* PostgreSQL pauses replay indefinitely at WAL from a primary with higher settings (such as
 * max_connections), even if they have since been lowered. The control file has those values. A
 * rescan makes them the minimums of this member's parameters, so lower ones become pending a
 * restart (postgres_replay_paused_for_restart). */
static void rescan_if_replay_paused(struct postgres *postgres, const struct pg_facts *facts)
{
    lsn_t paused_at = facts->paused ? facts->replayed : LSN_NONE;
    if (paused_at != LSN_NONE && paused_at != postgres->paused_at)
        datadir_rescan(postgres->scan);
    postgres->paused_at = paused_at;
}

static void on_probed(void *arg)
{
    struct postgres *postgres = arg;
    const struct probe_state *probe = probe_state(postgres->server.probe);
    struct probe_fingerprint fingerprint = compute_fingerprint(probe);
    bool changed = memcmp(&fingerprint, &postgres->fingerprint, sizeof(fingerprint)) != 0;
    postgres->fingerprint = fingerprint;
    if (probe->queryable)
        update_followers(postgres, probe);
    postmaster_on_probe_result(postgres->postmaster);
    conf_on_probe_result(postgres->conf);
    stall_watch_probed(postgres->stall);
    receiver_watch_probed(&postgres->receiver);
    rescan_if_replay_paused(postgres, &probe->facts);
    upstream_check_if_stuck(&postgres->upstream,
                            is_starved_of_wal(postgres) || is_standby_start_slow(postgres));
    if (changed || postgres->busy || (fingerprint.flags & 8u) != 0)
        pg_server_changed(&postgres->server);
}

void postgres_probe_now(struct postgres *postgres)
{
    probe_run_now(postgres->server.probe);
}

void postgres_set_busy(struct postgres *postgres, bool busy)
{
    postgres->busy = busy;
    probe_set_busy(postgres->server.probe, busy);
}

/* A standby that does not answer yet has at least the WAL that its control file names. */
static void fill_starting_view(const struct postgres *postgres, struct pg_view *pg)
{
    const struct scan_state *scan = datadir_scan_state(postgres->scan);
    pg->in_recovery = conf_role(postgres->conf)->standby;
    if (!pg->in_recovery || !scan->dir_known || !scan->result.control_known)
        return;
    pg->timeline = scan->result.timeline;
    pg->position = controldata_wal_position(&scan->result.control);
    pg->in_backup = scan_result_in_backup(&scan->result) && !postgres->upstream.backup_finished;
}

static void fill_running_view(const struct postgres *postgres, struct pg_view *pg)
{
    const struct probe_state *probe = probe_state(postgres->server.probe);
    const struct scan_state *scan = datadir_scan_state(postgres->scan);
    if (probe->answered)
        *pg = probe->view;
    else
        fill_starting_view(postgres, pg);
    pg->dir = DATA_DIR_VALID;
    pg->held = pg->in_recovery && conf_role(postgres->conf)->held_on != 0;
    pg->system_id = probe->system_id != 0        ? probe->system_id
                    : scan->result.control_known ? scan->result.control.system_id
                                                 : 0;
    pg->newest_history = scan->result.newest_history;
    if (scan->dir_known && (pg->held || !pg->standby.streaming))
        pg->later_wal = scan->result.later_wal;
    pg->unobserved = probe->unobserved;
    if (postgres->server.state == PG_STARTING && (probe->stale || probe->starting))
        pg->no_session = probe->stale ? NO_SESSION_FAILING : NO_SESSION_RECOVERING;
    pg->primary.shutdown_at = postmaster_start_history(postgres->postmaster)->shutdown_at;
    pg->standby.needs_higher_limits = postgres_replay_paused_for_restart(postgres);
    pg->standby.follow_stuck = is_replication_stuck(postgres) && !pg->standby.streaming;
    pg->standby.starved = is_starved_of_wal(postgres);
    pg->standby.upstream_check = postgres->upstream.check;
    text_copy(pg->standby.upstream_fault, sizeof(pg->standby.upstream_fault),
              postgres->upstream.fault);
    pg->standby.wal_missing = postgres->upstream.wal_missing;
    pg->standby.backup_end_lost = postgres->upstream.backup_end_lost;
    /* The files can have a command that the server has not loaded yet. */
    const char *in_files = conf_configured_value(postgres->conf, "restore_command");
    bool has_command =
        conf_reads_archive(postgres->conf) || (in_files != NULL && in_files[0] != '\0');
    pg->standby.archive = (probe->answered || pg->standby.wal_missing || pg->held) && has_command;
}

static bool slots_differ(struct postgres *postgres, const struct view *view)
{
    struct slot_plan plan;
    const struct settings *settings = postgres->server.settings;
    const struct probe_state *probe = probe_state(postgres->server.probe);
    if (!settings->use_slots || view->pg.state != PG_UP ||
        (view->pg.in_recovery && !is_running_standby_leader(view)) || !probe->queryable)
        return false;
    slots_plan(postgres->slots, view->now, &probe->facts, settings->member_slots_ttl_s, &plan);
    return plan.n_create > 0 || plan.n_drop > 0;
}

bool postgres_created_data(const struct postgres *postgres)
{
    return postgres->created_data;
}

const char *postgres_saved_dynamic_config(const struct postgres *postgres)
{
    return datadir_scan_state(postgres->scan)->config;
}

bool postgres_drop_slot(struct postgres *postgres, const char *member)
{
    char slot[LIMIT_NAME];
    member_slot_name(member, slot);
    return slots_expire_now(postgres->slots, slot);
}

static void fill_upgrade_view(struct postgres *postgres, struct view *view)
{
    view->upgrade = (struct upgrade_view){ .major = 0 };
    upgrade_survey_update(&postgres->survey, view);
    upgrade_sweep_update(&postgres->sweep, &datadir_scan_state(postgres->scan)->result, view);
    if (view->dcs.upgrade.phase == UPGRADE_RUNNING)
        (void)text_copy(view->upgrade.answer, RESTORE_ANSWER_MAX, postgres->activity.progress);
    upgrade_analyze_update(&postgres->analyze, view);
    view->upgrade.analyzed |= upgrade_is_restore(&view->dcs.upgrade); /* it keeps its statistics */
    view->upgrade.analyzed &= upgrade_warnings_update(&postgres->warnings, view);
    view->upgrade.has_warnings = json_array_size(postgres->warnings.list) > 0;
}

static void update_sync_delay(struct postgres *postgres, const struct view *view)
{
    const struct pg_facts *facts = &probe_state(postgres->server.probe)->facts;
    int64_t flush_lag_ms[LIMIT_MEMBERS] = { 0 };
    for (size_t i = 0; i < view->pg.n_walsenders; i++)
        for (size_t row = 0; row < facts->n_walsenders; row++)
            if (facts->walsenders[row].pid == view->pg.walsenders[i].pid)
                flush_lag_ms[i] = facts->walsenders[row].flush_lag_ms;
    sync_delay_update(&postgres->sync_delay, view, flush_lag_ms, &postgres->alarms);
}

const json_t *postgres_warnings(const struct postgres *postgres)
{
    return postgres->warnings.list;
}

void postgres_fill_view(struct postgres *postgres, struct view *view)
{
    /* The view may have a newer guard status than postgres_guard_changed has delivered. */
    postmaster_refresh(postgres->postmaster, unmanaged_running(postgres->unmanaged));
    struct pg_view pg = { .state = postgres->server.state };
    enum pg_state state = postgres->server.state;
    if (state == PG_DOWN) {
        datadir_scan_fill_view(postgres->scan, &pg);
        if (pg.dir == DATA_DIR_UNKNOWN) { /* the last scan may be from before a promotion */
            pg.in_recovery = conf_role(postgres->conf)->standby;
            pg.held = conf_role(postgres->conf)->held_on != 0;
        }
        pg.down.stopped_as_asked = postmaster_start_history(postgres->postmaster)->stopped_as_asked;
    } else {
        fill_running_view(postgres, &pg);
        pg.state = state;
    }
    pg.state_since = postgres->server.state_since;
    pg.start_failures = postmaster_start_history(postgres->postmaster)->failures;
    pg.recovery_failed = postmaster_start_history(postgres->postmaster)->recovery_failed;
    pg.no_space = mono_before(view->now, postgres->activity.no_space_until);
    view->pg = pg;
    warm_reader_update(postgres->warm_reader, view, checkup_lacks_connections(postgres->checkup));
    conf_fill_view(postgres->conf, view);
    unmanaged_update(postgres->unmanaged, view);
    wal_end_watch_update(postgres->wal_end, view);
    remote_watch_update(postgres->remote, view);
    restore_watch_update(postgres->restore, postmaster_start_history(postgres->postmaster)->exits,
                         view);
    stall_watch_update(postgres->stall, view);
    routine_update(&postgres->server, checkup_lacks_connections(postgres->checkup));
    damage_check_update(postgres->damage, view);
    archiver_fill_view(postgres->archiver, view);
    replay_watch_update(postgres->replay, view);
    wal_pins_update(&postgres->pins, postgres->server.loop, &postgres->server.paths, view,
                    probe_state(postgres->server.probe)->viewed_at,
                    alarm_active(&postgres->alarms, ALARM_DISK_LOW) ||
                        alarm_active(&postgres->alarms, ALARM_SLOT_RETENTION));
    declared_update(postgres->declared, view);
    probe_set_members(postgres->server.probe, &view->dcs);
    slots_update_members(postgres->slots, view, postgres->server.settings->member_slots_ttl_s);
    slots_manage_active_member_slots(postgres->slots, &probe_state(postgres->server.probe)->facts);
    slot_upkeep_run(postgres->slot_upkeep, view);
    view->pg.subscriptions_held =
        datadir_scan_state(postgres->scan)->result.dir.holds_subscriptions;
    view->pg.slots_differ = slots_differ(postgres, view);
    const struct probe_state *probe = probe_state(postgres->server.probe);
    followers_fill_view(postgres->followers, &probe->view, probe->viewed_at, view);
    shown_watch_update(&postgres->shown, postgres->followers, postgres_segment_size(postgres),
                       view);
    update_sync_delay(postgres, view);
    passwords_check_if_due(postgres->passwords, view);
    ssl_check_update(postgres->ssl);
    commit_library_update_alarm(&postgres->commit_library, &postgres->server, postgres->conf);
    checkup_update(postgres->checkup, view);
    grants_update(&postgres->grants, view);
    warm_setup_update(&postgres->warm_setup, view);
    oid_gap_update(&postgres->oid_gap, view);
    transfer_watch_update(&postgres->transfer, view->now);
    file_access_update(&postgres->file_access, view);
    peer_logins_update(postgres->peer_logins, view);
    fill_upgrade_view(postgres, view);
}

const struct pg_facts *postgres_facts(const struct postgres *postgres)
{
    /* Built on demand. The inputs do not change within one iteration of the loop. */
    postgres_fill_facts((struct postgres *)(uintptr_t)postgres);
    return &postgres->facts;
}

const struct alarms *postgres_alarms(const struct postgres *postgres)
{
    return &postgres->alarms;
}

const struct pg_server *postgres_server(const struct postgres *postgres)
{
    return &postgres->server;
}

uint64_t postgres_segment_size(const struct postgres *postgres)
{
    return datadir_scan_state(postgres->scan)->result.control.segment_size;
}

struct passwords *postgres_passwords(const struct postgres *postgres)
{
    return postgres->passwords;
}

struct damage_check *postgres_damage_check(const struct postgres *postgres)
{
    return postgres->damage;
}

struct ssl_check *postgres_ssl_check(const struct postgres *postgres)
{
    return postgres->ssl;
}

struct archiver *postgres_archiver(const struct postgres *postgres)
{
    return postgres->archiver;
}

struct slot_upkeep *postgres_slot_upkeep(const struct postgres *postgres)
{
    return postgres->slot_upkeep;
}

void postgres_get_storage_usage(const struct postgres *postgres, struct storage_usage *ret_usage)
{
    *ret_usage = *retention_usage(postgres->retention);
    ret_usage->archive_pending = archiver_backlog(postgres->archiver);
    ret_usage->archive_lag_s = archiver_lag_s(postgres->archiver);
}
