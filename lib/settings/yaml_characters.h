#pragma once
/* Characters that editors, word processors and web pages put into YAML, and that look like the ASCII
 * ones that were meant. Messages name the character and its place, and never quote the text. */
#include <stdbool.h>
#include <stddef.h>
#include <yaml.h>

#include "base/err.h"
#include "base/text.h"

struct yaml_input {
    const char *bytes;
    size_t len;
    const char *name;
};

/* Of unquoted keys and values. ERR_INVALID where such a character stands in for syntax, which would be
 * misread in silence. Inside a value it may be meant, and gets a line in `warnings` (may be NULL). */
enum err_code yaml_check_characters(const struct yaml_input *input, struct text *warnings,
                                    struct err *err);
/* True, with `err` set, if such a character or a wrong encoding explains the parser's error. */
bool yaml_blame_character(const struct yaml_input *input, const yaml_parser_t *parser,
                          struct err *err);
/* The text must be quoted to pass yaml_check_characters. */
bool yaml_has_lookalike(const char *text);
