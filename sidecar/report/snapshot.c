#include "sidecar/report/snapshot.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/keys.h"
#include "settings/parameters.h"
#include "sidecar/core/upgrade/log_names.h"
#include "sidecar/report/member_key.h"
#include "sidecar/report/volume_meter.h"
#include "json/json.h"

struct snapshot {
    struct snapshot_spec spec;
    struct api_state state;
    struct pg_walsender_fact *walsenders;
    struct slot_usage *slots;
    size_t walsenders_capacity, slots_capacity;
    struct api_key members[LIMIT_MEMBERS];
    struct api_key witnesses[LIMIT_MEMBERS];
    struct text pending;
    struct volume_meter *etcd_volume; /* NULL: this member manages no etcd */
};

enum {
    POSITION_MAX_AGE_MS = 30,
    HANDOVER_POSITION_MAX_AGE_MS = 5,
    SILENT_MS = 5000, /* by then one probe has failed and the next has not completed */
};

struct snapshot *snapshot_new(const struct snapshot_spec *spec)
{
    struct snapshot *shot = mem_struct(struct snapshot);
    shot->spec = *spec;
    if (spec->etcd_member != NULL)
        shot->etcd_volume = volume_meter_new(spec->loop, (*spec->config)->managed.data_dir);
    shot->pending = text_new(LIMIT_FILE);
    struct api_state *state = &shot->state;
    state->scope = spec->scope;
    state->name = spec->name;
    state->witness = spec->postgres == NULL;
    state->longest_cycle_ms = spec->longest_cycle_ms;
    state->rule_counts = spec->rule_counts;
    state->operations = spec->operations;
    state->poolers = spec->poolers;
    state->views = spec->views;
    state->lease = lease_keeper_lease(spec->keeper);
    state->short_lease = lease_keeper_short_lease(spec->keeper);
    while (decide_rule_name(state->n_rules) != NULL)
        state->n_rules++;
    return shot;
}

struct snapshot *snapshot_free(struct snapshot *shot)
{
    if (shot == NULL)
        return NULL;
    volume_meter_free(shot->etcd_volume);
    free(shot->walsenders);
    free(shot->slots);
    text_done(&shot->pending);
    free(shot);
    return NULL;
}

static size_t fill_keys(const struct snapshot *shot, const char *prefix, struct api_key *keys)
{
    struct cluster_key key;
    size_t n = 0;
    const char *after = "";
    while (n < LIMIT_MEMBERS && cluster_next(shot->spec.cluster, prefix, after, &key)) {
        after = key.name;
        keys[n++] = (struct api_key){ .name = key.name + strlen(prefix), .json = key.value };
    }
    return n;
}

static void fill_dcs(struct snapshot *shot)
{
    struct api_dcs *dcs = &shot->state.dcs;
    const struct cluster *cluster = shot->spec.cluster;
    dcs->config = cluster_value(cluster, KEY_CONFIG);
    dcs->history = cluster_value(cluster, KEY_HISTORY);
    dcs->failsafe = cluster_value(cluster, KEY_FAILSAFE);
    dcs->failover = cluster_value(cluster, KEY_FAILOVER);
    dcs->optime = shot->spec.machine->view->dcs.optime;
    dcs->members = shot->members;
    dcs->n_members = fill_keys(shot, KEY_MEMBERS, shot->members);
    dcs->witnesses = shot->witnesses;
    dcs->n_witnesses = fill_keys(shot, KEY_WITNESS, shot->witnesses);
    dcs->last_seen_us = cluster_last_seen(cluster).ms * 1000;
}

/* The lists in `facts` last for one iteration of the loop, so the snapshot has its own or none. */
static void copy_facts(const struct pg_facts *facts, struct snapshot *shot)
{
    struct pg_facts *copy = &shot->state.postgres;
    list_reserve(shot->walsenders, shot->walsenders_capacity, facts->n_walsenders);
    for (size_t i = 0; i < facts->n_walsenders; i++)
        shot->walsenders[i] = facts->walsenders[i];
    *copy = *facts;
    copy->walsenders = shot->walsenders;
    copy->slots = NULL;
    copy->pending = NULL;
    copy->n_slots = copy->n_pending = 0;
}

/* Fills in the storage usage. Copies the slots, because they are measured again between cycles. */
static void fill_storage(struct snapshot *shot)
{
    struct storage_usage *usage = &shot->state.storage;
    postgres_get_storage_usage(shot->spec.postgres, usage);
    list_reserve(shot->slots, shot->slots_capacity, usage->n_slots);
    for (size_t i = 0; i < usage->n_slots; i++)
        shot->slots[i] = usage->slots[i];
    usage->slots = shot->slots;
}

static void fill_pending_restart(const struct pg_facts *facts, struct snapshot *shot)
{
    shot->state.pending_restart = facts->n_pending > 0;
    shot->state.pending_restart_reason = NULL;
    if (facts->n_pending == 0)
        return;
    auto_json json_t *reason = member_key_pending_restart(facts);
    text_clear(&shot->pending);
    json_write(&shot->pending, reason);
    if (!shot->pending.overflow)
        shot->state.pending_restart_reason = text_str(&shot->pending);
}

/* True if PostgreSQL answered within SILENT_MS, so that load balancers drop a stalled server soon.
 * Failover decisions wait longer, because a slow server is not a dead one. */
static bool postgres_responds(const struct snapshot *shot, const struct pg_facts *facts)
{
    return facts->queryable &&
           mono_diff(shot->spec.machine->view->now, facts->answered_at) < SILENT_MS;
}

