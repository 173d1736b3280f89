#include "cluster/tags_json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "json_kind.h"
#include "json/json.h"

/* Parses a boolean in any form that Patroni's clients may write. Returns false if it is not one. */
static bool parse_bool(const json_t *value, bool *ret_bool)
{
    static const char *const spellings[] = { "false", "true", "off", "on", "no", "yes", "0", "1" };
    for (size_t i = 0; is_json_string(value) && i < sizeof(spellings) / sizeof(spellings[0]); i++)
        if (strcasecmp(json_string_value(value), spellings[i]) == 0) {
            *ret_bool = i % 2 == 1;
            return true;
        }
    if (!json_is_boolean(value) && !is_json_type(value, JSON_INTEGER))
        return false;
    *ret_bool = is_json_type(value, JSON_TRUE) || json_integer_value(value) != 0;
    return true;
}

static bool is_true_value(const json_t *value)
{
    bool is_true = false;
    return parse_bool(value, &is_true) && is_true;
}

static bool is_bool_value(const json_t *value)
{
    bool ignored;
    return parse_bool(value, &ignored);
}

static bool is_priority(const json_t *value)
{
    if (!is_json_string(value))
        return is_json_nonnegative_int(value);
    const char *text = json_string_value(value);
    return text[0] != '\0' && strspn(text, "0123456789") == strlen(text);
}

static int parse_priority(const json_t *value)
{
    long long number = 1;
    if (is_json_type(value, JSON_INTEGER))
        number = json_integer_value(value);
    else if (is_json_string(value))
        number = strtoll(json_string_value(value), NULL, 10);
    return number < 0 ? 0 : number > 1000000 ? 1000000 : (int)number;
}

/* Reads nofailover or nosync and its priority tag. As in Patroni, the boolean takes precedence. */
static void read_flag_and_priority(const json_t *object, const char *flag_name,
                                   const char *priority_name, bool *ret_flag, int *ret_priority)
{
    const json_t *flag = json_object_get(object, flag_name);
    int configured = parse_priority(json_object_get(object, priority_name));
    bool flag_is_set = flag != NULL && !is_json_type(flag, JSON_NULL);
    *ret_flag = flag_is_set ? is_true_value(flag) : configured <= 0;
    if (*ret_flag)
        *ret_priority = 0;
    else
        *ret_priority = configured > 0 ? configured : 1;
}

/* A built-in tag that is false is published only if it overrides a priority tag. */
static bool tag_is_published(const json_t *object, const char *name, const json_t *value)
{
    static const struct {
        const char *name, *priority;
    } built_in[] = {
        { "clonefrom", NULL },     { "nofailover", "failover_priority" },
        { "noloadbalance", NULL }, { "nosync", "sync_priority" },
        { "nostream", NULL },
    };
    for (size_t i = 0; i < sizeof(built_in) / sizeof(built_in[0]); i++)
        if (strcmp(built_in[i].name, name) == 0)
            return is_true_value(value) || (built_in[i].priority != NULL &&
                                            json_object_get(object, built_in[i].priority) != NULL);
    return true;
}

static enum err_code add_tag(struct tags *tags, const char *name, const json_t *value,
                             struct err *err)
{
    auto_text struct text written = text_new(LIMIT_NAME - 1);
    struct tag *tag = &tags->all[tags->n];
    json_write(&written, value);
    if (!text_copy(tag->name, sizeof(tag->name), name))
        return err_set(err, ERR_LIMIT, "tag %s: the name is longer than %d bytes", name,
                       LIMIT_NAME - 1);
    if (written.overflow)
        return err_set(err, ERR_LIMIT, "tag %s: the value is longer than %d bytes", name,
                       LIMIT_NAME - 1);
    text_copy(tag->value, sizeof(tag->value), text_str(&written));
    tags->n++;
    return ERR_OK;
}

