#include "sidecar/postgres/conf/client_tls.h"

#include <string.h>

#include "settings/option.h"
#include "settings/parameters.h"

#define MARKED_END "scram-sha-256 " CLIENT_TLS_MARK

bool client_tls_line_is_marked(const char *line)
{
    return text_starts_with(line, "host ") && text_equal(strstr(line, MARKED_END), MARKED_END);
}

void client_tls_add_secured(struct text *to, const char *line)
{
    const char *rule = line + strlen("host");
    text_addf(to, "hostssl%s\nhostnossl%.*sreject\n", rule,
              (int)(strlen(rule) - strlen(MARKED_END)), rule);
}

static bool has_marked_line(const struct settings *settings, const char *beginning)
{
    for (size_t i = 0; i < settings->pg_hba.n; i++)
        if (text_starts_with(settings->pg_hba.item[i], beginning) &&
            client_tls_line_is_marked(settings->pg_hba.item[i]))
            return true;
    return false;
}

bool client_tls_decides_for_all(const struct settings *settings)
{
    return has_marked_line(settings, "host all all ");
}

static bool server_offers_tls(const struct config *config, const struct settings *settings)
{
    bool ssl;
    return option_read_bool(parameters_find(settings->parameters, "ssl"), &ssl)
               ? ssl
               : config->tls.use.offer;
}

bool client_tls_is_required(const struct config *config, const struct settings *settings)
{
    return settings->require_client_tls && server_offers_tls(config, settings);
}

bool client_tls_suits_new_cluster(const struct config *config, const struct settings *settings)
{
    return text_equal(config->bootstrap.method, "initdb") && !settings->standby.active &&
           config->tls.use.report.stage == TLS_STAGE_ON && server_offers_tls(config, settings) &&
           has_marked_line(settings, "");
}

json_t *client_tls_first_config(const struct config *config, const struct settings *settings)
{
    json_t *first = settings_default_config(config);
    if (json_object_get(first, CLIENT_TLS_SETTING) == NULL &&
        client_tls_suits_new_cluster(config, settings))
        json_object_set_new(first, CLIENT_TLS_SETTING, json_true());
    settings_add_https_default(first, config);
    return first;
}
