#pragma once
/* One line of a configuration file, read as PostgreSQL's guc-file.l reads it. Pure. */
#include <stddef.h>

#include "base/text.h"

enum conf_line { CONF_LINE_EMPTY, CONF_LINE_SETTING, CONF_LINE_INVALID };

/* `line` has no newline. A setting's name is added in lower case, and its value without quotes. */
enum conf_line conf_line_parse(const char *line, size_t len, struct text *name, struct text *value);
