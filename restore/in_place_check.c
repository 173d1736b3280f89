#include "restore/in_place_check.h"

#include <inttypes.h>
#include <poll.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/dir.h"
#include "base/file.h"
#include "cluster/restored.h"
#include "program/progress.h"
#include "restore/options.h"
#include "restore/space.h"
#include "restore/wal_search.h"
#include "json/json.h"

enum { ARCHIVE_MS = 30000, BACKLOG_MS = 120000, POLL_MS = 50, RESERVED_MAX = 1000 };
enum { FILE_TIME_MS = 1000 };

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
    return recovery_append_window_to_error(recovery, err);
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
    bool is_try = options->original_timeline != NULL &&
                  recovery->timeline > options_number(options->original_timeline);
    return err_set(
        err, ERR_INVALID,
        "for this target, the archive has only the end of timeline %u, which a restore has abandoned; choose an earlier target, or \"--latest --timeline %u\"%s%s",
        recovery->timeline, recovery->timeline,
        is_try ? ". That is a try; the original data is on timeline " : "",
        is_try ? options->original_timeline : "");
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
        "WAL file %s has not reached the repository, so only one volume would have the present data; repair archiving (see \"pgvigilctl doctor\"), or accept \"unarchived\"",
        options->file);
}

/* The archiver takes the files in this order. */
static void find_oldest_ready(const char *status_directory, char ret_name[LIMIT_NAME])
{
    auto_dir struct dir dir = { 0 };
    ret_name[0] = '\0';
    if (dir_list(status_directory, &dir, NULL) != ERR_OK)
        return;
    for (const char *name; (name = dir_next(&dir)) != NULL;)
        if (strstr(name, ".ready") != NULL && (ret_name[0] == '\0' || strcmp(name, ret_name) < 0))
            (void)text_copy(ret_name, LIMIT_NAME, name);
}

