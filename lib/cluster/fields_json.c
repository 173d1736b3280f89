#include "fields_json.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* ---- reading ---- */

static enum err_code check_text(const struct stored_field *field, struct json_reader reader,
                                struct err *err)
{
    const char *text;
    enum err_code code = json_opt_string(reader, field->key, "", &text, err);
    if (code == ERR_OK && strlen(text) >= field->size && !(field->flags & CLIPPED))
        return err_set(err, ERR_LIMIT, "%s: %s: longer than %zu bytes", reader.name, field->key,
                       field->size - 1);
    return code;
}

static enum err_code check_unsigned(const struct stored_field *field, struct json_reader reader,
                                    struct err *err)
{
    int64_t number;
    enum err_code code = json_opt_int(reader, field->key, 0, &number, err);
    if (code != ERR_OK)
        return code;
    if (field->type == STORED_U32 && (number < 0 || number > UINT32_MAX))
        return err_set(err, ERR_PROTOCOL, "%s: %s: out of range", reader.name, field->key);
    if (number < 0)
        return err_set(err, ERR_PROTOCOL, "%s: %s: negative", reader.name, field->key);
    return ERR_OK;
}

static enum err_code check_strictly(const struct stored_field *field, struct json_reader reader,
                                    struct err *err)
{
    bool flag;
    if (field->type == STORED_BOOL)
        return json_opt_bool(reader, field->key, false, &flag, err);
    return field->type == STORED_TEXT ? check_text(field, reader, err)
                                      : check_unsigned(field, reader, err);
}

static void read_field(const struct stored_field *field, const json_t *object, void *at)
{
    const char *text = json_string_or_empty(object, field->key);
    json_int_t number = json_int_at(object, field->key);
    switch (field->type) { /* coverage: STORED_OTHER is always CUSTOM */
    case STORED_BOOL:
        *(bool *)at = json_true_at(object, field->key);
        break;
    case STORED_INT:
        *(int *)at = (int)number;
        break;
    case STORED_U32:
        *(uint32_t *)at = (uint32_t)number;
        break;
    case STORED_I64:
        *(int64_t *)at = number;
        break;
    case STORED_U64:
        *(uint64_t *)at = field->flags & QUOTED ? strtoull(text, NULL, 10) : (uint64_t)number;
        break;
    case STORED_TEXT:
        (void)text_copy(at, field->size, text);
        break;
    case STORED_OTHER:
        break;
    }
}

enum err_code fields_from_json(const struct stored_field *fields, struct json_reader reader,
                               void *record, struct err *err)
{
    for (const struct stored_field *field = fields; field->key != NULL; field++) {
        enum err_code code = field->flags & STRICT ? check_strictly(field, reader, err) : ERR_OK;
        if (code != ERR_OK)
            return code;
        if (!(field->flags & CUSTOM))
            read_field(field, reader.object, (char *)record + field->offset);
    }
    return ERR_OK;
}

/* ---- writing ---- */

static bool is_empty(const struct stored_field *field, const void *at)
{
    static const uint64_t zero;
    return memcmp(at, &zero, field->type == STORED_TEXT ? 1 : field->size) == 0;
}

static json_t *field_value(const struct stored_field *field, const void *at)
{
    switch (field->type) { /* coverage: STORED_OTHER is always CUSTOM */
    case STORED_BOOL:
        return json_boolean(*(const bool *)at);
    case STORED_INT:
        return json_integer(*(const int *)at);
    case STORED_U32:
        return json_integer(*(const uint32_t *)at);
    case STORED_I64:
        return json_integer(*(const int64_t *)at);
    case STORED_U64:
        return field->flags & QUOTED ? json_sprintf("%" PRIu64, *(const uint64_t *)at)
                                     : json_integer(*(const int64_t *)at);
    case STORED_TEXT:
        return json_string(at);
    case STORED_OTHER:
        break;
    }
    return NULL;
}

json_t *fields_to_json(const struct stored_field *fields, const void *record, const json_t *custom)
{
    auto_json json_t *object = json_object();
    for (const struct stored_field *field = fields; field->key != NULL; field++) {
        const void *at = (const char *)record + field->offset;
        json_t *value = NULL;
        if (field->flags & CUSTOM)
            value = json_incref(json_object_get(custom, field->key));
        else if (field->flags & ALWAYS || !is_empty(field, at))
            value = field_value(field, at);
        if (value != NULL)
            json_object_set_new(object, field->key, value);
        else if (field->flags & ALWAYS)
            return NULL;
    }
    return json_incref(object);
}
