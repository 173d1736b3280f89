/* Each alarm is reported by one check. The levels follow the Prometheus rules. */
#include <string.h>

#include "base/clean.h"
#include "ctl/doctor/check.h"
#include "postgres/warnings.h"

static const struct known_alarm {
    const char *code, *check;
    enum level level;
    const char *remedy;
} known[] = {
    { "address-changed", "alarms", LEVEL_CRITICAL,
      "Run \"pgvigilctl relocate copy\" or \"pgvigilctl relocate moved\"" },
    { "version-mismatch", "alarms", LEVEL_CRITICAL,
      "Restore the previous PostgreSQL image or packages" },
    { "start-failed", "alarms", LEVEL_CRITICAL, "Correct the cause in the PostgreSQL log" },
    { "restart-would-fail", "alarms", LEVEL_WARNING,
      "Correct the file before the member restarts, and reload" },
    { "config-rejected", "alarms", LEVEL_WARNING,
      "Correct the setting with \"pgvigilctl edit-config\"" },
    { "hba-rejected", "alarms", LEVEL_WARNING, "Correct postgresql.pg_hba or postgresql.pg_ident" },
    { "config-invalid", "alarms", LEVEL_WARNING,
      "Correct or remove the entry with \"pgvigilctl edit-config\"" },
    { "setting-ignored", "alarms", LEVEL_WARNING, "Correct or remove the setting, and reload" },
    { "tls-refused", "alarms", LEVEL_WARNING, "Follow the message" },
    { "restart-pending", "pending-restart", LEVEL_WARNING, "Restart the members one at a time" },
    { "voter-not-configured", "quorum", LEVEL_WARNING, "Follow the message" },
    { "certificate-expiring", "certificates", LEVEL_WARNING, "Follow the message" },
    { "members-differ", "members", LEVEL_WARNING, "Follow the message" },
    { "plaintext", "alarms", LEVEL_WARNING,
      "Turn TLS on for all members, or set pgvigil.tls.mode to off" },
    { "left-behind", "alarms", LEVEL_WARNING, WARNINGS_REMEDY },
    { "data-damaged", "alarms", LEVEL_CRITICAL, "Follow the message, and check the storage" },
    { "postgres-halted", "alarms", LEVEL_WARNING, "Follow the message" },
    { "postgres-stalled", "alarms", LEVEL_CRITICAL, "Check the member's node and its storage" },
    { "probe-failing", "alarms", LEVEL_CRITICAL, "Correct the cause in the PostgreSQL log" },
    { "login-failing", "alarms", LEVEL_WARNING, "Correct the cause before the next restart" },
    { "database-unavailable", "alarms", LEVEL_WARNING, "Follow the message" },
    { "peer-login-failing", "alarms", LEVEL_WARNING, "Correct the cause before the next failover" },
    { "pooler-failing", "alarms", LEVEL_CRITICAL, "Correct the cause in the pooler's log" },
    { "file-inaccessible", "disk", LEVEL_WARNING,
      "Move it out of the data directory, or change its owner" },
    { "watchdog-failed", "alarms", LEVEL_CRITICAL,
      "Make the watchdog device usable, or change watchdog.mode" },
    { "bootstrap-failed", "alarms", LEVEL_WARNING, "Correct the post_bootstrap script" },
    { "password-failed", "alarms", LEVEL_WARNING,
      "Correct the cause, or restore the previous password" },
    { "reconcile-failed", "alarms", LEVEL_WARNING, "Correct the declared role or database" },
    { "name-conflict", "alarms", LEVEL_CRITICAL, "Correct the name as the alarm describes" },
    { "transfer-stalled", "alarms", LEVEL_CRITICAL, "Check the source, the network and the disk" },
    { "limit-exceeded", "alarms", LEVEL_WARNING, "Reduce what the alarm names" },
    { "script-failed", "alarms", LEVEL_WARNING,
      "Correct the script, then run \"pgvigilctl reload\"" },
    { "timeline-conflict", "alarms", LEVEL_CRITICAL, "Follow the message" },
    { "reinit-required", "alarms", LEVEL_CRITICAL, "Follow the message" },
    { "replay-stalled", "lag", LEVEL_CRITICAL, "Follow the message" },
    { "promotion-blocked", "alarms", LEVEL_CRITICAL, "Follow the message" },
    { "no-primary", "alarms", LEVEL_CRITICAL, "Follow the message" },
    { "operation-failed", "alarms", LEVEL_WARNING,
      "Follow the message, or read the member's sidecar log" },
    { "standby-name-taken", "sync-standby", LEVEL_WARNING,
      "Stop or rename the client that the message names" },
    { "sync-stalled", "sync-standby", LEVEL_CRITICAL,
      "Repair or stop the standby that commits wait for" },
    { "sync-slow", "sync-standby", LEVEL_WARNING, "Follow the message" },
    { "primary-unreachable", "leader", LEVEL_CRITICAL, "Follow the message" },
    { "commits-unprotected", "sync-standby", LEVEL_WARNING, "Follow the message" },
    { "disk-low", "disk", LEVEL_CRITICAL, "Enlarge the volume or free space" },
    { "resource-low", "alarms", LEVEL_WARNING, "Raise the limit that the message names" },
    { "log-blocked", "alarms", LEVEL_WARNING, "Restart whatever reads the member's output" },
    { "checksum-failed", "alarms", LEVEL_CRITICAL,
      "Find a member or backup that has the page intact" },
    { "wraparound", "alarms", LEVEL_CRITICAL, "End old transactions, then run VACUUM" },
    { "collation-version", "members", LEVEL_WARNING,
      "Use the same image for all members, or rebuild the indexes" },
    { "etcd-space-low", "disk", LEVEL_WARNING,
      "Compact etcd, and turn on its automatic compaction" },
    { "backup-damaged", "backup", LEVEL_CRITICAL,
      "Find a member or backup that has the page intact" },
    { "slot-retention", "slots", LEVEL_WARNING, "Start the slot's consumer or drop the slot" },
    { "slot-undeclared", "slots", LEVEL_WARNING, "Declare the slot, or add it to ignore_slots" },
    { "slot-failing", "slots", LEVEL_WARNING, "Correct the cause before the next failover" },
    { "archive-gap", "archive", LEVEL_CRITICAL,
      "Correct the cause that the alarm names, or take a new base backup" },
    { "archive-failing", "archive", LEVEL_WARNING, "Repair archive_command or its destination" },
    { "foreign-timeline", "archive", LEVEL_WARNING,
      "Stop any other server's archiving, then follow the alarm's advice" },
    { "manual-restore", "alarms", LEVEL_CRITICAL,
      "Restore into a new cluster, or discard the directory with \"pgvigilctl reinit MEMBER\"" },
    { "backup-failing", "backup", LEVEL_WARNING,
      "Correct the cause, then run \"pgvigilctl backup\"" },
    { "backup-not-shared", "backup", LEVEL_WARNING, "Give every member the same repository" },
    { "backup-unverified", "backup", LEVEL_WARNING, "Verify the latest backup" },
    { "backup-verify-failed", "backup", LEVEL_CRITICAL, "Take a full backup and verify it" },
};

