#pragma once
/* Detects non-ASCII lookalikes of ASCII characters, which editors, word processors and web pages
 * put into YAML. Messages name the character and its position, and never quote the text. */
#include <stddef.h>
#include <yaml.h>

#include "base/err.h"
#include "base/text.h"

struct yaml_input {
    const char *bytes;
    size_t len;
    const char *name;
};

/* Checks unquoted keys and values. Returns ERR_INVALID if a lookalike replaces YAML syntax, which
 * would be silently misread. Inside a value it may be intended, and only adds a line to `warnings`
 * (may be NULL). */
enum err_code yaml_check_characters(const struct yaml_input *input, struct text *warnings,
                                    struct err *err);
/* Returns true and sets `err` if a lookalike or a wrong encoding explains the parser's error. */
bool yaml_explain_error_by_character(const struct yaml_input *input, const yaml_parser_t *parser,
                                     struct err *err);
/* True if the text contains a lookalike, so that it must be quoted to pass
 * yaml_check_characters(). */
bool yaml_has_lookalike(const char *text);
