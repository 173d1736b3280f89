#pragma once
/* Helpers for reading and writing jansson values. A reader pairs an object with the name that a
 * user knows it by, so that a getter can fail with "<name>: <key>: not an integer". Ownership is
 * described in jansson's terms (new and borrowed references), and callers also use jansson
 * directly. */
#include <jansson.h>
#include <stdint.h>

#include "base/err.h"
#include "base/text.h"

static inline void json_cleanup(json_t **json)
{
    json_decref(*json);
}
#define auto_json __attribute__((cleanup(json_cleanup)))

/* Makes jansson allocate through base/mem.h and seeds its hash. Call once, early in main. */
void json_setup(void);

/* Returns a new reference. `name` appears in the error message. Errors: ERR_PROTOCOL, with line and
 * column. Any value is accepted at the top level. Of duplicate keys the last wins, as in Python. */
enum err_code json_parse(const char *bytes, size_t len, const char *name, json_t **ret_json,
                         struct err *err);

/* Like json_parse, but returns NULL for invalid JSON. */
json_t *json_parse_or_null(const char *bytes, size_t len);

/* Lookups that cannot fail. They return NULL, "", 0 or false if `object` is not an object, lacks
 * the key, or has a value of another type there. Strings are borrowed from the object. */
const char *json_string_at(const json_t *object, const char *key);
const char *json_string_or_empty(const json_t *object, const char *key);
json_int_t json_int_at(const json_t *object, const char *key);
bool json_true_at(const json_t *object, const char *key);
/* Infallible lookups by a dotted path, such as "restapi.listen". Results are borrowed. */
json_t *json_at_path(const json_t *object, const char *path);
int64_t json_int_at_path(const json_t *object, const char *path);
const char *json_text_at_path(const json_t *object, const char *path); /* never NULL */
bool json_true_at_path(const json_t *object, const char *path);
/* Sets the entry at `path`, which has at most one dot, to a copy of `value`. NULL removes it. */
void json_set_at_path(json_t *tree, const char *path, const json_t *value);

/* Adds a string to the object unless it is NULL or "". */
void json_set_nonempty(json_t *object, const char *key, const char *string);

struct json_reader {
    const json_t *object; /* borrowed; every getter fails if it is not an object */
    const char *name;     /* borrowed; for error messages, such as "members/a" */
};

/* Getters for required keys. Errors: ERR_PROTOCOL. Strings are borrowed from the object. */
enum err_code json_get_string(struct json_reader reader, const char *key, const char **ret_string,
                              struct err *err);
enum err_code json_get_int(struct json_reader reader, const char *key, int64_t *ret_value,
                           struct err *err);
enum err_code json_get_bool(struct json_reader reader, const char *key, bool *ret_value,
                            struct err *err);
enum err_code json_get_object(struct json_reader reader, const char *key, const json_t **ret_object,
                              struct err *err);
enum err_code json_get_array(struct json_reader reader, const char *key, const json_t **ret_array,
                             struct err *err);

/* Getters for optional keys: absent and null give `fallback`; a wrong type is ERR_PROTOCOL. */
enum err_code json_opt_string(struct json_reader reader, const char *key, const char *fallback,
                              const char **ret_string, struct err *err);
enum err_code json_opt_int(struct json_reader reader, const char *key, int64_t fallback,
                           int64_t *ret_value, struct err *err);
enum err_code json_opt_bool(struct json_reader reader, const char *key, bool fallback,
                            bool *ret_value, struct err *err);
/* These return NULL if the value is absent or null. */
enum err_code json_opt_object(struct json_reader reader, const char *key, const json_t **ret_object,
                              struct err *err);
enum err_code json_opt_array(struct json_reader reader, const char *key, const json_t **ret_array,
                             struct err *err);

/* Copies a required string into a fixed-size buffer. Fails with ERR_LIMIT if it is too long. */
enum err_code json_copy_string(struct json_reader reader, const char *key, char *ret_string,
                               size_t size, struct err *err);

/* json_write and json_write_python match Python's json.dumps byte for byte, so that Patroni's tools
 * see no difference: keys keep their order, non-ASCII characters become \u escapes, and reals
 * follow Python's repr (1.0, 1e-05). json_write uses the compact separators of Patroni's values in
 * etcd: {"a":1,"b":"\u00e4"}. */
void json_write(struct text *to, const json_t *json);
/* Like json_write, but returns a new text of at most `max` bytes. It is empty for NULL. */
struct text json_to_text(const json_t *json, size_t max);
/* Writes JSON with Python's defaults, as Patroni's REST API does: {"a": 1, "b": "\u00e4"}. */
void json_write_python(struct text *to, const json_t *json);
/* Writes one quoted and escaped string. */
void json_write_string(struct text *to, const char *string);