static void fill_postgres(struct snapshot *shot)
{
    const struct pg_facts *facts = postgres_facts(shot->spec.postgres);
    copy_facts(facts, shot);
    fill_pending_restart(facts, shot);
    shot->state.postgres.queryable = postgres_responds(shot, facts);
    if (facts->weak_commit_level == NULL) /* the value that the next reload applies */
        shot->state.postgres.weak_commit_level = parameters_weak_commit_level(
            postgres_configured_value(shot->spec.postgres, "synchronous_commit"));
    fill_storage(shot);
    shot->state.timeline_skip = *shot->spec.timeline_skip;
    shot->state.warnings = postgres_warnings(shot->spec.postgres);
}

/* True for actions that an administrator's request waits for instead of being refused. */
static bool is_brief_routine_action(enum action action)
{
    return action == ACT_SYNC_ADD || action == ACT_SYNC_REMOVE || action == ACT_SYNC_OFF ||
           action == ACT_SYNC_WAKE || action == ACT_POST_PROMOTION || action == ACT_RELOAD ||
           action == ACT_FOLLOW || action == ACT_FINISH_BOOTSTRAP || action == ACT_CLEAR_FAILOVER;
}

static void fill_running_plan(const struct snapshot *shot, struct api_state *state)
{
    const struct plan *plan = run_current_plan(&shot->spec.machine->run);
    state->running = plan != NULL && !is_brief_routine_action(plan->action)
                         ? action_name_in(shot->spec.machine->view, plan->action)
                         : NULL;
    state->running_step = plan != NULL
                              ? step_name_in(shot->spec.machine->view,
                                             run_current_step(&shot->spec.machine->run)->kind)
                              : NULL;
}

/* Refreshes the strings that are valid only until control returns to the loop. A watch event may
 * have freed them since the last cycle. */
static void refresh_borrowed_strings(struct snapshot *shot)
{
    struct api_state *state = &shot->state;
    if (state->view == NULL)
        return;
    if (shot->spec.backups != NULL)
        state->backup = backups_report(shot->spec.backups);
    fill_dcs(shot);
    state->certificates = certificate_meter_read(shot->spec.certificates);
    state->storage.etcd = volume_meter_read(shot->etcd_volume);
    state->log_lines_lost = log_dropped() + (uint64_t)state->view->guard.log_lines_dropped;
    if (shot->spec.control_local != NULL)
        state->scheduled_restart = control_local_scheduled_restart(shot->spec.control_local);
    if (shot->spec.etcd_member == NULL) {
        state->etcd = (struct api_etcd){ .warning = etcd_health_warning(shot->spec.etcd_health) };
        return;
    }
    const struct etcd_member_status *member = etcd_member_status(shot->spec.etcd_member);
    state->etcd = (struct api_etcd){ .managed = true,
                                     .configured_voters = member->configured_voters,
                                     .voter = member->voter,
                                     .peer_status = member->peer_status,
                                     .warning = member->warning != NULL
                                                    ? member->warning
                                                    : etcd_health_warning(shot->spec.etcd_health) };
}

/* True if this member leads on failsafe acknowledgements, or is bound by one that it gave (L6). */
static bool failsafe_is_active(const struct snapshot *shot)
{
    const struct lease *lease = lease_keeper_lease(shot->spec.keeper);
    struct mono now = loop_now(shot->spec.loop);
    if (mono_before(now, shot->spec.machine->view->memory.failsafe_ack_until))
        return true;
    return lease->held_once && lease_held_by_failsafe(lease) && lease_is_held(lease, now);
}

void snapshot_update(struct snapshot *shot)
{
    struct api_state *state = &shot->state;
    const struct config_tls_use *tls = &(*shot->spec.config)->tls.use;
    state->takes_https = tls->report.takes_https;
    state->https_only = tls->https_only;
    state->view = shot->spec.machine->view;
    state->https_undecided = config_rest_shares_certificate(*shot->spec.config) &&
                             !state->takes_https && !state->view->dcs.loaded;
    state->decision = &shot->spec.machine->decision;
    if (shot->spec.postgres != NULL)
        fill_postgres(shot);
    state->alarms = *shot->spec.alarms;
    state->failsafe_active = !state->witness && failsafe_is_active(shot);
    fill_running_plan(shot, state);
    state->dcs.delayed_optime = lag_primary_position(shot->spec.lag, state->view, LAG_BRIEF_MS);
    state->lags = lag_is_sustained(shot->spec.lag, state->view);
    refresh_borrowed_strings(shot);
}

const struct api_state *snapshot_cached(struct snapshot *shot)
{
    refresh_borrowed_strings(shot);
    return &shot->state;
}

/* Updates a standby's WAL positions, and starts a probe if they are old. Their advance triggers no
 * cycle, but during a handover the primary polls for them. */
static void refresh_positions(struct snapshot *shot)
{
    const struct pg_facts *facts = postgres_facts(shot->spec.postgres);
    bool awaited = view_failover_due(shot->spec.machine->view);
    bool same = shot->state.postgres.role == facts->role &&
                shot->spec.machine->view->pg.timeline.tli == facts->timeline;
    if (facts->queryable && facts->in_recovery && same) {
        shot->state.postgres.received = facts->received;
        shot->state.postgres.replayed = facts->replayed;
    }
    if (mono_diff(clock_mono(), facts->answered_at) >
        (awaited ? HANDOVER_POSITION_MAX_AGE_MS : POSITION_MAX_AGE_MS))
        postgres_probe_now(shot->spec.postgres);
}

const struct api_state *snapshot_refreshed(struct snapshot *shot)
{
    if (shot->spec.postgres != NULL)
        refresh_positions(shot);
    return snapshot_cached(shot);
}
