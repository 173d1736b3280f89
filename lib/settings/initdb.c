#include "settings/initdb.h"

#include <string.h>

/* `text` is "name" or "name=value", with or without dashes. */
static bool names_option(const char *text, const char *name)
{
    text += strspn(text, "-");
    return strcspn(text, "=") == strlen(name) && text_starts_with(text, name);
}

/* `options` is a text, a mapping of names to values, or a list of both. */
static bool has_option(json_t *options, const char *name)
{
    const char *key;
    json_t *value;
    size_t i;
    json_object_foreach (options, key, value)
        if (json_is_string(value) && names_option(key, name))
            return true;
    json_array_foreach (options, i, value)
        if (has_option(value, name))
            return true;
    return json_is_string(options) && names_option(json_string_value(options), name);
}

static bool is_given(const struct config_bootstrap *bootstrap, const char *name)
{
    return has_option(bootstrap->initdb, name) || has_option(bootstrap->initdb_extra, name);
}

bool initdb_would_trust(const struct config *config, const struct settings *settings)
{
    const struct config_bootstrap *bootstrap = &config->bootstrap;
    bool by_options = is_given(bootstrap, "auth") ||
                      (is_given(bootstrap, "auth-local") && is_given(bootstrap, "auth-host"));
    bool by_file =
        settings->pg_hba.n > 0 || json_is_string(json_object_get(settings->parameters, "hba_file"));
    return config->postgresql.superuser.password == NULL && !by_options && !by_file;
}
