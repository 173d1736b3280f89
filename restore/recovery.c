#include "restore/recovery.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "cluster/failover.h"
#include "pgbackrest/window.h"
#include "postgres/files.h"
#include "program/progress.h"
#include "restore/inherited.h"
#include "restore/lineage.h"
#include "restore/options.h"
#include "restore/prepared.h"
#include "restore/repository.h"
#include "settings/source.h"
#include "json/json.h"

/* ---- the timelines in the archive ---- */

/* pgBackRest names each archive directory after the first 16 digits of its WAL files. */
enum { DIRECTORY_DIGITS = 16, SEGMENT_DIGITS = 24 };

struct archive_listing {
    const struct repository *repository;
    const struct catalog *catalog;
    json_t *top; /* history files and directories */
};

static struct wall file_time(const json_t *file)
{
    return (struct wall){ json_int_at(file, "time") * 1000 };
}

static bool is_wal_directory(const char *name)
{
    return strlen(name) == DIRECTORY_DIGITS && strspn(name, "0123456789ABCDEF") == DIRECTORY_DIGITS;
}

/* Returns the last WAL directory of the archive that sorts before `limit`, or NULL. */
static const char *directory_before(const struct archive_listing *listing, const char *limit)
{
    const char *name, *found = NULL;
    json_t *entry;
    json_object_foreach (listing->top, name, entry)
        if (is_wal_directory(name) && strcmp(name, limit) < 0 &&
            (found == NULL || strcmp(name, found) > 0))
            found = name;
    return found;
}

static enum err_code find_last_segment(const struct archive_listing *listing, const char *directory,
                                       struct branch *branch, struct err *err)
{
    auto_json json_t *files = NULL;
    const char *name;
    json_t *file;
    enum err_code code = repository_list_archive(listing->repository, listing->catalog, directory,
                                                 "^[0-9A-F]{24}-", &files, err);
    json_object_foreach (files, name, file) {
        if (segment_position(name) <= segment_position(branch->last_segment))
            continue;
        (void)text_copy(branch->last_segment, SEGMENT_DIGITS + 1, name);
        branch->last_archived = file_time(file);
    }
    return code;
}

static enum err_code read_history(const struct archive_listing *listing, struct branch *branch,
                                  struct err *err)
{
    char name[WAL_NAME_MAX];
    auto_text struct text text = text_new(TIMELINE_FILE_MAX);
    uint32_t tli = segment_timeline(branch->last_segment);
    (void)snprintf(name, sizeof(name), "%08X.history", tli);
    branch->created = file_time(json_object_get(listing->top, name));
    enum err_code code =
        repository_read_history(listing->repository, listing->catalog, tli, &text, err);
    branch->restore = restore_mark_find(text_str(&text));
    return code == ERR_OK ? timeline_parse(tli, text_str(&text), &branch->history, err) : code;
}

/* Adds each timeline that has archived WAL to `lineage`, reading only its last directory. */
static enum err_code read_timelines(const struct archive_listing *listing, struct lineage *lineage,
                                    struct err *err)
{
    char limit[DIRECTORY_DIGITS + 1] = "G";
    const char *directory;
    while ((directory = directory_before(listing, limit)) != NULL) {
        struct branch branch = { .last_segment = "" };
        enum err_code code = find_last_segment(listing, directory, &branch, err);
        bool found = branch.last_segment[0] != '\0';
        if (code == ERR_OK && found)
            code = read_history(listing, &branch, err);
        if (code != ERR_OK)
            return code;
        (void)snprintf(limit, sizeof(limit), "%.*s", found ? 8 : DIRECTORY_DIGITS, directory);
        if (found)
            lineage->branches[lineage->n++] = branch;
    }
    return ERR_OK;
}

static int compare_timelines(const void *a, const void *b)
{
    uint32_t first = ((const struct branch *)a)->history.tli;
    uint32_t second = ((const struct branch *)b)->history.tli;
    return (first > second) - (first < second);
}

