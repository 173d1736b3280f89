#include "backup/gap.h"

#include <stdlib.h>
#include <string.h>

#include "backup/commands.h"
#include "backup/output.h"
#include "base/clean.h"
#include "base/log.h"
#include "cluster/archive.h"
#include "pgbackrest/command.h"
#include "json/json.h"

enum { DIRECTORY_DIGITS = 16, TURN_DIRECTORIES = 8, FIRST_SWEEP_DIRECTORIES = 128 };

struct search {
    struct agent *agent;
    const json_t *catalog;
    json_t *history;
    uint64_t segment_size;
};

struct segments {
    uint64_t from, to; /* `to` is excluded, and 0 for none */
};

/* A segment in which a timeline begins is read from that timeline. */
static const char *segment_name(const struct search *search, uint64_t segment,
                                char ret_name[WAL_NAME_MAX])
{
    struct wal_file file = { .segment = segment };
    const char *timeline;
    json_t *end;
    json_object_foreach (search->history, timeline, end)
        if (file.tli == 0 && segment < (uint64_t)json_integer_value(end) / search->segment_size)
            file.tli = (uint32_t)strtoul(timeline, NULL, 16);
    return wal_file_name(file, search->segment_size, ret_name);
}

/* The segment of the backup's LSN `key`; 0 for a backup from which the window's WAL does not lead on. */
static uint64_t segment_of(const struct search *search, const json_t *backup, const char *key)
{
    lsn_t lsn;
    bool usable =
        output_is_in_window(search->catalog, backup) && !json_true_at(backup, "abandoned");
    return usable && lsn_parse(json_string_or_empty(backup, key), &lsn) ? lsn / search->segment_size
                                                                        : 0;
}

/* A very long history lacks its first timelines, and so the names of their segments. */
static uint64_t first_named_segment(const struct search *search)
{
    const json_t *first_end = json_object_iter_value(json_object_iter(search->history));
    return json_object_size(search->history) > LIMIT_TIMELINES
               ? (uint64_t)json_integer_value(first_end) / search->segment_size
               : 0;
}

/* Later files may still be on their way, and the window does not reach them. */
static struct segments range_to_search(const struct search *search)
{
    struct segments range = {
        .from = segment_of(search, json_object_get(search->catalog, "window_first"), "start_lsn"),
        .to = (uint64_t)json_int_at(search->agent->instructions, "archived_before"),
    };
    const json_t *backup;
    size_t i;
    json_array_foreach (json_object_get(search->catalog, "backups"), i, backup) {
        uint64_t last = segment_of(search, backup, "lsn");
        if (range.from == 0)
            range.from = segment_of(search, backup, "start_lsn");
        if (last > range.to)
            range.to = last;
    }
    if (range.from == 0)
        return (struct segments){ 0 };
    if (range.from < first_named_segment(search))
        range.from = first_named_segment(search);
    return range;
}

static enum err_code list_directory(const struct search *search, const char *directory,
                                    struct text *listing, struct err *err)
{
    auto_text struct text path =
        text_newf(LIMIT_PATH, "archive/%s/%s/%s", search->agent->config->backup.stanza,
                  json_string_or_empty(search->catalog, "archive_id"), directory);
    const char *const args[] = { "repo-ls", "--filter=^[0-9A-F]{24}-[0-9a-f]{40}(\\.[a-z0-9]+)?$",
                                 text_str(&path), NULL };
    text_clear(listing);
    return agent_query_text(search->agent, args, listing, err);
}

/* Advances *at through the range, for at most `directories` listings. */
static enum err_code find_missing(const struct search *search, uint64_t end, int directories,
                                  uint64_t *at, struct segments *missing, struct err *err)
{
    char name[WAL_NAME_MAX], directory[DIRECTORY_DIGITS + 1] = "";
    auto_text struct text listing = text_new(PGBACKREST_RESULT_MAX);
    for (; *at < end; ++*at) {
        if (strncmp(segment_name(search, *at, name), directory, DIRECTORY_DIGITS) != 0) {
            if (directories-- == 0)
                return ERR_OK;
            (void)text_copy(directory, sizeof(directory), name);
            enum err_code code = list_directory(search, directory, &listing, err);
            if (code != ERR_OK)
                return code;
        }
        if (strstr(text_str(&listing), name) == NULL)
            *missing = (struct segments){ missing->to == 0 ? *at : missing->from, *at + 1 };
    }
    return ERR_OK;
}

