#pragma once
/* Describes struct view and the types in it; private to view_json.c. */
#include "sidecar/core/view/view.h"

enum field_kind {
    FIELD_BOOL,
    FIELD_INT,
    FIELD_UNSIGNED,
    FIELD_I64,
    FIELD_U32,
    FIELD_ID,   /* uint64_t as decimal text: JSON's integers are signed */
    FIELD_LSN,  /* "0/3000060" */
    FIELD_MONO, /* milliseconds, or "never" */
    FIELD_TEXT, /* char[size] */
    FIELD_ENUM, /* enum, written by name */
    FIELD_NAMES,
    FIELD_STRUCT,
};

struct field_type {
    enum field_kind kind;
    const struct field *fields; /* FIELD_STRUCT; ends with a NULL key */
    bool flat;                  /* FIELD_STRUCT: its fields go directly into the parent's object */
    const char *const *texts;   /* FIELD_ENUM: the name of each value */
    size_t n_texts;
};

struct field {
    const char *key;
    const struct field_type *type; /* for a list, the type of its elements, which are structs */
    size_t offset;
    size_t size;         /* of a FIELD_TEXT's buffer, or of a list's element */
    size_t capacity;     /* maximum length of a list; 0: the field is not a list */
    size_t count_offset; /* a list's length is a size_t in the same struct */
};

extern const struct field_type *const view_type;