/* Waits longer while a backlog shrinks, but leaves time for the rest of the check. */
static enum err_code wait_for_archiver(const struct options *options, struct err *err)
{
    struct catalog catalog;
    if (repository_read_catalog(&options->source, NULL, &catalog, err) != ERR_OK)
        return err_wrap(err, "could not read the repository");
    bool waits = awaits_wal(options, &catalog);
    catalog_done(&catalog);
    if (!waits)
        return ERR_OK;
    char status[LIMIT_PATH], oldest[LIMIT_NAME], before[LIMIT_NAME];
    path_join(status, options->old_data, "pg_wal/archive_status");
    auto_text struct text ready = text_newf(LIMIT_PATH, "%s/%s.ready", status, options->file);
    find_oldest_ready(status, before);
    for (struct mono began = clock_mono(), looked = began; file_exists(text_str(&ready));
         (void)poll(NULL, 0, POLL_MS)) {
        if (mono_diff(clock_mono(), looked) <= ARCHIVE_MS)
            continue;
        find_oldest_ready(status, oldest);
        if (text_equal(oldest, before))
            return report_unarchived(options, err);
        if (mono_diff(clock_mono(), began) > BACKLOG_MS)
            return err_set(
                err, ERR_REFUSED,
                "the archiver is still working through its backlog, and has reached %.24s of %s; repeat the command when it has caught up, or accept \"unarchived\"",
                oldest, options->file);
        memcpy(before, oldest, sizeof(before));
        looked = clock_mono();
    }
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

/* A restore point can be anywhere after the backup. */
static struct time_search locate_target(const struct recovery *recovery,
                                        const struct wal_path *path)
{
    const struct catalog *catalog = &recovery->catalog;
    const struct target *target = &recovery->options->target;
    uint64_t last = wal_path_number(recovery, catalog->last_segment),
             of_backup = wal_path_number(recovery, catalog->backups[recovery->chosen].last_segment);
    struct time_search found = { .likely = last };
    if (target->kind == TARGET_TIME)
        found = wal_search_time(recovery, path);
    else if (target->kind == TARGET_LSN)
        found.likely = found.needed = target->lsn / catalog_segment_size(catalog);
    else if (target->kind == TARGET_BACKUP)
        found.likely = of_backup;
    else if (target->kind == TARGET_LATEST)
        found.needed = last;
    found.needed = found.needed > of_backup ? found.needed : of_backup;
    found.likely = found.likely > found.needed ? found.likely : found.needed;
    return found;
}

/* Up to a timeline's start, PostgreSQL can also read that segment from the parent. */
static enum err_code check_gap(const struct recovery *recovery, uint64_t gap, uint64_t needed,
                               struct err *err)
{
    char name[WAL_NAME_MAX];
    if (gap == 0 || gap > needed ||
        (gap == needed && wal_path_timeline(recovery, gap - 1) != wal_path_timeline(recovery, gap)))
        return ERR_OK;
    return err_set(
        err, ERR_INVALID,
        "the archive has a gap: WAL file %s is missing between backup %s and the target. Put it back, or choose a target before it or after a later backup%s",
        wal_path_name(recovery, gap, name), recovery->catalog.backups[recovery->chosen].label,
        recovery->options->original_timeline != NULL
            ? ". \"pgvigilctl restore --undo\" needs no archive"
            : "");
}

/* Of the kept directories on the target's timeline, the one that has come furthest; zeroed if none. */
static struct controldata read_kept_control(const struct recovery *recovery)
{
    auto_text struct text top =
        text_newf(LIMIT_PATH, "%s" ABANDONED_SUFFIX, recovery->options->old_data);
    struct controldata control, last = { .checkpoint = LSN_NONE };
    char path[LIMIT_PATH];
    auto_dir struct dir dir = { 0 };
    if (dir_list(text_str(&top), &dir, NULL) != ERR_OK)
        return last; /* the plan then says that the end is unchecked */
    for (const char *name; (name = dir_next(&dir)) != NULL;)
        if (server_read_control(&recovery->server, path_join(path, text_str(&top), name), &control,
                                NULL) == ERR_OK &&
            control.system_id == recovery->catalog.system_id &&
            control.checkpoint_tli == recovery->timeline && control.checkpoint > last.checkpoint)
            last = control;
    return last;
}

/* The archive does not show that a timeline's last files are missing, but a directory that was shut
 * down on it does. Its last segment has only the shutdown checkpoint. --file is absent if
 * "unarchived" was accepted. */
static enum err_code check_kept_end(const struct recovery *recovery, json_t *plan, struct err *err)
{
    const struct options *options = recovery->options;
    char name[WAL_NAME_MAX];
    if (options->target.kind != TARGET_LATEST ||
        recovery->catalog.system_id != options_number(options->system_id) ||
        recovery->timeline >= options_number(options->first_timeline))
        return ERR_OK;
    const struct controldata control = read_kept_control(recovery);
    bool compares = control.checkpoint != LSN_NONE &&
                    segment_timeline(recovery->catalog.last_segment) == recovery->timeline;
    if (!compares || control.state != CONTROL_SHUT_DOWN)
        json_object_set_new(plan, "end_unchecked", json_true());
    uint64_t next = wal_path_number(recovery, recovery->catalog.last_segment) + 1;
    if (!compares || next >= control.checkpoint / control.segment_size)
        return ERR_OK;
    if (options->file == NULL) {
        json_object_set_new(plan, "gap", json_string(wal_path_name(recovery, next, name)));
        return ERR_OK;
    }
    bool original = recovery->timeline == options_number(options->original_timeline);
    return err_set(
        err, ERR_REFUSED,
        "the archive lacks the end of %s, from WAL file %s on; %s, or accept \"unarchived\" to restore without it",
        original ? "the original data" : "that try", wal_path_name(recovery, next, name),
        original ? "run \"pgvigilctl restore --undo\""
                 : "archive those files from <data_dir>.abandoned");
}

/* Adds its findings to `plan`. */
static enum err_code check_wal_and_space(const struct recovery *recovery,
                                         const struct wal_path *path, json_t *plan, struct err *err)
{
    char name[WAL_NAME_MAX];
    const struct time_search found = locate_target(recovery, path);
    uint64_t gap = wal_path_gap(path);
    enum err_code code = check_gap(recovery, gap, found.needed, err);
    if (code != ERR_OK || (code = check_kept_end(recovery, plan, err)) != ERR_OK)
        return code;
    if (found.drop != LSN_NONE)
        return err_set(
            err, ERR_REFUSED,
            "recovery to this time replays a DROP DATABASE, which acts before it commits. " WAL_SEARCH_OFFER,
            lsn_format(found.drop, name), recovery->timeline);
    if (gap != 0)
        json_object_set_new(plan, "gap", json_string(wal_path_name(recovery, gap, name)));
    if (path->partial)
        json_object_set_new(plan, "gaps_unchecked", json_true());
    return space_check_restore(recovery, path, found.likely, plan, err);
}

static void print_plan(const struct recovery *recovery, json_t *findings)
{
    const struct catalog *catalog = &recovery->catalog;
    const struct backup *backup = &catalog->backups[recovery->chosen];
    auto_json json_t *plan = json_pack(
        "{s:o,s:s,s:b,s:I,s:I,s:I,s:I}", "system_id", json_sprintf("%" PRIu64, catalog->system_id),
        "backup", backup->label, "damaged", backup->damaged, "size", (json_int_t)backup->size,
        "timeline", (json_int_t)recovery->timeline, "present_timeline",
        (json_int_t)recovery->own_timeline, "last_archived",
        (json_int_t)(catalog->last_archived.ms / 1000));
    json_object_update(plan, findings);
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
    struct wal_path path = { .segments = NULL };
    auto_json json_t *findings = json_object();
    code = in_place_prepare(&recovery, options, err);
    recovery.destination.data = options->old_data;
    if (code == ERR_OK)
        code = check_archived(&recovery, err);
    if (code == ERR_OK)
        code = wal_path_list(&recovery, &path, err);
    if (code == ERR_OK)
        code = check_wal_and_space(&recovery, &path, findings, err);
    if (code == ERR_OK)
        code = check_tablespaces(&recovery, err);
    if (code == ERR_OK)
        print_plan(&recovery, findings);
    free(path.segments);
    recovery_done(&recovery);
    return code;
}
