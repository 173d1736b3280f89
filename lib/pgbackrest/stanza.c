#include "pgbackrest/stanza.h"

#include "json/json.h"

/* A repository's status.code */
enum { NO_STANZA_PATH = 1, NO_STANZA_DATA = 3, UNREADABLE = 99 };

struct stanza stanza_from_info(const json_t *info)
{
    const json_t *json = json_array_get(info, 0), *repo;
    struct stanza stanza = { json, json_object_get(json, "backup") };
    size_t i;
    json_array_foreach (json_object_get(json, "repo"), i, repo) {
        json_int_t code = json_int_at_path(repo, "status.code");
        if (i == 0) {
            stanza.first_repo = (int)json_int_at(repo, "key");
            stanza.first_unreadable = code == UNREADABLE;
        }
        stanza.repositories++;
        stanza.missing += code == NO_STANZA_PATH || code == NO_STANZA_DATA;
        if (code == UNREADABLE && stanza.unreadable == NULL)
            stanza.unreadable = json_text_at_path(repo, "status.message");
    }
    return stanza;
}

/* `reference` has an "id", which means something only together with its "repo-key". */
static struct generation find_generation(const struct stanza *stanza, const json_t *reference)
{
    json_int_t id = json_int_at(reference, "id"), repo = json_int_at(reference, "repo-key");
    struct generation generation = { .version = "" };
    json_int_t newest = 0;
    const json_t *item;
    size_t i;
    json_array_foreach (json_object_get(stanza->json, "db"), i, item) {
        if (json_int_at(item, "repo-key") != repo)
            continue;
        if (json_int_at(item, "id") > newest)
            newest = json_int_at(item, "id");
        if (json_int_at(item, "id") == id)
            generation = (struct generation){ id, (uint64_t)json_int_at(item, "system-id"),
                                              json_string_or_empty(item, "version") };
    }
    json_array_foreach (json_object_get(stanza->json, "archive"), i, item)
        if (json_int_at_path(item, "database.id") == id &&
            json_int_at_path(item, "database.repo-key") == repo)
            generation.archive = item;
    generation.current = id == newest;
    return generation;
}

struct generation stanza_current_generation(const struct stanza *stanza)
{
    const json_t *all = json_object_get(stanza->json, "db");
    return find_generation(stanza, json_array_get(all, json_array_size(all) - 1));
}

static struct generation generation_in(const struct stanza *stanza, json_int_t repo,
                                       uint64_t system_id)
{
    const json_t *item, *newest = NULL, *matching = NULL;
    size_t i;
    json_array_foreach (json_object_get(stanza->json, "db"), i, item) {
        if (json_int_at(item, "repo-key") != repo)
            continue;
        newest = item;
        if ((uint64_t)json_int_at(item, "system-id") == system_id)
            matching = item;
    }
    return find_generation(stanza, matching != NULL ? matching : newest);
}

struct generation stanza_generation_in_first(const struct stanza *stanza, uint64_t system_id)
{
    return generation_in(stanza, stanza->first_repo, system_id);
}

uint64_t stanza_other_owner(const struct stanza *stanza, uint64_t system_id)
{
    const json_t *item;
    size_t i;
    json_array_foreach (json_object_get(stanza->json, "db"), i, item) {
        uint64_t owner = generation_in(stanza, json_int_at(item, "repo-key"), system_id).system_id;
        if (owner != system_id)
            return owner;
    }
    return system_id;
}

struct generation stanza_generation_of(const struct stanza *stanza, const json_t *backup)
{
    return find_generation(stanza, json_object_get(backup, "database"));
}

const char *stanza_annotation(const json_t *backup, const char *key)
{
    return json_string_or_empty(json_object_get(backup, "annotation"), key);
}

bool stanza_backup_is_damaged(const json_t *backup)
{
    return json_true_at(backup, "error") ||
           stanza_annotation(backup, BACKUP_DAMAGED_ANNOTATION)[0] != '\0';
}
