/* Checks that the members are up and have a leader, and reports a pause or pending restarts. */
#include <string.h>

#include "base/clean.h"
#include "cluster/roster_json.h"
#include "cluster/tested.h"
#include "ctl/alarms.h"
#include "ctl/doctor/check.h"

static void check_recent_crash(struct check *check, const json_t *member)
{
    enum { RECENT_S = 3600 };
    const json_t *seconds = json_at_path(member, "status.details.seconds_since_crash");
    if (seconds == NULL || json_integer_value(seconds) >= RECENT_S)
        return;
    check_add_finding(
        check,
        (struct finding){ LEVEL_WARNING, "postgres-crashed", name_of(member),
                          "Read its PostgreSQL log. After an out-of-memory kill, lower "
                          "work_mem or max_connections, or add memory. This warning "
                          "ends after an hour." },
        "a PostgreSQL process on %s crashed or was killed %d s ago", name_of(member),
        (int)json_integer_value(seconds));
}

static void check_data_member(struct check *check, const json_t *member)
{
    const char *name = name_of(member);
    auto_text struct text remedy = text_new(LIMIT_LOG_LINE);
    if (json_is_false(json_at_path(member, "status.details.guard_connected")))
        check_add_finding(
            check,
            (struct finding){ LEVEL_WARNING, "guard-disconnected", name,
                              "Check that the guard (on Kubernetes, the postgres container) "
                              "is running." },
            "the sidecar of %s is not connected to its guard", name);
    if (!is_running(member))
        check_add_finding(check,
                          (struct finding){ LEVEL_WARNING, "postgres-down", name,
                                            remedy_of_waiting(member, &remedy) },
                          "PostgreSQL on %s is not ready (state: %s): %s", name,
                          json_text_at_path(member, "status.state"), reason_of(member));
    const char *unchecked = json_text_at_path(member, "status.pgvigil.unchecked");
    if (unchecked[0] != '\0' && is_running(member))
        check_add_finding(
            check,
            (struct finding){
                LEVEL_WARNING, "database-unchecked", name,
                "If the login is refused, put \"local all postgres scram-sha-256\" first in pg_hba.conf, or set the database's ALLOW_CONNECTIONS; see docs/operate/failover.md#damaged-data." },
            "%s cannot search for lost files in %s", name, unchecked);
    const char *cold = json_text_at_path(member, "status.pgvigil.warming_error");
    if (cold[0] != '\0')
        check_add_finding(
            check,
            (struct finding){
                LEVEL_WARNING, "warming-failed", name,
                "Correct the cause and run \"pgvigilctl reload\", or set standby_warm_size to 0; see docs/replication/standbys.md#warm-standby." },
            "standby_warm_size has no effect on %s: %s", name, cold);
    int major = (int)(json_int_at_path(member, "status.server_version") / 10000);
    if (major > POSTGRES_NEWEST_TESTED)
        check_add_finding(
            check,
            (struct finding){ LEVEL_WARNING, "untested-version", name,
                              "Upgrade pgvigil, or test a failover and a restore yourself." },
            "%s runs PostgreSQL %d, with which this pgvigil has not been tested", name, major);
    check_recent_crash(check, member);
}

static size_t count_responding_members(const json_t *members)
{
    size_t n = 0;
    for (size_t i = 0; i < json_array_size(members); i++)
        n += json_at_path(json_array_get(members, i), "status") != NULL;
    return n;
}

static void advise_rewind(struct check *check)
{
    auto_text struct text names = text_new(LIMIT_LOG_LINE);
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member)
        if (json_is_false(json_at_path(member, "status.details.use_pg_rewind")))
            text_addf(&names, "%s%s", names.len > 0 ? ", " : "", name_of(member));
    if (names.len == 0)
        return;
    auto_text struct text advice = text_newf(
        LIMIT_FILE,
        "use_pg_rewind is off on %s, so a member may need a full copy after a failover. %s.",
        text_str(&names),
        json_true_at(check->survey, "kubernetes")
            ? "Set the Helm value settings.postgresql.use_pg_rewind to true"
            : "Run \"pgvigilctl edit-config -s postgresql.use_pg_rewind=true\", and remove the key from the members' files");
    check->advice = printable(text_str(&advice));
}

