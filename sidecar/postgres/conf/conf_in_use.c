#include "sidecar/postgres/conf/conf_in_use.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/mem.h"

/* Built as for a primary, so that they do not depend on the role. */
json_t *wanted_parameters(const struct postgres *postgres)
{
    const struct parameter_node node = { .primary = true,
                                         .server_version = postgres_version(postgres) };
    struct parameters parameters;
    json_t *values = json_object();
    parameters_build(postgres->parts.settings, postgres->parts.config, &node, &parameters, NULL);
    for (size_t i = 0; i < parameters.n; i++)
        json_object_set_new(values, parameters.item[i].name, json_string(parameters.item[i].value));
    parameters_done(&parameters);
    return values;
}

json_t *recorded(const struct postgres *postgres, const char *key)
{
    return json_object_get(json_object_get(postgres->fallback.saved, "fallback"), key);
}

struct revert_input input_for(const struct postgres *postgres, json_t *wanted)
{
    const char *reason = json_string_value(recorded(postgres, "reason"));
    return (struct revert_input){
        .wanted = wanted,
        .good = json_object_get(postgres->fallback.saved, "parameters"),
        .started = json_is_true(json_object_get(postgres->fallback.saved, "started")),
        .keep_socket = postgres->place.local_host[0] == '/',
        .reason = reason != NULL ? reason : "",
    };
}

/* The fallback applies only while the settings still have exactly the values that were rejected. */
enum revert_scope scope_in_use(const struct postgres *postgres)
{
    json_int_t scope = json_integer_value(recorded(postgres, "scope"));
    if (scope <= REVERT_NONE || scope >= REVERT_MAX)
        return REVERT_NONE;
    auto_json json_t *wanted = wanted_parameters(postgres);
    const struct revert_input input = input_for(postgres, wanted);
    auto_json json_t *rejected = revert_rejected(&input, (enum revert_scope)scope);
    return json_equal(rejected, recorded(postgres, "rejected")) ? (enum revert_scope)scope
                                                                : REVERT_NONE;
}

void fallback_apply(const struct postgres *postgres, const struct parameter_node *node,
                    struct parameters *parameters)
{
    enum revert_scope scope = scope_in_use(postgres);
    if (scope == REVERT_NONE)
        return;
    auto_json json_t *wanted = wanted_parameters(postgres);
    const struct revert_input input = input_for(postgres, wanted);
    auto_json json_t *values = revert_apply(&input, scope);
    /* Built again so that a standby's minimum values and our fixed parameters still apply. */
    struct settings settings = *postgres->parts.settings;
    settings.parameters = settings.store_parameters = values;
    settings.recovery_conf = NULL;
    parameters_done(parameters);
    parameters_build(&settings, postgres->parts.config, node, parameters, NULL);
}

const char *saved_file(const struct postgres *postgres, const char *name)
{
    return json_string_value(json_object_get(postgres->fallback.saved, name));
}

/* Without a setting the file is left alone, unless removing the setting reverts a change that never
 * worked. */
static void restore(const struct postgres *postgres, const char *name, char **content)
{
    json_t *unverified = json_object_get(postgres->fallback.saved, "hba_unverified");
    bool applies =
        *content != NULL ? postgres->hba.rejected : json_object_get(unverified, name) != NULL;
    if (!applies || saved_file(postgres, name) == NULL)
        return;
    free(*content);
    *content = mem_strdup(saved_file(postgres, name));
}

void hba_apply(const struct postgres *postgres, struct conf_files *files)
{
    restore(postgres, "pg_hba.conf", &files->hba);
    restore(postgres, "pg_ident.conf", &files->ident);
}
