#pragma once
/* Resolves the type of an unquoted YAML scalar. */
#include <jansson.h>

/* Returns a new reference to null, a boolean, a number or a string, as PyYAML resolves it, except
 * that numbers with a leading zero (file modes, passwords) and base-60 numbers stay strings.
 * Returns NULL if the text is not UTF-8. */
json_t *yaml_scalar(const char *text);
