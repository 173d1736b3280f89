#pragma once
/* Conditions of a member that an administrator should know about. Codes are stable: REST, metrics,
 * alerts and the runbook use them. Messages appear in anonymous replies, so they must not contain
 * secrets. */

/* The codes are ordered by urgency, with a cause before its consequence, because the REST key
 * "alarm" shows only the first active one. */
#define ALARM_CODES(X)                                                                             \
    X(ADDRESS_CHANGED, "address-changed")                                                          \
    X(NAME_CONFLICT, "name-conflict")                                                              \
    X(VERSION_MISMATCH, "version-mismatch")                                                        \
    X(START_FAILED, "start-failed")                                                                \
    X(RESTART_WOULD_FAIL, "restart-would-fail")                                                    \
    X(CONFIG_REJECTED, "config-rejected")                                                          \
    X(HBA_REJECTED, "hba-rejected")                                                                \
    X(CONFIG_INVALID, "config-invalid")                                                            \
    X(SETTING_IGNORED, "setting-ignored")                                                          \
    X(TLS_REFUSED, "tls-refused")                                                                  \
    X(DATA_DAMAGED, "data-damaged")                                                                \
    X(POSTGRES_HALTED, "postgres-halted")                                                          \
    X(POSTGRES_STALLED, "postgres-stalled")                                                        \
    X(PROBE_FAILING, "probe-failing")                                                              \
    X(LOGIN_FAILING, "login-failing")                                                              \
    X(POOLER_FAILING, "pooler-failing")                                                            \
    X(DATABASE_UNAVAILABLE, "database-unavailable")                                                \
    X(WATCHDOG_FAILED, "watchdog-failed")                                                          \
    X(BOOTSTRAP_FAILED, "bootstrap-failed")                                                        \
    X(TRANSFER_STALLED, "transfer-stalled")                                                        \
    X(OPERATION_FAILED, "operation-failed")                                                        \
    X(TIMELINE_CONFLICT, "timeline-conflict")                                                      \
    X(REINIT_REQUIRED, "reinit-required")                                                          \
    X(REPLAY_STALLED, "replay-stalled")                                                            \
    X(PROMOTION_BLOCKED, "promotion-blocked")                                                      \
    X(NO_PRIMARY, "no-primary")                                                                    \
    X(STANDBY_NAME_TAKEN, "standby-name-taken")                                                    \
    X(PRIMARY_UNREACHABLE, "primary-unreachable")                                                  \
    X(SYNC_STALLED, "sync-stalled")                                                                \
    X(SYNC_SLOW, "sync-slow")                                                                      \
    X(DISK_LOW, "disk-low")                                                                        \
    X(RESOURCE_LOW, "resource-low")                                                                \
    X(LOG_BLOCKED, "log-blocked")                                                                  \
    X(CHECKSUM_FAILED, "checksum-failed")                                                          \
    X(WRAPAROUND, "wraparound")                                                                    \
    X(COLLATION_VERSION, "collation-version")                                                      \
    X(ETCD_SPACE_LOW, "etcd-space-low")                                                            \
    X(SLOT_RETENTION, "slot-retention")                                                            \
    X(SLOT_FAILING, "slot-failing")                                                                \
    X(ARCHIVE_GAP, "archive-gap")                                                                  \
    X(BACKUP_FAILING, "backup-failing")                                                            \
    X(BACKUP_NOT_SHARED, "backup-not-shared")                                                      \
    X(BACKUP_DAMAGED, "backup-damaged")                                                            \
    X(BACKUP_VERIFY_FAILED, "backup-verify-failed")                                                \
    X(BACKUP_UNVERIFIED, "backup-unverified")                                                      \
    X(FOREIGN_TIMELINE, "foreign-timeline")                                                        \
    X(MANUAL_RESTORE, "manual-restore")                                                            \
    X(ARCHIVE_FAILING, "archive-failing")                                                          \
    X(SCRIPT_FAILED, "script-failed")                                                              \
    X(PASSWORD_FAILED, "password-failed")                                                          \
    X(PEER_LOGIN_FAILING, "peer-login-failing")                                                    \
    X(FILE_INACCESSIBLE, "file-inaccessible")                                                      \
    X(RECONCILE_FAILED, "reconcile-failed")                                                        \
    X(SLOT_UNDECLARED, "slot-undeclared")                                                          \
    X(LIMIT_EXCEEDED, "limit-exceeded")                                                            \
    X(VOTER_NOT_CONFIGURED, "voter-not-configured")                                                \
    X(CERTIFICATE_EXPIRING, "certificate-expiring")                                                \
    X(MEMBERS_DIFFER, "members-differ")                                                            \
    X(COMMITS_UNPROTECTED, "commits-unprotected")                                                  \
    X(RESTART_PENDING, "restart-pending")                                                          \
    X(PLAINTEXT, "plaintext")                                                                      \
    X(LEFT_BEHIND, "left-behind")

#define ALARM_ENUM(name, text) ALARM_##name,
enum alarm_code { ALARM_CODES(ALARM_ENUM) ALARM_MAX };
#undef ALARM_ENUM

enum { ALARM_TEXT_MAX = 768 };

struct alarms {
    char message[ALARM_MAX][ALARM_TEXT_MAX]; /* "": not active */
};

/* Raises the alarm, or replaces its message, which is made one line of valid UTF-8. */
void alarm_raise(struct alarms *alarms, enum alarm_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void alarm_clear(struct alarms *alarms, enum alarm_code code);
bool alarm_active(const struct alarms *alarms, enum alarm_code code);
const char *alarm_name(enum alarm_code code);
/* The message of the most urgent active alarm, or NULL. */
const char *alarm_most_urgent_message(const struct alarms *alarms);
