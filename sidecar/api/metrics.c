/* GET /metrics in the Prometheus text format, without timestamps: Patroni's metrics, and pgvigil's
 * own under the prefix pgvigil_. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "sidecar/api/routes.h"
#include "status/prometheus.h"
#include "json/json.h"

struct metrics {
    struct text text;
    const char *labels; /* scope="…",name="…" */
};

static void add_sample(struct metrics *to, const char *name, const char *type, const char *help,
                       uint64_t value)
{
    prometheus_add_header(&to->text, name, type, help);
    text_addf(&to->text, "%s{%s} %" PRIu64 "\n", name, to->labels, value);
}

static void add_gauge(struct metrics *to, const char *name, const char *help, uint64_t value)
{
    add_sample(to, name, "gauge", help, value);
}

static void add_seconds_gauge(struct metrics *to, const char *name, const char *help, int64_t us)
{
    prometheus_add_header(&to->text, name, "gauge", help);
    if (us == 0)
        text_addf(&to->text, "%s{%s} 0\n", name, to->labels);
    else
        text_addf(&to->text, "%s{%s} %" PRId64 ".%06" PRId64 "\n", name, to->labels, us / 1000000,
                  us % 1000000);
}

/* Returns zeros if the server does not respond, so that stale values are not reported. */
static const struct pg_facts *current_postgres_facts(const struct api_state *state)
{
    static const struct pg_facts nothing;
    return state->postgres.queryable ? &state->postgres : &nothing;
}

static void add_role_metrics(struct metrics *to, const struct api_state *state)
{
    const struct pg_facts *pg = current_postgres_facts(state);
    bool primary = state->postgres.role == MEMBER_ROLE_PRIMARY;
    bool replica = state->postgres.role == MEMBER_ROLE_REPLICA;
    bool standby_leader = state->postgres.role == MEMBER_ROLE_STANDBY_LEADER;
    bool recovers = replica || standby_leader;
    add_gauge(to, "patroni_primary", "Value is 1 if this node is the leader, 0 otherwise.",
              primary);
    add_sample(
        to, "patroni_xlog_location", "counter",
        "Current location of the Postgres transaction log, 0 if this node is not the leader.",
        primary ? pg->location : 0);
    add_gauge(to, "patroni_standby_leader",
              "Value is 1 if this node is the standby_leader, 0 otherwise.", standby_leader);
    add_gauge(to, "patroni_replica", "Value is 1 if this node is a replica, 0 otherwise.", replica);
    add_gauge(to, "patroni_sync_standby", "Value is 1 if this node is a sync standby, 0 otherwise.",
              replica && api_is_sync_standby(state));
    add_gauge(to, "patroni_quorum_standby",
              "Value is 1 if this node is a quorum standby, 0 otherwise.",
              replica && api_is_quorum_standby(state));
    add_sample(to, "patroni_xlog_received_location", "counter",
               "Current location of the received Postgres transaction log, 0 if this node is not a "
               "replica.",
               recovers ? pg->received : 0);
    add_sample(to, "patroni_xlog_replayed_location", "counter",
               "Current location of the replayed Postgres transaction log, 0 if this node is not a "
               "replica.",
               recovers ? pg->replayed : 0);
    add_seconds_gauge(to, "patroni_xlog_replayed_timestamp",
                      "Current timestamp of the replayed Postgres transaction log, 0 if null.",
                      recovers ? pg->replayed_timestamp_us : 0);
    add_gauge(to, "patroni_xlog_paused", "Value is 1 if the Postgres xlog is paused, 0 otherwise.",
              recovers && pg->paused);
}

static void add_server_metrics(struct metrics *to, const struct api_state *state)
{
    const struct pg_facts *pg = current_postgres_facts(state);
    bool streaming = state->view != NULL && state->view->pg.standby.streaming;
    if (pg->server_version != 0) {
        add_gauge(to, "patroni_postgres_streaming",
                  "Value is 1 if Postgres is streaming, 0 otherwise.", streaming);
        add_gauge(to, "patroni_postgres_in_archive_recovery",
                  "Value is 1 if Postgres is replicating from archive, 0 otherwise.",
                  !streaming && pg->archive_recovery);
    }
    add_gauge(to, "patroni_postgres_server_version",
              "Version of Postgres (if running), 0 otherwise.", (uint64_t)pg->server_version);
}

