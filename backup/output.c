#include "backup/output.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "cluster/archive.h"
#include "cluster/backup.h"
#include "json/json.h"

enum { CAUSE_MAX = 300 };
/* status.code of `pgbackrest info` */
enum { INFO_OK, INFO_NO_STANZA, INFO_NO_BACKUP, INFO_NO_STANZA_DATA };

int output_parse_percent(const char *line)
{
    const char *end = strstr(line, "%)");
    if (end == NULL || strstr(line, "DETAIL: ") == NULL)
        return -1;
    const char *begin = end;
    while (begin > line && strchr("0123456789.", begin[-1]) != NULL)
        begin--;
    long percent = strtol(begin, NULL, 10);
    return begin < end && percent <= 100 ? (int)percent : -1;
}

/* Appends the help of the options that begin with `prefix`, without its layout. */
static void add_options(struct text *to, const char *help, const char *prefix)
{
    bool wanted = false;
    for (const char *at = help; *at != '\0'; at++) {
        if (text_starts_with(at, "\n  --") || text_starts_with(at, "\n\n"))
            wanted = text_starts_with(at + strspn(at, "\n "), prefix);
        if (wanted && *at != ' ' && *at != '\n')
            text_add_bytes(to, at, 1);
    }
}

bool output_expire_is_equivalent(const char *backup_help, const char *expire_help)
{
    auto_text struct text automatic = text_new(LIMIT_FILE);
    auto_text struct text of_backup = text_new(LIMIT_FILE), of_expire = text_new(LIMIT_FILE);
    add_options(&automatic, backup_help, "--expire-auto");
    add_options(&of_backup, backup_help, "--repo-retention-");
    add_options(&of_expire, expire_help, "--repo-retention-");
    return strstr(text_str(&automatic), "current=false") == NULL &&
           strstr(text_str(&automatic), "current=n") == NULL && of_backup.len > 0 &&
           strstr(text_str(&of_backup), "<multi>") == NULL &&
           text_equal(text_str(&of_backup), text_str(&of_expire));
}

static bool is_end_of_message(const char *line)
{
    return line[0] == '\0' || text_starts_with(line, "***") || text_starts_with(line, "HINT:") ||
           text_starts_with(line, "P0") || line[0] == '[' || text_starts_with(line, "---");
}

/* Removes a configuration line that pgBackRest quotes in its error; it may hold a credential. */
static void cut_quoted_line(struct text *cause)
{
    const char *location = strstr(text_str(cause), " at line ");
    if (location == NULL)
        return;
    cause->len = (size_t)(location - cause->data) + strcspn(location, ":");
    cause->data[cause->len] = '\0';
}

enum err_code output_parse_error(const char *output, struct err *err)
{
    auto_text struct text cause = text_new(LIMIT_PROCESS_OUTPUT);
    const char *line = strstr(output, "ERROR: ");
    line = line != NULL ? line + strlen("ERROR: ") : output;
    const char *code = strstr(line, "<Code>");
    do {
        size_t len = strcspn(line, "\n");
        text_addf(&cause, "%s%.*s", cause.len > 0 ? " " : "", (int)len, line);
        line += len + strspn(line + len, "\n ");
    } while (!is_end_of_message(line) && cause.len < CAUSE_MAX);
    cut_quoted_line(&cause);
    while (cause.len > 0 && strchr(":. ", cause.data[cause.len - 1]) != NULL)
        cause.data[--cause.len] = '\0';
    code = code != NULL ? code + strlen("<Code>") : "";
    int len = (int)strcspn(code, "<\n");
    err_set(err, ERR_REFUSED, "%.*s%s%.*s", CAUSE_MAX, text_str(&cause), len > 0 ? ": " : "",
            len < LIMIT_NAME ? len : LIMIT_NAME, code);
    text_make_printable(err->text);
    return ERR_REFUSED;
}

static json_t *truncated_string(const char *value, size_t max)
{
    char text[ERR_TEXT_MAX];
    (void)text_copy(text, max, value);
    text_make_printable(text);
    return json_string(text);
}

static json_t *catalog_entry(const json_t *backup)
{
    const json_t *info = json_object_get(backup, "info");
    return json_pack("{s:o,s:s,s:I,s:I,s:I,s:I,s:o,s:o*}", "label",
                     truncated_string(json_string_or_empty(backup, "label"), LIMIT_NAME), "type",
                     backup_type_name(backup_type_parse(json_string_or_empty(backup, "type"))),
                     "start", json_integer_value(json_at_path(backup, "timestamp.start")), "stop",
                     json_integer_value(json_at_path(backup, "timestamp.stop")), "size",
                     json_integer_value(json_object_get(info, "size")), "repository_size",
                     json_integer_value(json_at_path(info, "repository.delta")), "lsn",
                     truncated_string(json_text_at_path(backup, "lsn.stop"), LSN_TEXT_MAX),
                     "damaged", json_true_at(backup, "error") ? json_true() : NULL);
}

