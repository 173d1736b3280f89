/* Backups. Failures are alarms of the primary, which check_add_alarms reports. */
#include <inttypes.h>

#include "ctl/doctor/check.h"

enum { OVERDUE_S = 6 * 3600 }; /* same threshold as the alert PgvigilBackupOverdue */

static void summarize(struct check *check, const json_t *backup)
{
    char last[CTL_UTC_MAX], from[CTL_UTC_MAX], until[CTL_UTC_MAX];
    text_addf(&check->summary, "last backup %s; recoverable from %s to %s",
              ctl_format_utc(json_int_at_path(backup, "last.stop"), last),
              ctl_format_utc(json_int_at_path(backup, "recoverable_from"), from),
              ctl_format_utc(json_int_at_path(backup, "recoverable_until"), until));
    if (json_object_get(backup, "gap") != NULL)
        text_add(&check->summary, ", limited by a gap that \"pgvigilctl backup list\" shows");
    if (json_true_at_path(backup, "verification.ok"))
        text_addf(&check->summary, "; verified %s in %" PRId64 " s",
                  ctl_format_utc(json_int_at_path(backup, "verification.time"), last),
                  json_int_at_path(backup, "verification.duration_seconds"));
}

/* Many volumes are over half full, so a lack of space is mentioned without a warning. */
static void check_restore_in_place(struct check *check, int64_t backup_size)
{
    char needed[SIZE_TEXT_MAX];
    size_t i;
    json_t *member;
    json_array_foreach (check->members, i, member) {
        const json_t *details = json_at_path(member, "status.details");
        const json_t *volume = json_at_path(details, "volumes.data");
        const char *obstacle = json_text_at_path(details, "backup.restore_obstacle");
        if (obstacle[0] != '\0')
            check_add_finding(
                check,
                (struct finding){
                    LEVEL_WARNING, "restore-obstacle", name_of(member),
                    "Correct that, or plan to restore into a new cluster (docs/backup/restore.md)." },
                "a restore in place would be refused: this member %s", obstacle);
        else if (json_int_at(volume, "size") > 0 && json_int_at(volume, "free") < backup_size)
            text_addf(&check->summary,
                      "; a restore in place needs %s of free space, which %s lacks",
                      size_text(backup_size, needed), name_of(member));
    }
}

void check_backup(struct check *check)
{
    char due[CTL_UTC_MAX];
    const json_t *details = check_require_primary_details(check);
    const json_t *backup = json_at_path(details, "backup");
    int64_t next_s = json_int_at_path(backup, "next.time");
    if (details == NULL)
        return;
    if (json_is_false(json_object_get(backup, "restore_undoable")))
        check_add_finding(
            check,
            (struct finding){ LEVEL_WARNING, "restore-unfinished", NULL,
                              "When the data is right, run \"pgvigilctl restore --finish\"." },
            "no backup expires and the replaced data directory is kept until the restore is finished");
    else if (json_true_at(backup, "restore_unfinished"))
        check_add_finding(
            check,
            (struct finding){
                LEVEL_WARNING, "restore-unfinished", NULL,
                "When the restored data is right, run \"pgvigilctl restore --finish\". Otherwise see docs/backup/restore-in-place.md#undo." },
            "no backup expires and the old data directory is kept, so that the last restore can be undone");
    if (backup == NULL)
        check_skip(check, "backups are not enabled");
    else if (is_standby_leader(check->primary))
        check_skip(check, "a standby cluster takes no backups");
    else if (json_at_path(backup, "recoverable_from") == NULL)
        check_add_finding(
            check,
            (struct finding){ LEVEL_WARNING, "no-backup", NULL,
                              "Run \"pgvigilctl backup\", which waits for one or shows why "
                              "it fails." },
            "no backup is known from which the cluster can be recovered");
    else if (next_s != 0 && json_int_at_path(backup, "time") - next_s > OVERDUE_S)
        check_add_finding(check,
                          (struct finding){ LEVEL_WARNING, "backup-overdue", NULL,
                                            "See \"pgvigilctl backup list\" and the log of "
                                            "pgvigil-backup." },
                          "the backup that was due at %s has not finished",
                          ctl_format_utc(next_s, due));
    else
        summarize(check, backup);
    if (backup != NULL && !is_standby_leader(check->primary))
        check_restore_in_place(check, json_int_at_path(backup, "last.size"));
}
