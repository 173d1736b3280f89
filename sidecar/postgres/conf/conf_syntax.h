#pragma once
/* One line of a configuration file, read as PostgreSQL's guc-file.l reads it. Pure. */
#include <stddef.h>

#include "base/text.h"

enum conf_line { CONF_LINE_EMPTY, CONF_LINE_SETTING, CONF_LINE_INVALID };

/* Parses a line without its newline. Appends a setting's name in lower case, its value unquoted. */
enum conf_line conf_line_parse(const char *line, size_t len, struct text *name, struct text *value);
