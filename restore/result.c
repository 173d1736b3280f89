#include "restore/result.h"

#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/backup.h"
#include "restore/child.h"
#include "restore/progress.h"
#include "restore/repository.h"
#include "json/json.h"

enum { WAIT_MS = 3600000, ATTEMPTS = 3 };
#define PAUSE_S "5"

static enum err_code find_latest(const struct repository *repository, char ret_label[LIMIT_NAME],
                                 struct err *err)
{
    struct catalog catalog;
    enum err_code code = repository_catalog(repository, &catalog, err);
    if (code != ERR_OK)
        return code;
    if (catalog.n > 0)
        memcpy(ret_label, catalog.backups[catalog.n - 1].label, LIMIT_NAME);
    else
        code = err_set(err, ERR_NOT_FOUND, "the repository has no backup any more");
    catalog_done(&catalog);
    return code;
}

/* Labels sort chronologically, and a running backup already has its directory. */
static bool has_later_backup(const struct repository *repository, const char *label)
{
    auto_json json_t *labels = NULL;
    const char *name;
    json_t *entry;
    (void)repository_list_backups(repository, &labels, NULL);
    json_object_foreach (labels, name, entry)
        if (strcmp(name, label) > 0)
            return true;
    return false;
}

static int ignore_line(void *arg, const char *line)
{
    (void)arg;
    (void)line;
    return 0;
}

/* Sleeps in a child process, so that a signal can interrupt the wait. */
static enum err_code pause_briefly(struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    const struct child_spec spec = { &command, NULL, NULL, ignore_line };
    int status;
    command_add(&command, "sleep");
    command_add(&command, PAUSE_S);
    return restore_child_run(&spec, &status, err);
}

/* A running backup on this machine holds the lock, so the annotation fails. One on another machine
 * overwrites the annotation with the backup.info that it read at its start. In both cases the
 * annotation is repeated after that backup has finished. */
enum err_code result_store(const struct repository *repository, const char *result, struct err *err)
{
    char label[LIMIT_NAME], annotated[LIMIT_NAME] = "";
    struct mono deadline = mono_add(clock_mono(), WAIT_MS);
    for (int failures = 0, round = 0;; round++) {
        enum err_code code = find_latest(repository, label, err);
        if (code != ERR_OK)
            return code;
        if (strcmp(label, annotated) != 0)
            code = repository_annotate(repository, label, BACKUP_VERIFY_ANNOTATION, result, err);
        if (code == ERR_OK)
            memcpy(annotated, label, sizeof(annotated));
        bool busy = has_later_backup(repository, label);
        failures += code != ERR_OK && !busy;
        if ((code == ERR_OK && !busy) || code == ERR_CANCELLED || failures == ATTEMPTS ||
            !mono_before(clock_mono(), deadline))
            return code;
        if (round == 0 && busy)
            progress_print(
                "waiting for the backup that is running, which would discard the result");
        if ((code = pause_briefly(err)) != ERR_OK)
            return code;
    }
}