/* True if the backup ends past the LSN at which the cluster left the backup's timeline, as can
 * happen after a failover to a lagging standby. */
static bool ends_past_switch_point(const json_t *backup, lsn_t stop, json_t *history)
{
    char timeline[sizeof("00000001")];
    const char *oldest = json_object_iter_key(json_object_iter(history));
    (void)text_copy(timeline, sizeof(timeline), json_text_at_path(backup, "archive.stop"));
    if (oldest == NULL || strcmp(timeline, oldest) < 0)
        return false;
    return stop > (lsn_t)json_integer_value(json_object_get(history, timeline));
}

/* True if point-in-time recovery can start from this backup. Retention may have removed the WAL
 * that follows an old backup, and archiving may have been off. */
static bool starts_recovery_window(const json_t *backup, const json_t *archive,
                                   lsn_t archived_since, json_t *history)
{
    lsn_t stop;
    const char *oldest = json_string_or_empty(archive, "min");
    return lsn_parse(json_text_at_path(backup, "lsn.stop"), &stop) && stop >= archived_since &&
           !ends_past_switch_point(backup, stop, history) && oldest[0] != '\0' &&
           strcmp(oldest, json_text_at_path(backup, "archive.start")) <= 0;
}

/* Copies the backup's verification result to the catalog, unless the catalog's is newer. A later
 * backup may carry a copy of an earlier result. */
static void keep_newest_verification(json_t *catalog, const json_t *backup)
{
    const char *text =
        json_string_or_empty(json_object_get(backup, "annotation"), BACKUP_VERIFY_ANNOTATION);
    auto_json json_t *stored = json_loads(text, 0, NULL);
    auto_json json_t *result = output_parse_verification(stored);
    if (strcmp(text, "off") == 0)
        json_object_del(catalog, "verification");
    else if (result != NULL && json_integer_value(json_object_get(result, "time")) >=
                                   json_integer_value(json_at_path(catalog, "verification.time")))
        json_object_set(catalog, "verification", result);
}

static json_t *latest_backup_facts(const json_t *backup)
{
    const char *promotions =
        json_string_or_empty(json_object_get(backup, "annotation"), BACKUP_PROMOTIONS_ANNOTATION);
    return json_pack(
        "{s:o,s:o,s:o*}", "label",
        truncated_string(json_string_or_empty(backup, "label"), LIMIT_NAME), "timeline",
        truncated_string(json_text_at_path(backup, "archive.stop"), sizeof("00000001")),
        "promotions", json_loads(promotions, 0, NULL));
}

/* Sets "damaged" to the label of the newest backup with page checksum errors, unless a sound full
 * backup follows it, and "last_sound" to that of the last one before the damage. */
static void note_damage(json_t *catalog, const json_t *entry)
{
    json_t *label = json_object_get(entry, "label");
    if (json_true_at(entry, "damaged"))
        json_object_set(catalog, "damaged", label);
    else if (backup_type_parse(json_string_or_empty(entry, "type")) == BACKUP_FULL)
        json_object_del(catalog, "damaged");
    if (json_object_get(catalog, "damaged") == NULL)
        json_object_set(catalog, "last_sound", label);
}

static json_t *build_catalog(const json_t *stanza, const json_t *database, lsn_t archived_since,
                             json_t *history)
{
    const json_t *id = json_object_get(database, "id"), *archive = NULL;
    json_t *list = json_array(), *newest = json_object(), *item;
    json_t *catalog = json_pack("{s:o,s:o}", "backups", list, "newest", newest);
    json_int_t count = 0;
    size_t i;
    json_array_foreach (json_object_get(stanza, "archive"), i, item)
        if (archive == NULL && json_equal(json_at_path(item, "database.id"), id))
            archive = item;
    json_array_foreach (json_object_get(stanza, "backup"), i, item) {
        if (!json_equal(json_at_path(item, "database.id"), id))
            continue; /* from before a major upgrade */
        keep_newest_verification(catalog, item);
        json_object_set_new(catalog, "latest", latest_backup_facts(item));
        json_t *entry = catalog_entry(item);
        note_damage(catalog, entry);
        json_object_set(newest, json_string_or_empty(entry, "type"), entry);
        if (json_object_get(catalog, "recoverable_from") == NULL &&
            starts_recovery_window(item, archive, archived_since, history))
            json_object_set(catalog, "recoverable_from", json_object_get(entry, "stop"));
        json_array_append_new(list, entry);
        if (++count > BACKUP_LISTED_MAX)
            json_array_remove(list, 0);
    }
    json_object_set_new(catalog, "archive_id",
                        truncated_string(json_string_or_empty(archive, "id"), LIMIT_NAME));
    json_object_set_new(catalog, "count", json_integer(count));
    return catalog;
}

