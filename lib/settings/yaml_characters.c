#include "yaml_characters.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"

enum lookalike_kind { LIKE_SPACE, LIKE_NOTHING, LIKE_QUOTE, LIKE_DASH, LIKE_COLON };

static const struct lookalike {
    uint32_t first, last;
    enum lookalike_kind kind;
    const char *name;
} lookalikes[] = {
    { 0x00A0, 0x00A0, LIKE_SPACE, "a non-breaking space" },
    { 0x202F, 0x202F, LIKE_SPACE, "a narrow non-breaking space" },
    { 0x2000, 0x200A, LIKE_SPACE, "a typographic space" },
    { 0x205F, 0x205F, LIKE_SPACE, "a typographic space" },
    { 0x3000, 0x3000, LIKE_SPACE, "an ideographic space" },
    { 0x200B, 0x200B, LIKE_NOTHING, "a zero-width space" },
    { 0x200C, 0x200D, LIKE_NOTHING, "a zero-width joiner or non-joiner" },
    { 0x200E, 0x200F, LIKE_NOTHING, "a text direction mark" },
    { 0x202A, 0x202E, LIKE_NOTHING, "a text direction mark" },
    { 0x2060, 0x2060, LIKE_NOTHING, "a word joiner" },
    { 0x00AD, 0x00AD, LIKE_NOTHING, "a soft hyphen" },
    { 0xFEFF, 0xFEFF, LIKE_NOTHING, "a byte order mark" },
    { 0x2018, 0x201F, LIKE_QUOTE, "a typographic quote" },
    { 0x00AB, 0x00AB, LIKE_QUOTE, "a typographic quote" },
    { 0x00BB, 0x00BB, LIKE_QUOTE, "a typographic quote" },
    { 0x2010, 0x2015, LIKE_DASH, "a typographic dash" },
    { 0x2212, 0x2212, LIKE_DASH, "a typographic minus sign" },
    { 0xFF1A, 0xFF1A, LIKE_COLON, "a full-width colon" },
};

static const char *const remedies[] = {
    [LIKE_SPACE] = "replace it with an ordinary space",
    [LIKE_NOTHING] = "delete this invisible character",
    [LIKE_QUOTE] = "replace it with a straight quote (\" or ')",
    [LIKE_DASH] = "replace it with a hyphen (-)",
    [LIKE_COLON] = "replace it with a colon and a space",
};

static const struct lookalike *find_lookalike(uint32_t c)
{
    for (size_t i = 0; c >= 0x80 && i < sizeof(lookalikes) / sizeof(lookalikes[0]); i++)
        if (c >= lookalikes[i].first && c <= lookalikes[i].last)
            return &lookalikes[i];
    return NULL;
}

/* ---- the input as characters, indexed like libyaml's marks ----------------------------------- */

enum { BAD_BYTE = 0x110000 }; /* a byte that is not UTF-8 is stored as BAD_BYTE + byte */

struct characters {
    const char *name;
    uint32_t *at; /* followed by a zero */
    size_t n;
};

static void characters_done(struct characters *text)
{
    free(text->at);
}

#define auto_characters __attribute__((cleanup(characters_done)))

static size_t decode_utf8(const unsigned char *bytes, size_t left, uint32_t *ret)
{
    size_t len = bytes[0] >= 0xF0 ? 4 : bytes[0] >= 0xE0 ? 3 : 2;
    uint32_t c = bytes[0] & (0xFFU >> (len + 1));
    *ret = bytes[0] < 0x80 ? bytes[0] : (uint32_t)BAD_BYTE + bytes[0];
    if (bytes[0] < 0xC2 || bytes[0] > 0xF4 || len > left)
        return 1;
    for (size_t i = 1; i < len; i++) {
        if ((bytes[i] & 0xC0) != 0x80)
            return 1;
        c = c << 6 | (bytes[i] & 0x3FU);
    }
    if (c >= BAD_BYTE)
        return 1;
    *ret = c;
    return len;
}

