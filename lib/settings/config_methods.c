/* Commands of the user's own that make a data directory (patroni-compat 1.2): what is different here. */
#include <string.h>

#include "base/clean.h"
#include "config_methods.h"

/* Keys of Patroni's that nothing comes of. */
static void warn_ignored(const char *path, const json_t *method, struct text *warnings)
{
    static const struct {
        const char *key, *why;
    } ignored[] = {
        { "keep_data", "the command always starts with an empty directory" },
        { "no_leader", "a standby is created only while the cluster has a leader" },
    };
    for (size_t i = 0; i < sizeof(ignored) / sizeof(ignored[0]); i++)
        if (json_is_true(json_object_get(method, ignored[i].key)))
            text_addf(warnings, "%s.%s: has no effect: %s\n", path, ignored[i].key, ignored[i].why);
}

/* pgbackrest restore fills what its own file names: that is data_dir, where a new one is not made. */
static void warn_place(const char *path, const json_t *method, const char *data_dir,
                       struct text *warnings)
{
    const char *command = json_string_value(json_object_get(method, "command"));
    auto_text struct text place = text_new(LIMIT_PATH);
    text_addf(&place, "%s.new/data", data_dir);
    if (json_is_true(json_object_get(method, "no_params")) && command != NULL &&
        strstr(command, text_str(&place)) == NULL)
        text_addf(warnings,
                  "%s.command: must write to %s, but no_params omits that path; add it to "
                  "the command (pgbackrest: --pg1-path=%s)\n",
                  path, text_str(&place), text_str(&place));
}

static void warn_method(const struct config *config, const char *section, const char *name,
                        struct text *warnings)
{
    auto_text struct text path = text_new(LIMIT_PATH);
    text_addf(&path, "%s.%s", section, name);
    const json_t *method = json_object_get(json_object_get(config->tree, section), name);
    warn_ignored(text_str(&path), method, warnings);
    warn_place(text_str(&path), method, config->postgresql.data_dir, warnings);
}

void config_warn_methods(const struct config *config, struct text *warnings)
{
    const struct text_list *methods = &config->postgresql.create_replica_methods;
    warn_method(config, "bootstrap", config->bootstrap.method, warnings);
    for (size_t i = 0; i < methods->n; i++)
        warn_method(config, "postgresql", methods->item[i], warnings);
}
