/* json_dumps is not used, because its output differs from Python's and from the stored values. It
 * writes 0.1 as 0.10000000000000001, uses upper case in \u escapes, leaves DEL unescaped, and
 * fails for text that is not valid UTF-8, such as a truncated message. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "json/json.h"

struct separators {
    const char *comma;
    const char *colon;
};

static void write_escaped(struct text *to, uint32_t character)
{
    static const char special[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
    const char *found = character > 0 && character < 0x80 ? strchr(special, (int)character) : NULL;
    if (found != NULL) {
        text_addf(to, "\\%c", letters[found - special]);
    } else if (character >= 0x10000) {
        uint32_t rest = character - 0x10000;
        text_addf(to, "\\u%04x\\u%04x", 0xd800 + (rest >> 10), 0xdc00 + (rest & 0x3ff));
    } else {
        text_addf(to, "\\u%04x", character);
    }
}

static bool needs_no_escape(signed char c)
{
    return c >= 0x20 && c < 0x7f && c != '"' && c != '\\'; /* non-ASCII bytes are negative */
}

void json_write_string(struct text *to, const char *string)
{
    text_add_bytes(to, "\"", 1);
    while (*string != '\0') {
        size_t plain = 0;
        while (needs_no_escape((signed char)string[plain]))
            plain++;
        text_add_bytes(to, string, plain);
        string += plain;
        if (*string == '\0')
            break;
        write_escaped(to, utf8_next(&string));
    }
    text_add_bytes(to, "\"", 1);
}

/* Writes a real as Python's repr does: the fewest digits that round-trip, an exponent only below
 * 1e-4 and from 1e16 on, and ".0" after a whole number. */
static void write_real(struct text *to, double value)
{
    char digits[40];
    for (int precision = 1; precision <= 17; precision++) {
        (void)snprintf(digits, sizeof(digits), "%.*e", precision - 1, value);
        if (strtod(digits, NULL) == value)
            break;
    }
    const char *exponent = strchr(digits, 'e');
    long power = exponent == NULL ? 0 : strtol(exponent + 1, NULL, 10);
    long shown = exponent == NULL ? 0 : (long)(exponent - digits);
    /* Characters after the first digit, including the dot. */
    long decimals = shown - (digits[0] == '-' ? 1 : 0) - 1;
    decimals = decimals > 0 ? decimals - 1 : 0;
    if (power < -4 || power >= 16) {
        text_addf(to, "%.*se%+03ld", (int)shown, digits, power);
        return;
    }
    long after = decimals - power;
    text_addf(to, "%.*f", (int)(after > 1 ? after : 1), value);
}

static void write_value(struct text *to, const json_t *json, const struct separators *separators)
{
    size_t n = 0;
    const char *key;
    json_t *item;
    switch (json_typeof(json)) {
    case JSON_OBJECT:
        text_add(to, "{");
        json_object_foreach ((json_t *)(uintptr_t)json, key, item) {
            text_add(to, n++ > 0 ? separators->comma : "");
            json_write_string(to, key);
            text_add(to, separators->colon);
            write_value(to, item, separators);
        }
        text_add(to, "}");
        break;
    case JSON_ARRAY:
        text_add(to, "[");
        json_array_foreach (json, n, item) {
            text_add(to, n > 0 ? separators->comma : "");
            write_value(to, item, separators);
        }
        text_add(to, "]");
        break;
    case JSON_STRING:
        json_write_string(to, json_string_value(json));
        break;
    case JSON_INTEGER:
        text_addf(to, "%" JSON_INTEGER_FORMAT, json_integer_value(json));
        break;
    case JSON_REAL:
        write_real(to, json_real_value(json));
        break;
    case JSON_TRUE:
        text_add(to, "true");
        break;
    case JSON_FALSE:
        text_add(to, "false");
        break;
    case JSON_NULL:
        text_add(to, "null");
        break;
    }
}

void json_write(struct text *to, const json_t *json)
{
    write_value(to, json, &(struct separators){ .comma = ",", .colon = ":" });
}

void json_write_python(struct text *to, const json_t *json)
{
    write_value(to, json, &(struct separators){ .comma = ", ", .colon = ": " });
}

struct text json_to_text(const json_t *json, size_t max)
{
    struct text text = text_new(max);
    if (json != NULL)
        json_write(&text, json);
    return text;
}

void json_set_nonempty(json_t *object, const char *key, const char *string)
{
    if (string != NULL && string[0] != '\0')
        json_object_set_new(object, key, json_string(string));
}