/* Lists the archive's timelines in order. The caller frees `branches`, even after a failure. */
static enum err_code list_archive_timelines(const struct repository *repository,
                                            const struct catalog *catalog, struct lineage *lineage,
                                            struct err *err)
{
    auto_json json_t *top = NULL;
    enum err_code code = repository_list_archive(repository, catalog, NULL, NULL, &top, err);
    if (code != ERR_OK)
        return code;
    const struct archive_listing listing = { repository, catalog, top };
    lineage->branches = mem_array(json_object_size(top) + 1, sizeof(struct branch));
    const char *name;
    json_t *entry;
    struct wal_file file;
    json_object_foreach (top, name, entry)
        if (strstr(name, ".history") != NULL && wal_file_parse(name, 1, &file) &&
            file.tli > lineage->newest_history)
            lineage->newest_history = file.tli;
    code = read_timelines(&listing, lineage, err);
    qsort(lineage->branches, lineage->n, sizeof(struct branch), compare_timelines);
    return code;
}

/* ---- choosing and restoring a backup ---- */

static enum err_code refuse_target_after_upgrade(const struct catalog *catalog, struct err *err)
{
    auto_text struct text text = text_newf(
        ERR_TEXT_MAX,
        "the target lies between a major upgrade and the end of the first backup after it, so it cannot be restored. "
        "The last state before the upgrade is \"latest\" with backup %s, in a new cluster of PostgreSQL %s",
        catalog->backups[catalog->n - 1].label, catalog->version);
    if (catalog->later_from_s != 0)
        window_add_time(&text, ". The later data is recoverable from ", catalog->later_from_s);
    return err_set(err, ERR_INVALID, "%s", text_str(&text));
}

/* The window is the cluster's, also if the target has led to an abandoned timeline. */
enum err_code recovery_append_window_to_error(const struct recovery *recovery, struct err *err)
{
    const struct catalog *catalog = &recovery->catalog;
    const struct branch *own = lineage_find_timeline(&recovery->lineage, recovery->own_timeline);
    struct wall until = own != NULL ? own->last_archived : catalog->last_archived;
    bool replayed = recovery->server.log.not_reached &&
                    recovery->timeline == recovery->own_timeline &&
                    iso_parse(recovery->server.log.committed, &until) == ISO_OK;
    if (catalog_target_follows_upgrade(catalog, &recovery->options->target))
        return refuse_target_after_upgrade(catalog, err);
    if (catalog->window_from_s == 0)
        return err->code = ERR_INVALID;
    auto_text struct text text = text_newf(ERR_TEXT_MAX, "%s. ", err->text);
    window_describe(catalog->window_from_s, until.ms / 1000, &text);
    if (!replayed)
        text_add(&text, ", when the last WAL file was stored");
    return err_set(err, ERR_INVALID, "%s", text_str(&text));
}

/* Just after a restore in place, the latest backup can be one that it has abandoned. */
static enum err_code drop_abandoned_backups(struct catalog *catalog, const struct lineage *lineage,
                                            struct err *err)
{
    uint32_t restored = 0;
    for (size_t i = 0; i < lineage->n; i++)
        if (lineage_abandoned_before(&lineage->branches[i], catalog) > restored)
            restored = lineage->branches[i].restore.timeline;
    const struct branch *branch = lineage_find_timeline(lineage, restored);
    if (branch != NULL && catalog->backups[catalog->n - 1].tli < restored)
        catalog_filter_by_timeline(catalog, &branch->history);
    return catalog->n > 0
               ? ERR_OK
               : err_set(err, ERR_NOT_FOUND, "no backup has been taken since the restore");
}

/* Sets the timeline to recover along. recovery_target_timeline = 'latest' would stop at the first
 * missing history file, and would mistake a restored copy's timeline for the cluster's. */
