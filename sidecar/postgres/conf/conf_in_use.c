/* The saved values that replace rejected parameters and authentication files. conf_fallback.c,
 * conf_hba.c and conf_reject.c decide when they apply. */
#include <stdlib.h>

#include "base/mem.h"
#include "sidecar/postgres/conf/conf_internal.h"

/* Returns the configured parameters as a new object, built as for a primary whatever the role. */
json_t *fallback_configured_parameters(const struct pg_conf *conf)
{
    const struct parameter_node node = { .primary = true,
                                         .server_version = pg_server_version(conf->server),
                                         .last_valid = reject_last_valid_values(conf) };
    struct parameters parameters;
    json_t *values = json_object();
    parameters_build(conf->server->settings, conf->server->config, &node, &parameters, NULL);
    for (size_t i = 0; i < parameters.n; i++)
        json_object_set_new(values, parameters.item[i].name, json_string(parameters.item[i].value));
    parameters_done(&parameters);
    return values;
}

json_t *fallback_saved_field(const struct pg_conf *conf, const char *key)
{
    return json_object_get(json_object_get(conf->fallback.saved, "fallback"), key);
}

struct revert_input fallback_revert_input(const struct pg_conf *conf, json_t *wanted)
{
    const char *reason = json_string_value(fallback_saved_field(conf, "reason"));
    return (struct revert_input){
        .wanted = wanted,
        .good = json_object_get(conf->fallback.saved, "parameters"),
        .started = json_true_at(conf->fallback.saved, "started"),
        .keep_socket = conf->server->paths.local_host[0] == '/',
        .reason = reason != NULL ? reason : "",
    };
}

/* This format records only which parameters were reverted, not their replacement values. Of
 * those parameters, the ones that the recorded error implicates stay reverted. */
static json_t *values_from_old_format(const struct pg_conf *conf, json_t *wanted)
{
    const struct revert_input input = fallback_revert_input(conf, wanted);
    json_t *values = json_object();
    while (revert_add_implicated(&input, values)) {
    }
    const char *name;
    json_t *value;
    void *next;
    json_object_foreach_safe (values, next, name, value) {
        if (json_object_get(fallback_saved_field(conf, "rejected"), name) == NULL)
            json_object_del(values, name);
    }
    return values;
}

/* Returns the fallback values, but only while the settings that made the start fail are
 * unchanged. */
json_t *fallback_values_in_use(const struct pg_conf *conf)
{
    json_t *rejected = fallback_saved_field(conf, "rejected");
    if (json_object_size(rejected) == 0)
        return json_object();
    auto_json json_t *wanted = fallback_configured_parameters(conf);
    auto_json json_t *now = revert_replaced_values(wanted, rejected);
    if (!json_equal(now, rejected))
        return json_object();
    json_t *values = fallback_saved_field(conf, "values");
    return json_is_object(values) ? json_copy(values) : values_from_old_format(conf, wanted);
}

void fallback_apply(const struct pg_conf *conf, const struct parameter_node *node,
                    struct parameters *parameters)
{
    auto_json json_t *replacement = fallback_values_in_use(conf);
    if (json_object_size(replacement) == 0)
        return;
    auto_json json_t *wanted = fallback_configured_parameters(conf);
    auto_json json_t *values = revert_apply_replacements(wanted, replacement);
    /* Built again so that a standby's minimum values and our fixed parameters still apply. */
    struct settings settings = *conf->server->settings;
    settings.parameters = settings.dcs_parameters = values;
    settings.recovery_conf = NULL;
    parameters_done(parameters);
    parameters_build(&settings, conf->server->config, node, parameters, NULL);
}

const char *fallback_saved_file(const struct pg_conf *conf, const char *name)
{
    return json_string_at(conf->fallback.saved, name);
}

/* Replaces *content with the last valid pg_hba.conf or pg_ident.conf if it was rejected. A file
 * that is not configured (NULL) is restored only if it holds a change that was never validated. */
static void use_saved_file(const struct pg_conf *conf, const char *name, char **content)
{
    json_t *unverified = json_object_get(conf->fallback.saved, "hba_unverified");
    bool applies =
        *content != NULL ? conf->hba.rejected : json_object_get(unverified, name) != NULL;
    if (!applies || fallback_saved_file(conf, name) == NULL)
        return;
    free(*content);
    *content = mem_strdup(fallback_saved_file(conf, name));
}

void hba_apply_fallback(const struct pg_conf *conf, struct conf_files *files)
{
    use_saved_file(conf, "pg_hba.conf", &files->hba);
    use_saved_file(conf, "pg_ident.conf", &files->ident);
}

const json_t *reject_last_valid_values(const struct pg_conf *conf)
{
    const json_t *accepted = json_object_get(conf->fallback.saved, "accepted");
    return accepted != NULL ? accepted : json_object_get(conf->fallback.saved, "parameters");
}

void reject_replace_parameters(const struct pg_conf *conf, struct parameters *parameters)
{
    size_t kept = 0;
    for (size_t i = 0; i < parameters->n; i++) {
        struct parameter parameter = parameters->item[i];
        const json_t *replacement = json_object_get(conf->rejects.ours, parameter.name);
        if (replacement != NULL)
            free(parameter.value);
        if (json_is_string(replacement))
            parameter.value = mem_strdup(json_string_value(replacement));
        if (json_is_null(replacement))
            free(parameter.name);
        else
            parameters->item[kept++] = parameter;
    }
    parameters->n = kept;
}

void reject_get_user_file_errors(const struct pg_conf *conf, struct conf_evidence *ret_evidence)
{
    *ret_evidence = conf->rejects.users;
    ret_evidence->rejected = json_deep_copy(conf->rejects.users.rejected);
    ret_evidence->last_base = json_deep_copy(json_object_get(conf->fallback.saved, "base"));
    ret_evidence->start_failed = conf->fallback.retrying;
    ret_evidence->synchronous = conf->server->settings->synchronous_mode != SYNC_OFF;
}
