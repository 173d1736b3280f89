/* The metrics of backups. */
#include "settings/option.h"
#include "sidecar/api/backup.h"
#include "json/json.h"

size_t backup_gauges(const struct api_state *state, struct backup_gauge ret[BACKUP_GAUGES_MAX])
{
    json_t *report = state->backup;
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
          "End of the recoverable window, 0 if there is none.", read,
          json_int_at_path(report, "recoverable_until") },
        { "pgvigil_backup_verify_success",
          "Value is 1 if the last verification succeeded, 0 otherwise.", verified,
          json_is_true(json_at_path(report, "verification.ok")) },
        { "pgvigil_backup_verify_timestamp_seconds", "When the last verification ended.", verified,
          json_int_at_path(report, "verification.time") },
        { "pgvigil_backup_verify_duration_seconds", "How long the last verification took.",
          verified, json_int_at_path(report, "verification.duration_seconds") },
    };
    _Static_assert(sizeof(rows) / sizeof(rows[0]) <= BACKUP_GAUGES_MAX, "too many gauges");
    size_t n = 0;
    if (!json_is_true(json_object_get(report, "primary")))
        return 0;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (rows[i].known)
            ret[n++] = (struct backup_gauge){ rows[i].name, rows[i].help,
                                              rows[i].value > 0 ? (uint64_t)rows[i].value : 0 };
    return n;
}
