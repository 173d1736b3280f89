#pragma once
/* Turns the chart's roles.json into the members' pgvigil.roles_file, by replacing each reference to
 * a Secret with the password in it. No I/O. */
#include "json/json.h"

/* Builds the members' roles file (new reference). `secrets` maps each Secret that was read to its
 * data, or to a string that says why there is none. `previous` is the file last written, or
 * NULL. */
json_t *roles_file_make(const json_t *declared, const json_t *secrets, const json_t *previous);

/* Returns the Secret references {name, key, ...} in `declared` as a new array. A reference to a
 * generated Secret also has `user`. */
json_t *roles_file_references(const json_t *declared);

/* Returns why the rollout of `revision` is not complete, given the primary's member key, or NULL if
 * it is. The text is static or borrowed from `member`. */
const char *roles_file_wait_reason(const json_t *declared, const char *revision,
                                   const json_t *member);
