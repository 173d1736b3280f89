#pragma once
/* Limits on the structure of a YAML file. */
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"

/* These apply after aliases are expanded, because aliases can turn a small file into a large
 * tree. */
enum { YAML_DEPTH = 32, YAML_NODES = 20000, YAML_BYTES = 4 * LIMIT_FILE };

/* Returns ERR_LIMIT if the YAML has too much nesting, anchors, aliases or %TAG text. Call it before
 * loading, which takes quadratic time for these. Syntax errors are left to the loader. */
enum err_code yaml_check_limits(const char *bytes, size_t len, const char *name, struct err *err);
