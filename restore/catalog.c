#include "restore/catalog.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "cluster/backup.h"
#include "pgbackrest/messages.h"
#include "pgbackrest/stanza.h"
#include "pgbackrest/window.h"
#include "json/json.h"

enum {
    SEGMENT_DIGITS = 24,
    CLOCK_SKEW_MS = 900000, /* the largest clock skew that S3 accepts */
};

static uint64_t hex_part(const char *name, size_t from, size_t digits)
{
    char part[17] = "";
    if (strspn(name, "0123456789ABCDEF") < SEGMENT_DIGITS)
        return 0;
    memcpy(part, name + from, digits);
    return strtoull(part, NULL, 16);
}

uint32_t segment_timeline(const char *name)
{
    return (uint32_t)hex_part(name, 0, 8);
}

uint64_t segment_position(const char *name)
{
    return hex_part(name, 8, 16);
}

static json_int_t nested_int(const json_t *object, const char *part, const char *key)
{
    return json_int_at(json_object_get(object, part), key);
}

/* Parses one backup of `pgbackrest info`. False for an offline backup, which has no WAL. */
static bool parse_backup(const json_t *json, struct backup *backup)
{
    *backup = (struct backup){ .damaged = stanza_backup_is_damaged(json),
                               .size = (uint64_t)nested_int(json, "info", "size"),
                               .began = { nested_int(json, "timestamp", "start") * 1000 },
                               .ended = { window_backup_end_s(json) * 1000 } };
    (void)text_copy(backup->last_segment, sizeof(backup->last_segment),
                    json_string_or_empty(json_object_get(json, "archive"), "stop"));
    (void)text_copy(backup->first_segment, sizeof(backup->first_segment),
                    json_text_at_path(json, "archive.start"));
    backup->tli = segment_timeline(backup->last_segment);
    return text_copy(backup->label, sizeof(backup->label), json_string_or_empty(json, "label")) &&
           backup->tli != 0 &&
           lsn_parse(json_string_or_empty(json_object_get(json, "lsn"), "stop"), &backup->end);
}

static bool ends_before_target(const struct backup *backup, const struct target *target)
{
    if (target->kind == TARGET_TIME)
        return backup->ended.ms <= target->time.ms;
    return target->kind != TARGET_LSN || backup->end <= target->lsn;
}

static bool fits_wish(const struct backup *backup, const struct generation *generation,
                      const struct generation_wish *wish)
{
    const struct target *target = wish->target;
    if (target->backup != NULL)
        return text_equal(backup->label, target->backup);
    if (target->kind == TARGET_NAME)
        return strtol(generation->version, NULL, 10) == wish->major;
    return (target->kind == TARGET_TIME || target->kind == TARGET_LSN) &&
           ends_before_target(backup, target);
}

static struct generation choose_generation(const struct stanza *stanza,
                                           const struct generation_wish *wish)
{
    for (size_t i = json_array_size(stanza->backups); wish != NULL && i-- > 0;) {
        const json_t *item = json_array_get(stanza->backups, i);
        struct generation generation = stanza_generation_of(stanza, item);
        struct backup backup;
        if (parse_backup(item, &backup) && fits_wish(&backup, &generation, wish))
            return generation;
    }
    return stanza_current_generation(stanza);
}

