#pragma once
/* Tags as JSON: the `tags` section of the configuration and of a member key. */
#include <jansson.h>

#include "base/err.h"
#include "base/text.h"
#include "cluster/tags.h"

/* Parses the tags in `object`; NULL or null yields the defaults. Built-in tags are read as Patroni
 * does, so the string "true" is true. nofailover and nosync, if given, override the priorities.
 * Tags keep their order and types for publication, but built-in booleans that are false are
 * omitted. Errors: ERR_PROTOCOL (not an object), ERR_LIMIT (too many, too long). */
enum err_code tags_from_json(const json_t *object, struct tags *ret_tags, struct err *err);
/* Validates this node's configured tags. A built-in tag of the wrong type is rejected with
 * ERR_INVALID, because it would be misread. `object` may be NULL. */
enum err_code tags_check(const json_t *object, struct err *err);
/* Warns if nofailover or nosync contradicts its priority tag. `object` may be NULL. */
void tags_warn_conflicts(const json_t *object, struct text *warnings);
/* Returns the tags to publish as a new reference, or NULL if there are none. */
json_t *tags_to_json(const struct tags *tags);
/* Returns true if the tag exists and its value matches as text, for the health checks' filter
 * `tag_<name>=<value>`. Values other than strings are compared as JSON text, such as true or 3. */
bool tags_match(const struct tags *tags, const char *name, const char *value);