static void add_cluster_metrics(struct metrics *to, const struct api_state *state)
{
    const struct view *view = state->view;
    add_gauge(to, "patroni_cluster_unlocked", "Value is 1 if the cluster is unlocked, 0 if locked.",
              api_cluster_unlocked(state));
    add_gauge(to, "patroni_failsafe_mode_is_active",
              "Value is 1 if failsafe mode is active, 0 if inactive.", state->failsafe_active);
    add_gauge(to, "patroni_postgres_timeline",
              "Postgres timeline of this node (if running), 0 otherwise.",
              view != NULL && state->postgres.queryable ? view->pg.timeline.tli : 0);
    add_gauge(to, "patroni_dcs_last_seen",
              "Epoch timestamp when DCS was last contacted successfully by Patroni.",
              (uint64_t)(state->dcs.last_seen_us / 1000000));
    add_gauge(to, "patroni_pending_restart", "Value is 1 if the node needs a restart, 0 otherwise.",
              state->pending_restart);
    add_gauge(to, "patroni_is_paused", "Value is 1 if auto failover is disabled, 0 otherwise.",
              api_paused(state));
}

static void add_failover_metrics(struct metrics *to, const struct api_state *state)
{
    const struct view *view = state->view;
    bool may_lead = view != NULL && !state->witness && !view->tags.nofailover;
    add_gauge(to, "patroni_failsafe_mode_enabled",
              "Value is 1 if failsafe_mode is on, 0 otherwise.",
              view != NULL && view->policy.failsafe);
    add_gauge(to, "patroni_failsafe_member",
              "Value is 1 if /failsafe names this member, 0 otherwise.",
              view != NULL && names_has(&view->dcs.failsafe, state->name));
    add_gauge(to, "patroni_failover_priority",
              "The tag failover_priority, or 0 if this member may not lead.",
              may_lead && view->tags.failover_priority > 0 ? (uint64_t)view->tags.failover_priority
                                                           : 0);
}

static void append_lowercase(struct text *text, const char *name)
{
    for (; *name != '\0'; name++)
        text_addf(text, "%c", *name >= 'A' && *name <= 'Z' ? *name - 'A' + 'a' : *name);
}

/* Adds patroni_postgres_state. Its help text lists Patroni's enum names in lower case. */
static void add_state_metric(struct metrics *to, const struct api_state *state)
{
#define STATE_NAME(name, text) [MEMBER_##name] = #name,
    static const char *const names[] = { MEMBER_STATES(STATE_NAME) };
#undef STATE_NAME
    text_add(&to->text, "# HELP patroni_postgres_state Numeric representation of Postgres state.\n"
                        "# Values: ");
    for (int i = 0; i < MEMBER_STATE_UNKNOWN; i++) {
        text_addf(&to->text, "%s%d=", i > 0 ? ", " : "", i);
        append_lowercase(&to->text, names[i]);
    }
    enum member_state now = api_postgres_state(state);
    int value = now == MEMBER_STATE_UNKNOWN ? -1 : (int)now;
    text_addf(&to->text, "\n# TYPE patroni_postgres_state gauge\npatroni_postgres_state{%s} %d\n",
              to->labels, value);
}

static void add_patroni_metrics(struct metrics *to, const struct api_state *state)
{
    prometheus_add_header(&to->text, "patroni_version", "gauge", "Patroni semver without periods.");
    text_addf(&to->text, "patroni_version{%s} 040104\n", to->labels);
    add_gauge(to, "patroni_postgres_running", "Value is 1 if Postgres is running, 0 otherwise.",
              api_postgres_state(state) == MEMBER_RUNNING);
    add_seconds_gauge(to, "patroni_postmaster_start_time", "Epoch seconds since Postgres started.",
                      current_postgres_facts(state)->postmaster_start_us);
    add_role_metrics(to, state);
    add_server_metrics(to, state);
    add_cluster_metrics(to, state);
    add_failover_metrics(to, state);
    add_state_metric(to, state);
}