static struct characters decode_characters(const struct yaml_input *input)
{
    const unsigned char *bytes = (const unsigned char *)input->bytes;
    size_t len = input->len;
    struct characters text = { .name = input->name, .at = mem_array(len + 1, sizeof(uint32_t)) };
    bool little = len >= 2 && bytes[0] == 0xFF && bytes[1] == 0xFE;
    if (little || (len >= 2 && bytes[0] == 0xFE && bytes[1] == 0xFF)) {
        for (size_t i = 2; i + 1 < len; i += 2) {
            uint32_t unit = (uint32_t)bytes[little ? i + 1 : i] << 8 | bytes[little ? i : i + 1];
            if (unit < 0xDC00 || unit > 0xDFFF) /* a surrogate pair counts once */
                text.at[text.n++] = unit;
        }
        return text;
    }
    size_t i = len >= 3 && memcmp(bytes, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    while (i < len)
        i += decode_utf8(bytes + i, len - i, &text.at[text.n++]);
    return text;
}

static bool is_break(uint32_t c)
{
    return c == '\n' || c == '\r';
}

static bool is_blank(uint32_t c)
{
    return c == ' ' || c == '\t' || is_break(c);
}

static size_t line_start(const struct characters *text, size_t index)
{
    while (index > 0 && !is_break(text->at[index - 1]))
        index--;
    return index;
}

/* Prefixes the message in `err` with the character's line and column. */
static enum err_code prefix_position(const struct characters *text, size_t index, struct err *err)
{
    size_t line = 1;
    for (size_t i = 0; i < index; i++)
        line += text->at[i] == '\n' || (text->at[i] == '\r' && text->at[i + 1] != '\n');
    err_wrap(err, "%s: line %zu, column %zu", text->name, line,
             index - line_start(text, index) + 1);
    return ERR_INVALID;
}

static enum err_code report_character(const struct characters *text, size_t index, bool in_value,
                                      struct err *err)
{
    uint32_t c = text->at[index];
    const struct lookalike *like = find_lookalike(c);
    if (like != NULL)
        err_set(err, ERR_INVALID, "found %s (U+%04X); %s%s", like->name, c, remedies[like->kind],
                in_value ? ", or quote the value if the character belongs to it" : "");
    else if (c == '\t')
        err_set(err, ERR_INVALID,
                "found a tab character (U+0009), which YAML does not allow as indentation; "
                "replace it with spaces");
    else if (c == 0)
        err_set(err, ERR_INVALID,
                "found a zero byte (U+0000), as in UTF-32 or in UTF-16 without a byte order mark; "
                "save the file as UTF-8");
    else if (c >= BAD_BYTE)
        err_set(err, ERR_INVALID,
                "found the byte 0x%02X%s, which is not UTF-8; save the file as UTF-8", c - BAD_BYTE,
                c == BAD_BYTE + 0xA0 ? " (a non-breaking space in Latin-1)" : "");
    else
        err_set(err, ERR_INVALID, "found a control character (U+%04X); delete it", c);
    return prefix_position(text, index, err);
}

/* ---- a document that parses ------------------------------------------------------------------ */

enum { WARNINGS_MAX = 5 };

struct scan {
    const struct characters *text;
    struct text *warnings;
    size_t n_warnings;
    bool key;      /* the next scalar is a key */
    bool password; /* the last key was that of a password */
};

/* True if the ASCII equivalent at this position would be YAML syntax rather than text. */
static bool stands_for_syntax(const struct scan *scan, size_t index, size_t start, size_t end)
{
    const uint32_t *at = scan->text->at;
    enum lookalike_kind kind = find_lookalike(at[index])->kind;
    if (kind != LIKE_SPACE && kind != LIKE_NOTHING)
        return index == start && kind != LIKE_COLON;
    if (scan->key || index == start || index + 1 == end)
        return true;
    return at[index - 1] == ':' || at[index + 1] == '#' || is_break(at[index + 1]) ||
           (index == start + 1 && at[start] == '-') || is_blank(at[index - 1]);
}

static enum err_code check_plain_scalar(struct scan *scan, size_t start, size_t end,
                                        struct err *err)
{
    const struct characters *text = scan->text;
    size_t first = end;
    for (size_t i = start; i < end; i++) {
        if (find_lookalike(text->at[i]) == NULL)
            continue;
        /* Only warn for a password, because the role may have been created with exactly this
         * one. */
        if ((scan->key || !scan->password) && stands_for_syntax(scan, i, start, end))
            return report_character(text, i, !scan->key && i != line_start(text, i), err);
        first = i < first ? i : first;
    }
    if (first < end && scan->warnings != NULL && scan->n_warnings++ < WARNINGS_MAX) {
        struct err warning;
        report_character(text, first, true, &warning);
        text_addf(scan->warnings, "%s\n", warning.text);
    }
    return ERR_OK;
}

static enum err_code check_token(struct scan *scan, const yaml_token_t *token, struct err *err)
{
    enum err_code code = ERR_OK;
    if (token->type == YAML_KEY_TOKEN || token->type == YAML_VALUE_TOKEN)
        scan->key = token->type == YAML_KEY_TOKEN;
    if (token->type != YAML_SCALAR_TOKEN)
        return ERR_OK;
    if (token->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
        token->end_mark.index <= scan->text->n)
        code = check_plain_scalar(scan, token->start_mark.index, token->end_mark.index, err);
    scan->password =
        scan->key && strstr((const char *)token->data.scalar.value, "password") != NULL;
    return code;
}

static bool has_lookalike(const struct characters *text)
{
    for (size_t i = 0; i < text->n; i++)
        if (find_lookalike(text->at[i]) != NULL)
            return true;
    return false;
}

bool yaml_has_lookalike(const char *text)
{
    auto_characters struct characters decoded =
        decode_characters(&(struct yaml_input){ .bytes = text, .len = strlen(text) });
    return has_lookalike(&decoded);
}

enum err_code yaml_check_characters(const struct yaml_input *input, struct text *warnings,
                                    struct err *err)
{
    auto_characters struct characters text = decode_characters(input);
    struct scan scan = { .text = &text, .warnings = warnings };
    enum err_code code = ERR_OK;
    yaml_parser_t parser;
    yaml_token_t token;
    if (!has_lookalike(&text) || !yaml_parser_initialize(&parser))
        return ERR_OK;
    yaml_parser_set_input_string(&parser, (const unsigned char *)input->bytes, input->len);
    for (bool more = true; more && yaml_parser_scan(&parser, &token);) {
        code = check_token(&scan, &token, err);
        more = code == ERR_OK && token.type != YAML_STREAM_END_TOKEN;
        yaml_token_delete(&token);
    }
    yaml_parser_delete(&parser);
    return code;
}

/* ---- a document that fails to parse ---------------------------------------------------------- */

static size_t find_unreadable_character(const struct characters *text)
{
    size_t i = 0;
    for (; i < text->n; i++) {
        uint32_t c = text->at[i];
        if (c >= BAD_BYTE || (c < ' ' && !is_blank(c)) || (c >= 0x7F && c < 0xA0 && c != 0x85))
            break;
    }
    return i;
}

/* Returns the first lookalike or indenting tab in the line at `index`, ignoring comments, or
 * text->n if there is none. */
static size_t find_suspect_in_line(const struct characters *text, size_t index)
{
    bool indentation = true;
    for (size_t i = line_start(text, index); i < text->n && !is_break(text->at[i]); i++) {
        uint32_t c = text->at[i];
        if (c == '#' && (i == 0 || is_blank(text->at[i - 1])))
            break;
        if ((c == '\t' && indentation) || find_lookalike(c) != NULL)
            return i;
        indentation &= c == ' ' || c == '-';
    }
    return text->n;
}

/* Returns a lookalike or tab that may explain the parser's error, or text->n. Earlier lines are
 * searched too, because the parser notices a missing colon or quote only later. */
static size_t find_suspect_near_error(const struct characters *text, const yaml_parser_t *parser)
{
    size_t problem = parser->problem_mark.index < text->n ? parser->problem_mark.index : text->n;
    size_t found = text->at[problem] == '\t' ? problem : find_suspect_in_line(text, problem);
    size_t before = line_start(text, problem);
    while (before > 0 && is_blank(text->at[before - 1]))
        before--;
    if (found == text->n && before > 0)
        found = find_suspect_in_line(text, before - 1);
    if (found == text->n && parser->context != NULL && parser->context_mark.index < text->n)
        found = find_suspect_in_line(text, parser->context_mark.index);
    return found;
}

/* Reports a value that starts with a character that YAML reserves, as in "listen: *:5432". */
static bool report_reserved_first_character(const struct characters *text,
                                            const yaml_parser_t *parser, struct err *err)
{
    size_t index = parser->context_mark.index;
    if (parser->error != YAML_SCANNER_ERROR || parser->context == NULL || index >= text->n ||
        parser->problem_mark.index > index + 1)
        return false;
    uint32_t c = text->at[index];
    if (c == '`' && text->at[index + 1] == '`')
        err_set(err, ERR_INVALID, "found a Markdown code fence (```); delete the line");
    else if (c == '`' || c == '@' || c == '%' || c == '*')
        err_set(err, ERR_INVALID,
                "found %c, which cannot start an unquoted value; put the value in quotes", (char)c);
    else
        return false;
    prefix_position(text, index, err);
    return true;
}

bool yaml_explain_error_by_character(const struct yaml_input *input, const yaml_parser_t *parser,
                                     struct err *err)
{
    auto_characters struct characters text = decode_characters(input);
    if (report_reserved_first_character(&text, parser, err))
        return true;
    size_t found = parser->error == YAML_READER_ERROR ? find_unreadable_character(&text)
                                                      : find_suspect_near_error(&text, parser);
    if (found == text.n)
        return false;
    report_character(&text, found, false, err);
    if (err != NULL && find_lookalike(text.at[found]) != NULL && parser->problem != NULL) {
        struct err cause = *err; /* a guess, so add the parser's message too */
        err_set(err, ERR_INVALID, "%s (line %zu: %s)", cause.text, parser->problem_mark.line + 1,
                parser->problem);
    }
    return true;
}