/* Without etcd, postgres-down quotes the member's reason, which has the same command. */
static void report_stopped_members(struct check *check)
{
    const char *name;
    json_t *stopped;
    json_object_foreach (json_at_path(check->survey, "etcd.stopped"), name, stopped) {
        auto_text struct text remedy =
            text_newf(LIMIT_REASON, "Run \"pgvigilctl start %s\" when it may run again.", name);
        if (json_is_true(stopped))
            check_add_finding(
                check, (struct finding){ LEVEL_WARNING, "member-stopped", name, text_str(&remedy) },
                "an administrator has stopped %s", name);
    }
}

void check_members(struct check *check)
{
    size_t i, answered = count_responding_members(check->members);
    json_t *member;
    check_controller(check); /* first, because it knows why a member is missing */
    report_stopped_members(check);
    if (json_array_size(check->members) == 0)
        check_add_finding(
            check,
            (struct finding){ LEVEL_CRITICAL, "no-members", NULL,
                              "Check the cluster's name and the etcd endpoints, or use "
                              "-d http://HOST:8008." },
            "no member of the cluster was found");
    json_array_foreach (check->members, i, member) {
        if (json_at_path(member, "status") == NULL)
            check_add_finding(
                check,
                (struct finding){ answered > 0 ? LEVEL_WARNING : LEVEL_CRITICAL, "unreachable",
                                  name_of(member),
                                  "Check the member's node, network and sidecar log, and "
                                  "start it if it is stopped." },
                "%s does not answer: %s", name_of(member), json_string_or_empty(member, "error"));
        else if (!json_true_at(member, "witness"))
            check_data_member(check, member);
    }
    check_add_drift(check);
    advise_rewind(check);
    text_addf(&check->summary, "%zu of %zu members are up", answered,
              json_array_size(check->members));
}

/* Returns the name in the leader key, "" if there is none, or NULL if etcd could not be read. */
static const char *leader_key_holder(const struct check *check)
{
    const json_t *etcd = json_at_path(check->survey, "etcd");
    if (etcd != NULL && json_at_path(etcd, "error") == NULL)
        return json_string_or_empty(etcd, "leader");
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member)
        if (json_true_at_path(member, "status.details.etcd.reachable"))
            return json_text_at_path(member, "status.details.leader");
    return NULL;
}

/* Each member knows what keeps it from leading, and whether a failover to it would lose commits. */
static const char *remedy_without_primary(const struct check *check, struct text *to)
{
    size_t i;
    json_t *member;
    if (count_responding_members(check->members) < json_array_size(check->members))
        text_add(to, "Start the members that do not answer. ");
    text_add(to, "Follow the members' reports.");
    json_array_foreach (check->members, i, member)
        if (json_at_path(member, "status") != NULL && !json_true_at(member, "witness") &&
            reason_of(member)[0] != '\0')
            text_addf(to, " %s reports: %s.", name_of(member), reason_of(member));
    if (strstr(text_str(to), "--candidate MEMBER") != NULL)
        text_add(to, " A failover can lose commits.");
    return text_str(to);
}

static void report_no_primary(struct check *check)
{
    const char *leader = leader_key_holder(check);
    const json_t *holder = leader != NULL ? roster_find(check->members, leader) : NULL;
    if (holder != NULL && json_at_path(holder, "status") == NULL) {
        check_add_finding(
            check,
            (struct finding){ LEVEL_CRITICAL, "leader-unreachable", leader,
                              "A failover can start when its lease expires (ttl). If it "
                              "keeps the lease, check the network from here to its REST API." },
            "the leader %s does not answer", leader);
        return;
    }
    auto_text struct text remedy = text_new(LIMIT_FILE);
    check_add_finding(check,
                      (struct finding){ LEVEL_CRITICAL, "no-primary", NULL,
                                        remedy_without_primary(check, &remedy) },
                      "no member that answers is running as primary");
}