static enum err_code choose_timeline(struct recovery *recovery, const struct lineage *lineage,
                                     struct err *err)
{
    const struct catalog *catalog = &recovery->catalog;
    const struct target *target = &recovery->options->target;
    uint32_t newest = segment_timeline(catalog->last_segment);
    if (target->kind == TARGET_CONSISTENT) {
        if (drop_abandoned_backups(&recovery->catalog, lineage, err) != ERR_OK)
            return ERR_NOT_FOUND;
        recovery->timeline = catalog->backups[catalog->n - 1].tli;
        return lineage_check_timeline(lineage, catalog, recovery->timeline, err);
    }
    uint32_t known = options_number(recovery->options->system_id) == catalog->system_id
                         ? (uint32_t)options_number(recovery->options->own_timeline)
                         : 0;
    recovery->timeline = target->timeline != 0 ? target->timeline : known;
    recovery->own_timeline = known != 0 ? known : target->timeline;
    if (known == 0)
        (void)lineage_choose_timeline(lineage, catalog, &recovery->own_timeline, NULL);
    if (recovery->timeline != 0)
        return ERR_OK;
    enum err_code code = lineage_choose_timeline(lineage, catalog, &recovery->timeline, err);
    if (code == ERR_OK && recovery->timeline < newest)
        progress_print(
            "ignoring timeline %u, which a restored copy has archived: the latest backup was taken "
            "later, on timeline %u",
            newest, catalog->backups[catalog->n - 1].tli);
    return code;
}

static enum err_code restrict_to_timeline(struct recovery *recovery, const struct lineage *lineage,
                                          struct err *err)
{
    struct catalog *catalog = &recovery->catalog;
    const struct branch *branch = lineage_find_timeline(lineage, recovery->timeline);
    auto_text struct text history = text_new(TIMELINE_FILE_MAX);
    uint32_t newest = segment_timeline(catalog->last_segment);
    uint32_t of_last_backup = catalog->backups[catalog->n - 1].tli;
    enum err_code code = repository_read_history(&recovery->options->source, catalog,
                                                 recovery->timeline, &history, err);
    if (code == ERR_OK)
        code = timeline_parse(recovery->timeline, text_str(&history), &recovery->history, err);
    if (code != ERR_OK)
        return code;
    if (branch != NULL) {
        memcpy(catalog->last_segment, branch->last_segment, sizeof(catalog->last_segment));
        catalog->last_archived = branch->last_archived;
    }
    catalog_filter_by_timeline(catalog, &recovery->history);
    if (catalog->n == 0)
        return err_set(err, ERR_INVALID,
                       "no backup leads to timeline %u. The newest archived timeline is %u and the "
                       "latest backup is on timeline %u; set the target's timeline accordingly",
                       recovery->timeline, newest, of_last_backup);
    return ERR_OK;
}

static enum err_code find_timeline(struct recovery *recovery, struct err *err)
{
    struct lineage *lineage = &recovery->lineage;
    const struct target *target = &recovery->options->target;
    if (segment_timeline(recovery->catalog.last_segment) == 0)
        return err_set(err, ERR_INVALID, "the repository has backups but no archived WAL");
    enum err_code code =
        list_archive_timelines(&recovery->options->source, &recovery->catalog, lineage, err);
    if (code == ERR_OK)
        code = choose_timeline(recovery, lineage, err);
    if (code == ERR_OK && target->kind == TARGET_TIME && target->timeline == 0) {
        recovery->timeline = lineage_timeline_at(lineage, recovery->timeline, target->time);
        code = lineage_check_time(lineage, recovery->timeline, target->time, err);
    }
    for (size_t i = 0; target->kind == TARGET_BACKUP && i < recovery->catalog.n; i++)
        if (text_equal(recovery->catalog.backups[i].label, target->backup))
            recovery->timeline = recovery->catalog.backups[i].tli;
    if (code == ERR_OK && recovery->options->target.kind != TARGET_CONSISTENT)
        code = restrict_to_timeline(recovery, lineage, err);
    return code;
}