/* Copies a member name. It may be an integer, because YAML reads an all-digit name as one. */
static void read_member_name(const json_t *value, char ret_name[LIMIT_NAME])
{
    if (is_json_string(value))
        text_copy(ret_name, LIMIT_NAME, json_string_value(value));
    else if (is_json_type(value, JSON_INTEGER))
        (void)snprintf(ret_name, LIMIT_NAME, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
}

enum err_code tags_from_json(const json_t *object, struct tags *ret_tags, struct err *err)
{
    struct tags tags = tags_default();
    size_t counted = 0;

    if (object != NULL && !is_json_type(object, JSON_NULL) && !is_json_type(object, JSON_OBJECT))
        return err_set(err, ERR_PROTOCOL, "tags: not an object");
    for (void *pair = json_first_pair(object); pair != NULL; pair = json_next_pair(object, pair)) {
        const char *name = json_object_iter_key(pair);
        const json_t *value = json_object_iter_value(pair);
        if (!tag_is_published(object, name, value))
            continue;
        if (strcmp(name, "nofailover") != 0 && strcmp(name, "nosync") != 0 &&
            ++counted > LIMIT_TAGS)
            return err_set(err, ERR_LIMIT, "more than %d tags", LIMIT_TAGS);
        enum err_code code = add_tag(&tags, name, value, err);
        if (code != ERR_OK)
            return code;
    }
    read_flag_and_priority(object, "nofailover", "failover_priority", &tags.nofailover,
                           &tags.failover_priority);
    read_flag_and_priority(object, "nosync", "sync_priority", &tags.nosync, &tags.sync_priority);
    tags.clonefrom = is_true_value(json_object_get(object, "clonefrom"));
    tags.noloadbalance = is_true_value(json_object_get(object, "noloadbalance"));
    tags.nostream = is_true_value(json_object_get(object, "nostream"));
    read_member_name(json_object_get(object, "replicatefrom"), tags.replicatefrom);
    *ret_tags = tags;
    return ERR_OK;
}

static enum err_code check_tag_type(const json_t *object, const char *name,
                                    bool (*fits)(const json_t *), const char *wanted,
                                    struct err *err)
{
    const json_t *value = json_object_get(object, name);
    if (value == NULL || is_json_type(value, JSON_NULL) || fits(value))
        return ERR_OK;
    auto_text struct text written = json_to_text(value, LIMIT_NAME - 1);
    return err_set(err, ERR_INVALID, "tags.%s: %s is not %s", name, text_str(&written), wanted);
}

enum err_code tags_check(const json_t *object, struct err *err)
{
    static const char *const switches[] = { "clonefrom", "nofailover", "noloadbalance", "nosync",
                                            "nostream" };
    static const char *const priorities[] = { "failover_priority", "sync_priority" };
    enum err_code code = ERR_OK;
    for (size_t i = 0; code == ERR_OK && i < sizeof(switches) / sizeof(switches[0]); i++)
        code = check_tag_type(object, switches[i], is_bool_value, "true or false", err);
    for (size_t i = 0; code == ERR_OK && i < sizeof(priorities) / sizeof(priorities[0]); i++)
        code = check_tag_type(object, priorities[i], is_priority, "a non-negative integer", err);
    return code;
}

static void warn_conflict(const json_t *object, const char *flag_name, const char *priority_name,
                          struct text *warnings)
{
    const json_t *flag = json_object_get(object, flag_name);
    const json_t *configured = json_object_get(object, priority_name);
    if (!is_bool_value(flag) || !is_priority(configured) ||
        is_true_value(flag) == (parse_priority(configured) == 0))
        return;
    text_addf(warnings, "tags.%s: %d is ignored, because %s is %s\n", priority_name,
              parse_priority(configured), flag_name, is_true_value(flag) ? "true" : "false");
}

void tags_warn_conflicts(const json_t *object, struct text *warnings)
{
    warn_conflict(object, "nofailover", "failover_priority", warnings);
    warn_conflict(object, "nosync", "sync_priority", warnings);
}

json_t *tags_to_json(const struct tags *tags)
{
    if (tags->n == 0)
        return NULL;
    json_t *object = json_object();
    for (size_t i = 0; i < tags->n; i++)
        json_object_set_new(object, tags->all[i].name,
                            json_loads(tags->all[i].value, JSON_DECODE_ANY, NULL));
    return object;
}

bool tags_match(const struct tags *tags, const char *name, const char *value)
{
    for (size_t i = 0; i < tags->n; i++) {
        if (strcmp(tags->all[i].name, name) != 0)
            continue;
        auto_json json_t *own = json_loads(tags->all[i].value, JSON_DECODE_ANY, NULL);
        if (is_json_string(own))
            return strcmp(json_string_value(own), value) == 0;
        return strcmp(tags->all[i].value, value) == 0;
    }
    return false;
}
