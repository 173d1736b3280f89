#include "backup/uncounted.h"

#include "backup/output.h"
#include "base/clean.h"
#include "json/json.h"

enum { DAY_S = 86400 };

static bool is_of_type(const struct stanza *stanza, const json_t *backup, enum backup_type least)
{
    return json_int_at_path(backup, "database.repo-key") == stanza->first_repo &&
           backup_type_parse(json_string_at(backup, "type")) >= least;
}

static bool is_counted(const struct stanza *stanza, const json_t *backup, json_t *history)
{
    return stanza_annotation(backup, BACKUP_EXTRA_ANNOTATION)[0] == '\0' &&
           !output_is_abandoned(stanza, backup, history);
}

bool uncounted_backups_exist(const struct stanza *stanza, json_t *history)
{
    const json_t *backup;
    size_t i;
    json_array_foreach (stanza->backups, i, backup)
        if (is_of_type(stanza, backup, BACKUP_INCR) && !is_counted(stanza, backup, history))
            return true;
    return false;
}

/* Returns how many of the newest backups include `limit` that count and ended before `before_s`. */
static long raised_limit(const struct stanza *stanza, json_t *history, enum backup_type least,
                         long limit, int64_t before_s)
{
    long kept = 0;
    for (size_t i = json_array_size(stanza->backups); limit > 0 && i-- > 0;) {
        const json_t *backup = json_array_get(stanza->backups, i);
        if (!is_of_type(stanza, backup, least))
            continue;
        kept++;
        limit -= is_counted(stanza, backup, history) &&
                 json_int_at_path(backup, "timestamp.stop") < before_s;
    }
    return kept + limit;
}

/* pgBackRest refuses an option that is given twice. */
static void remove_option(struct command_line *expire, int repo, const char *option)
{
    auto_text struct text set = text_newf(LIMIT_NAME, "--repo%d-retention-%s=", repo, option);
    auto_text struct text reset =
        text_newf(LIMIT_NAME, "--reset-repo%d-retention-%s", repo, option);
    size_t kept = 0;
    for (size_t i = 0; i < expire->n; i++) {
        char *argument = take(expire->args[i]);
        if (text_starts_with(argument, text_str(&set)) || text_equal(argument, text_str(&reset)))
            free(argument);
        else
            expire->args[kept++] = argument;
    }
    expire->n = kept;
}

static void set_limit(struct command_line *expire, int repo, const char *option, long limit)
{
    enum { LIMIT_MAX = 9999999 }; /* of pgBackRest */
    if (limit == 0)
        return;
    remove_option(expire, repo, option);
    command_add(expire, "--repo%d-retention-%s=%ld", repo, option,
                limit < LIMIT_MAX ? limit : LIMIT_MAX);
}

/* A retention by time keeps the last full backup from before its period, and all later ones. */
void uncounted_raise_limits(const struct stanza *stanza, json_t *history,
                            const struct retention_limits *limits, int64_t now_s,
                            struct command_line *expire)
{
    int repo = stanza->first_repo;
    bool by_time = limits->full_in_days && limits->full > 0;
    if (by_time) {
        remove_option(expire, repo, "full-type");
        command_add(expire, "--repo%d-retention-full-type=count", repo);
    }
    set_limit(expire, repo, "full",
              raised_limit(stanza, history, BACKUP_FULL, by_time ? 1 : limits->full,
                           by_time ? now_s - limits->full * DAY_S : INT64_MAX));
    set_limit(expire, repo, "diff",
              raised_limit(stanza, history, BACKUP_DIFF, limits->diff, INT64_MAX));
    set_limit(expire, repo, "archive",
              raised_limit(stanza, history, limits->archive_type, limits->archive, INT64_MAX));
}