static enum err_code refuse_earlier_generation(struct recovery *recovery, struct err *err)
{
    const struct catalog *catalog = &recovery->catalog;
    if (find_timeline(recovery, err) == ERR_OK &&
        catalog_target_follows_upgrade(catalog, &recovery->options->target))
        return refuse_target_after_upgrade(catalog, err);
    return err_set(
        err, ERR_REFUSED,
        "the target is from before a major upgrade; restore it into a new cluster of PostgreSQL %s (docs/backup/restore.md)",
        catalog->version);
}

static enum err_code choose_backup(struct recovery *recovery, struct err *err)
{
    const struct options *options = recovery->options;
    struct catalog *catalog = &recovery->catalog;
    struct generation_wish wish = { .target = &options->target };
    if (options->target.kind == TARGET_NAME && options->bin_dir != NULL &&
        server_read_major(&recovery->server, &wish.major, err) != ERR_OK)
        return err->code;
    enum err_code code = repository_read_catalog(&options->source, &wish, catalog, err);
    if (code != ERR_OK) {
        (void)err_wrap(err, "could not read the repository");
        return err->code = ERR_UNREACHABLE;
    }
    if (catalog->n == 0 && catalog->earlier_label[0] != '\0')
        return err_set(err, ERR_NOT_FOUND,
                       "no backup has been taken since the upgrade to PostgreSQL %s",
                       catalog->version);
    if (catalog->n == 0)
        return err_set(err, ERR_NOT_FOUND,
                       "the repository has no %s \"%s\"; check its bucket, path and stanza",
                       catalog->exists ? "backup of stanza" : "stanza", options->source.stanza);
    if (catalog->outdated && options->command == COMMAND_IN_PLACE)
        return refuse_earlier_generation(recovery, err);
    code = repository_check_program(&options->source, (int)strtol(catalog->version, NULL, 10), err);
    if (code != ERR_OK || (code = find_timeline(recovery, err)) != ERR_OK)
        return code;
    code = catalog_choose_backup(catalog, &options->target, clock_wall(), &recovery->chosen, err);
    return code == ERR_OK ? code : recovery_append_window_to_error(recovery, err);
}

/* Creates the work directory in /tmp, where the socket's path stays within 107 bytes. */
enum err_code recovery_make_work_dir(struct recovery *recovery, struct err *err)
{
    char path[] = "/tmp/pgvigil-restore.XXXXXX";
    if (mkdtemp(path) == NULL)
        return err_errno(err, errno, "could not create a directory in /tmp");
    (void)text_copy(recovery->work, sizeof(recovery->work), path);
    /* Use a private spool, because "pgbackrest restore" empties it and the configured one may be a
     * live server's. The command-line option would be refused unless archive-async is set. */
    (void)setenv("PGBACKREST_SPOOL_PATH", path, 1);
    return ERR_OK;
}

static void mention_earlier_generation(const struct catalog *catalog, struct err *err)
{
    const struct err cause = *err;
    if (catalog->earlier_label[0] != '\0' &&
        (cause.code == ERR_INVALID || cause.code == ERR_NOT_FOUND))
        err_set(
            err, cause.code,
            "%s. For the data from before the upgrade, set the target's backup to %s and use PostgreSQL %s",
            cause.text, catalog->earlier_label, catalog->earlier_version);
}

void recovery_init(struct recovery *recovery, const struct options *options)
{
    *recovery = (struct recovery){
        .options = options,
        .destination = { .work = recovery->work },
        .server = { .options = options, .destination = &recovery->destination, .arg = recovery },
        .auto_conf = text_new(LIMIT_FILE),
    };
}

enum err_code recovery_prepare(struct recovery *recovery, const struct options *options,
                               struct err *err)
{
    recovery_init(recovery, options);
    enum err_code code = choose_backup(recovery, err);
    if (code == ERR_OK) {
        code = server_find_programs(&recovery->server, recovery->catalog.version, err);
        /* The old programs are no remedy. With them, recovery decides, since clocks may differ. */
        if (code != ERR_OK && catalog_target_follows_upgrade(&recovery->catalog, &options->target))
            return refuse_target_after_upgrade(&recovery->catalog, err);
    }
    if (code != ERR_OK && options->command == COMMAND_RESTORE)
        mention_earlier_generation(&recovery->catalog, err);
    return code == ERR_OK ? recovery_make_work_dir(recovery, err) : code;
}

