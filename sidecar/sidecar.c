/* The sidecar's control cycle: observe, decide, publish, plan and act. */
#include "sidecar/sidecar.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/archive_json.h"
#include "cluster/keys.h"
#include "sidecar/act/failsafe_key.h"
#include "sidecar/core/health/alarms.h"
#include "sidecar/core/operations/restart.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/upkeep/upkeep.h"
#include "sidecar/observe/stops_key.h"
#include "sidecar/report/limit_alarm.h"
#include "sidecar/report/member_key.h"
#include "sidecar/report/timeline_skip.h"
#include "sidecar/sidecar_internal.h"

void sidecar_schedule_cycle(void *arg)
{
    struct sidecar *sidecar = arg;
    struct mono due = mono_add(sidecar->cycled_at, CYCLE_MIN_MS);
    source_arm_at(sidecar->cycle_timer, mono_max(due, loop_now(sidecar->loop)));
}

void sidecar_schedule_urgent_cycle(void *arg)
{
    struct sidecar *sidecar = arg;
    source_trigger(sidecar->urgent);
}

/* --- observe --- */

/* Reports which other members have PostgreSQL data or have not answered, to gate initdb (E1). */
static void fill_member_data_reports(const struct sidecar *sidecar, struct dcs_view *dcs)
{
    if (sidecar->etcd_member == NULL)
        return;
    const struct etcd_member_status *status = etcd_member_status(sidecar->etcd_member);
    (void)text_copy(dcs->with_data, LIMIT_NAME, status->with_data);
    (void)text_copy(dcs->unreported, LIMIT_NAME, status->unreported);
}

/* Updates the settings from /config. Returns true while a standby cluster's promotion is
 * waiting. */
static bool observe_settings(struct sidecar *sidecar)
{
    struct cluster_key key;
    const struct settings_sources sources = {
        .key = cluster_get(sidecar->cluster, KEY_CONFIG, &key) ? &key : NULL,
        .kept = sidecar->postgres != NULL ? postgres_saved_dynamic_config(sidecar->postgres) : NULL,
        .dcs = &sidecar->view.dcs,
        .dir = sidecar->view.pg.dir,
    };
    bool promoting = sources.key != NULL &&
                     remote_key_restore_standby_section(sidecar->remote_key, &sidecar->view, &key);
    live_settings_update(sidecar->settings, sidecar->config, &sources);
    return promoting;
}

/* Fills the parts of the view that a witness also needs: time, settings and etcd's keys. */
static void observe_cluster(struct sidecar *sidecar)
{
    struct view *view = &sidecar->view;
    bool promoting = observe_settings(sidecar);
    view->now = loop_now(sidecar->loop);
    (void)text_copy(view->self, LIMIT_NAME, sidecar->config->name);
    view->policy = live_settings_policy(sidecar->settings, sidecar->config);
    view->policy.promoting = promoting;
    cluster_fill_view(sidecar->cluster, view->now, &view->dcs);
    sidecar_tls_update(sidecar);
    api_server_note_members(sidecar->server);
}

static void observe_slots(struct sidecar *sidecar)
{
    struct slot_upkeep *upkeep = postgres_slot_upkeep(sidecar->postgres);
    struct cluster_key key;
    if (cluster_get(sidecar->cluster, KEY_STATUS, &key))
        slot_upkeep_set_status(upkeep, key.value, key.mod_revision);
    publish_set_slots(sidecar->publish, slot_upkeep_status(upkeep));
    failsafe_round_set_slots(sidecar->failsafe, slot_upkeep_status(upkeep));
    slot_upkeep_set_member_lsns(upkeep, failsafe_round_positions(sidecar->failsafe));
}

