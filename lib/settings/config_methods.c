#include "config_sections.h"

#include <string.h>

#include "settings/methods.h"
#include "json/json.h"

bool method_flag(const json_t *section, const char *key)
{
    const json_t *value = json_object_get(section, key);
    bool truth = false;
    if (json_is_string(value))
        return option_parse_bool(json_string_value(value), &truth) && truth;
    return json_is_true(value) || json_integer_value(value) != 0;
}

static struct method read_method(const json_t *parent, const char *name)
{
    const json_t *section = json_object_get(parent, name);
    return (struct method){
        .name = name,
        .section = section,
        .command = json_string_at(section, "command"),
        .no_params = method_flag(section, "no_params"),
    };
}

struct method method_for_replica(const struct config *config, const char *name)
{
    if (strcmp(name, "basebackup") == 0)
        return (struct method){ .name = name, .basebackup = true };
    struct method method = read_method(config->postgresql.tree, name);
    method.keep_data = method_flag(method.section, "keep_data");
    method.no_leader =
        method_flag(method.section, "no_leader") || method_flag(method.section, "no_master");
    return method;
}

struct method method_for_bootstrap(const struct config *config)
{
    const char *name = config->bootstrap.method;
    if (name == NULL || strcmp(name, "initdb") == 0)
        return (struct method){ .name = "initdb" };
    return read_method(config->bootstrap.tree, name);
}

bool methods_work_without_leader(const struct config *config, const struct text_list *names)
{
    for (size_t i = 0; i < names->n; i++)
        if (method_for_replica(config, names->item[i]).no_leader)
            return true;
    return false;
}

bool method_is_unknown(struct method method)
{
    return !method.basebackup && method.section == NULL;
}

bool methods_are_all_unknown(const struct config *config, const struct text_list *names)
{
    for (size_t i = 0; i < names->n; i++)
        if (!method_is_unknown(method_for_replica(config, names->item[i])))
            return false;
    return names->n > 0;
}

void config_warn_methods(const struct config *config, struct text *warnings)
{
    const struct text_list *names = &config->postgresql.create_replica_methods;
    for (size_t i = 0; i < names->n; i++) {
        const struct method method = method_for_replica(config, names->item[i]);
        if (method_is_unknown(method))
            text_addf(warnings,
                      "postgresql.create_replica_methods: there is no section postgresql.%s, so "
                      "the name is run as a command\n",
                      method.name);
    }
}

bool method_bootstraps_by_command(const struct config *config)
{
    const char *name = config->bootstrap.method;
    return name != NULL && strcmp(name, "initdb") != 0 &&
           method_for_bootstrap(config).command != NULL;
}
