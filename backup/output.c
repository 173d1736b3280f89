#include "backup/output.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "cluster/archive.h"
#include "cluster/backup.h"
#include "pgbackrest/messages.h"
#include "pgbackrest/stanza.h"
#include "pgbackrest/window.h"
#include "json/json.h"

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
    return json_pack("{s:o,s:s,s:I,s:I,s:I,s:I,s:o,s:o,s:o*}", "label",
                     truncated_string(json_string_or_empty(backup, "label"), LIMIT_NAME), "type",
                     backup_type_name(backup_type_parse(json_string_or_empty(backup, "type"))),
                     "start", json_integer_value(json_at_path(backup, "timestamp.start")), "stop",
                     json_integer_value(json_at_path(backup, "timestamp.stop")), "size",
                     json_integer_value(json_object_get(info, "size")), "repository_size",
                     json_integer_value(json_at_path(info, "repository.delta")), "lsn",
                     truncated_string(json_text_at_path(backup, "lsn.stop"), LSN_TEXT_MAX),
                     "start_lsn",
                     truncated_string(json_text_at_path(backup, "lsn.start"), LSN_TEXT_MAX),
                     "damaged", stanza_backup_is_damaged(backup) ? json_true() : NULL);
}

static lsn_t stop_lsn(const json_t *backup)
{
    lsn_t stop;
    return lsn_parse(json_text_at_path(backup, "lsn.stop"), &stop) ? stop : LSN_NONE;
}

bool output_is_abandoned(const struct stanza *stanza, const json_t *backup, json_t *history)
{
    char timeline[sizeof("00000001")];
    const char *oldest = json_object_iter_key(json_object_iter(history));
    (void)text_copy(timeline, sizeof(timeline), json_text_at_path(backup, "archive.stop"));
    if (oldest == NULL || !stanza_generation_of(stanza, backup).current ||
        strcmp(timeline, oldest) < 0)
        return false;
    return stop_lsn(backup) > (lsn_t)json_integer_value(json_object_get(history, timeline));
}

/* Copies the backup's verification result to the catalog, unless the catalog's is newer. A later
 * backup may carry a copy of an earlier result. */
static void keep_newest_verification(json_t *catalog, const json_t *backup)
{
    const char *text = stanza_annotation(backup, BACKUP_VERIFY_ANNOTATION);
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
    const char *promotions = stanza_annotation(backup, BACKUP_PROMOTIONS_ANNOTATION);
    return json_pack(
        "{s:o,s:o,s:o*}", "label",
        truncated_string(json_string_or_empty(backup, "label"), LIMIT_NAME), "timeline",
        truncated_string(json_text_at_path(backup, "archive.stop"), sizeof("00000001")),
        "promotions", json_loads(promotions, 0, NULL));
}

/* Sets "damaged" to the label of the newest damaged backup, unless a sound full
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

static void note_origin(json_t *entry, const json_t *backup)
{
    const char *extra = stanza_annotation(backup, BACKUP_EXTRA_ANNOTATION);
    char timeline[sizeof("00000001")];
    (void)text_copy(timeline, sizeof(timeline), json_text_at_path(backup, "archive.stop"));
    json_object_set_new(entry, "timeline", json_integer(strtoll(timeline, NULL, 16)));
    if (extra[0] != '\0')
        json_object_set_new(entry, "extra", json_true());
    if (text_starts_with(extra, BACKUP_EXTRA_OF_TRY))
        json_object_set_new(entry, "try",
                            truncated_string(extra + strlen(BACKUP_EXTRA_OF_TRY), LIMIT_NAME));
}

/* Keeps "earlier_window", that of the last generation before an upgrade. Its end is not in `info`. */
static void note_earlier_window(json_t *catalog, const json_t *backup,
                                const struct generation *generation)
{
    const char *id = json_string_or_empty(generation->archive, "id");
    bool same = text_equal(json_text_at_path(catalog, "earlier_window.archive_id"), id);
    int64_t from_s = window_add_backup(same ? json_int_at_path(catalog, "earlier_window.from") : 0,
                                       backup, generation, true);
    json_object_del(catalog, "earlier_window");
    if (from_s != 0)
        json_object_set_new(
            catalog, "earlier_window",
            json_pack(
                "{s:I,s:I,s:o,s:o}", "version", (json_int_t)strtol(generation->version, NULL, 10),
                "from", (json_int_t)from_s, "archive_id", truncated_string(id, LIMIT_NAME),
                "last_wal",
                truncated_string(json_string_or_empty(generation->archive, "max"), WAL_NAME_MAX)));
}

/* Of the first repository only. The list, the damage and a failed verification cover every backup,
 * and the other keys only the current generation. */
