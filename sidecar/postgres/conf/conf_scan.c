#include "sidecar/postgres/conf/conf_scan.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/mem.h"
#include "sidecar/postgres/conf/conf_syntax.h"

enum { DEPTH_MAX = 10 /* as in PostgreSQL */, FILES_MAX = 1000 };

/* The line that is being read. */
struct position {
    const char *file;
    unsigned line, top_line;
    int depth;
};

static void add_entry(struct conf_scan *scan, const struct position *at, enum conf_entry_kind kind,
                      const char *name, const char *value)
{
    *list_append(scan->entry, scan->n, scan->capacity) =
        (struct conf_entry){ .kind = kind,
                             .file = mem_strdup(at->file),
                             .line = at->line,
                             .top_line = at->top_line,
                             .name = mem_strdup(name),
                             .value = mem_strdup(value) };
}

/* Returns the path of an include; a relative one starts at the directory of the including file. */
static char *resolve_path(const struct position *at, const char *name)
{
    struct text path = text_new(CONF_FILE_MAX);
    const char *slash = strrchr(at->file, '/');
    if (name[0] != '/' && slash != NULL)
        text_add_bytes(&path, at->file, (size_t)(slash - at->file) + 1);
    text_add(&path, name);
    return text_take(&path);
}

static void scan_lines(struct conf_scan *scan, struct position at, const char *text, size_t len,
                       bool follow);

static void include_file(struct conf_scan *scan, const struct position *at, const char *path,
                         bool required)
{
    struct stat st;
    auto_text struct text text = text_new(CONF_FILE_MAX);
    bool exists = stat(path, &st) == 0;
    bool allowed = at->depth < DEPTH_MAX && strcmp(path, at->file) != 0 && scan->files < FILES_MAX;
    if (exists && allowed && S_ISREG(st.st_mode) && file_read(path, &text, NULL) == ERR_OK) {
        scan->files++;
        scan_lines(scan, (struct position){ path, 0, at->top_line, at->depth + 1 }, text_str(&text),
                   text.len, true);
    } else if (required || (exists && (!allowed || S_ISDIR(st.st_mode)))) {
        add_entry(scan, at, CONF_ENTRY_UNREADABLE, "", path);
    }
}

static int is_conf_file(const struct dirent *entry)
{
    size_t len = strlen(entry->d_name);
    return entry->d_name[0] != '.' && len > 5 && strcmp(entry->d_name + len - 5, ".conf") == 0;
}

static int compare_names(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static void include_directory(struct conf_scan *scan, const struct position *at,
                              const char *directory)
{
    struct dirent **list = NULL;
    int n = scandir(directory, &list, is_conf_file, compare_names);
    if (n < 0)
        add_entry(scan, at, CONF_ENTRY_UNREADABLE, "", directory);
    for (int i = 0; i < n; i++) {
        struct stat st;
        auto_text struct text path = text_newf(CONF_FILE_MAX, "%s/%s", directory, list[i]->d_name);
        if (stat(text_str(&path), &st) != 0 || !S_ISDIR(st.st_mode))
            include_file(scan, at, text_str(&path), true);
        free(list[i]);
    }
    free(list);
}

/* Scans the files that an include directive names. Returns false if `name` is not one. */
static bool follow_directive(struct conf_scan *scan, const struct position *at, const char *name,
                             const char *value)
{
    bool directory = strcmp(name, "include_dir") == 0, required = strcmp(name, "include") == 0;
    if (!directory && !required && strcmp(name, "include_if_exists") != 0)
        return false;
    auto_free char *path = resolve_path(at, value);
    if (value[strspn(value, " \t\r\n")] == '\0')
        add_entry(scan, at, CONF_ENTRY_SYNTAX_ERROR, "", "");
    else if (directory)
        include_directory(scan, at, path);
    else
        include_file(scan, at, path, required);
    return true;
}

static void scan_lines(struct conf_scan *scan, struct position at, const char *text, size_t len,
                       bool follow)
{
    auto_text struct text name = text_new(CONF_FILE_MAX), value = text_new(CONF_FILE_MAX);
    for (size_t begin = 0; begin < len;) {
        const char *newline = memchr(text + begin, '\n', len - begin);
        size_t end = newline != NULL ? (size_t)(newline - text) : len;
        at.line++;
        if (at.depth == 0)
            at.top_line = at.line;
        text_clear(&name);
        text_clear(&value);
        enum conf_line kind = conf_line_parse(text + begin, end - begin, &name, &value);
        if (kind == CONF_LINE_INVALID)
            add_entry(scan, &at, CONF_ENTRY_SYNTAX_ERROR, "", "");
        else if (kind == CONF_LINE_SETTING &&
                 !(follow && follow_directive(scan, &at, text_str(&name), text_str(&value))))
            add_entry(scan, &at, CONF_ENTRY_SETTING, text_str(&name), text_str(&value));
        begin = end + 1;
    }
}

void conf_scan_text(struct conf_scan *scan, const char *file, const char *text, size_t len,
                    bool follow)
{
    scan_lines(scan, (struct position){ .file = file }, text, len, follow);
}

void conf_scan_include(struct conf_scan *scan, const struct conf_entry *from)
{
    const struct position at = { from->file, from->line, from->top_line, 0 };
    (void)follow_directive(scan, &at, from->name, from->value);
}

void conf_scan_done(struct conf_scan *scan)
{
    for (size_t i = 0; i < scan->n; i++) {
        free(scan->entry[i].file);
        free(scan->entry[i].name);
        free(scan->entry[i].value);
    }
    free(scan->entry);
    *scan = (struct conf_scan){ 0 };
}

const struct conf_entry *conf_scan_find(const struct conf_scan *scan, const char *name)
{
    for (size_t i = scan->n; i > 0; i--)
        if (strcmp(scan->entry[i - 1].name, name) == 0)
            return &scan->entry[i - 1];
    return NULL;
}

uint64_t conf_digest(const char *bytes, size_t len)
{
    uint64_t digest = 0xcbf29ce484222325u;
    for (size_t i = 0; i < len; i++)
        digest = (digest ^ (unsigned char)bytes[i]) * 0x100000001b3u;
    return digest;
}

uint64_t conf_scan_digest(const struct conf_scan *scan)
{
    auto_text struct text all = text_new(CONF_FILE_MAX);
    for (size_t i = 0; i < scan->n; i++)
        text_addf(&all, "%d %s %s\n", (int)scan->entry[i].kind, scan->entry[i].name,
                  scan->entry[i].value);
    return conf_digest(text_str(&all), all.len);
}
