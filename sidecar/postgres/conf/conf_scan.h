#pragma once
/* Reads a configuration file with the files that it includes, in PostgreSQL's order. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CONF_FILE_MAX = 1 << 24 }; /* bytes of a file that is read or generated */

enum conf_entry_kind {
    CONF_ENTRY_SETTING,
    CONF_ENTRY_SYNTAX_ERROR,
    /* An include that we cannot follow. PostgreSQL may run in another container, and be able to. */
    CONF_ENTRY_UNREADABLE,
};

struct conf_entry {
    enum conf_entry_kind kind;
    char *file;
    unsigned line;
    unsigned top_line; /* the line of the first file that leads here */
    char *name;        /* lower case; "" unless it is a setting */
    char *value;       /* or the path that cannot be read */
};

/* All zero is empty. */
struct conf_scan {
    size_t n, room;
    struct conf_entry *entry;
    unsigned files;
};

/* Adds the entries of `text`, the content of `file`. Blocks if `follow`; else includes are settings. */
void conf_scan_text(struct conf_scan *scan, const char *file, const char *text, size_t len,
                    bool follow);
/* Adds what the directive `include` in `from` leads to. Blocks. */
void conf_scan_include(struct conf_scan *scan, const struct conf_entry *from);
void conf_scan_done(struct conf_scan *scan);

/* The setting that counts, which is the last; NULL: none. */
const struct conf_entry *conf_scan_find(const struct conf_scan *scan, const char *name);
/* Changes with any entry. */
uint64_t conf_scan_digest(const struct conf_scan *scan);
/* FNV-1a. */
uint64_t conf_digest(const char *bytes, size_t len);
