#include "restore/in_place_check.h"

#include <inttypes.h>
#include <libgen.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/volume.h"
#include "program/progress.h"
#include "restore/options.h"
#include "json/json.h"

enum { ARCHIVE_MS = 30000, POLL_MS = 50, RESERVED_MAX = 1000 };
enum { SPARE_SEGMENTS = 4, FILE_TIME_MS = 1000 };

static lsn_t segment_end(const struct catalog *catalog, const char *name)
{
    uint64_t size = catalog_segment_size(catalog);
    struct wal_file file;
    return wal_file_parse(name, size, &file) ? (file.segment + 1) * size : LSN_NONE;
}

/* Unlike a time, a position can occur on both sides of an earlier restore. */
static enum err_code check_lsn(const struct recovery *recovery, struct err *err)
{
    const struct target *target = &recovery->options->target;
    const struct catalog *catalog = &recovery->catalog;
    const struct lineage *lineage = &recovery->lineage;
    const struct branch *own = lineage_find_timeline(lineage, recovery->timeline);
    auto_text struct text others = text_new(LIMIT_URL);
    for (const struct branch *left = own; left != NULL;
         left = lineage_find_abandoned(lineage, left->history.tli))
        if (target->lsn < segment_end(catalog, left->last_segment) &&
            target->lsn > timeline_divergence(&left->history, &own->history))
            text_addf(&others, "%s%u", others.len > 0 ? ", " : "", left->history.tli);
    if (others.len > 0 && target->timeline == 0)
        return err_set(
            err, ERR_INVALID,
            "the LSN %s is ambiguous after a restore; set the timeline to %u for the present data, or to an abandoned one: %s",
            target->text, recovery->timeline, text_str(&others));
    if (target->lsn < segment_end(catalog, catalog->last_segment))
        return ERR_OK;
    (void)err_set(err, ERR_INVALID, "the target LSN %s is after the last archived WAL",
                  target->text);
    return recovery_append_window_to_error(recovery, NULL, err);
}

/* The cluster returns to an abandoned timeline's end only if that timeline is named. */
static enum err_code check_abandoned_end(const struct recovery *recovery, struct err *err)
{
    const struct options *options = recovery->options;
    const struct target *target = &options->target;
    bool abandoned = recovery->catalog.system_id == options_number(options->system_id) &&
                     recovery->timeline < options_number(options->first_timeline);
    bool at_end = target->kind == TARGET_LATEST ||
                  (target->kind == TARGET_TIME &&
                   target->time.ms > recovery->catalog.last_archived.ms + FILE_TIME_MS);
    if (!abandoned || !at_end || target->timeline != 0)
        return ERR_OK;
    return err_set(
        err, ERR_INVALID,
        "for this target, the archive has only the end of timeline %u, which a restore has abandoned; choose an earlier target, or \"--latest --timeline %u\"",
        recovery->timeline, recovery->timeline);
}

enum err_code in_place_prepare(struct recovery *recovery, const struct options *options,
                               struct err *err)
{
    enum err_code code = recovery_prepare(recovery, options, err);
    if (code != ERR_OK)
        return code;
    uint32_t used = (uint32_t)options_number(options->used_timeline),
             archived = recovery->lineage.newest_history;
    if (lineage_find_timeline(&recovery->lineage, recovery->own_timeline) ==
        NULL) /* nothing of it is archived */
        recovery->own_timeline = recovery->timeline;
    recovery->used_timeline = used > archived ? used : archived;
    if (recovery->used_timeline > recovery->timeline + RESERVED_MAX)
        return err_set(err, ERR_LIMIT,
                       "timeline %u is in use, which is too far ahead; restore into a new cluster",
                       recovery->used_timeline);
    if (options->check == NULL &&
        recovery->catalog.system_id != options_number(options->repository_id))
        return err_set(err, ERR_CONFLICT, "the repository has changed its owner since the check");
    return options->target.kind == TARGET_LSN ? check_lsn(recovery, err)
                                              : check_abandoned_end(recovery, err);
}

/* A predecessor's repository takes no WAL of this cluster. */
static bool awaits_wal(const struct options *options, const struct catalog *catalog)
{
    return options->file != NULL && catalog->system_id == options_number(options->system_id);
}

static enum err_code report_unarchived(const struct options *options, struct err *err)
{
    return err_set(
        err, ERR_REFUSED,
        "WAL file %s has not reached the repository, so the restore could not be undone; repair archiving (see \"pgvigilctl doctor\"), or accept \"unarchived\"",
        options->file);
}

static enum err_code wait_for_archiver(const struct options *options, struct err *err)
{
    struct catalog catalog;
    if (repository_read_catalog(&options->source, NULL, &catalog, err) != ERR_OK)
        return err_wrap(err, "could not read the repository");
    bool waits = awaits_wal(options, &catalog);
    catalog_done(&catalog);
    if (!waits)
        return ERR_OK;
    auto_text struct text ready = text_newf(LIMIT_PATH, "%s/pg_wal/archive_status/%s.ready",
                                            options->old_data, options->file);
    for (struct mono began = clock_mono(); file_exists(text_str(&ready));
         (void)poll(NULL, 0, POLL_MS))
        if (mono_diff(clock_mono(), began) > ARCHIVE_MS)
            return report_unarchived(options, err);
    return ERR_OK;
}