static json_t *segments_json(struct segments segments)
{
    return json_pack("{s:I,s:I}", "from", (json_int_t)segments.from, "to", (json_int_t)segments.to);
}

/* Missing files before `from` have expired since. */
static struct segments read_segments(const json_t *json, uint64_t from)
{
    struct segments segments = { (uint64_t)json_int_at(json, "from"),
                                 (uint64_t)json_int_at(json, "to") };
    if (segments.to <= from)
        return (struct segments){ 0 };
    return (struct segments){ segments.from > from ? segments.from : from, segments.to };
}

/* Continues the current sweep, or begins the next. Returns the missing files as far as they are
 * known: those of the last complete sweep, unless this one has found later ones. */
static struct segments take_turn(const struct search *search, int directories)
{
    json_t *status = search->agent->status, *progress = json_object_get(status, "gap_progress");
    struct segments range = range_to_search(search);
    struct segments missing = read_segments(json_object_get(progress, "missing"), range.from);
    uint64_t at = (uint64_t)json_int_at(progress, "at");
    struct err err;
    if (at < range.from)
        at = range.from;
    enum err_code code = find_missing(search, range.to, directories, &at, &missing, &err);
    if (code != ERR_OK && code != ERR_CANCELLED)
        log_warn("backup: could not search the archive for a gap: %s; will retry", err.text);
    if (at >= range.to) {
        json_object_del(status, "gap_progress");
        json_object_set_new(status, "gap_search", segments_json(missing));
    } else {
        json_object_set_new(
            status, "gap_progress",
            json_pack("{s:I,s:o}", "at", (json_int_t)at, "missing", segments_json(missing)));
    }
    struct segments known = read_segments(json_object_get(status, "gap_search"), range.from);
    if (range.to == 0)
        return range;
    return missing.to > known.to ? missing : known;
}

/* The times are the ends of the backups on either side, or 0. */
static json_t *describe_gap(const struct search *search, struct segments missing)
{
    char name[WAL_NAME_MAX];
    json_int_t from_s = 0, until_s = 0;
    const json_t *backup;
    size_t i;
    json_array_foreach (json_object_get(search->catalog, "backups"), i, backup) {
        uint64_t last = segment_of(search, backup, "lsn");
        if (last != 0 && last < missing.from)
            from_s = json_int_at(backup, "stop") + 1;
        if (segment_of(search, backup, "start_lsn") >= missing.to && until_s == 0)
            until_s = json_int_at(backup, "stop") + 1;
    }
    return json_pack("{s:s,s:I,s:I}", "file", segment_name(search, missing.from, name), "from",
                     from_s, "until", until_s);
}

static void search_directories(struct agent *agent, int directories)
{
    const struct search search = { agent, json_object_get(agent->status, "catalog"),
                                   json_object_get(agent->instructions, "history"),
                                   (uint64_t)json_int_at(agent->instructions, "segment_size") };
    if (search.history == NULL || search.segment_size == 0)
        return;
    struct segments missing = take_turn(&search, directories);
    if (missing.to == 0) {
        json_object_del(agent->status, "gap");
        return;
    }
    json_t *gap = describe_gap(&search, missing);
    if (!json_equal(json_object_get(gap, "file"), json_at_path(agent->status, "gap.file")))
        log_warn(
            "backup: the archive lacks WAL file %s, so earlier backups do not lead to the present",
            json_string_at(gap, "file"));
    json_object_set_new(agent->status, "gap", gap);
}

void gap_search(struct agent *agent)
{
    search_directories(agent, TURN_DIRECTORIES);
}

void gap_hasten_first_sweep(struct agent *agent)
{
    if (json_object_get(agent->status, "gap_search") == NULL)
        search_directories(agent, FIRST_SWEEP_DIRECTORIES);
}

bool gap_follows_last_backup(const struct agent *agent)
{
    return json_object_get(agent->status, "gap") != NULL &&
           json_int_at_path(agent->status, "gap.until") == 0;
}
