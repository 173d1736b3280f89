#include "settings/slots.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "json/json.h"

static const char *const spellings[] = { "slots", "permanent_slots",
                                         "permanent_replication_slots" };

static bool is_unset(const json_t *value)
{
    return value == NULL || json_is_null(value);
}

/* True for null, false, 0 and "". Like Patroni, `slots` reads these as a physical slot. */
static bool is_blank(const json_t *value)
{
    return is_unset(value) || json_is_false(value) ||
           (json_is_integer(value) && json_integer_value(value) == 0) ||
           text_equal(json_string_value(value), "");
}

static bool read_name(const json_t *entry, const char *key, char ret_name[LIMIT_NAME])
{
    const char *name = json_string_at(entry, key);
    return name != NULL && name[0] != '\0' && text_copy(ret_name, LIMIT_NAME, name);
}

/* Reads a slot's type, cluster_type, database and plugin. Returns an error message, or NULL. */
static const char *read_attributes(const json_t *entry, struct slot_spec *spec)
{
    const json_t *type = json_object_get(entry, "type");
    const json_t *cluster = json_object_get(entry, "cluster_type");
    if (text_equal(json_string_value(cluster), "primary"))
        spec->cluster = SLOT_PRIMARY_CLUSTER;
    else if (text_equal(json_string_value(cluster), "standby"))
        spec->cluster = SLOT_STANDBY_CLUSTER;
    else if (!is_unset(cluster))
        return "cluster_type must be primary or standby";
    if (text_equal(json_string_value(type), "physical"))
        return NULL;
    if (!is_unset(type) && !text_equal(json_string_value(type), "logical"))
        return "type must be physical or logical";
    spec->logical = !is_unset(type) || !is_unset(json_object_get(entry, "database")) ||
                    !is_unset(json_object_get(entry, "plugin"));
    if (spec->logical &&
        !(read_name(entry, "database", spec->database) && read_name(entry, "plugin", spec->plugin)))
        return "a logical slot needs database and plugin, each a name of at most 63 bytes";
    return NULL;
}

static const char *read_slot_entry(const char *name, const json_t *entry, struct slot_spec *spec)
{
    *spec = (struct slot_spec){ .cluster = SLOT_ANY_CLUSTER };
    if (name[0] == '\0' || name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")] != '\0' ||
        !text_copy(spec->name, sizeof(spec->name), name))
        return "a slot name consists of 1 to 63 lower-case letters, digits and underscores";
    if (strcmp(name, SLOT_RESERVED_PREFIX "archive") == 0 ||
        strcmp(name, SLOT_RESERVED_PREFIX "seed") == 0)
        return "pgvigil uses this name itself; choose another one";
    if (is_blank(entry))
        return NULL;
    if (!json_is_object(entry))
        return "expected a mapping such as {type: physical}";
    return read_attributes(entry, spec);
}

void slot_specs_done(struct slot_specs *specs)
{
    free(specs->item);
    *specs = (struct slot_specs){ .n = 0 };
}

void slot_specs_read(const json_t *slots, struct slot_specs *specs, struct text *warnings)
{
    const char *name;
    json_t *entry;
    slot_specs_done(specs);
    specs->incomplete = !is_blank(slots) && !json_is_object(slots);
    if (specs->incomplete && warnings != NULL)
        text_add(warnings, "config: slots: ignored: expected a mapping of slot names\n");
    json_object_foreach ((json_t *)(uintptr_t)slots, name, entry) {
        struct slot_spec spec;
        const char *wrong = read_slot_entry(name, entry, &spec);
        if (wrong == NULL && specs->n < LIMIT_PERMANENT_SLOTS) {
            *list_append(specs->item, specs->n, specs->capacity) = spec;
            continue;
        }
        specs->incomplete = true;
        specs->excess += wrong == NULL;
        if (wrong != NULL && warnings != NULL)
            text_addf(warnings, "config: slots.%s: ignored: %s\n", name, wrong);
    }
    if (specs->excess > 0 && warnings != NULL)
        text_addf(warnings, "config: slots: ignored: the last %zu; at most %d can be declared\n",
                  specs->excess, LIMIT_PERMANENT_SLOTS);
    named_sort(specs->item, specs->n, sizeof(*specs->item));
}

static bool attribute_matches(const json_t *matcher, const char *key, const char *value)
{
    const json_t *wanted = json_object_get(matcher, key);
    return is_blank(wanted) || text_equal(json_string_value(wanted), value);
}

bool slot_is_ignored(const json_t *ignore_slots, const struct slot_spec *slot)
{
    for (size_t i = 0; i < json_array_size(ignore_slots); i++) {
        const json_t *matcher = json_array_get(ignore_slots, i);
        if (json_is_object(matcher) && attribute_matches(matcher, "name", slot->name) &&
            attribute_matches(matcher, "type", slot->logical ? "logical" : "physical") &&
            attribute_matches(matcher, "database", slot->database) &&
            attribute_matches(matcher, "plugin", slot->plugin))
            return true;
    }
    return false;
}

static enum err_code check_slots(const char *key, const json_t *slots, const json_t *written,
                                 struct err *err)
{
    const char *name;
    json_t *entry;
    struct slot_spec spec;
    if (is_unset(slots) || written == NULL)
        return ERR_OK;
    if (!json_is_object(slots))
        return err_set(err, ERR_INVALID, "config: %s: expected a mapping of slot names", key);
    json_object_foreach ((json_t *)(uintptr_t)slots, name, entry) {
        if (json_object_get(written, name) == NULL)
            continue;
        const char *wrong = read_slot_entry(name, entry, &spec);
        if (wrong != NULL)
            return err_set(err, ERR_INVALID, "config: %s.%s: %s", key, name, wrong);
        if (json_object_size(slots) > LIMIT_PERMANENT_SLOTS)
            return err_set(err, ERR_INVALID, "config: %s: at most %d slots can be declared", key,
                           LIMIT_PERMANENT_SLOTS);
    }
    return ERR_OK;
}

static bool is_valid_ignore_entry(const json_t *matcher)
{
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)matcher, key, value) {
        const char *text = json_string_value(value);
        bool known = strcmp(key, "type") == 0
                         ? text_equal(text, "physical") || text_equal(text, "logical")
                         : strcmp(key, "name") == 0 || strcmp(key, "database") == 0 ||
                               strcmp(key, "plugin") == 0;
        if (!json_is_null(value) && (!known || text == NULL))
            return false;
    }
    return json_is_object(matcher);
}

static enum err_code check_ignore_slots(const json_t *list, struct err *err)
{
    bool good = is_unset(list) || json_is_array(list);
    for (size_t i = 0; i < json_array_size(list); i++)
        good = good && is_valid_ignore_entry(json_array_get(list, i));
    if (good)
        return ERR_OK;
    return err_set(err, ERR_INVALID,
                   "config: ignore_slots: expected a list of mappings with any of name, type "
                   "(physical or logical), database and plugin");
}

enum err_code slot_settings_check(const json_t *config, const json_t *written, struct err *err)
{
    for (size_t i = 0; i < sizeof(spellings) / sizeof(spellings[0]); i++) {
        const char *key = spellings[i];
        enum err_code code =
            check_slots(key, json_object_get(config, key), json_object_get(written, key), err);
        if (code != ERR_OK)
            return code;
    }
    return check_ignore_slots(json_object_get(written, "ignore_slots"), err);
}