static json_t *build_catalog(const struct stanza *stanza, lsn_t archived_since, json_t *history)
{
    json_t *list = json_array(), *newest = json_object(), *item;
    json_t *catalog =
        json_pack("{s:i,s:o,s:o}", "repo", stanza->first_repo, "backups", list, "newest", newest);
    size_t i, count = 0, earlier = 0, full = 0;
    json_int_t verified_earlier = -1, from_s = 0;
    json_array_foreach (stanza->backups, i, item) {
        if (json_int_at_path(item, "database.repo-key") != stanza->first_repo)
            continue;
        struct generation generation = stanza_generation_of(stanza, item);
        json_t *entry = catalog_entry(item);
        json_object_set_new(entry, "version", json_integer(strtol(generation.version, NULL, 10)));
        json_array_append_new(list, entry);
        if (++count > BACKUP_LISTED_MAX)
            json_array_remove(list, 0);
        note_damage(catalog, entry); /* an upgrade keeps damaged pages */
        keep_newest_verification(catalog, item);
        note_origin(entry, item);
        if (!generation.current) {
            earlier++;
            note_earlier_window(catalog, item, &generation);
            verified_earlier = json_int_at_path(catalog, "verification.time");
            continue;
        }
        full += backup_type_parse(json_string_or_empty(entry, "type")) == BACKUP_FULL;
        json_object_set_new(catalog, "latest", latest_backup_facts(item));
        json_object_set(newest, json_string_or_empty(entry, "type"), entry);
        bool abandoned = output_is_abandoned(stanza, item, history);
        if (abandoned)
            json_object_set_new(entry, "abandoned", json_true());
        if (from_s == 0) /* the list may lose it */
            json_object_set(catalog, "window_first", entry);
        from_s = window_add_backup(from_s, item, &generation,
                                   !abandoned && stop_lsn(item) >= archived_since);
    }
    if (from_s != 0)
        json_object_set_new(catalog, "recoverable_from", json_integer(from_s));
    else
        json_object_del(catalog, "window_first");
    if (json_true_at_path(catalog, "verification.ok") &&
        json_int_at_path(catalog, "verification.time") == verified_earlier) {
        json_object_set(catalog, "earlier_verification", json_object_get(catalog, "verification"));
        json_object_del(catalog, "verification");
    }
    json_object_set_new(catalog, "count", json_integer((json_int_t)count));
    json_object_set_new(catalog, "just_upgraded", json_boolean(earlier > 0 && full <= 1));
    return catalog;
}

enum err_code output_parse_catalog(const json_t *info, uint64_t system_id, lsn_t archived_since,
                                   json_t *history, json_t **ret_catalog, struct err *err)
{
    const struct stanza stanza = stanza_from_info(info);
    uint64_t theirs = stanza_current_generation(&stanza).system_id;
    if (stanza.unreadable != NULL && (theirs == 0 || stanza.first_unreadable))
        return pgbackrest_parse_error(stanza.unreadable, err);
    if (stanza.json == NULL || stanza.missing > 0)
        return err_set(err, ERR_NOT_FOUND, "the stanza does not exist");
    /* The first repository may be a generation ahead, if stanza-upgrade was interrupted. */
    struct generation first = stanza_generation_in_first(&stanza, system_id);
    if (theirs == system_id)
        theirs = stanza_other_owner(&stanza, system_id);
    if (theirs != system_id)
        return err_set(
            err, ERR_CONFLICT,
            "it belongs to another cluster (system identifier %" PRIu64 ", not %" PRIu64
            ") and is left unchanged. Choose another path (the chart's backup.path, or "
            "repo1-path and that of any other repository). If that cluster is permanently lost, restore from it: \"pgvigilctl restore --latest --accept predecessor\"",
            theirs, system_id);
    *ret_catalog = build_catalog(&stanza, archived_since, history);
    json_object_set_new(*ret_catalog, "archive_id",
                        truncated_string(json_string_or_empty(first.archive, "id"), LIMIT_NAME));
    json_object_set_new(*ret_catalog, "last_wal",
                        truncated_string(json_string_or_empty(first.archive, "max"), WAL_NAME_MAX));
    return ERR_OK;
}

struct keep_facts output_keep_facts(const json_t *catalog)
{
    return (struct keep_facts){
        .just_upgraded = json_true_at(catalog, "just_upgraded"),
        .verification_failed = json_is_false(json_at_path(catalog, "verification.ok")),
        .damaged = json_object_get(catalog, "damaged") != NULL,
        .has_sound = json_object_get(catalog, "last_sound") != NULL,
    };
}

bool output_is_in_window(const json_t *catalog, const json_t *entry)
{
    int64_t from_s = json_int_at(catalog, "recoverable_from");
    return from_s != 0 && json_int_at(entry, "stop") + 1 >= from_s;
}

json_t *output_abandoned_tries(const json_t *catalog, const json_t *restore, const char *verified)
{
    struct full_backups all = { .restored = (uint32_t)json_int_at(restore, "timeline"),
                                .original = (uint32_t)json_int_at(restore, "original") };
    if (all.original == 0)
        all.original = (uint32_t)json_int_at(restore, "undone");
    const char *point = json_string_at(restore, "point");
    auto_json json_t *labels = json_array();
    json_t *released = json_array(), *entry;
    size_t i;
    json_array_foreach (json_object_get(catalog, "backups"), i, entry) {
        const char *label = json_string_or_empty(entry, "label");
        if (backup_type_parse(json_string_at(entry, "type")) != BACKUP_FULL ||
            all.n == BACKUP_LISTED_MAX)
            continue;
        json_array_append_new(labels, json_string(label));
        all.backup[all.n++] =
            (struct full_backup){ .timeline = (uint32_t)json_int_at(entry, "timeline"),
                                  .extra = json_true_at(entry, "extra"),
                                  .begins_try = json_string_at(entry, "try") != NULL,
                                  .same_point = point != NULL &&
                                                text_equal(json_string_at(entry, "try"), point),
                                  .abandoned = json_true_at(entry, "abandoned"),
                                  .damaged = json_true_at(entry, "damaged"),
                                  .in_window = output_is_in_window(catalog, entry),
                                  .verified = text_starts_with(verified, label) };
    }
    for (i = 0; i < all.n; i++)
        if (keep_releases_try(&all, i))
            json_array_append(released, json_array_get(labels, i));
    return released;
}

bool output_is_of_other_cluster(const json_t *catalog, const char *cluster)
{
    const char *owner = json_string_value(json_at_path(catalog, "latest.promotions.cluster"));
    return owner != NULL && !text_equal(owner, cluster);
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
