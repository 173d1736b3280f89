/* Replication as the primary sees it in pg_stat_replication. */
#include <inttypes.h>

#include "base/clean.h"
#include "cluster/replay_time.h"
#include "cluster/roster_json.h"
#include "ctl/alarms.h"
#include "ctl/doctor/check.h"

/* One WAL segment of the default size. A busy standby is often a few megabytes behind. */
enum { LAG_BYTES = 16 << 20 };

static const char add_sync_standby[] =
    "Start a standby or repair its replication; it becomes synchronous when it has caught up, "
    "unless it is tagged nosync.";

/* A standby's own value applies once it is promoted. */
static void check_commit_level(struct check *check, const json_t *member)
{
    const char *level = json_text_at_path(member, "status.details.synchronous_commit");
    if (level[0] == '\0')
        return;
    check_add_finding(
        check,
        (struct finding){
            LEVEL_WARNING, "commits-not-synchronous", name_of(member),
            json_true_at(check->survey, "kubernetes")
                ? "Remove synchronous_commit from the Helm value postgresql.parameters, or delete its line in postgresql.auto.conf and run SELECT pg_reload_conf(). Reset it for the database too. If you accept the loss, set synchronousMode=off."
                : "Run \"pgvigilctl edit-config -p synchronous_commit=on\", and remove any other value from the member's own files, including postgresql.auto.conf, and with ALTER DATABASE. Then run SELECT pg_reload_conf(). If you accept the loss, turn synchronous_mode off." },
        "synchronous_commit is %s on %s, so its commits %s not wait until a standby has flushed "
        "them, and a failover can lose them",
        level, name_of(member), member == check->primary ? "do" : "as primary would");
}

static void check_commit_levels(struct check *check)
{
    size_t i;
    json_t *member;
    check_commit_level(check, check->primary); /* the first finding is the summary */
    json_array_foreach (check->members, i, member)
        if (member != check->primary)
            check_commit_level(check, member);
}

void check_sync_standby(struct check *check)
{
    const json_t *details = check_require_primary_details(check);
    if (details == NULL)
        return;
    if (is_standby_leader(check->primary)) {
        check_skip(check, "a standby cluster has no synchronous standby");
        return;
    }
    if (is_single_instance(check) &&
        !json_true_at_path(details, "settings.synchronous_mode_strict")) {
        check_skip(check, "a single instance has no standby");
        return;
    }
    if (json_int_at(details, "subscriptions") > 0)
        check_add_finding(
            check,
            (struct finding){
                LEVEL_WARNING, "subscription", name_of(check->primary),
                "Run ALTER SUBSCRIPTION ... SET (synchronous_commit = on) to reduce the "
                "loss, and compare the tables with the publisher's after a failover; "
                "see docs/guarantees.md#commits-that-are-not-covered." },
            "the cluster subscribes to another server, and a failover can skip subscribed rows");
    if (json_true_at_path(details, "settings.synchronous_mode_unset")) {
        check_add_finding(
            check,
            (struct finding){
                LEVEL_WARNING, "asynchronous", NULL,
                "Run \"pgvigilctl edit-config -s synchronous_mode=true\", after which commits wait "
                "for a standby. To accept the risk, set it to false." },
            "synchronous_mode is not set, so a failover can lose acknowledged commits");
        return;
    }
    if (!json_true_at_path(details, "settings.synchronous_mode")) {
        check_skip(check, "synchronous_mode is off; a failover can lose commits");
        return;
    }
    check_commit_levels(check);
    int64_t n = 0, wanted = json_int_at_path(details, "settings.synchronous_node_count");
    size_t i;
    json_t *link;
    json_array_foreach (json_at_path(details, "replication"), i, link)
        if (json_true_at(link, "sync"))
            text_addf(&check->summary, "%s%s", n++ > 0 ? ", " : "", name_of(link));
    if (json_true_at_path(details, "settings.quorum_commit"))
        text_addf(&check->summary, ": commits wait for any %" PRId64, n < wanted ? n : wanted);
    else
        text_add(&check->summary, n == 1 ? " is synchronous" : " are synchronous");
    bool strict = json_true_at_path(details, "settings.synchronous_mode_strict");
    if (n == 0)
        check_add_finding(check,
                          (struct finding){ strict ? LEVEL_CRITICAL : LEVEL_WARNING,
                                            "no-sync-standby", NULL, add_sync_standby },
                          "there is no synchronous standby, so %s",
                          strict ? "commits are blocked"
                                 : "new commits can be lost with the primary");
    else if (n < wanted)
        check_add_finding(
            check,
            (struct finding){ LEVEL_WARNING, "too-few-sync-standbys", NULL, add_sync_standby },
            "only %" PRId64 " of %" PRId64 " standbys are synchronous", n, wanted);
}

