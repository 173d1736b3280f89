#include "settings/refused.h"

#include "base/clean.h"
#include "base/limits.h"
#include "settings/settings.h"
#include "json/json.h"

static bool is_empty(const json_t *value)
{
    return value == NULL || json_is_null(value) ||
           (json_is_object(value) && json_object_size(value) == 0) ||
           (json_is_array(value) && json_array_size(value) == 0);
}

enum err_code refused_check(const struct option *option, const json_t *tree,
                            enum option_where where, struct err *err)
{
    if ((option->refused & where) == 0 || is_empty(json_at_path(tree, option->path)))
        return ERR_OK;
    if (option->unsupported)
        return err_set(err, ERR_INVALID, "%s: not supported; %s", option->path, option->help);
    return err_set(err, ERR_INVALID,
                   "%s: not supported in the dynamic settings; set it in each member's local file",
                   option->path);
}

static void remove_keys(json_t *tree, enum option_where where, const char *prefix,
                        struct text *problems)
{
    const struct option_table table = option_table();
    struct err err;
    for (size_t i = 0; i < table.n; i++) {
        if (refused_check(&table.rows[i], tree, where, &err) == ERR_OK)
            continue;
        text_addf(problems, "%s%s\n", prefix, err.text);
        json_set_at_path(tree, table.rows[i].path, NULL);
    }
}

/* Patroni's value "balanced" is refused like a key. */
static void remove_unknown_site_rule(json_t *dcs, const char *prefix, struct text *problems)
{
    const struct option *option = option_find(settings_options(), "synchronous_cross_site");
    struct settings scratch = { .synchronous_cross_site = 0 };
    struct err err;
    if (option_set(option, &scratch, json_object_get(dcs, option->path), &err) == ERR_OK)
        return;
    text_make_printable(err.text);
    text_addf(problems, "%s%s: %s\n", prefix, option->path, err.text);
    json_set_at_path(dcs, option->path, NULL);
}

void refused_remove_local(json_t *tree, const char *name, struct text *problems)
{
    auto_text struct text in_file = text_newf(LIMIT_FILE, "%s: ", name);
    auto_text struct text in_dcs = text_newf(LIMIT_FILE, "%s: bootstrap.dcs.", name);
    json_t *dcs = json_at_path(tree, "bootstrap.dcs");
    remove_keys(tree, OPTION_FILE, text_str(&in_file), problems);
    remove_keys(dcs, OPTION_DCS, text_str(&in_dcs), problems);
    remove_unknown_site_rule(dcs, text_str(&in_dcs), problems);
}
