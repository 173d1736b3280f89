/* Generates the JSON schema of pgvigil.yml from the option table. */
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "settings/option.h"
#include "settings/settings.h"
#include "json/json.h"

/* A key without a value selects the default, and a number or a truth value may be quoted. */
static json_t *types_of(const struct option *option)
{
    switch (option->type) {
    case OPTION_TEXT:
    case OPTION_SECRET:
        return json_pack("[sss]", "string", "number", "null");
    case OPTION_BOOL:
    case OPTION_CHOICE:
        return json_pack("[ssss]", "boolean", "string", "integer", "null");
    case OPTION_INT:
    case OPTION_DURATION:
    case OPTION_BYTES:
        return json_pack("[sss]", "integer", "string", "null");
    case OPTION_LIST:
        return json_pack("[sss]", "array", "string", "null");
    case OPTION_TREE:
        break;
    }
    return option->shape == OPTION_ANY      ? json_pack("[sss]", "object", "array", "null")
           : option->shape == OPTION_OBJECT ? json_pack("[ss]", "object", "null")
                                            : json_pack("[ss]", "array", "null");
}

/* Returns what a string must match, or NULL if it can be any. */
static const char *pattern_of(enum option_type type)
{
    return type == OPTION_INT        ? "^[-+]?[0-9]+$"
           : type == OPTION_DURATION ? "^-?[0-9.]+ *(us|ms|s|min|h|d)?$"
           : type == OPTION_BYTES    ? "^-?[0-9.]+ *(B|kB|MB|GB|TB)?$"
                                     : NULL;
}

/* Of the other spellings that pgvigil accepts, these have only YAML's. */
static json_t *values_of(const char *choices)
{
    json_t *values = json_array();
    auto_free char *words = mem_strdup(choices);
    for (char *rest = words, *word; (word = strsep(&rest, "|")) != NULL;) {
        json_array_append_new(values, json_string(word));
        if (strcmp(word, "on") == 0 || strcmp(word, "off") == 0)
            json_array_append_new(values, json_boolean(strcmp(word, "on") == 0));
    }
    json_array_append_new(values, json_null());
    return values;
}

static json_t *describe_option(const struct option *option)
{
    if (option->unsupported && option->refused != 0)
        return json_pack("{s:s+,s:{}}", "description", "refused: ", option->help, "not");
    if (option->unsupported)
        return json_pack("{s:s+,s:b}", "description", "ignored: ", option->help, "deprecated",
                         true);
    const char *pattern = pattern_of(option->type);
    json_t *schema = json_pack("{s:s,s:o,s:s*,s:s*}", "description", option->help, "type",
                               types_of(option), "pattern", pattern, "default", option->fallback);
    if (pattern != NULL)
        json_object_set_new(schema, "minimum", json_integer(option->min));
    if (pattern != NULL && option->max != 0)
        json_object_set_new(schema, "maximum", json_integer(option->max));
    if (option->type == OPTION_CHOICE)
        json_object_set_new(schema, "enum", values_of(option->choices));
    if (option->type == OPTION_BOOL)
        json_object_set_new(schema, "enum", values_of("on|off|true|false|yes|no"));
    return schema;
}

static json_t *new_section(void)
{
    return json_pack("{s:[ss],s:{},s:b}", "type", "object", "null", "properties",
                     "additionalProperties", false);
}

/* Returns the section or key at `path`, borrowed. Missing sections are created. */
static json_t *find_or_add(json_t *schema, const char *path)
{
    auto_free char *keys = mem_strdup(path);
    for (char *rest = keys, *key; (key = strsep(&rest, ".")) != NULL;) {
        json_t *properties = json_object_get(schema, "properties");
        if (json_object_get(properties, key) == NULL)
            json_object_set_new(properties, key, new_section());
        schema = json_object_get(properties, key);
    }
    return schema;
}

static json_t *describe_options(enum option_where where)
{
    struct option_table table = option_table();
    json_t *root = new_section();
    for (const struct option *option = table.rows; option < table.rows + table.n; option++) {
        if ((option->where & where) == 0)
            continue;
        json_t *key = find_or_add(root, option->path);
        json_object_clear(key);
        json_object_update_new(key, describe_option(option));
    }
    return root;
}

void settings_print_schema(FILE *to)
{
    static const char *const with_methods[] = { "bootstrap", "postgresql" };
    auto_json json_t *schema =
        json_pack("{s:s,s:s}", "$schema", "http://json-schema.org/draft-07/schema#", "title",
                  "The configuration file of a pgvigil member");
    json_object_update_new(schema, describe_options(OPTION_FILE));
    json_object_update_new(find_or_add(schema, "bootstrap.dcs"), describe_options(OPTION_DCS));
    for (size_t i = 0; i < sizeof(with_methods) / sizeof(with_methods[0]); i++)
        json_object_set_new(
            find_or_add(schema, with_methods[i]), "additionalProperties",
            json_pack("{s:s,s:s}", "description", "a custom method", "type", "object"));
    (void)json_dumpf(schema, to, JSON_INDENT(2));
    (void)fputc('\n', to);
}