static bool may_fail_over_to(const json_t *member)
{
    const json_t *priority = json_at_path(member, "status.tags.failover_priority");
    return !json_true_at(member, "witness") &&
           !json_true_at_path(member, "status.tags.nofailover") &&
           !json_true_at_path(member, "status.watchdog_failed") &&
           !(json_is_integer(priority) && json_integer_value(priority) <= 0);
}

static void check_poolers(struct check *check, const char *name)
{
    const json_t *poolers = json_at_path(check->primary, "status.details.poolers");
    if (poolers != NULL && json_integer_value(poolers) == 0)
        check_add_finding(
            check,
            (struct finding){
                LEVEL_WARNING, "no-pooler", name,
                "Start the poolers, or read their logs. If you use none, remove pooler.password (Helm: pooler.enabled)." },
            "no pooler is registered with the primary %s", name);
    const json_t *risks = json_at_path(check->primary, "status.details.pooler_risks");
    if (json_string_at(risks, "auth_query") != NULL)
        check_add_finding(
            check,
            (struct finding){
                LEVEL_WARNING, "pooler-auth-query", name,
                "Remove auth_query from pgbouncer.settings (Helm: pooler.parameters)." },
            "pooler %s has an auth_query of your own, which can admit a locked role without its password",
            json_string_at(risks, "auth_query"));
}

/* The promotion is needed when the remote is lost, and then waits for each member's WAL (R2). */
static void check_promotion_waits(struct check *check)
{
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member) {
        const char *name = name_of(member);
        if (json_true_at(member, "witness") || is_running(member) ||
            text_equal(json_text_at_path(member, "status.role"), "uninitialized") ||
            text_equal(json_text_at_path(member, "status.state"), "creating replica"))
            continue;
        auto_text struct text remedy = text_newf(
            LIMIT_LOG_LINE,
            "Start %s, or remove it if it is gone. During a promotion, \"pgvigilctl dismiss member %s\" ends the wait; see docs/replication/standby-clusters.md#a-member-is-down.",
            name, name);
        check_add_finding(
            check,
            (struct finding){ LEVEL_WARNING, "promotion-would-wait", name, text_str(&remedy) },
            "if the remote is lost, a promotion of this standby cluster waits for %s, which is down",
            name);
    }
}

static void check_primary(struct check *check)
{
    const char *name = name_of(check->primary);
    size_t i, candidates = 0;
    json_t *member;
    json_array_foreach (check->members, i, member)
        candidates += member != check->primary && may_fail_over_to(member);
    bool runs_patroni = json_at_path(check->primary, "status.pgvigil") == NULL;
    if (runs_patroni)
        (void)check_require_details(check, check->primary);
    else if (json_int_at_path(check->primary, "status.pgvigil.lease_left_ms") <= 0)
        check_add_finding(
            check,
            (struct finding){ LEVEL_WARNING, "no-lease", name,
                              "Restore its connection to etcd. It stays primary only in "
                              "failsafe mode or while the cluster is paused." },
            "the primary %s does not hold the leader lease", name);
    if (candidates == 0 && !is_single_instance(check))
        check_add_finding(
            check,
            (struct finding){ LEVEL_WARNING, "no-candidate", NULL,
                              "Add a standby, or remove the nofailover tag from one." },
            "no standby is eligible for failover");
    if (is_standby_leader(check->primary))
        check_promotion_waits(check);
    check_poolers(check, name);
    text_addf(&check->summary, "%s is the %s%s", name,
              is_standby_leader(check->primary) ? "standby leader" : "primary",
              runs_patroni ? "" : " and holds the leader lease");
}