static void add_decision_rule_counters(struct metrics *to, const struct api_state *state)
{
    prometheus_add_header(&to->text, "pgvigil_rule_total", "counter",
                          "Number of decisions made by the rule that the label rule names.");
    for (size_t i = 0; i < state->n_rules; i++) {
        const char *rule = decide_rule_name(i);
        if (rule == NULL)
            break;
        text_addf(&to->text, "pgvigil_rule_total{%s,rule=\"%s\"} %" PRIu64 "\n", to->labels, rule,
                  state->rule_counts[i]);
    }
}

static void add_labelled_sample(struct metrics *to, const char *name, const char *label,
                                const char *text, uint64_t value)
{
    text_addf(&to->text, "%s{%s,%s=\"", name, to->labels, label);
    prometheus_add_escaped(&to->text, text);
    text_addf(&to->text, "\"} %" PRIu64 "\n", value);
}

static void add_alarm_metrics(struct metrics *to, const struct alarms *alarms)
{
    add_gauge(to, "pgvigil_alarm", "Value is 1 if any alarm is active on this member, 0 otherwise.",
              alarm_most_urgent_message(alarms) != NULL);
    prometheus_add_header(
        &to->text, "pgvigil_alarm_active", "gauge",
        "Value is 1 if the alarm that the label code names is active, 0 otherwise. GET /patroni has its message.");
    for (enum alarm_code code = 0; code < ALARM_MAX; code++)
        add_labelled_sample(to, "pgvigil_alarm_active", "code", alarm_name(code),
                            alarm_active(alarms, code));
}

static void add_certificate_metrics(struct metrics *to, json_t *certificates)
{
    static const char name[] = "pgvigil_certificate_expiry_timestamp_seconds";
    const char *path;
    json_t *expiry;
    if (json_object_size(certificates) > 0)
        prometheus_add_header(
            &to->text, name, "gauge",
            "When the certificate that the label file names expires, or the last one in a CA file. It is read once a minute.");
    json_object_foreach (certificates, path, expiry)
        add_labelled_sample(to, name, "file", path, (uint64_t)json_integer_value(expiry));
}

static void add_volume_metrics(struct metrics *to, const struct storage_usage *usage)
{
    enum { VOLUMES = 3 };
    static const char *const labels[VOLUMES] = { "data", "wal", "etcd" };
    const struct volume data = usage->data, wal = usage->wal, etcd = usage->etcd;
    const bool measured[VOLUMES] = { data.size != 0, wal.size != 0, etcd.size != 0 };
    const struct {
        const char *name, *help;
        uint64_t values[VOLUMES];
    } rows[] = {
        { "pgvigil_disk_free_bytes",
          "Free space on the volume.",
          { data.free, wal.free, etcd.free } },
        { "pgvigil_disk_size_bytes",
          "Size of the volume, without the blocks reserved for root.",
          { data.size, wal.size, etcd.size } },
        { "pgvigil_disk_free_inodes",
          "Free inodes on the volume.",
          { data.free_inodes, wal.free_inodes, etcd.free_inodes } },
        { "pgvigil_disk_inodes",
          "Inodes of the volume, 0 if they are not limited.",
          { data.inodes, wal.inodes, etcd.inodes } },
    };
    if (data.size == 0 && etcd.size == 0)
        return;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        prometheus_add_header(&to->text, rows[i].name, "gauge", rows[i].help);
        for (size_t at = 0; at < VOLUMES; at++)
            if (measured[at])
                add_labelled_sample(to, rows[i].name, "volume", labels[at], rows[i].values[at]);
    }
}

