#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "json/json.h"

void json_setup(void)
{
    json_set_alloc_funcs(mem_new, free);
    json_object_seed(0);
}

enum err_code json_parse(const char *bytes, size_t len, const char *name, json_t **ret_json,
                         struct err *err)
{
    json_error_t error;
    json_t *json = json_loadb(bytes, len, JSON_DECODE_ANY, &error);
    if (json == NULL)
        return err_set(err, ERR_PROTOCOL, "%s: not JSON: %s (line %d, column %d)", name, error.text,
                       error.line, error.column);
    *ret_json = json;
    return ERR_OK;
}

json_t *json_parse_or_null(const char *bytes, size_t len)
{
    return json_loadb(bytes, len, JSON_DECODE_ANY, NULL);
}

const char *json_string_at(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

const char *json_string_or_empty(const json_t *object, const char *key)
{
    const char *string = json_string_at(object, key);
    return string != NULL ? string : "";
}

json_int_t json_int_at(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

bool json_true_at(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

json_t *json_at_path(const json_t *object, const char *path)
{
    size_t len = strcspn(path, ".");
    json_t *value = json_object_getn(object, path, len);
    return path[len] == '\0' || value == NULL ? value : json_at_path(value, path + len + 1);
}

int64_t json_int_at_path(const json_t *object, const char *path)
{
    return json_integer_value(json_at_path(object, path));
}

const char *json_text_at_path(const json_t *object, const char *path)
{
    const char *string = json_string_value(json_at_path(object, path));
    return string != NULL ? string : "";
}

bool json_true_at_path(const json_t *object, const char *path)
{
    return json_is_true(json_at_path(object, path));
}

static enum err_code set_key_error(struct json_reader reader, const char *key, const char *problem,
                                   struct err *err)
{
    return err_set(err, ERR_PROTOCOL, "%s: %s: %s", reader.name, key, problem);
}

/* Returns a value's type, with JSON_TRUE for both booleans. */
static json_type normalized_json_type(const json_t *value)
{
    return json_is_false(value) ? JSON_TRUE : json_typeof(value);
}

/* Looks up a key. Yields NULL if it is absent or null, and fails if it has another type. */
static enum err_code get_optional(struct json_reader reader, const char *key, json_type type,
                                  const json_t **ret_value, struct err *err)
{
    static const char *const wrong_type[] = {
        [JSON_OBJECT] = "not an object", [JSON_ARRAY] = "not an array",
        [JSON_STRING] = "not a string",  [JSON_INTEGER] = "not an integer",
        [JSON_TRUE] = "not a boolean",
    };
    if (!json_is_object(reader.object))
        return err_set(err, ERR_PROTOCOL, "%s: not an object", reader.name);
    const json_t *value = json_object_get(reader.object, key);
    if (json_is_null(value))
        value = NULL;
    if (value != NULL && normalized_json_type(value) != type)
        return set_key_error(reader, key, wrong_type[type], err);
    *ret_value = value;
    return ERR_OK;
}

static enum err_code get_required(struct json_reader reader, const char *key, json_type type,
                                  const json_t **ret_value, struct err *err)
{
    const json_t *value = NULL;
    enum err_code code = get_optional(reader, key, type, &value, err);
    if (code != ERR_OK)
        return code;
    if (value == NULL)
        return set_key_error(reader, key, "missing", err);
    *ret_value = value;
    return ERR_OK;
}

enum err_code json_get_string(struct json_reader reader, const char *key, const char **ret_string,
                              struct err *err)
{
    const json_t *value = NULL;
    enum err_code code = get_required(reader, key, JSON_STRING, &value, err);
    if (code == ERR_OK)
        *ret_string = json_string_value(value);
    return code;
}

enum err_code json_get_int(struct json_reader reader, const char *key, int64_t *ret_value,
                           struct err *err)
{
    const json_t *value = NULL;
    enum err_code code = get_required(reader, key, JSON_INTEGER, &value, err);
    if (code == ERR_OK)
        *ret_value = json_integer_value(value);
    return code;
}

enum err_code json_get_bool(struct json_reader reader, const char *key, bool *ret_value,
                            struct err *err)
{
    const json_t *value = NULL;
    enum err_code code = get_required(reader, key, JSON_TRUE, &value, err);
    if (code == ERR_OK)
        *ret_value = json_is_true(value);
    return code;
}

enum err_code json_get_object(struct json_reader reader, const char *key, const json_t **ret_object,
                              struct err *err)
{
    return get_required(reader, key, JSON_OBJECT, ret_object, err);
}

enum err_code json_get_array(struct json_reader reader, const char *key, const json_t **ret_array,
                             struct err *err)
{
    return get_required(reader, key, JSON_ARRAY, ret_array, err);
}

enum err_code json_opt_string(struct json_reader reader, const char *key, const char *fallback,
                              const char **ret_string, struct err *err)
{
    const json_t *value = NULL;
    enum err_code code = get_optional(reader, key, JSON_STRING, &value, err);
    if (code == ERR_OK)
        *ret_string = value == NULL ? fallback : json_string_value(value);
    return code;
}

enum err_code json_opt_int(struct json_reader reader, const char *key, int64_t fallback,
                           int64_t *ret_value, struct err *err)
{
    const json_t *value = NULL;
    enum err_code code = get_optional(reader, key, JSON_INTEGER, &value, err);
    if (code == ERR_OK)
        *ret_value = value == NULL ? fallback : json_integer_value(value);
    return code;
}

enum err_code json_opt_bool(struct json_reader reader, const char *key, bool fallback,
                            bool *ret_value, struct err *err)
{
    const json_t *value = NULL;
    enum err_code code = get_optional(reader, key, JSON_TRUE, &value, err);
    if (code == ERR_OK)
        *ret_value = value == NULL ? fallback : json_is_true(value);
    return code;
}

enum err_code json_opt_object(struct json_reader reader, const char *key, const json_t **ret_object,
                              struct err *err)
{
    return get_optional(reader, key, JSON_OBJECT, ret_object, err);
}

enum err_code json_opt_array(struct json_reader reader, const char *key, const json_t **ret_array,
                             struct err *err)
{
    return get_optional(reader, key, JSON_ARRAY, ret_array, err);
}

enum err_code json_copy_string(struct json_reader reader, const char *key, char *ret_string,
                               size_t size, struct err *err)
{
    const char *string = NULL;
    enum err_code code = json_get_string(reader, key, &string, err);
    if (code != ERR_OK)
        return code;
    if (strlen(string) >= size)
        return err_set(err, ERR_LIMIT, "%s: %s: longer than %zu bytes", reader.name, key, size - 1);
    text_copy(ret_string, size, string);
    return ERR_OK;
}

void json_set_at_path(json_t *tree, const char *path, const json_t *value)
{
    const char *dot = strchr(path, '.');
    if (dot != NULL) {
        size_t len = (size_t)(dot - path);
        if (!json_is_object(json_object_getn(tree, path, len)))
            json_object_setn_new(tree, path, len, json_object());
        tree = json_object_getn(tree, path, len);
        path = dot + 1;
    }
    if (value == NULL)
        json_object_del(tree, path);
    else
        json_object_set_new(tree, path, json_deep_copy(value));
}