static void observe(struct sidecar *sidecar)
{
    struct view *view = &sidecar->view;
    observe_cluster(sidecar);
    (void)text_copy(view->site, sizeof(view->site),
                    sidecar->config->site != NULL ? sidecar->config->site : "");
    view->tags = sidecar->tags;
    fill_member_data_reports(sidecar, &view->dcs);
    view->dcs.failsafe_committed = publish_failsafe_committed(sidecar->publish);
    peers_fill_view(sidecar->peers, view->now, &view->dcs);
    supervisor_update_view(sidecar->supervisor, &view->guard);
    watchdog_link_update(sidecar->watchdog, &sidecar->config->watchdog, view);
    /* A stopping guard starts nothing, so only a running PostgreSQL is worth a delay. */
    view->guard.stop_requested = (view->guard.stop_requested || sidecar->stopping) &&
                                 !stops_key_delays_stop(sidecar->cluster, &sidecar->stop_delay,
                                                        view->guard.tree_alive, view->now);
    /* Do this before reading the lease, which counts as held while fencing is suspended (L8). */
    lease_keeper_set_fencing_suspended(sidecar->keeper, view->guard.fencing_suspended,
                                       view->guard.fencing_suspended && view->policy.pause);
    view->lease = *lease_keeper_lease(sidecar->keeper);
    observe_slots(sidecar);
    postgres_fill_view(sidecar->postgres, view);
    node_probes_update(sidecar->node_probes, view);
    primary_reach_update(sidecar->reach, view);
    lease_keeper_set_standby(sidecar->keeper, standby_cluster_needs_no_deadline(view));
    origin_update(
        sidecar->origin, sidecar->config, sidecar->cluster,
        sidecar->etcd_member != NULL ? etcd_member_status(sidecar->etcd_member)->origin : 0, view);
    view->poolers = pooler_polls_observe(sidecar->pooler_polls, view->now);
}

/* --- decide --- */

static void decide_on_view(struct sidecar *sidecar)
{
    const struct machine_event event = {
        MACHINE_OBSERVED,
        .observed = { .wall_offset_ms = clock_wall().ms - sidecar->view.now.ms,
                      .dcs = cluster_identity(sidecar->cluster),
                      .guard = supervisor_facts(sidecar->supervisor) },
    };
    sidecar_send(sidecar, &event);
    lease_keeper_suspend_renewal(sidecar->keeper, sidecar->machine.guard.renewal_suspended);
    short_round_update(sidecar->short_round, &sidecar->view, sidecar->exits_by.ms != 0);
    decision_log_add(&sidecar->decisions, &sidecar->machine);
    view_ring_add(sidecar->views, &sidecar->view, &sidecar->machine.decision);
}

/* --- publish --- */

/* Passes the WAL archiving keys (cluster/archive.h) to the archiver, and publishes its updates. */
static void archive_keys_exchange(struct archiver *archiver, const struct cluster *cluster,
                                  const struct view *view, struct publish *publish)
{
    struct archive_keys keys = { .ledger =
                                     ledger_from_json(cluster_value(cluster, ARCHIVE_LEDGER_KEY)) };
    struct cluster_key key = { .name = "" };
    while (keys.n_reports < LIMIT_MEMBERS &&
           cluster_next(cluster, ARCHIVE_REPORT_PREFIX, key.name, &key))
        keys.reports[keys.n_reports++] = archive_report_from_json(key.value);
    archiver_update(archiver, view, &keys);
    publish_archive(publish, archiver_ledger_to_publish(archiver),
                    archiver_report_to_publish(archiver));
}

static void update_timeline_skip(struct sidecar *sidecar)
{
    auto_text struct text record = text_new(LIMIT_FILE);
    sidecar->timeline_skip =
        timeline_skip_find(&sidecar->view, postgres_facts(sidecar->postgres),
                           cluster_value(sidecar->cluster, KEY_RECEIVER),
                           live_settings_get(sidecar->settings)->acknowledged_timeline_skip);
    timeline_skip_write_record(&record, &sidecar->timeline_skip);
    publish_receiver(sidecar->publish, record.len > 0 ? text_str(&record) : NULL);
}

/* Those that a witness has too. */
static void add_common_alarms(const struct sidecar *sidecar, struct alarms *alarms)
{
    if (sidecar->unapplied[0] != '\0')
        alarm_raise(alarms, ALARM_RESTART_PENDING,
                    "a reload cannot apply the change of %s. Restart this member's sidecar, which "
                    "keeps PostgreSQL and etcd running, or undo the change",
                    sidecar->unapplied);
    etcd_member_add_alarms(sidecar->etcd_member, sidecar->config, alarms);
    start_watch_add_alarm(sidecar->start_watch, alarms);
    drift_watch_add_alarm(sidecar->drift_watch, alarms);
    certificate_meter_add_alarm(sidecar->certificate_meter, alarms);
}

