#include "restore/survey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "restore/repository.h"
#include "json/json.h"

/* A directory is named by the first 16 digits of its WAL files. */
enum { DIRECTORY_DIGITS = 16, SEGMENT_DIGITS = 24 };

struct survey {
    const struct repository *repository;
    const struct catalog *catalog;
    json_t *top; /* history files and directories */
};

static struct wall time_of(const json_t *file)
{
    return (struct wall){ json_int_at(file, "time") * 1000 };
}

static bool is_directory(const char *name)
{
    return strlen(name) == DIRECTORY_DIGITS && strspn(name, "0123456789ABCDEF") == DIRECTORY_DIGITS;
}

/* The highest directory whose name is below `limit`; NULL: none. */
static const char *directory_before(const struct survey *survey, const char *limit)
{
    const char *name, *found = NULL;
    json_t *entry;
    json_object_foreach (survey->top, name, entry)
        if (is_directory(name) && strcmp(name, limit) < 0 &&
            (found == NULL || strcmp(name, found) > 0))
            found = name;
    return found;
}

static enum err_code find_last_segment(const struct survey *survey, const char *directory,
                                       struct branch *branch, struct err *err)
{
    auto_json json_t *files = NULL;
    const char *name;
    json_t *file;
    enum err_code code = repository_list_archive(survey->repository, survey->catalog, directory,
                                                 "^[0-9A-F]{24}-", &files, err);
    json_object_foreach (files, name, file) {
        if (segment_position(name) <= segment_position(branch->last_segment))
            continue;
        (void)text_copy(branch->last_segment, SEGMENT_DIGITS + 1, name);
        branch->last_archived = time_of(file);
    }
    return code;
}

static enum err_code read_history(const struct survey *survey, struct branch *branch,
                                  struct err *err)
{
    char name[WAL_NAME_MAX];
    auto_text struct text text = text_new(TIMELINE_FILE_MAX);
    uint32_t tli = segment_timeline(branch->last_segment);
    (void)snprintf(name, sizeof(name), "%08X.history", tli);
    branch->created = time_of(json_object_get(survey->top, name));
    enum err_code code = repository_history(survey->repository, survey->catalog, tli, &text, err);
    return code == ERR_OK ? timeline_parse(tli, text_str(&text), &branch->history, err) : code;
}

/* Goes back from the end, and reads only the last directory of each timeline that has WAL. */
static enum err_code read_branches(const struct survey *survey, struct lineage *lineage,
                                   struct err *err)
{
    char limit[DIRECTORY_DIGITS + 1] = "G";
    const char *directory;
    while ((directory = directory_before(survey, limit)) != NULL) {
        struct branch branch = { .last_segment = "" };
        enum err_code code = find_last_segment(survey, directory, &branch, err);
        bool found = branch.last_segment[0] != '\0';
        if (code == ERR_OK && found)
            code = read_history(survey, &branch, err);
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

enum err_code survey_archive(const struct repository *repository, const struct catalog *catalog,
                             struct lineage *lineage, struct err *err)
{
    auto_json json_t *top = NULL;
    enum err_code code = repository_list_archive(repository, catalog, NULL, NULL, &top, err);
    if (code != ERR_OK)
        return code;
    const struct survey survey = { repository, catalog, top };
    lineage->branches = mem_array(json_object_size(top) + 1, sizeof(struct branch));
    code = read_branches(&survey, lineage, err);
    qsort(lineage->branches, lineage->n, sizeof(struct branch), compare_timelines);
    return code;
}