/* Overdue backups are outside the recoverable window. */
static void read_generation(const struct stanza *stanza, struct generation chosen,
                            bool with_overdue, struct catalog *catalog)
{
    size_t i;
    const json_t *item;
    (void)text_copy(catalog->version, sizeof(catalog->version), chosen.version);
    (void)text_copy(catalog->archive_id, sizeof(catalog->archive_id),
                    json_string_or_empty(chosen.archive, "id"));
    (void)text_copy(catalog->last_segment, sizeof(catalog->last_segment),
                    json_string_or_empty(chosen.archive, "max"));
    catalog->backups = mem_array(json_array_size(stanza->backups) + 1, sizeof(struct backup));
    catalog->promotions = json_object();
    json_array_foreach (stanza->backups, i, item) {
        struct generation generation = stanza_generation_of(stanza, item);
        if (generation.id < chosen.id) {
            (void)text_copy(catalog->earlier_label, sizeof(catalog->earlier_label),
                            json_string_or_empty(item, "label"));
            (void)text_copy(catalog->earlier_version, sizeof(catalog->earlier_version),
                            generation.version);
        }
        if (generation.id > chosen.id && catalog->later_from_s == 0)
            catalog->later_from_s = window_backup_end_s(item);
        if (generation.id != chosen.id)
            continue;
        auto_json json_t *record =
            json_loads(stanza_annotation(item, BACKUP_PROMOTIONS_ANNOTATION), 0, NULL);
        json_object_update(catalog->promotions, json_object_get(record, "timelines"));
        catalog->window_from_s = window_add_backup(catalog->window_from_s, item, &generation, true);
        bool overdue = stanza_annotation(item, BACKUP_OVERDUE_ANNOTATION)[0] != '\0';
        if (overdue && !with_overdue)
            catalog->n = 0;
        else if (parse_backup(item, &catalog->backups[catalog->n]))
            catalog->backups[catalog->n++].overdue = overdue;
    }
}

static enum err_code report_unreadable_repo(const char *message, struct err *err)
{
    struct err cause;
    if (strstr(message, "CryptoError") != NULL || strstr(message, "FormatError") != NULL)
        return err_set(err, ERR_UNREACHABLE,
                       "backup.info cannot be decrypted or parsed; check the encryption "
                       "passphrase");
    const char *inner = strstr(message, ":\n");
    if (inner != NULL && strstr(message, "unable to load info file") != NULL)
        message = inner + 2;
    (void)pgbackrest_parse_error(message, &cause);
    return err_set(err, ERR_UNREACHABLE, "%s", cause.text);
}

enum err_code catalog_parse(const char *json, const struct generation_wish *wish,
                            struct catalog *ret_catalog, struct err *err)
{
    auto_json json_t *info = NULL;
    enum err_code code = json_parse(json, strlen(json), "pgbackrest info", &info, err);
    if (code != ERR_OK)
        return code;
    const struct stanza stanza = stanza_from_info(info);
    if (stanza.repositories == 0)
        return err_set(err, ERR_PROTOCOL, "pgbackrest info did not report a repository");
    if (stanza.unreadable != NULL)
        return report_unreadable_repo(stanza.unreadable, err);
    *ret_catalog = (struct catalog){ .exists = stanza.missing < stanza.repositories };
    const struct generation generation = choose_generation(&stanza, wish);
    ret_catalog->system_id = generation.system_id;
    ret_catalog->outdated = !generation.current;
    bool with_overdue = wish == NULL || wish->target->backup != NULL || !generation.current;
    read_generation(&stanza, generation, with_overdue, ret_catalog);
    return ERR_OK;
}

void catalog_done(struct catalog *catalog)
{
    free(catalog->backups);
    json_decref(catalog->promotions);
    *catalog = (struct catalog){ .exists = false };
}

static bool segment_size_fits(const struct catalog *catalog, uint64_t size)
{
    struct wal_file file;
    for (size_t i = 0; i < catalog->n; i++) {
        const struct backup *backup = &catalog->backups[i];
        if (!wal_file_parse(backup->last_segment, size, &file) ||
            backup->end < file.segment * size || backup->end > (file.segment + 1) * size)
            return false;
    }
    return true;
}

uint64_t catalog_segment_size(const struct catalog *catalog)
{
    constexpr uint64_t usual = 16 << 20;
    for (uint64_t size = 1 << 20; !segment_size_fits(catalog, usual) && size <= 1 << 30; size *= 2)
        if (segment_size_fits(catalog, size))
            return size;
    return usual;
}