static void collect_alarms(struct sidecar *sidecar, const struct member *self)
{
    struct alarms *alarms = &sidecar->alarms;
    *alarms = *postgres_alarms(sidecar->postgres);
    alarm_raise(alarms, ALARM_OPERATION_FAILED, "%s",
                postgres_facts(sidecar->postgres)->last_error);
    const char *ssl_error = ssl_check_error(postgres_ssl_check(sidecar->postgres));
    if (ssl_error[0] != '\0')
        alarm_raise(
            alarms, ALARM_CONFIG_REJECTED,
            "PostgreSQL cannot load its SSL configuration: %s. It keeps running with the previous one, but may not start again; correct the ssl parameters or the file",
            ssl_error);
    etcd_health_add_alarm(sidecar->etcd_health, alarms);
    backups_add_alarms(sidecar->backups, alarms);
    alarm_raise(alarms, ALARM_CONFIG_INVALID, "%s", live_settings_alarm(sidecar->settings));
    scripts_add_alarm(&sidecar->scripts, alarms);
    if (sidecar->view.guard.watchdog_failed)
        alarm_raise(alarms, ALARM_WATCHDOG_FAILED,
                    "%s. This member cannot become leader; make the device usable, or change "
                    "watchdog.mode",
                    watchdog_link_error(sidecar->watchdog));
    add_common_alarms(sidecar, alarms);
    sidecar_tls_add_alarms(sidecar, alarms);
    pooler_polls_add_alarm(sidecar->pooler_polls, alarms);
    pooler_role_add_alarm(sidecar->pooler_role, alarms);
    primary_reach_add_alarm(sidecar->cluster, &sidecar->view, alarms);
    limit_alarm_add(sidecar->cluster, sidecar->pooler_polls, alarms);
    name_conflict_raise_alarm(&sidecar->names, &sidecar->view, self->api_url,
                              sidecar->options.former_name, alarms);
    alarms_from_view(alarms, &sidecar->view, &sidecar->machine.decision);
    if (sidecar->machine.decision.needs_source)
        origin_explain_refusal(sidecar->origin, sidecar->config->scope,
                               sidecar->machine.decision.reason, alarms);
}

static bool is_only_etcd_voter(const struct sidecar *sidecar)
{
    if (sidecar->etcd_member == NULL)
        return false;
    const struct etcd_member_status *status = etcd_member_status(sidecar->etcd_member);
    return status->configured_voters == 1 && status->voters <= 1;
}

static void publish(struct sidecar *sidecar, const struct member *self)
{
    struct view *view = &sidecar->view;
    const struct pg_facts *facts = postgres_facts(sidecar->postgres);
    lag_note_primary(&sidecar->lag, view, facts->latest_end);
    const struct member_notes notes = {
        .lags = lag_is_sustained(&sidecar->lag, view),
        .scheduled = control_local_scheduled_restart(sidecar->control_local),
        .backup = backups_newest_label(sidecar->backups),
        .reach = sidecar->reach,
    };
    member_key_publish(sidecar->publish, sidecar->config, &sidecar->machine, facts, &notes);
    if ((view_is_primary(view) && view_self_leads(view)) || is_running_standby_leader(view)) {
        confirmed_add_record_boundary(&sidecar->boundaries, facts->boundary);
        publish_status(sidecar->publish, view->pg.position, view_is_primary(view) ? view->self : "",
                       view->site);
        failsafe_key_publish(sidecar->publish, sidecar->cluster, self, is_only_etcd_voter(sidecar),
                             view);
    } else if (!view->lease.owns_key) {
        /* A retry could otherwise write the old position once this member holds the key again. */
        publish_status(sidecar->publish, LSN_NONE, "", "");
    }
    archive_keys_exchange(postgres_archiver(sidecar->postgres), sidecar->cluster, view,
                          sidecar->publish);
    update_timeline_skip(sidecar);
    stale_records_delete_if_needed(sidecar->stale_records, view);
    remote_key_update(sidecar->remote_key, view);
    backups_update(sidecar->backups);
    callbacks_update(sidecar->callbacks, facts->role);
    collect_alarms(sidecar, self);
    announcer_update(sidecar->announcer, &sidecar->alarms);
}

/* --- report --- */

static struct server_report describe_server(struct sidecar *sidecar)
{
    const struct pg_facts *facts = postgres_facts(sidecar->postgres);
    struct ssl_check *ssl = postgres_ssl_check(sidecar->postgres);
    struct mono check_since = restart_check_since(&sidecar->machine.journal);
    return (struct server_report){
        .state = facts->state,
        .role = facts->role,
        .version = facts->server_version,
        .pending_restart = facts->n_pending > 0,
        .postmaster_start_us = facts->postmaster_start_us,
        .progress = facts->progress,
        .ssl_checking = check_since.ms != 0 && !ssl_check_refresh(ssl, check_since),
        .ssl_error = ssl_check_error(ssl),
        .alarms = &sidecar->alarms,
    };
}