static void warn_if_damaged(const struct recovery *recovery)
{
    const struct backup *backups = recovery->catalog.backups;
    size_t sound = recovery->chosen;
    if (!backups[sound].damaged)
        return;
    while (sound > 0 && backups[sound].damaged)
        sound--;
    bool found = !backups[sound].damaged;
    progress_print(
        "warning: backup %s has damaged pages or lacks a lost file, so tables may be unreadable after the restore; %s%s",
        backups[recovery->chosen].label,
        found ? "to avoid that, restore from backup " : "no earlier backup is sound",
        found ? backups[sound].label : "");
}

/* PostgreSQL takes the first number that has a history file in neither the archive nor pg_wal. These
 * files are archived with the new timeline, where they yield to real ones (V3). */
enum err_code recovery_reserve_timelines(const struct recovery *recovery, struct err *err)
{
    static const char reserved[] = TIMELINE_RESERVED;
    char name[WAL_NAME_MAX], path[LIMIT_PATH];
    const char *data = recovery->destination.data;
    enum err_code code = ERR_OK;
    for (uint32_t tli = recovery->used_timeline; tli > recovery->timeline && code == ERR_OK;
         tli--) {
        (void)snprintf(name, sizeof(name), "pg_wal/%08X.history", tli);
        code = file_replace(path_join(path, data, name), reserved, strlen(reserved), MODE_OF_PGDATA,
                            err);
        if (code == ERR_OK)
            code = dir_make(path_join(path, data, "pg_wal/archive_status"), MODE_OF_PGDATA, err);
        (void)snprintf(name, sizeof(name), "pg_wal/archive_status/%08X.history.ready", tli);
        if (code == ERR_OK)
            code = file_replace(path_join(path, data, name), "", 0, MODE_OF_PGDATA, err);
    }
    return code;
}

static enum err_code restore_and_recover(struct recovery *recovery, struct err *err)
{
    const struct backup *backup = &recovery->catalog.backups[recovery->chosen];
    const struct options *options = recovery->options;
    /* A restored cluster's first timeline has no history file in its archive. */
    bool same_timeline =
        options->target.kind == TARGET_CONSISTENT || backup->tli == recovery->timeline;
    recovery->server.timeline = same_timeline ? 0 : recovery->timeline;
    progress_print("restoring backup %s", backup->label);
    warn_if_damaged(recovery);
    enum err_code code =
        repository_restore(&options->source, backup->label, &recovery->destination, err);
    recovery->destination.is_retry = true;
    json_decref(recovery->settings);
    recovery->settings = source_settings_read(recovery->destination.data, DATADIR_DYNAMIC);
    if (code == ERR_OK)
        code = remove_inherited_config(recovery->destination.data, &recovery->auto_conf, err);
    if (code == ERR_OK)
        code = recovery_reserve_timelines(recovery, err);
    if (code == ERR_OK)
        code = prepared_remove_future_files(recovery, err);
    if (code != ERR_OK)
        return code;
    progress_print("replaying WAL on timeline %u",
                   same_timeline ? backup->tli : recovery->timeline);
    return server_recover_and_stop(&recovery->server, err);
}

enum err_code recovery_run(struct recovery *recovery, struct err *err)
{
    enum err_code code = restore_and_recover(recovery, err);
    while (code == ERR_SYSTEM && server_raise_limits(&recovery->server))
        code = restore_and_recover(recovery, err);
    return code;
}

void recovery_done(struct recovery *recovery)
{
    if (recovery->work[0] != '\0')
        (void)dir_remove(recovery->work, NULL);
    free(recovery->lineage.branches);
    catalog_done(&recovery->catalog);
    text_done(&recovery->auto_conf);
    json_decref(recovery->settings);
}