static void add_storage_metrics(struct metrics *to, const struct storage_usage *usage)
{
    uint64_t lost = 0;
    for (size_t i = 0; i < usage->n_slots; i++)
        lost += usage->slots[i].lost;
    add_gauge(to, "pgvigil_slots_lost",
              "Replication slots of users that PostgreSQL has invalidated.", lost);
    if (usage->n_slots > 0)
        prometheus_add_header(&to->text, "pgvigil_slot_retained_bytes", "gauge",
                              "WAL retained by the replication slot that the label slot names.");
    for (size_t i = 0; i < usage->n_slots; i++)
        add_labelled_sample(to, "pgvigil_slot_retained_bytes", "slot", usage->slots[i].name,
                            usage->slots[i].retained);
    add_gauge(to, "pgvigil_archive_pending_files",
              "WAL files that this member has yet to archive, including a former primary's.",
              usage->archive_pending);
    add_gauge(to, "pgvigil_archive_lag_seconds",
              "For how long the oldest complete WAL file has waited to be archived.",
              usage->archive_lag_s);
    add_gauge(to, "pgvigil_old_data_directories",
              "Data directories that an automatic reclone has moved aside.", usage->set_aside);
}

/* Adds nothing unless this member is a primary with backups enabled. */
static void add_backup_metrics(struct metrics *to, const json_t *report)
{
    if (!json_true_at(report, "primary"))
        return;
    bool verified = json_object_get(report, "verification") != NULL;
    bool read = json_object_get(report, "repository_read") != NULL;
    int64_t next_s = json_int_at_path(report, "next.time");
    const struct {
        const char *name, *help;
        bool known;
        int64_t value;
    } rows[] = {
        { "pgvigil_backup_running", "Value is 1 while a backup is being taken, 0 otherwise.", true,
          json_object_get(report, "running") != NULL },
        { "pgvigil_backup_overdue_seconds", "For how long a backup has been due, 0 if none is.",
          true, next_s != 0 ? json_int_at_path(report, "time") - next_s : 0 },
        { "pgvigil_backup_retained", "Backups in the repository.", read,
          json_int_at_path(report, "count") },
        { "pgvigil_backup_last_timestamp_seconds",
          "When the last backup ended, 0 if there is none.", read,
          json_int_at_path(report, "last.stop") },
        { "pgvigil_backup_last_full_timestamp_seconds",
          "When the last full backup ended, 0 if there is none.", read,
          json_int_at_path(report, "last_full.stop") },
        { "pgvigil_backup_last_duration_seconds", "How long the last backup took.", read,
          json_int_at_path(report, "last.stop") - json_int_at_path(report, "last.start") },
        { "pgvigil_backup_last_size_bytes", "What the last backup added to the repository.", read,
          json_int_at_path(report, "last.repository_size") },
        { "pgvigil_backup_recoverable_from_timestamp_seconds",
          "Start of the recoverable window, 0 if there is none.", read,
          json_int_at_path(report, "recoverable_from") },
        { "pgvigil_backup_recoverable_until_timestamp_seconds",
          "End of the recoverable window, 0 if there is none. It does not advance while no WAL is written.",
          read, json_int_at_path(report, "recoverable_until") },
        { "pgvigil_backup_verify_success",
          "Value is 1 if the last verification succeeded, 0 otherwise.", verified,
          json_is_true(json_at_path(report, "verification.ok")) },
        { "pgvigil_backup_verify_timestamp_seconds", "When the last verification ended.", verified,
          json_int_at_path(report, "verification.time") },
        { "pgvigil_backup_verify_duration_seconds", "How long the last verification took.",
          verified, json_int_at_path(report, "verification.duration_seconds") },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (rows[i].known)
            add_gauge(to, rows[i].name, rows[i].help,
                      rows[i].value > 0 ? (uint64_t)rows[i].value : 0);
}

static void add_duration(struct metrics *to, const char *name, const char *help, int64_t ms)
{
    prometheus_add_header(&to->text, name, "gauge", help);
    text_addf(&to->text, "%s{%s} %" PRId64 ".%03" PRId64 "\n", name, to->labels, ms / 1000,
              ms % 1000);
}

static void add_data_member_metrics(struct metrics *to, const struct api_state *state)
{
    add_storage_metrics(to, &state->storage);
    add_sample(to, "pgvigil_postgres_crashes_total", "counter",
               "Times that a PostgreSQL process crashed or was killed.", state->postgres.crashes);
    add_duration(to, "pgvigil_sync_wait_seconds",
                 "For how long the oldest commit has waited for a synchronous standby.",
                 current_postgres_facts(state)->sync_wait_ms);
    add_duration(
        to, "pgvigil_promotion_replay_seconds",
        "Estimated time that a promotion would spend on replay, 0 if it is below 0.2 s or unknown.",
        state->view != NULL ? state->view->pg.standby.replay_ms : 0);
}

static void add_pgvigil_metrics(struct metrics *to, const struct api_state *state, struct mono now)
{
    const struct view *view = state->view;
    int64_t left =
        state->lease != NULL && state->lease->owns_key ? lease_left_ms(state->lease, now) : 0;
    add_duration(
        to, "pgvigil_lease_left_seconds",
        "Time until the leader lease expires unless renewed, 0 if this member is not the leader.",
        left);
    add_duration(
        to, "pgvigil_short_lease_seconds",
        "Length of the short lease that binds this leader. With 0, a lost node is replaced only after ttl.",
        state->short_lease != NULL ? short_lease_in_force_ms(state->short_lease) : 0);
    if (state->longest_cycle_ms != NULL)
        add_duration(to, "pgvigil_longest_cycle_seconds",
                     "The longest decision cycle since the sidecar started.",
                     *state->longest_cycle_ms);
    add_gauge(
        to, "pgvigil_one_copy",
        "Value is 1 while commits are acknowledged without a synchronous standby although synchronous mode is on.",
        api_lacks_sync_standby(state, now));
    add_gauge(to, "pgvigil_store_reachable", "Value is 1 if etcd is reachable, 0 otherwise.",
              view != NULL && view->dcs.reachable);
    add_gauge(
        to, "pgvigil_guard_connected",
        "Value is 1 if the sidecar is connected to PostgreSQL's guard, 0 otherwise and on the witness.",
        view != NULL && view->guard.connected);
    add_gauge(to, "pgvigil_sync_waiters", "Backends that wait for a synchronous standby.",
              view != NULL ? view->pg.primary.waiters : 0);
    if (view != NULL && view->policy.pooler_pause_ms > 0)
        add_gauge(
            to, "pgvigil_poolers",
            "Connection poolers registered with this member. It is absent without pooler.password.",
            view->poolers.registered);
    if (state->etcd.managed)
        add_gauge(
            to, "pgvigil_etcd_voter",
            "Value is 1 if the local etcd member is a voting member, 0 otherwise. It is absent with an external etcd.",
            state->etcd.voter);
    if (state->etcd.configured_voters > 0)
        add_gauge(
            to, "pgvigil_etcd_configured_voters",
            "Members in pgvigil.etcd.members. With 1, the alerts expect no standby or witness.",
            (uint64_t)state->etcd.configured_voters);
    add_gauge(to, "pgvigil_etcd_trouble",
              "Value is 1 if etcd requires manual intervention (see GET /patroni), 0 otherwise.",
              state->etcd.warning != NULL);
    add_alarm_metrics(to, &state->alarms);
    add_volume_metrics(to, &state->storage);
    if (!state->witness)
        add_data_member_metrics(to, state);
    add_backup_metrics(to, state->backup);
    add_certificate_metrics(to, state->certificates);
    add_sample(to, "pgvigil_log_lines_dropped_total", "counter",
               "Log lines dropped because the log output was blocked.", state->log_lines_lost);
    add_decision_rule_counters(to, state);
}

struct reply api_metrics(const struct api_state *state, const struct request *request)
{
    struct metrics to = { .text = text_new(LIMIT_HTTP_BODY) };
    auto_text struct text labels = text_new(LIMIT_LOG_LINE);
    text_add(&labels, "scope=\"");
    prometheus_add_escaped(&labels, state->scope);
    text_add(&labels, "\",name=\"");
    prometheus_add_escaped(&labels, state->name);
    text_add(&labels, "\"");
    to.labels = text_str(&labels);
    if (!state->witness)
        add_patroni_metrics(&to, state);
    add_pgvigil_metrics(&to, state, request->now);
    return reply_from_text_buffer(200, REPLY_METRICS, &to.text);
}
