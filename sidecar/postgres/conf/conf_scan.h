#pragma once
/* Reads a configuration file with the files that it includes, in PostgreSQL's order. */
#include <stddef.h>
#include <stdint.h>

#include "postgres/files.h"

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
    unsigned top_line; /* the line of the top-level file that is, or includes, this entry */
    char *name;        /* lower case; "" unless it is a setting */
    char *value;       /* for CONF_ENTRY_UNREADABLE, the path that cannot be read */
};

/* A zero-initialized struct is an empty list. */
struct conf_scan {
    size_t n, capacity;
    struct conf_entry *entry;
    unsigned files;
};

/* Adds the entries of `text`, the content of `file`. With `follow` it reads the included files,
 * which blocks; otherwise include directives are listed as ordinary settings. */
void conf_scan_text(struct conf_scan *scan, const char *file, const char *text, size_t len,
                    bool follow);
/* Adds the entries of the files that the include directive `from` names. Blocks. */
void conf_scan_include(struct conf_scan *scan, const struct conf_entry *from);
void conf_scan_done(struct conf_scan *scan);

/* Returns the last entry for `name`, which is the one that takes effect, or NULL. */
const struct conf_entry *conf_scan_find(const struct conf_scan *scan, const char *name);
/* A hash of the kind, name and value of all entries. */
uint64_t conf_scan_digest(const struct conf_scan *scan);
/* Returns the 64-bit FNV-1a hash of `bytes`. */
uint64_t conf_digest(const char *bytes, size_t len);