enum err_code output_parse_catalog(const json_t *info, uint64_t system_id, lsn_t archived_since,
                                   json_t *history, json_t **ret_catalog, struct err *err)
{
    const json_t *stanza = json_array_get(info, 0), *repo;
    size_t i;
    if (stanza == NULL)
        return err_set(err, ERR_NOT_FOUND, "the stanza does not exist");
    json_array_foreach (json_object_get(stanza, "repo"), i, repo) {
        json_int_t code = json_integer_value(json_at_path(repo, "status.code"));
        if (code == INFO_NO_STANZA || code == INFO_NO_STANZA_DATA)
            return err_set(err, ERR_NOT_FOUND, "the stanza does not exist");
        if (code != INFO_OK && code != INFO_NO_BACKUP &&
            json_array_size(json_object_get(stanza, "db")) == 0)
            return output_parse_error(json_text_at_path(repo, "status.message"), err);
    }
    const json_t *databases = json_object_get(stanza, "db");
    const json_t *database = json_array_get(databases, json_array_size(databases) - 1);
    uint64_t theirs = (uint64_t)json_integer_value(json_object_get(database, "system-id"));
    if (theirs != system_id)
        return err_set(err, ERR_CONFLICT,
                       "it belongs to another cluster (system identifier %" PRIu64 ", not %" PRIu64
                       ") and is left unchanged. Choose another path (the chart's backup.path, or "
                       "repo1-path), or restore from it",
                       theirs, system_id);
    *ret_catalog = build_catalog(stanza, database, archived_since, history);
    return ERR_OK;
}

json_t *output_updated_promotions(const json_t *catalog, const char *cluster, json_t *history)
{
    const char *backup_timeline = json_text_at_path(catalog, "latest.timeline"), *timeline;
    const json_t *stored = json_at_path(catalog, "latest.promotions");
    if (cluster == NULL || json_object_get(history, backup_timeline) == NULL ||
        (stored != NULL && !text_equal(json_string_at(stored, "cluster"), cluster)))
        return NULL;
    json_t *timelines = json_object(), *end, *previous_end = NULL;
    auto_json json_t *record = json_pack("{s:s,s:o}", "cluster", cluster, "timelines", timelines);
    json_object_update(timelines, json_object_get(stored, "timelines"));
    json_object_foreach (history, timeline, end) {
        if (strcmp(timeline, backup_timeline) > 0)
            json_object_set(timelines, timeline, previous_end);
        previous_end = end;
    }
    /* A copy may have been restored from a backup that has no owner yet. */
    if (stored == NULL && json_object_size(timelines) > 0)
        return NULL;
    return json_equal(record, stored) ? NULL : take(record);
}

uint32_t output_newest_timeline(json_t *listing)
{
    const char *name;
    json_t *entry;
    struct wal_file file;
    uint32_t newest = 0;
    json_object_foreach (listing, name, entry)
        if (strstr(name, ".history") != NULL && wal_file_parse(name, 1, &file) && file.tli > newest)
            newest = file.tli;
    return newest;
}

bool output_history_differs(uint32_t tli, const char *text, json_t *history)
{
    char name[sizeof("00000001")];
    struct timeline archived;
    if (history == NULL || timeline_parse(tli, text, &archived, NULL) != ERR_OK || archived.n == 0)
        return false;
    const struct timeline_entry *last = &archived.entries[archived.n - 1];
    (void)snprintf(name, sizeof(name), "%08X", last->tli);
    return (lsn_t)json_integer_value(json_object_get(history, name)) != last->switch_at;
}

json_t *output_parse_verification(const json_t *result)
{
    const json_t *ok = json_object_get(result, "ok");
    if (!json_is_boolean(ok))
        return NULL;
    return json_pack("{s:b,s:I,s:I,s:o,s:o}", "ok", json_is_true(ok), "time",
                     json_integer_value(json_object_get(result, "time")), "duration_seconds",
                     (json_int_t)json_number_value(json_object_get(result, "duration_seconds")),
                     "backup", truncated_string(json_string_or_empty(result, "backup"), LIMIT_NAME),
                     "message",
                     truncated_string(json_string_or_empty(result, "message"), ERR_TEXT_MAX));
}
