#pragma once
/*
 * Converts a view to and from JSON, and keeps a ring of the latest views. A recorded view from a
 * bug report can be used as a test: `pgvigil-sidecar --replay VIEW.json` prints its rule and reason
 * again. Values are written as they are in struct view. Fields that are zero, false or empty are
 * omitted, and are read back as zero.
 */
#include <jansson.h>
#include <stddef.h>

#include "base/err.h"
#include "base/text.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/view/view.h"

/* Returns the view as a new JSON object, with `decision`, unless NULL, under the key "decision". */
json_t *view_to_json(const struct view *view, const struct decision *decision);
/* Parses a view. An unknown key is an error, so that a view from another version is not evaluated
 * in part. An absent field is zero, and "never" is MONO_NEVER. Errors: ERR_PROTOCOL, ERR_LIMIT. */
enum err_code view_from_json(const json_t *json, struct view *ret_view, struct err *err);

/* The last LIMIT_EVENTS views; each is kept as compact text. */
struct view_ring;

struct view_ring *view_ring_new(void);
struct view_ring *view_ring_free(struct view_ring *ring);
/* Records the view if the rule or action differs from that of the last recorded one. */
void view_ring_add(struct view_ring *ring, const struct view *view,
                   const struct decision *decision);
/* Appends the recorded views as a JSON array, oldest first; "[]" if `ring` is NULL. */
void view_ring_write(const struct view_ring *ring, struct text *to);
