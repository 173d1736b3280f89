#pragma once
/* Reads and writes a JSON object by the list of a struct's fields (base/fields.h). A field without
 * a key is not stored. Unless its flags say otherwise, a field is left out if it is zero, false or
 * empty; a value of the wrong type reads as absent; and one that does not fit is truncated. */
#include <stddef.h>
#include <stdint.h>

#include "json/json.h"

enum {
    ALWAYS = 1 << 0,  /* written even if it is empty */
    STRICT = 1 << 1,  /* a wrong type, a negative number or a value too large is an error */
    CLIPPED = 1 << 2, /* with STRICT: a long text is truncated all the same */
    QUOTED = 1 << 3,  /* a uint64_t as decimal text, because JSON's integers are signed */
    CUSTOM = 1 << 4,  /* the caller converts it; the list only gives the key its place */
};

enum stored_type {
    STORED_BOOL,
    STORED_INT,
    STORED_U32,
    STORED_I64,
    STORED_U64,
    STORED_TEXT,
    STORED_OTHER
};

struct stored_field {
    enum stored_type type;
    size_t offset, size;
    const char *key; /* NULL ends a table */
    unsigned flags;
};

/* The initializer of a table for struct PARENT, which the caller defines as a macro. */
#define STORED_FIELDS(FIELDS)                                                                      \
    {                                                                                              \
        FIELDS(STORED_FIELD_ROW, STORED_TEXT_ROW, )                                                \
        {                                                                                          \
            .key = NULL                                                                            \
        }                                                                                          \
    }
#define STORED_FIELD_ROW(type, name, ...)                                                          \
    __VA_OPT__({ STORED_TYPE(type), offsetof(struct PARENT, name), sizeof(type), __VA_ARGS__ }, )
#define STORED_TEXT_ROW(name, size, ...)                                                           \
    __VA_OPT__({ STORED_TEXT, offsetof(struct PARENT, name), (size), __VA_ARGS__ }, )
#define STORED_TYPE(type)                                                                          \
    _Generic((type){},                                                                             \
        bool: STORED_BOOL,                                                                         \
        int: STORED_INT,                                                                           \
        uint32_t: STORED_U32,                                                                      \
        int64_t: STORED_I64,                                                                       \
        uint64_t: STORED_U64,                                                                      \
        default: STORED_OTHER)

/* Sets every field of `record` that has a key and is not CUSTOM. Errors, only from STRICT fields:
 * ERR_PROTOCOL, ERR_LIMIT. Some fields may have been set by then. */
enum err_code fields_from_json(const struct stored_field *fields, struct json_reader reader,
                               void *record, struct err *err);
/* Returns a new object. `custom` (may be NULL) has the values of the CUSTOM keys to be written.
 * A text that is not UTF-8 is left out; if it is flagged ALWAYS, the result is NULL. */
json_t *fields_to_json(const struct stored_field *fields, const void *record, const json_t *custom);