bool catalog_target_follows_upgrade(const struct catalog *catalog, const struct target *target)
{
    uint64_t size = catalog_segment_size(catalog);
    struct wal_file last;
    if (!catalog->outdated || target->backup != NULL)
        return false;
    if (target->kind == TARGET_LSN)
        return wal_file_parse(catalog->last_segment, size, &last) &&
               target->lsn / size > last.segment;
    return target->kind == TARGET_TIME && catalog->last_archived.ms != 0 &&
           target->time.ms > catalog->last_archived.ms;
}

bool catalog_records_promotion(const struct catalog *catalog, const struct timeline *timeline)
{
    char name[sizeof("00000001")];
    (void)snprintf(name, sizeof(name), "%08X", timeline->tli);
    lsn_t began = (lsn_t)json_int_at(catalog->promotions, name);
    return began != LSN_NONE && timeline->n > 0 &&
           timeline->entries[timeline->n - 1].switch_at == began;
}

bool backup_leads_to_timeline(const struct backup *backup, const struct timeline *timeline)
{
    /* The backup's timeline is older than the truncated history, so compare with the oldest entry.
     * PostgreSQL checks the whole history file before it replays anything. */
    if (timeline->n == LIMIT_TIMELINES && backup->tli < timeline->entries[0].tli)
        return backup->end <= timeline->entries[0].switch_at;
    for (uint32_t i = 0; i < timeline->n; i++)
        if (timeline->entries[i].tli == backup->tli)
            return backup->end <= timeline->entries[i].switch_at;
    return backup->tli == timeline->tli;
}

void catalog_filter_by_timeline(struct catalog *catalog, const struct timeline *timeline)
{
    size_t kept = 0;
    for (size_t i = 0; i < catalog->n; i++)
        if (backup_leads_to_timeline(&catalog->backups[i], timeline))
            catalog->backups[kept++] = catalog->backups[i];
    catalog->n = kept;
}

static enum err_code find_backup_by_label(const struct catalog *catalog,
                                          const struct target *target, size_t *ret_index,
                                          struct err *err)
{
    for (size_t i = 0; i < catalog->n; i++) {
        if (strcmp(catalog->backups[i].label, target->backup) != 0)
            continue;
        if (!ends_before_target(&catalog->backups[i], target))
            return err_set(err, ERR_INVALID, "backup %s ended after the target %s %s",
                           target->backup, target_kind_name(target), target->text);
        char end[LSN_TEXT_MAX];
        if (catalog->backups[i].overdue && target->kind == TARGET_LATEST && !catalog->outdated)
            return err_set(err, ERR_INVALID,
                           "the WAL after backup %s has expired; use the target lsn %s",
                           target->backup, lsn_format(catalog->backups[i].end, end));
        *ret_index = i;
        return ERR_OK;
    }
    return err_set(err, ERR_INVALID, "backup %.64s does not exist or is on another timeline",
                   target->backup);
}

enum err_code catalog_choose_backup(const struct catalog *catalog, const struct target *target,
                                    struct wall now, size_t *ret_index, struct err *err)
{
    char lsn[LSN_TEXT_MAX];
    bool stale = catalog->last_archived.ms != 0 &&
                 target->time.ms > catalog->last_archived.ms + CLOCK_SKEW_MS;
    if (target->kind == TARGET_TIME && (stale || target->time.ms > now.ms))
        return err_set(err, ERR_INVALID, "the target time %s is after the last archived WAL",
                       target->text);
    if (target->backup != NULL)
        return find_backup_by_label(catalog, target, ret_index, err);
    for (size_t i = catalog->n; i-- > 0;)
        if (ends_before_target(&catalog->backups[i], target)) {
            *ret_index = i;
            return ERR_OK;
        }
    return err_set(
        err, ERR_INVALID, "the target %s %s is before the end of the oldest backup (LSN %s)",
        target_kind_name(target), target->text, lsn_format(catalog->backups[0].end, lsn));
}

size_t catalog_next_earlier_backup(const struct catalog *catalog, size_t missed)
{
    size_t step = catalog->n - missed;
    return missed > step ? missed - step : 0;
}
