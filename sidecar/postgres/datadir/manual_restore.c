#include "sidecar/postgres/datadir/manual_restore.h"

#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/text.h"
#include "sidecar/postgres/datadir/marker.h"
#include "sidecar/postgres/datadir/standby_signal.h"
#include "sidecar/postgres/storage/tree.h"

static size_t line_length(const char *line)
{
    size_t len = strcspn(line, "\n");
    return len + (line[len] == '\n');
}

static bool sets_recovery_target(const char *line)
{
    static const char *const names[] = { "recovery_target", "recovery_target_lsn",
                                         "recovery_target_name", "recovery_target_time",
                                         "recovery_target_xid" };
    line += strspn(line, " \t");
    size_t len = strcspn(line, " \t='\n");
    const char *value = line + len + strspn(line + len, " \t=");
    bool empty = text_starts_with(value, "''") && value[2] != '\'';
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (strlen(names[i]) == len && strncasecmp(line, names[i], len) == 0)
            return !empty;
    return false;
}

static bool has_recovery_target(const char *directory, const char *name)
{
    char path[LIMIT_PATH];
    auto_text struct text conf = text_new(LIMIT_FILE);
    (void)file_read(path_join(path, directory, name), &conf, NULL);
    for (const char *line = text_str(&conf); *line != '\0'; line += line_length(line))
        if (sets_recovery_target(line))
            return true;
    return false;
}

/* True if pg_rewind has run here. Like a restore, it leaves a backup_label and foreign settings. */
static bool was_rewound(const struct pg_paths *paths)
{
    char path[LIMIT_PATH];
    auto_text struct text label = text_new(LIMIT_FILE);
    (void)file_read(path_join(path, paths->data, "backup_label"), &label, NULL);
    return file_exists(paths->rewinding) ||
           strstr(text_str(&label), "\nBACKUP METHOD: pg_rewind\n") != NULL;
}

/* A base backup with standby.signal and no recovery target is a manually created standby, not a
 * restore. */
const char *manual_restore_evidence(const struct pg_paths *paths)
{
    const char *data = paths->data;
    bool standby = file_exists_in(data, "standby.signal");
    /* pgBackRest removes pg_control first and restores it last. */
    if (file_exists_in(data, "backup.manifest") && !file_exists_in(data, "global/pg_control"))
        return "an unfinished pgBackRest restore";
    if (file_exists(paths->post_bootstrap)) /* bootstrap.method created this directory */
        return NULL;
    /* standby.signal overrides recovery.signal. Patroni leaves both on a standby that pgBackRest
     * has created. */
    if (!standby && file_exists_in(data, "recovery.signal"))
        return "recovery.signal";
    if (was_rewound(paths))
        return NULL;
    if (!standby)
        return file_exists_in(data, "backup_label") ? "backup_label without standby.signal" : NULL;
    if (has_recovery_target(data, "postgresql.auto.conf") ||
        has_recovery_target(paths->conf_dir, "postgresql.conf"))
        return "a recovery target";
    return NULL;
}

enum err_code manual_restore_check(const struct pg_paths *paths, struct err *err)
{
    const char *evidence =
        marker_read(paths) == MARKER_NONE ? manual_restore_evidence(paths) : NULL;
    if (evidence == NULL)
        return ERR_OK;
    return err_set(err, ERR_REFUSED, "%s was restored by hand (it has %s) and is left untouched",
                   paths->data, evidence);
}

static enum err_code remove_recovery_targets(const char *data, const char *name, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text conf = text_new(LIMIT_FILE);
    auto_text struct text kept = text_new(LIMIT_FILE);
    if (!has_recovery_target(data, name))
        return ERR_OK;
    enum err_code code = file_read(path_join(path, data, name), &conf, err);
    for (const char *line = text_str(&conf); *line != '\0'; line += line_length(line))
        if (!sets_recovery_target(line))
            text_add_bytes(&kept, line, line_length(line));
    return code == ERR_OK ? file_replace(path, text_str(&kept), kept.len, MODE_OF_PGDATA, err)
                          : code;
}

enum err_code manual_restore_reset_to_standby(const char *data, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = remove_recovery_targets(data, "postgresql.auto.conf", err);
    if (code == ERR_OK)
        code = remove_recovery_targets(data, "postgresql.conf", err);
    if (code == ERR_OK)
        code = standby_signal_ensure(data, err);
    return code == ERR_OK ? file_remove(path_join(path, data, "recovery.signal"), err) : code;
}