static void log_outcomes(const struct journal *journal, uint64_t after)
{
    for (size_t i = 0; i < journal->n; i++) {
        const struct operation *record = &journal->entries[i].record;
        if (journal->entries[i].ended > after && journal->entries[i].acting)
            log_info("operation: %s %s: %s", record->id, operation_outcome_name(record->outcome),
                     record->reason);
    }
}

static void report_operations(struct sidecar *sidecar, struct server_report server)
{
    operation_keys_read(sidecar->operation_keys, sidecar_send, sidecar);
    sidecar_send(sidecar, &(struct machine_event){ MACHINE_REPORTED, .server = &server });
    operation_keys_write(sidecar->operation_keys);
    log_outcomes(&sidecar->machine.journal, sidecar->operations_logged);
    sidecar->operations_logged = sidecar->machine.journal.changes;
}

/* --- the state machine's effects --- */

void sidecar_send(void *arg, const struct machine_event *event)
{
    struct sidecar *sidecar = arg;
    const struct effects effects = machine_step(&sidecar->machine, event);
    if (effects.stalled_ms != 0)
        log_warn("cycle: the control loop did not run for %lld ms; this process or its node was "
                 "stalled or suspended",
                 (long long)effects.stalled_ms);
    if (effects.guard_silent)
        supervisor_warn_exit_unconfirmed(sidecar->supervisor);
    if (effects.replace_guard)
        supervisor_replace_guard(sidecar->supervisor);
    if (effects.reload_dcs)
        cluster_reload_from_any_endpoint(sidecar->cluster);
    if (effects.write_record)
        recorder_write_state_file(sidecar->recorder);
    if (effects.reinit_canceled)
        log_warn("reinit: request canceled because %s", sidecar->view.requests.reinit_canceled);
    if (effects.ended.step == OUTCOME_FAILED && effects.ended.kind == STEP_PAUSE_POOLERS)
        pooler_polls_log_unpaused(sidecar->pooler_polls);
    if (effects.ended.step != OUTCOME_NONE)
        runner_end_step(sidecar->runner, &effects.ended);
    if (effects.ended.plan == OUTCOME_COMPLETED && effects.ended.action == ACT_RELOAD)
        callbacks_notify_reload(sidecar->callbacks);
    if (effects.withdraw_nosync)
        publish_set_nosync(sidecar->publish, false);
    if (effects.plan_began)
        announcer_plan_began(sidecar->announcer);
    if (effects.start_step)
        runner_start_step(sidecar->runner, effects.plan_began);
    if (effects.poll_peers_ms != 0)
        peers_request_status(sidecar->peers, &sidecar->view.dcs, effects.poll_peers_ms);
    if (effects.cycle_now)
        sidecar_schedule_urgent_cycle(sidecar);
}

/* --- the cycle --- */

static void report_leader_to_etcd_member(const struct sidecar *sidecar)
{
    const struct view *view = &sidecar->view;
    if (sidecar->etcd_member == NULL)
        return;
    bool may_move = raft_transfer_is_allowed(view, lease_keeper_stats(sidecar->keeper)->last,
                                             sidecar->machine.run.running);
    etcd_member_set_leader(sidecar->etcd_member, view->dcs.leader_exists ? view->dcs.leader : "",
                           may_move);
}

static void arm_next_cycle(struct sidecar *sidecar)
{
    struct cycle_timing timing = machine_next_cycle_timing(&sidecar->machine);
    postgres_set_busy(sidecar->postgres, timing.busy);
    source_arm_with_slack(sidecar->cycle_timer, timing.in_ms, timing.slack_ms);
}

/* Stops the loop and returns true if another sidecar has taken over this one's guard (L7). */
static bool exit_if_fenced(struct sidecar *sidecar)
{
    if (!guard_client_status(sidecar->guard)->fenced)
        return false;
    log_error("guard: another sidecar has taken over the guard; exiting");
    sidecar->exit_status = EXIT_FAILURE;
    loop_stop(sidecar->loop);
    return true;
}

static void exit_when_stopped(struct sidecar *sidecar)
{
    if (!sidecar->view.memory.handed_over || !sidecar->stopping ||
        !callbacks_drained(sidecar->callbacks))
        return;
    if (sidecar->etcd_member == NULL || etcd_member_stop(sidecar->etcd_member))
        loop_stop(sidecar->loop);
}

/* With a short deadline, the guard would halt PostgreSQL before the next sidecar is due (N3). */
static void exit_without_short_deadline(struct sidecar *sidecar)
{
    const struct guard_status *guard = guard_client_status(sidecar->guard);
    bool bound = guard->connected && guard->halt_revision != 0;
    if (sidecar->exits_by.ms != 0 && !(bound && mono_before(clock_mono(), sidecar->exits_by)))
        loop_stop(sidecar->loop);
}

