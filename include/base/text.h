#pragma once
/* A growable string buffer with a maximum length, used for all strings of unknown length.
 *
 * The content is NUL-terminated once anything has been added. Text beyond `max` is dropped and sets
 * `overflow`, so the owner can check once at the end instead of after every call. */
#include <stdarg.h>
#include <stddef.h>

struct text {
    char *data; /* NULL while empty */
    size_t len; /* bytes without the terminator */
    size_t max; /* maximum length */
    size_t capacity;
    bool overflow;
};

/* Returns an empty text that may grow to `max` bytes. */
struct text text_new(size_t max);
/* Like text_new followed by text_addf. */
struct text text_newf(size_t max, const char *format, ...) __attribute__((format(printf, 2, 3)));
void text_done(struct text *text);
void text_clear(struct text *text);

void text_add(struct text *text, const char *string);
void text_add_bytes(struct text *text, const void *bytes, size_t len);
void text_addf(struct text *text, const char *format, ...) __attribute__((format(printf, 2, 3)));
void text_vaddf(struct text *text, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));

/* Returns the content (borrowed), or "" if it is empty. */
const char *text_str(const struct text *text);
/* Returns the content (never NULL), which the caller must free, and leaves the text empty. */
char *text_take(struct text *text);

/* Copies `from` into a fixed-size buffer. If it does not fit, truncates it and returns false. */
bool text_copy(char *to, size_t size, const char *from);
/* Compares two strings, which may be NULL. Two NULLs are equal. */
bool text_equal(const char *a, const char *b);
/* Compares two strings, ignoring counters, WAL positions and WAL file names. */
bool text_equal_ignoring_numbers(const char *a, const char *b);
/* Replaces control characters with spaces, and bytes that are not valid UTF-8 with '?'. */
void text_make_printable(char *text);
bool text_starts_with(const char *string, const char *prefix);
/* Returns true for a numeric IPv4 or IPv6 address. */
bool text_is_address(const char *text);