/* The archiver's word does not show where the file went. */
static enum err_code check_archived(const struct recovery *recovery, struct err *err)
{
    const struct options *options = recovery->options;
    const struct branch *own = lineage_find_timeline(&recovery->lineage, recovery->own_timeline);
    if (awaits_wal(options, &recovery->catalog) &&
        (own == NULL || strcmp(own->last_segment, options->file) < 0))
        return report_unarchived(options, err);
    return ERR_OK;
}

/* An upper bound, except for a restore point that precedes the chosen backup. */
static uint64_t wal_to_replay(const struct recovery *recovery)
{
    const struct catalog *catalog = &recovery->catalog;
    const struct target *target = &recovery->options->target;
    lsn_t from = catalog->backups[recovery->chosen].end,
          to = segment_end(catalog, catalog->last_segment);
    if (target->kind == TARGET_LSN)
        to = target->lsn;
    else if (target->backup == NULL && recovery->chosen + 1 < catalog->n)
        to = catalog->backups[recovery->chosen + 1].end;
    return to > from ? to - from : 0;
}

static enum err_code require_space(const char *path, uint64_t bytes, struct err *err)
{
    struct volume volume = volume_measure(path);
    if (volume.size == 0 || volume.free >= bytes)
        return ERR_OK;
    return err_set(
        err, ERR_LIMIT,
        "there is too little space: the restore needs %" PRIu64
        " MB beside the old data in %s, and %" PRIu64
        " MB are free. Enlarge the volume, or delete later tries in <data_dir>.abandoned; keep the oldest, which is the original data, and any with unarchived commits",
        (bytes >> 20) + 1, path, volume.free >> 20);
}

/* Recovery keeps the WAL between two of the source's checkpoints. What the replay adds to the tables
 * is not known. If it does not fit, the restore fails safely. */
static enum err_code check_space(const struct recovery *recovery, struct err *err)
{
    char data[LIMIT_PATH], wal[LIMIT_PATH];
    struct stat of_data, of_wal;
    uint64_t size = recovery->catalog.backups[recovery->chosen].size;
    uint64_t replayed = wal_to_replay(recovery),
             most = options_number(recovery->options->max_wal_mb) << 20;
    uint64_t kept = (replayed < most ? replayed : most) +
                    SPARE_SEGMENTS * catalog_segment_size(&recovery->catalog);
    (void)text_copy(data, sizeof(data), recovery->options->old_data);
    path_join(wal, data, "pg_wal");
    const char *parent = dirname(data);
    if (stat(parent, &of_data) != 0 || stat(wal, &of_wal) != 0 || of_data.st_dev == of_wal.st_dev)
        return require_space(parent, size + kept, err);
    enum err_code code = require_space(parent, size, err);
    return code == ERR_OK ? require_space(wal, kept, err) : code;
}

static enum err_code check_tablespaces(const struct recovery *recovery, struct err *err)
{
    auto_text struct text set =
        text_newf(LIMIT_PATH, "--set=%s", recovery->catalog.backups[recovery->chosen].label);
    auto_text struct text info = text_new(PGBACKREST_RESULT_MAX);
    enum err_code code =
        repository_query(&recovery->options->source, "info", text_str(&set), &info, err);
    if (code == ERR_OK && strstr(text_str(&info), "  tablespaces:\n") != NULL)
        return err_set(err, ERR_REFUSED, IN_PLACE_TABLESPACES);
    return code;
}

static void print_plan(const struct recovery *recovery)
{
    const struct catalog *catalog = &recovery->catalog;
    const struct backup *backup = &catalog->backups[recovery->chosen];
    auto_json json_t *plan =
        json_pack("{s:o,s:s,s:b,s:I,s:I,s:I,s:I,s:I}", "system_id",
                  json_sprintf("%" PRIu64, catalog->system_id), "backup", backup->label, "damaged",
                  backup->damaged, "size", (json_int_t)backup->size, "wal",
                  (json_int_t)wal_to_replay(recovery), "timeline", (json_int_t)recovery->timeline,
                  "present_timeline", (json_int_t)recovery->own_timeline, "last_archived",
                  (json_int_t)(catalog->last_archived.ms / 1000));
    auto_text struct text text = json_to_text(plan, LIMIT_LOG_LINE);
    progress_print("%s", text_str(&text));
}

enum err_code in_place_check(const struct options *options, struct err *err)
{
    struct options of_old_data = *options;
    struct recovery recovery;
    of_old_data.datadir = options->old_data;
    of_old_data.source.number = NULL;
    enum err_code code = archive_check_owner(&of_old_data, err);
    if (code != ERR_OK || (code = wait_for_archiver(options, err)) != ERR_OK)
        return code;
    code = in_place_prepare(&recovery, options, err);
    if (code == ERR_OK)
        code = check_archived(&recovery, err);
    if (code == ERR_OK)
        code = check_space(&recovery, err);
    if (code == ERR_OK)
        code = check_tablespaces(&recovery, err);
    if (code == ERR_OK)
        print_plan(&recovery);
    recovery_done(&recovery);
    return code;
}
