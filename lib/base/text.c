#include "base/text.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

struct text text_new(size_t max)
{
    return (struct text){ .max = max };
}

void text_done(struct text *text)
{
    free(text->data);
    *text = text_new(text->max);
}

void text_clear(struct text *text)
{
    text->len = 0;
    text->overflow = false;
    if (text->data != NULL)
        text->data[0] = '\0';
}

static void text_reserve(struct text *text, size_t len)
{
    if (len + 1 <= text->capacity)
        return;
    size_t room = text->capacity < 64 ? 64 : text->capacity;
    while (room < len + 1)
        room *= 2;
    text->data = mem_grow(text->data, room);
    text->capacity = room;
}

void text_add_bytes(struct text *text, const void *bytes, size_t len)
{
    if (len > text->max - text->len) {
        text->overflow = true;
        len = text->max - text->len;
    }
    text_reserve(text, text->len + len);
    memcpy(text->data + text->len, bytes, len);
    text->len += len;
    text->data[text->len] = '\0';
}

void text_add(struct text *text, const char *string)
{
    text_add_bytes(text, string, strlen(string));
}

void text_vaddf(struct text *text, const char *format, va_list args)
{
    va_list again;
    va_copy(again, args);
    int len = vsnprintf(NULL, 0, format, args);
    if (len > 0) {
        char *formatted = mem_new((size_t)len + 1);
        (void)vsnprintf(formatted, (size_t)len + 1, format, again);
        text_add_bytes(text, formatted, (size_t)len);
        free(formatted);
    }
    va_end(again);
}

void text_addf(struct text *text, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    text_vaddf(text, format, args);
    va_end(args);
}

struct text text_newf(size_t max, const char *format, ...)
{
    struct text text = text_new(max);
    va_list args;
    va_start(args, format);
    text_vaddf(&text, format, args);
    va_end(args);
    return text;
}

const char *text_str(const struct text *text)
{
    return text->data == NULL ? "" : text->data;
}

char *text_take(struct text *text)
{
    char *data = text->data == NULL ? mem_strdup("") : text->data;
    text->data = NULL;
    *text = text_new(text->max);
    return data;
}

bool text_copy(char *to, size_t size, const char *from)
{
    size_t len = strlen(from);
    bool fits = len < size;
    if (!fits)
        len = size - 1;
    memmove(to, from, len);
    to[len] = '\0';
    return fits;
}

bool text_equal(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

bool text_starts_with(const char *string, const char *prefix)
{
    return strncmp(string, prefix, strlen(prefix)) == 0;
}

bool text_is_address(const char *text)
{
    unsigned char bytes[sizeof(struct in6_addr)];
    return inet_pton(AF_INET, text, bytes) == 1 || inet_pton(AF_INET6, text, bytes) == 1;
}

static const char *skip_number(const char *text)
{
    return *text >= '0' && *text <= '9' ? text + strspn(text, "0123456789ABCDEF/") : text;
}

bool text_equal_ignoring_numbers(const char *a, const char *b)
{
    do {
        a = skip_number(a);
        b = skip_number(b);
        if (*a != *b)
            return false;
    } while (*a++ != '\0' && *b++ != '\0');
    return true;
}

/* Length of the multibyte character at `at`, or 0 if it is malformed (RFC 3629, section 4). */
static size_t multibyte_length(const unsigned char *at)
{
    size_t len = at[0] >= 0xF0 ? 4 : at[0] >= 0xE0 ? 3 : 2;
    int low = at[0] == 0xE0 ? 0xA0 : at[0] == 0xF0 ? 0x90 : 0x80;
    int high = at[0] == 0xED ? 0x9F : at[0] == 0xF4 ? 0x8F : 0xBF;
    if (at[0] < 0xC2 || at[0] > 0xF4 || at[1] < low || at[1] > high)
        return 0;
    for (size_t i = 2; i < len; i++)
        if ((at[i] & 0xC0) != 0x80)
            return 0;
    return len;
}

void text_make_printable(char *text)
{
    for (unsigned char *at = (unsigned char *)text; *at != '\0';) {
        size_t len = *at < 0x80 ? 1 : multibyte_length(at);
        if (len == 0)
            *at = '?';
        else if (*at < ' ' || *at == 0x7F)
            *at = ' ';
        at += len;
    }
}
