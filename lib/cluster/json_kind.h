#pragma once
/* jansson's type tests and iterators as functions. NULL, an absent value, matches no type. */
#include <jansson.h>
#include <stdint.h>

static inline bool is_json_type(const json_t *value, json_type kind)
{
    return value != NULL && json_typeof(value) == kind;
}

static inline bool is_json_string(const json_t *value)
{
    return is_json_type(value, JSON_STRING);
}

/* Returns true for a non-negative integer, such as a WAL position, timeline ID or count. */
static inline bool is_json_nonnegative_int(const json_t *value)
{
    return is_json_type(value, JSON_INTEGER) && json_integer_value(value) >= 0;
}

/* These iterate over a const object; jansson's iterators require a non-const pointer. */
static inline void *json_first_pair(const json_t *object)
{
    return json_object_iter((json_t *)(uintptr_t)object);
}

static inline void *json_next_pair(const json_t *object, void *pair)
{
    return json_object_iter_next((json_t *)(uintptr_t)object, pair);
}
