#include "restore/wal_path.h"

#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "json/json.h"

enum { LIST_MS = 20000, SEGMENTS_MAX = 1 << 20, DIRECTORY_DIGITS = 16, SEGMENT_DIGITS = 24 };

uint32_t wal_path_timeline(const struct recovery *recovery, uint64_t segment)
{
    const struct timeline *history = &recovery->history;
    uint64_t size = catalog_segment_size(&recovery->catalog);
    for (uint32_t i = 0; i < history->n; i++)
        if (segment < history->entries[i].switch_at / size)
            return history->entries[i].tli;
    return history->tli;
}

const char *wal_path_name(const struct recovery *recovery, uint64_t segment,
                          char ret_name[WAL_NAME_MAX])
{
    return wal_file_name((struct wal_file){ wal_path_timeline(recovery, segment), segment },
                         catalog_segment_size(&recovery->catalog), ret_name);
}

uint64_t wal_path_number(const struct recovery *recovery, const char *name)
{
    char digits[SEGMENT_DIGITS + 1];
    struct wal_file file;
    (void)text_copy(digits, sizeof(digits), name);
    return wal_file_parse(digits, catalog_segment_size(&recovery->catalog), &file) ? file.segment
                                                                                   : 0;
}

static enum err_code list_directory(const struct recovery *recovery, const char *directory,
                                    struct wal_path *path, struct err *err)
{
    auto_json json_t *files = NULL;
    const char *name;
    json_t *file;
    enum err_code code =
        repository_list_archive(&recovery->options->source, &recovery->catalog, directory,
                                "^[0-9A-F]{24}-[0-9a-f]{40}(\\.[a-z0-9]+)?$", &files, err);
    json_object_foreach (files, name, file) {
        uint64_t segment = wal_path_number(recovery, name);
        if (segment >= path->first && segment < path->end &&
            segment_timeline(name) == wal_path_timeline(recovery, segment))
            path->segments[segment - path->first] =
                (struct stored_segment){ (uint64_t)json_int_at(file, "size"),
                                         json_int_at(file, "time") };
    }
    return code;
}

/* Past the file that the check has waited for, segments can arrive in any order. */
static uint64_t last_segment(const struct recovery *recovery)
{
    const struct options *options = recovery->options;
    const char *last = recovery->catalog.last_segment;
    if (segment_timeline(last) != recovery->timeline)
        return 0;
    bool awaited = options->file != NULL && segment_timeline(options->file) == recovery->timeline &&
                   recovery->catalog.system_id == options_number(options->system_id);
    return wal_path_number(recovery, awaited ? options->file : last);
}

enum err_code wal_path_list(const struct recovery *recovery, struct wal_path *path, struct err *err)
{
    const struct backup *backup = &recovery->catalog.backups[recovery->chosen];
    char name[WAL_NAME_MAX], directory[DIRECTORY_DIGITS + 1] = "";
    uint64_t first = wal_path_number(recovery, backup->first_segment),
             last = last_segment(recovery);
    struct mono deadline = mono_add(clock_mono(), LIST_MS);
    /* A very long history lacks its first timelines. */
    bool known = first != 0 && last >= first && last - first < SEGMENTS_MAX &&
                 (recovery->history.n == 0 || recovery->history.entries[0].tli <= backup->tli);
    *path = (struct wal_path){ first, known ? last + 1 : first, !known };
    path->segments = mem_array(path->end - first + 1, sizeof(*path->segments));
    enum err_code code = ERR_OK;
    for (uint64_t segment = first; segment < path->end && code == ERR_OK; segment++) {
        if (strncmp(wal_path_name(recovery, segment, name), directory, DIRECTORY_DIGITS) == 0)
            continue;
        (void)text_copy(directory, sizeof(directory), name);
        path->partial = !mono_before(clock_mono(), deadline);
        if (path->partial)
            path->end = segment;
        else
            code = list_directory(recovery, directory, path, err);
    }
    return code;
}

uint64_t wal_path_gap(const struct wal_path *path)
{
    for (uint64_t segment = path->first; segment < path->end; segment++)
        if (path->segments[segment - path->first].size == 0)
            return segment;
    return 0;
}

uint64_t wal_path_size(const struct wal_path *path, uint64_t last)
{
    uint64_t size = 0;
    for (uint64_t segment = path->first; segment < path->end && segment <= last; segment++)
        size += path->segments[segment - path->first].size;
    return size;
}
