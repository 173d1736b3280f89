#include "sidecar/postgres/conf/conf_syntax.h"

#include <string.h>

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum token_kind { TOKEN_END, TOKEN_ID, TOKEN_QUALIFIED, TOKEN_STRING, TOKEN_WORD, TOKEN_OTHER };

struct token {
    enum token_kind kind;
    const char *begin, *end;
};

static bool is_char_in(const char *at, const char *end, const char *set)
{
    return at < end && *at != '\0' && strchr(set, *at) != NULL;
}

static const char *skip_chars(const char *at, const char *end, const char *set)
{
    while (is_char_in(at, end, set))
        at++;
    return at;
}

static bool is_letter(const char *at, const char *end)
{
    return is_char_in(at, end, LETTERS "_") || (at < end && (unsigned char)*at >= 0x80);
}

/* Each match_* function returns the end of its token, or `at` if there is none. */

static const char *match_word(const char *at, const char *end, const char *others)
{
    if (!is_letter(at, end))
        return at;
    while (is_letter(at, end) || is_char_in(at, end, others))
        at++;
    return at;
}

static const char *match_qualified(const char *at, const char *end)
{
    const char *dot = match_word(at, end, DIGITS);
    if (dot == at || !is_char_in(dot, end, ".") || !is_letter(dot + 1, end))
        return at;
    return match_word(dot + 1, end, DIGITS);
}

static const char *match_string(const char *at, const char *end)
{
    if (*at != '\'')
        return at;
    for (const char *c = at + 1; c < end; c++) {
        if (*c == '\'' && !is_char_in(c + 1, end, "'"))
            return c + 1;
        if ((*c == '\'' || *c == '\\') && c + 1 < end)
            c++;
    }
    return at;
}

static const char *match_integer(const char *at, const char *end)
{
    const char *digits = at + is_char_in(at, end, "+-");
    if (!is_char_in(digits, end, DIGITS))
        return at;
    bool hex = *digits == '0' && is_char_in(digits + 1, end, "x") &&
               is_char_in(digits + 2, end, DIGITS "abcdefABCDEF");
    const char *unit =
        hex ? skip_chars(digits + 2, end, DIGITS "abcdefABCDEF") : skip_chars(digits, end, DIGITS);
    return skip_chars(unit, end, LETTERS);
}

static const char *match_real(const char *at, const char *end)
{
    const char *dot = skip_chars(at + is_char_in(at, end, "+-"), end, DIGITS);
    if (!is_char_in(dot, end, "."))
        return at;
    const char *last = skip_chars(dot + 1, end, DIGITS);
    if (!is_char_in(last, end, "eE"))
        return last;
    const char *exponent = last + 1 + is_char_in(last + 1, end, "+-");
    return is_char_in(exponent, end, DIGITS) ? skip_chars(exponent, end, DIGITS) : last;
}

/* Returns the next token. As in flex, the longest match wins, and the first one wins a tie. */
static struct token next_token(const char *at, const char *end)
{
    at = skip_chars(at, end, " \t\r");
    if (at == end || *at == '#')
        return (struct token){ TOKEN_END, end, end };
    const struct token matches[] = {
        { TOKEN_ID, at, match_word(at, end, DIGITS) },
        { TOKEN_QUALIFIED, at, match_qualified(at, end) },
        { TOKEN_STRING, at, match_string(at, end) },
        { TOKEN_WORD, at, match_word(at, end, DIGITS "-.:/") },
        { TOKEN_WORD, at, match_integer(at, end) },
        { TOKEN_WORD, at, match_real(at, end) },
        { TOKEN_OTHER, at, at + 1 },
    };
    struct token best = matches[0];
    for (size_t i = 1; i < sizeof(matches) / sizeof(matches[0]); i++)
        if (matches[i].end > best.end)
            best = matches[i];
    return best;
}

/* Decodes the escape at `at`, which follows a backslash, into `to`. Returns its last character. */
static const char *add_escape(const char *at, const char *end, struct text *to)
{
    static const char letters[] = "bfnrt", meanings[] = "\b\f\n\r\t";
    char c = is_char_in(at, end, letters) ? meanings[strchr(letters, *at) - letters] : *at;
    unsigned octal = 0;
    int digits = 0;
    for (; digits < 3 && is_char_in(at + digits, end, "01234567"); digits++)
        octal = octal * 8 + (unsigned)(at[digits] - '0');
    if (digits > 0)
        c = (char)octal;
    text_add_bytes(to, &c, 1);
    return digits > 0 ? at + digits - 1 : at;
}

static void add_value(const struct token *token, struct text *to)
{
    if (token->kind != TOKEN_STRING) {
        text_add_bytes(to, token->begin, (size_t)(token->end - token->begin));
        return;
    }
    for (const char *at = token->begin + 1; at < token->end - 1; at++) {
        if (*at == '\\') {
            at = add_escape(at + 1, token->end - 1, to);
            continue;
        }
        text_add_bytes(to, at, 1);
        at += *at == '\'';
    }
}

enum conf_line conf_line_parse(const char *line, size_t len, struct text *name, struct text *value)
{
    const char *end = line + len;
    struct token first = next_token(line, end);
    if (first.kind == TOKEN_END)
        return CONF_LINE_EMPTY;
    struct token second = next_token(first.end, end);
    if (second.kind == TOKEN_OTHER && *second.begin == '=')
        second = next_token(second.end, end);
    bool named = first.kind == TOKEN_ID || first.kind == TOKEN_QUALIFIED;
    bool valued =
        second.kind == TOKEN_ID || second.kind == TOKEN_STRING || second.kind == TOKEN_WORD;
    if (!named || !valued || next_token(second.end, end).kind != TOKEN_END)
        return CONF_LINE_INVALID;
    for (const char *at = first.begin; at < first.end; at++) {
        char lower = (char)(*at >= 'A' && *at <= 'Z' ? *at - 'A' + 'a' : *at);
        text_add_bytes(name, &lower, 1);
    }
    add_value(&second, value);
    return CONF_LINE_SETTING;
}