void check_leader(struct check *check)
{
    if (check->primary != NULL) {
        check_primary(check);
        return;
    }
    auto_text struct text primaries = text_new(LIMIT_FILE);
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member)
        if (is_primary(member))
            text_addf(&primaries, "%s%s", primaries.len > 0 ? ", " : "", name_of(member));
    if (count_responding_members(check->members) == 0)
        check_add_finding(check,
                          (struct finding){ LEVEL_UNKNOWN, "blocked", NULL,
                                            "Run doctor again when a member answers." },
                          "no member answers");
    else if (primaries.len == 0)
        report_no_primary(check);
    else
        check_add_finding(
            check,
            (struct finding){ LEVEL_CRITICAL, "multiple-primaries", NULL,
                              "Run doctor again to rule out a switchover in progress. If it "
                              "persists, stop PostgreSQL on every member but the leader." },
            "more than one member is running as primary: %s", text_str(&primaries));
}

void check_pause(struct check *check)
{
    const json_t *stored = json_at_path(check->survey, "etcd.pause");
    bool known = stored != NULL, paused = json_is_true(stored);
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member) {
        paused |= json_true_at_path(member, "status.pause");
        known |= json_at_path(member, "status.details.settings") != NULL &&
                 json_true_at_path(member, "status.details.etcd.reachable");
    }
    if (paused)
        check_add_finding(
            check,
            (struct finding){ LEVEL_WARNING, "paused", NULL,
                              "Run \"pgvigilctl resume\" when maintenance is finished." },
            "the cluster is paused, so automatic failover is disabled");
    else if (!known)
        check_add_finding(check,
                          (struct finding){ LEVEL_UNKNOWN, "blocked", NULL,
                                            "Run doctor again when etcd is available." },
                          "the cluster's settings could not be read");
    else if (json_true_at_path(check->survey, "etcd.pause_unreadable"))
        check_add_finding(check,
                          (struct finding){ LEVEL_UNKNOWN, "not-checked", NULL,
                                            "Correct /config with \"pgvigilctl edit-config\"." },
                          "the setting pause cannot be read");
    text_add(&check->summary, "the cluster is not paused");
}

static void add_restart_remedy(const struct check *check, const json_t *member, struct text *to)
{
    size_t i;
    const json_t *other;
    json_array_foreach (check->members, i, other) {
        const json_t *status = json_object_get(other, "status");
        if (ctl_alarm_message(status, "config-rejected") == NULL &&
            ctl_alarm_message(status, "start-failed") == NULL)
            continue;
        text_addf(
            to,
            "Do not restart it: %s could not start with its settings. Resolve that alarm first.",
            name_of(other));
        return;
    }
    if (json_true_at(check->survey, "kubernetes") && !json_true_at_path(member, "status.pause"))
        text_add(to,
                 "The controller restarts it for the Helm value postgresql.parameters, so put the "
                 "setting there; \"pgvigilctl rollout\" shows the progress.");
    else
        text_addf(to, "Run \"pgvigilctl restart %s\"%s.", name_of(member),
                  is_primary(member) ? " after the standbys; it interrupts writes" : "");
}

static void report_pending_restart(struct check *check, const json_t *member)
{
    auto_text struct text names = text_new(LIMIT_FILE);
    auto_text struct text remedy = text_new(LIMIT_FILE);
    const char *parameter;
    json_t *change;
    json_object_foreach (json_at_path(member, "status.pending_restart_reason"), parameter, change)
        text_addf(&names, "%s%s", names.len > 0 ? ", " : "", parameter);
    add_restart_remedy(check, member, &remedy);
    check_add_finding(
        check,
        (struct finding){ LEVEL_WARNING, "restart-required", name_of(member), text_str(&remedy) },
        "PostgreSQL on %s must be restarted to apply %s", name_of(member),
        names.len > 0 ? text_str(&names) : "new settings");
}

void check_pending_restart(struct check *check)
{
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member) {
        if (json_true_at(member, "witness") || !check_require_response(check, member))
            continue;
        if (json_true_at_path(member, "status.pending_restart"))
            report_pending_restart(check, member);
        else
            (void)check_require_running(check, member);
    }
    text_add(&check->summary, "no member needs a restart");
}
