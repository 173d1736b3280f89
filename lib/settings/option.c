#include "settings/option.h"

#include <string.h>

#include "base/clean.h"
#include "base/limits.h"
#include "parameter_table.h"
#include "json/json.h"

const struct option *option_find(struct option_table table, const char *path)
{
    for (size_t i = 0; i < table.n; i++)
        if (strcmp(table.rows[i].path, path) == 0)
            return &table.rows[i];
    return NULL;
}

/* Returns true if some option's path starts with "<path>.". */
static bool is_section(struct option_table table, const char *path)
{
    size_t len = strlen(path);
    for (size_t i = 0; i < table.n; i++)
        if (strncmp(table.rows[i].path, path, len) == 0 && table.rows[i].path[len] == '.')
            return true;
    return false;
}

struct check {
    struct option_table table;
    unsigned where;
    const char *name;
    struct text *warnings;
};

static void check_object(const struct check *check, const json_t *object, const char *above);

/* Names the right place of a PostgreSQL parameter. The pooler's table has none. */
static void warn_unknown(const struct check *check, const char *path, const char *key)
{
    const char *last = strrchr(key, '.') != NULL ? strrchr(key, '.') + 1 : key;
    text_addf(check->warnings, "%s: %s: unknown, ignored", check->name, path);
    if (option_find(check->table, "postgresql.parameters") != NULL)
        parameter_add_place(check->warnings, last, check->where == OPTION_DCS);
    text_add(check->warnings, "\n");
}

static void check_key(const struct check *check, const char *path, const char *key,
                      const json_t *value)
{
    const struct option *option = option_find(check->table, path);
    /* A literal key "restapi.listen" is not the key "listen" in the section "restapi". */
    if (strchr(key, '.') != NULL)
        warn_unknown(check, path, key);
    else if (option != NULL && option->unsupported)
        text_addf(check->warnings, "%s: %s: ignored: %s\n", check->name, path, option->help);
    else if (option != NULL && (option->where & check->where) == 0)
        text_addf(check->warnings, "%s: %s: ignored here: set it in %s\n", check->name, path,
                  option->where & OPTION_DCS ? "the dynamic settings (pgvigilctl edit-config)"
                                             : "the local file");
    else if (option != NULL)
        return;
    else if (!is_section(check->table, path))
        warn_unknown(check, path, key);
    else if (json_is_object(value))
        check_object(check, value, path);
    else if (!json_is_null(value))
        text_addf(check->warnings, "%s: %s: ignored: expected a section with keys\n", check->name,
                  path);
}

static void check_object(const struct check *check, const json_t *object, const char *above)
{
    const char *key;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)object, key, value) {
        auto_text struct text path =
            text_newf(LIMIT_PATH, "%s%s%s", above, above[0] == '\0' ? "" : ".", key);
        check_key(check, text_str(&path), key, value);
    }
}

void option_check_unknown(struct option_table table, const json_t *tree, unsigned where,
                          const char *name, struct text *warnings)
{
    struct check check = { .table = table, .where = where, .name = name, .warnings = warnings };
    check_object(&check, tree, "");
}
