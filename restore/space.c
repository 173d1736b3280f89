#include "restore/space.h"

#include <fts.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/volume.h"
#include "cluster/restored.h"

enum { SPARE_SEGMENTS = 4 };

/* Temporary files begin with a letter, and an unlogged relation has an init fork. */
static bool is_backed_up(const FTSENT *entry)
{
    char init[LIMIT_PATH];
    int digits = (int)strspn(entry->fts_name, "0123456789");
    (void)snprintf(init, sizeof(init), "%.*s_init",
                   entry->fts_pathlen - entry->fts_namelen + digits, entry->fts_path);
    return digits > 0 && !file_exists(init);
}

uint64_t space_of_relations(const char *data)
{
    char base[LIMIT_PATH];
    uint64_t size = 0;
    path_join(base, data, "base");
    FTS *tree = fts_open((char *[]){ base, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (tree == NULL)
        return 0;
    for (const FTSENT *entry; (entry = fts_read(tree)) != NULL;)
        if (entry->fts_info == FTS_F && entry->fts_level == 2 && is_backed_up(entry))
            size += (uint64_t)entry->fts_statp->st_size;
    (void)fts_close(tree);
    return size;
}

/* The size of the data at the end of the timeline that recovery follows; 0: not known. The
 * present data stands in for an original that another member keeps. */
static uint64_t size_at_end(const struct recovery *recovery)
{
    const struct options *options = recovery->options;
    auto_text struct text kept = text_newf(LIMIT_PATH, "%s" ABANDONED_SUFFIX "/%" PRIu64,
                                           options->old_data, options_number(options->kept));
    if (recovery->catalog.system_id != options_number(options->system_id))
        return 0;
    if (recovery->timeline == options_number(options->original_timeline))
        return space_of_relations(file_exists(text_str(&kept)) ? text_str(&kept)
                                                               : options->old_data);
    return recovery->timeline == recovery->own_timeline ? space_of_relations(options->old_data) : 0;
}

/* The size is known at each backup and at the end. In between, it is taken to grow with the archive. */
static uint64_t growth_until(const struct recovery *recovery, const struct wal_path *path,
                             uint64_t last)
{
    const struct catalog *catalog = &recovery->catalog;
    const struct backup *chosen = &catalog->backups[recovery->chosen], *next = chosen + 1,
                        *end = catalog->backups + catalog->n;
    while (next < end && wal_path_number(recovery, next->last_segment) < last)
        next++;
    uint64_t later = next < end ? next->size : size_at_end(recovery);
    uint64_t whole =
        wal_path_size(path, next < end ? wal_path_number(recovery, next->last_segment) : path->end);
    if (later <= chosen->size || recovery->options->accept_growth != NULL ||
        recovery->options->target.kind == TARGET_BACKUP)
        return 0;
    double share = whole != 0 ? (double)wal_path_size(path, last) / (double)whole : 1;
    return (uint64_t)((double)(later - chosen->size) * share);
}

static enum err_code require_space(const struct options *options, const char *path,
                                   uint64_t certain, uint64_t growth, struct err *err)
{
    struct volume volume = volume_measure(path);
    auto_text struct text more = text_new(ERR_TEXT_MAX);
    if (volume.size == 0 || volume.free >= certain + growth)
        return ERR_OK;
    if (options->original_timeline != NULL)
        text_addf(
            &more,
            ", or delete tries in <data_dir>.abandoned, but neither the oldest nor the original data%s%s. \"pgvigilctl restore --undo\" needs no further copy",
            options_number(options->kept) != 0 ? ", " : "",
            options_number(options->kept) != 0 ? options->kept : "");
    if (volume.free >= certain)
        text_addf(
            &more,
            ". %" PRIu64
            " MB of that is growth since the backup; if it came after the target, accept \"growth\"",
            growth >> 20);
    return err_set(err, ERR_LIMIT,
                   "there is too little space: the restore needs %" PRIu64
                   " MB beside the old data in %s, and %" PRIu64
                   " MB are free. Enlarge the volume%s",
                   ((certain + growth) >> 20) + 1, path, volume.free >> 20, text_str(&more));
}

/* Recovery keeps the WAL between two of the source's checkpoints. */
enum err_code space_check_restore(const struct recovery *recovery, const struct wal_path *path,
                                  uint64_t last, json_t *plan, struct err *err)
{
    const struct options *options = recovery->options;
    const struct backup *backup = &recovery->catalog.backups[recovery->chosen];
    char data[LIMIT_PATH], wal[LIMIT_PATH];
    struct stat of_data, of_wal;
    uint64_t segment = catalog_segment_size(&recovery->catalog),
             most = options_number(options->max_wal_mb) << 20;
    uint64_t replayed = (last + 1) * segment - backup->end,
             growth = growth_until(recovery, path, last);
    uint64_t kept = (replayed < most ? replayed : most) + SPARE_SEGMENTS * segment;
    (void)text_copy(data, sizeof(data), options->old_data);
    path_join(wal, data, "pg_wal");
    const char *parent = dirname(data);
    bool together =
        stat(parent, &of_data) != 0 || stat(wal, &of_wal) != 0 || of_data.st_dev == of_wal.st_dev;
    uint64_t certain = backup->size + (together ? kept : 0);
    json_object_set_new(plan, "wal", json_integer((json_int_t)replayed));
    if (require_space(options, parent, certain, replayed, NULL) != ERR_OK)
        json_object_set_new(plan, "tight", json_true());
    enum err_code code = require_space(options, parent, certain, growth, err);
    return code == ERR_OK && !together ? require_space(options, wal, kept, 0, err) : code;
}
