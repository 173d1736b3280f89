#pragma once
/* The table of all options. Parsing, validation, environment overrides, --help and
 * docs/reference/configuration.md are all derived from it, so a new option needs one row and one
 * field. */
#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/text.h"

/* The field's type in the struct. */
enum option_type {
    OPTION_TEXT,     /* char *, heap; NULL when not set */
    OPTION_SECRET,   /* as OPTION_TEXT, never shown */
    OPTION_BOOL,     /* bool */
    OPTION_INT,      /* int64_t */
    OPTION_DURATION, /* int64_t seconds; "30min", "1h", "500ms" are understood */
    OPTION_BYTES,    /* int64_t; "16MB" is understood */
    OPTION_CHOICE,   /* int: position in `choices` */
    OPTION_LIST,     /* struct text_list; a text is split at commas */
    OPTION_TREE,     /* json_t *, unparsed; NULL when not set; `shape` is checked */
};

enum option_where {
    OPTION_FILE = 1, /* the local YAML file */
    OPTION_ENV = 2,  /* PGVIGIL_<env>, PATRONI_<env> */
    OPTION_DCS = 4,  /* the /config key in etcd */
};

enum option_apply {
    OPTION_LIVE,    /* takes effect as soon as /config changes, or at SIGHUP */
    OPTION_RELOAD,  /* reloads PostgreSQL */
    OPTION_RESTART, /* needs a restart of the sidecar (file) or of PostgreSQL (parameters) */
};

/* The required JSON shape of an option's value. */
enum option_shape {
    OPTION_ANY,
    OPTION_OBJECT,
    OPTION_ARRAY,
    OPTION_TEXTS, /* array of strings */
};

struct option {
    const char *path; /* "restapi.listen" */
    enum option_type type;
    size_t offset;        /* offset of the field in struct config or struct settings */
    const char *fallback; /* default as text; NULL: not set */
    int64_t min, max;     /* limits of a number; a /config value below min is raised to it */
    const char *choices;  /* "off|on|quorum" */
    enum option_shape shape;
    unsigned where; /* set of option_where */
    enum option_apply apply;
    bool required;    /* must be set on data members */
    bool unsupported; /* a Patroni option that is ignored; `help` gives the reason */
    unsigned refused; /* set of option_where in which it is an error (settings/refused.h) */
    const char *env;  /* "RESTAPI_LISTEN"; NULL: none */
    const char *help; /* one line */
};

/* A list of heap-allocated strings. */
struct text_list {
    size_t n;
    char **item;
};
/* Appends `item` to the list, which takes ownership of it. */
void text_list_add(struct text_list *list, char *item);
void text_list_done(struct text_list *list);

struct option_table {
    const struct option *rows;
    size_t n;
};

/* option_table() returns all rows: those of struct config (file and environment), then those of
 * struct settings (/config, and also the file under `postgresql`). The other two functions return
 * these parts. */
struct option_table option_table(void);
struct option_table config_options(void);
struct option_table settings_options(void);

/* Returns the option with this path, or NULL. */
const struct option *option_find(struct option_table table, const char *path);

/* Parses one value into its field and frees the former content. JSON null selects the default. On
 * ERR_INVALID the field is unchanged, and the message gives the expected and the actual value but
 * not the key. */
enum err_code option_set(const struct option *option, void *base, const json_t *value,
                         struct err *err);
/* Frees the values of the table's options in the struct at `base`. */
void option_done(struct option_table table, void *base);

/* Adds the warning "<name>: <path>: unknown, ignored" for each key of `tree` that is not in the
 * table. Also warns about options that may not be set in the source `where`. */
void option_check_unknown(struct option_table table, const json_t *tree, unsigned where,
                          const char *name, struct text *warnings);

/* Converts a value with a PostgreSQL unit, such as "30min" or "16MB", to `base_unit` ("s", "ms",
 * "B", "kB" or "MB"). A plain number is already in `base_unit`. Returns false for invalid text. */
bool option_parse_unit(const char *text, const char *base_unit, int64_t *ret_value);
/* Parses a boolean as PostgreSQL does: on/off, true/false, yes/no, 1/0 and unambiguous prefixes. */
bool option_parse_bool(const char *text, bool *ret_value);
/* Reads a JSON boolean, 0, 1, or a string that option_parse_bool() accepts. */
bool option_read_bool(const json_t *value, bool *ret_truth);