static void run_member_cycle(struct sidecar *sidecar)
{
    const struct member self = member_key_self(sidecar->config);
    observe(sidecar);
    decide_on_view(sidecar);
    publish(sidecar, &self);
    report_operations(sidecar, describe_server(sidecar));
    sidecar_send(sidecar, &(struct machine_event){ .kind = MACHINE_PLAN });
    sidecar_send(sidecar, &(struct machine_event){ .kind = MACHINE_ACT });

    (void)operations_file_save(sidecar->operations_file);
    failsafe_key_set_round_members(sidecar->failsafe, sidecar->cluster, &self,
                                   is_only_etcd_voter(sidecar), &sidecar->view);
    snapshot_update(sidecar->snapshot);
    pooler_role_update(sidecar->pooler_role, &sidecar->view);
    pooler_polls_update(sidecar->pooler_polls);
    report_leader_to_etcd_member(sidecar);
    arm_next_cycle(sidecar);
    exit_when_stopped(sidecar);
    exit_without_short_deadline(sidecar);
}

static void run_witness_cycle(struct sidecar *sidecar)
{
    observe_cluster(sidecar);
    sidecar->view.lease = *lease_keeper_lease(sidecar->keeper);
    sidecar_send(sidecar, &(struct machine_event){ MACHINE_WITNESS_CYCLE,
                                                   .observed.wall_offset_ms =
                                                       clock_wall().ms - sidecar->view.now.ms });
    report_operations(sidecar, (struct server_report){ .state = MEMBER_STOPPED });
    view_ring_add(sidecar->views, &sidecar->view, &sidecar->machine.decision);
    primary_reach_update(sidecar->reach, &sidecar->view);
    member_key_publish_witness(sidecar->publish, sidecar->config, sidecar->reach);
    for (enum alarm_code code = 0; code < ALARM_MAX; code++)
        alarm_clear(&sidecar->alarms, code);
    add_common_alarms(sidecar, &sidecar->alarms);
    snapshot_update(sidecar->snapshot);
    if (sidecar->stopping &&
        !stops_key_delays_stop(sidecar->cluster, &sidecar->stop_delay, true, sidecar->view.now) &&
        (sidecar->etcd_member == NULL || etcd_member_stop(sidecar->etcd_member)))
        loop_stop(sidecar->loop);
    source_arm_with_slack(sidecar->cycle_timer, sidecar->stopping ? CYCLE_BUSY_MS : CYCLE_IDLE_MS,
                          sidecar->stopping ? 0 : CYCLE_SLACK_MS);
}

void sidecar_cycle(void *arg)
{
    struct sidecar *sidecar = arg;
    struct mono began = loop_now(sidecar->loop), entered = clock_mono();
    source_disarm(sidecar->cycle_timer);
    if (sidecar->freeing)
        return;
    if (sidecar->options.witness)
        run_witness_cycle(sidecar);
    else if (exit_if_fenced(sidecar))
        return;
    else
        run_member_cycle(sidecar);
    sidecar->cycled_at = began;
    int64_t took_ms = mono_diff(clock_mono(), entered);
    if (took_ms > sidecar->longest_cycle_ms)
        sidecar->longest_cycle_ms = took_ms;
    lease_keeper_report_progress(sidecar->keeper, began);
}

void sidecar_stop(struct sidecar *sidecar)
{
    bool own_guard = sidecar->config->postgres_socket == NULL;
    bool node_stops =
        !sidecar->options.witness && guard_client_status(sidecar->guard)->stop_requested;
    if (!sidecar->options.witness && !own_guard && !node_stops) {
        log_info("stop: shutdown requested; the sidecar exits and leaves PostgreSQL to the guard");
        if (sidecar->exits_by.ms == 0) /* after that, there is no halt left to prevent */
            sidecar->exits_by = mono_add(clock_mono(), sidecar->view.policy.short_lease_ms);
        sidecar_schedule_urgent_cycle(sidecar);
        exit_without_short_deadline(sidecar);
        return;
    }
    log_info("stop: shutdown requested; shutting down this member gracefully");
    sidecar->stopping = true;
    /* The guard's grace period starts now (G2), and the guard exits after the handover. */
    if (!sidecar->options.witness)
        guard_stop(sidecar->guard, NULL, NULL);
    sidecar_schedule_urgent_cycle(sidecar);
}

int sidecar_exit_status(const struct sidecar *sidecar)
{
    return sidecar->exit_status;
}