static const char *remedy_for_not_streaming(const struct check *check, const json_t *standby,
                                            struct text *to)
{
    const json_t *primary = json_object_get(check->primary, "status");
    if (json_at_path(standby, "status") == NULL)
        return "Start the member or repair its network.";
    if (ctl_alarm_message(primary, "postgres-stalled") != NULL && is_running(standby))
        return "Resolve the primary's alarm postgres-stalled, which may be the cause.";
    return remedy_of_waiting(standby, to);
}

/* Adds a finding if the standby lags or does not stream. Returns its replay lag in bytes. */
static int64_t check_standby(struct check *check, const json_t *standby, const json_t *details)
{
    char size[SIZE_TEXT_MAX];
    const char *name = name_of(standby);
    const json_t *link = roster_find(json_at_path(details, "replication"), name);
    int64_t replay = json_int_at_path(link, "replay_lag"),
            flush = json_int_at_path(link, "flush_lag");
    int64_t replay_ms = json_int_at_path(standby, "status.pgvigil.replay_ms");
    int64_t failover_limit = json_int_at_path(details, "settings.maximum_lag_on_failover");
    auto_text struct text own = text_new(LIMIT_LOG_LINE), remedy = text_new(LIMIT_LOG_LINE);
    const char *named = remedy_named_by(standby, &own);
    const struct finding lagging = {
        LEVEL_WARNING, "lagging", name,
        named != NULL
            ? named
            : "If the lag does not shrink, check the standby's disk and network, and queries that block replay."
    };
    if (json_true_at_path(standby, "status.xlog.paused"))
        check_add_finding(check,
                          (struct finding){ LEVEL_WARNING, "replay-paused", name,
                                            remedy_of_waiting(standby, &remedy) },
                          "WAL replay is paused on %s", name);
    else if (json_at_path(link, "replay_lag") == NULL && !json_true_at(link, "streaming"))
        check_add_finding(check,
                          (struct finding){ LEVEL_WARNING, "not-streaming", name,
                                            remedy_for_not_streaming(check, standby, &remedy) },
                          "%s is not streaming from %s", name, name_of(check->primary));
    else if (json_at_path(link, "replay_lag") == NULL)
        check_add_finding(
            check, (struct finding){ LEVEL_UNKNOWN, "not-checked", name, "Run doctor again." },
            "%s has not reported its position yet", name);
    else if (!json_true_at_path(details, "settings.synchronous_mode") && failover_limit > 0 &&
             flush > failover_limit)
        check_add_finding(
            check, lagging,
            "%s is %s behind, which exceeds maximum_lag_on_failover and prevents its promotion",
            name, size_text(flush, size));
    else if (replay_ms > REPLAY_LONG_MS)
        check_add_finding(
            check,
            (struct finding){
                LEVEL_WARNING, "slow-failover", name,
                "Lower the write load, or give the standby faster reads; see docs/runbook.md#pgvigilslowfailover." },
            "a failover to %s would take about %" PRId64
            " s, because it has to replay its WAL first",
            name, replay_ms / 1000);
    else if (replay > LAG_BYTES || !json_true_at(link, "streaming"))
        check_add_finding(check, lagging, "replay on %s is %s behind the primary", name,
                          size_text(replay, size));
    return replay;
}

void check_lag(struct check *check)
{
    const json_t *details = check_require_primary_details(check);
    if (details == NULL)
        return;
    char size[SIZE_TEXT_MAX];
    auto_text struct text remedy = text_new(LIMIT_LOG_LINE);
    int64_t most = -1;
    size_t i;
    json_t *member;
    if (is_standby_leader(check->primary) &&
        json_at_path(check->primary, "status.replication_state") == NULL)
        check_add_finding(check,
                          (struct finding){ LEVEL_WARNING, "remote-not-streaming",
                                            name_of(check->primary),
                                            remedy_of_waiting(check->primary, &remedy) },
                          "the standby leader %s receives no WAL", name_of(check->primary));
    json_array_foreach (check->members, i, member) {
        if (member == check->primary || json_true_at(member, "witness"))
            continue;
        int64_t lag = check_standby(check, member, details);
        most = lag > most ? lag : most;
    }
    if (most < 0)
        check_skip(check, "there is no standby");
    else
        text_addf(&check->summary, "all standbys are streaming; the largest replay lag is %s",
                  size_text(most, size));
    if (is_standby_leader(check->primary))
        text_add(
            &check->summary,
            text_equal(json_text_at_path(check->primary, "status.replication_state"), "streaming")
                ? "; the lag behind the remote is not known"
                : "; whether the remote's archive still grows is not known");
}
