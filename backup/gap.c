#include "backup/gap.h"

#include <stdlib.h>
#include <string.h>

#include "backup/commands.h"
#include "backup/output.h"
#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "cluster/archive.h"
#include "pgbackrest/command.h"
#include "json/json.h"

enum { DIRECTORY_DIGITS = 16, TURN_MS = 20000 };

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

/* Returns 0 for a backup from which the window's WAL does not lead on. */
static uint64_t last_segment_of(const struct search *search, const json_t *backup)
{
    lsn_t end;
    bool usable =
        output_is_in_window(search->catalog, backup) && !json_true_at(backup, "abandoned");
    return usable && lsn_parse(json_string_or_empty(backup, "lsn"), &end)
               ? end / search->segment_size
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

static struct segments range_to_search(const struct search *search)
{
    const json_t *known = json_object_get(search->agent->status, "gap_search"), *backup;
    uint64_t complete = (uint64_t)json_int_at(known, "from");
    uint64_t missing_to = (uint64_t)json_int_at(known, "to");
    struct segments range = { 0 };
    size_t i;
    json_array_foreach (json_object_get(search->catalog, "backups"), i, backup) {
        uint64_t last = last_segment_of(search, backup);
        if (range.from == 0)
            range.from = last;
        if (last != 0 && json_true_at(backup, "extra"))
            range.to = last;
    }
    range.from = complete > range.from ? complete : range.from;
    if (range.from < first_named_segment(search))
        range.from = first_named_segment(search);
    range.to = missing_to != 0 && missing_to < range.to ? missing_to : range.to;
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

/* Advances *at through the range for one turn, so that no backup waits for a long archive.
 * ERR_CANCELLED: the rest is left for later. */
static enum err_code find_missing(const struct search *search, struct segments range, uint64_t *at,
                                  struct segments *missing, struct err *err)
{
    char name[WAL_NAME_MAX], directory[DIRECTORY_DIGITS + 1] = "";
    auto_text struct text listing = text_new(PGBACKREST_RESULT_MAX);
    struct mono turn_ends = mono_add(clock_mono(), TURN_MS);
    for (; *at < range.to; ++*at) {
        if (strncmp(segment_name(search, *at, name), directory, DIRECTORY_DIGITS) != 0) {
            (void)text_copy(directory, sizeof(directory), name);
            enum err_code code = mono_before(clock_mono(), turn_ends)
                                     ? list_directory(search, directory, &listing, err)
                                     : ERR_CANCELLED;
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

/* An unfinished search of the same range is continued. */
static enum err_code take_turn(const struct search *search, struct segments *ret_missing,
                               struct err *err)
{
    json_t *status = search->agent->status, *progress = json_object_get(status, "gap_progress");
    struct segments range = range_to_search(search), missing = { .from = range.to };
    auto_json json_t *range_json = segments_json(range);
    uint64_t at = range.from;
    if (json_equal(json_object_get(progress, "range"), range_json)) {
        at = (uint64_t)json_int_at(progress, "at");
        missing = (struct segments){ (uint64_t)json_int_at_path(progress, "missing.from"),
                                     (uint64_t)json_int_at_path(progress, "missing.to") };
    }
    enum err_code code = find_missing(search, range, &at, &missing, err);
    if (code != ERR_OK) {
        json_object_set_new(status, "gap_progress",
                            json_pack("{s:O,s:I,s:o}", "range", range_json, "at", (json_int_t)at,
                                      "missing", segments_json(missing)));
        return code;
    }
    json_object_del(status, "gap_progress");
    *ret_missing = missing;
    return ERR_OK;
}

/* The times are the ends of the backups on either side. */
static json_t *describe_gap(const struct search *search, struct segments missing)
{
    char name[WAL_NAME_MAX];
    json_int_t from_s = 0, until_s = 0;
    const json_t *backup;
    size_t i;
    json_array_foreach (json_object_get(search->catalog, "backups"), i, backup) {
        uint64_t last = last_segment_of(search, backup);
        if (last != 0 && last <= missing.from)
            from_s = json_int_at(backup, "stop") + 1;
        if (last >= missing.to && until_s == 0)
            until_s = json_int_at(backup, "stop") + 1;
    }
    return json_pack("{s:s,s:I,s:I}", "file", segment_name(search, missing.from, name), "from",
                     from_s, "until", until_s);
}

void gap_search(struct agent *agent)
{
    const struct search search = { agent, json_object_get(agent->status, "catalog"),
                                   json_object_get(agent->instructions, "history"),
                                   (uint64_t)json_int_at_path(agent->instructions,
                                                              "restore.segment_size") };
    struct segments missing;
    struct err err;
    if (search.history == NULL || search.segment_size == 0)
        return;
    enum err_code code = take_turn(&search, &missing, &err);
    if (code != ERR_OK && code != ERR_CANCELLED)
        log_warn("backup: could not search the archive for a gap: %s; will retry", err.text);
    if (code != ERR_OK)
        return;
    json_object_set_new(agent->status, "gap_search", segments_json(missing));
    if (missing.to != 0)
        json_object_set_new(agent->status, "gap", describe_gap(&search, missing));
    else
        json_object_del(agent->status, "gap");
}