/* The controller reverts a change that bypasses the chart's values. */
static const struct {
    const char *code, *remedy;
} helm_remedies[] = {
    { "version-mismatch", "Restore the previous Helm value postgres.image" },
    { "config-rejected", "Correct the Helm value postgresql.parameters, or run \"helm rollback\"" },
    { "hba-rejected", "Correct the Helm value postgresql.hba" },
    { "config-invalid", "Correct the Helm value settings or postgresql.parameters" },
    { "setting-ignored",
      "Correct the Helm value postgresql.parameters, or correct the named file and reload" },
    { "plaintext", "Set the Helm value tls.mode to require, and wait for the rollout" },
    { "bootstrap-failed",
      "Correct the Helm value postgresql.initSQL or postgresql.superuserInitSQL" },
    { "reconcile-failed", "Correct the Helm value roles or databases" },
    { "archive-failing", "Repair the archive, or correct the Helm value backup" },
};

static const char *remedy_of_alarm(const struct check *check, const struct known_alarm *alarm,
                                   const char *message)
{
    if (text_equal(alarm->code, "config-rejected") && strstr(message, "pgvigilctl restart") != NULL)
        return "Keep the setting, and restart the member once it has caught up";
    for (size_t i = 0; i < sizeof(helm_remedies) / sizeof(helm_remedies[0]); i++)
        if (json_true_at(check->survey, "kubernetes") &&
            text_equal(helm_remedies[i].code, alarm->code))
            return helm_remedies[i].remedy;
    return alarm->remedy;
}

static const struct known_alarm *find_alarm(const char *code)
{
    static const struct known_alarm other = { NULL, "alarms", LEVEL_WARNING,
                                              "Read the member's sidecar log" };
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
        if (strcmp(known[i].code, code) == 0)
            return &known[i];
    return &other;
}

/* The message of left-behind has room for only a few of its warnings. */
static void add_findings(struct check *check, struct finding finding, const json_t *member,
                         const json_t *alarm)
{
    const json_t *warnings = text_equal(finding.code, "left-behind")
                                 ? json_at_path(member, "status.details.warnings")
                                 : NULL;
    for (size_t i = 0; i < json_array_size(warnings); i++)
        check_add_finding(check, finding, "%s", json_string_value(json_array_get(warnings, i)));
    if (json_array_size(warnings) == 0)
        check_add_finding(check, finding, "%s: %s", finding.member,
                          json_string_or_empty(alarm, "message"));
}

void check_add_alarms(struct check *check, const char *id)
{
    size_t i, j;
    json_t *member, *alarm;
    json_array_foreach (check->members, i, member) {
        json_array_foreach (json_at_path(member, "status.pgvigil.alarms"), j, alarm) {
            const char *code = json_string_or_empty(alarm, "code");
            const struct known_alarm *kind = find_alarm(code);
            if (strcmp(kind->check, id) != 0)
                continue;
            auto_text struct text remedy = text_new(LIMIT_FILE);
            text_addf(&remedy, "%s; see docs/runbook.md#%s.",
                      remedy_of_alarm(check, kind, json_string_or_empty(alarm, "message")), code);
            add_findings(check,
                         (struct finding){ kind->level, code, name_of(member), text_str(&remedy) },
                         member, alarm);
        }
    }
}

void check_other_alarms(struct check *check)
{
    for (size_t i = 0; i < json_array_size(check->members); i++)
        (void)check_require_response(check, json_array_get(check->members, i));
    text_add(&check->summary, "no other alarm is active");
}
