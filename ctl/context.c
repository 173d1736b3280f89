/* Locates the cluster through a configuration file, etcd endpoints or a member's REST API. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "cluster/rest.h"
#include "ctl/ctl.h"
#include "settings/config.h"
#include "json/json.h"

enum { DEAD_PEER_MS = 5000, SRV_MS = 15000, SRV_SHORT_MS = 2000, SRV_POLL_MS = 5 };

static const char *default_config_path(char buffer[LIMIT_PATH])
{
    static const char *const variables[] = { "PGVIGILCTL_CONFIG_FILE", "PATRONICTL_CONFIG_FILE" };
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++)
        if (getenv(variables[i]) != NULL)
            return getenv(variables[i]);
    static const char usual[] = "/etc/pgvigil/pgvigil.yml";
    if (access(usual, R_OK) == 0)
        return usual;
    const char *xdg = getenv("XDG_CONFIG_HOME"), *base = xdg != NULL ? xdg : getenv("HOME");
    if (base == NULL)
        return NULL;
    (void)snprintf(buffer, LIMIT_PATH, "%s%s/patroni/patronictl.yaml", base,
                   xdg != NULL ? "" : "/.config");
    return access(buffer, R_OK) == 0 ? buffer : NULL;
}

static bool environment_configures_etcd(void)
{
    static const char *const starts[] = { "PGVIGIL_ETCD3_", "PATRONI_ETCD3_",
                                          "PGVIGIL_CONFIGURATION=", "PATRONI_CONFIGURATION=" };
    for (char *const *variable = environ; *variable != NULL; variable++)
        for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++)
            if (text_starts_with(*variable, starts[i]))
                return true;
    return false;
}

static enum err_code read_config(struct ctl *ctl, struct err *err)
{
    const struct ctl_args *args = &ctl->args;
    char buffer[LIMIT_PATH];
    if (args->config != NULL)
        return config_load_ctl(args->config, &ctl->config, err);
    if (args->endpoints != NULL || args->rest != NULL)
        return ERR_OK;
    const char *path = default_config_path(buffer);
    if (path == NULL && !environment_configures_etcd())
        return ERR_OK;
    return config_load_ctl(path, &ctl->config, err);
}

/* Returns true if etcd may lack TLS: with pgvigil.tls, managed etcd may not have it on yet. */
static bool may_use_plaintext(const struct config *config)
{
    return config != NULL && config->tls.mode != CONFIG_TLS_OFF && !config->etcd.external;
}

#define CA_HINT(key)                                                                               \
    "; name its CA in " key " of the file for -c, or skip this check with --insecure"

static enum err_code load_tls(struct ctl *ctl, struct err *err)
{
    struct http_tls_files rest = { .insecure = ctl->args.insecure, .hint = CA_HINT("ctl.cacert") };
    struct http_tls_files etcd_files = { .insecure = ctl->args.insecure,
                                         .hint = CA_HINT("etcd3.cacert") };
    const struct config *config = ctl->config;
    if (config != NULL) {
        rest.may_be_missing = config->ctl.cacert == NULL && config_rest_shares_certificate(config);
        rest.ca = rest.may_be_missing ? config->tls.ca : config->ctl.cacert;
        rest.cert = config->ctl.certfile;
        rest.key = config->ctl.keyfile;
        rest.key_password = config->ctl.keyfile_password;
        rest.insecure |= config->ctl.insecure;
        etcd_files.ca = config->etcd.cacert;
        etcd_files.cert = config->etcd.cert;
        etcd_files.key = config->etcd.key;
        etcd_files.may_be_missing = may_use_plaintext(config);
        if (!config->etcd.external)
            etcd_files.hint = config->tls.mode != CONFIG_TLS_OFF ? CA_HINT("pgvigil.tls.ca")
                                                                 : CA_HINT("pgvigil.etcd.ca");
    }
    enum err_code code = http_tls_load(&rest, &ctl->tls, err);
    if (code == ERR_OK)
        code = http_tls_load(&etcd_files, &ctl->etcd_tls, err);
    http_tls_allow_plaintext(ctl->etcd_tls, may_use_plaintext(config));
    return code;
}

/* Splits a comma-separated list in place. Returns false if it has more than `max` items. */
static bool split_list(char *list, const char **items, size_t max)
{
    char *save = NULL;
    size_t n = 0;
    char *item = strtok_r(list, ",", &save);
    for (; item != NULL && n < max; item = strtok_r(NULL, ",", &save))
        items[n++] = item;
    items[n] = NULL;
    return item == NULL;
}

static enum err_code connect_etcd(struct ctl *ctl, struct err *err)
{
    const char *endpoints[LIMIT_ENDPOINTS + 1] = { NULL };
    const struct config *config = ctl->config;
    auto_free char *list = mem_strdup(ctl->args.endpoints);
    struct etcd_config etcd = { .endpoints = endpoints, .tls = ctl->etcd_tls };
    size_t n = 0;
    if (list != NULL) {
        if (!split_list(list, endpoints, LIMIT_ENDPOINTS))
            return err_set(err, ERR_LIMIT, "--endpoints: specify at most %d", LIMIT_ENDPOINTS);
    } else if (config != NULL) {
        for (; n < config->etcd.endpoints.n && n < LIMIT_ENDPOINTS; n++)
            endpoints[n] = config->etcd.endpoints.item[n];
        etcd.user = config->etcd.username;
        etcd.password = config->etcd.password;
        etcd.managed = !config->etcd.external;
        etcd.srv = config->etcd.srv;
        etcd.srv_suffix = config->etcd.srv_suffix;
        etcd.srv_https = text_equal(config->etcd.protocol, "https");
    }
    if (endpoints[0] != NULL || etcd.srv != NULL)
        ctl->etcd = etcd_new(ctl->loop, ctl->http, &etcd);
    /* The first member in the list may be on a lost node, whereas this node runs. */
    const struct config_member *own =
        list == NULL && config != NULL ? config_own_member(&config->managed) : NULL;
    if (own != NULL)
        etcd_endpoint_prefer(ctl->etcd, etcd_endpoint_find(ctl->etcd, own->client_url));
    return ERR_OK;
}

static enum err_code wait_for_srv_endpoints(struct ctl *ctl, struct err *err)
{
    bool fallback = etcd_endpoint_current(ctl->etcd) != ETCD_ANY;
    struct mono end = mono_add(clock_mono(), fallback ? SRV_SHORT_MS : SRV_MS);
    while (etcd_is_discovering(ctl->etcd) && mono_before(clock_mono(), end))
        loop_run_for(ctl->loop, SRV_POLL_MS);
    if (etcd_endpoint_current(ctl->etcd) != ETCD_ANY)
        return ERR_OK;
    return err_set(err, ERR_NOT_FOUND,
                   "etcd3.srv: found no etcd endpoints in the SRV records of %s; check DNS, or use "
                   "-e or -d",
                   ctl->config->etcd.srv);
}

void ctl_set_scope(struct ctl *ctl, const char *scope)
{
    struct text prefix = text_new(LIMIT_PATH);
    char *copy = mem_strdup(scope);
    text_addf(&prefix, "%s%s/", ctl->config != NULL ? ctl->config->namespace_ : "/service/",
              scope != NULL ? scope : "");
    free(ctl->scope);
    free(ctl->prefix);
    ctl->scope = copy;
    ctl->prefix = text_take(&prefix);
}

static enum err_code resolve_scope(struct ctl *ctl, struct err *err)
{
    const struct ctl_args *args = &ctl->args;
    const char *scope = args->scope;
    if (scope == NULL && ctl->config != NULL)
        scope = ctl->config->scope;
    if (scope == NULL && args->n_names > 0 && args->rest == NULL)
        scope = args->names[0];
    if (scope == NULL && args->rest == NULL)
        return err_set(err, ERR_INVALID, "no cluster name specified; use --scope NAME");
    ctl_set_scope(ctl, scope);
    return ERR_OK;
}

/* Decides for members whose key is not read. It may ask the member that -d names. */
static void assume_https(struct ctl *ctl)
{
    enum { ASK_HTTPS_MS = 2000 };
    /* A member announces HTTPS only once it has reached etcd. */
    bool assumed = ctl->config->tls.restapi || ctl->config->ctl.cacert != NULL;
    if (!assumed && ctl->args.rest != NULL) {
        auto_json json_t *status = ctl_get_json(ctl, ctl->args.rest, REST_PATRONI, ASK_HTTPS_MS);
        assumed = json_at_path(status, "pgvigil.https") != NULL;
    }
    ctl->assumes_https = assumed;
}

enum err_code ctl_open(struct ctl *ctl, struct err *err)
{
    const struct ctl_args *args = &ctl->args;
    enum err_code code = read_config(ctl, err);
    if (code != ERR_OK)
        return code;
    if (ctl->config == NULL && args->endpoints == NULL && args->rest == NULL)
        return err_set(err, ERR_INVALID,
                       "no cluster specified; use -c FILE, -e ENDPOINTS with --scope, or -d URL");
    ctl->loop = loop_new();
    ctl->http = http_new(ctl->loop, DEAD_PEER_MS);
    code = load_tls(ctl, err);
    if (code == ERR_OK)
        code = resolve_scope(ctl, err);
    if (code != ERR_OK)
        return code;
    if (ctl->config != NULL) {
        assume_https(ctl);
        ctl->username = ctl->config->ctl.username;
        ctl->password = ctl->config->ctl.password;
    }
    if (args->rest == NULL)
        code = connect_etcd(ctl, err);
    if (code != ERR_OK)
        return code;
    if (ctl->etcd == NULL && args->rest == NULL)
        return err_set(err, ERR_INVALID, "no etcd endpoint is configured; use -e or -d");
    return ctl->etcd != NULL ? wait_for_srv_endpoints(ctl, err) : ERR_OK;
}

void ctl_close(struct ctl *ctl)
{
    etcd_free(ctl->etcd);
    http_free(ctl->http);
    http_tls_free(ctl->tls);
    http_tls_free(ctl->etcd_tls);
    config_free(ctl->config);
    loop_free(ctl->loop);
    json_decref(ctl->takes_https);
    free(ctl->scope);
    free(ctl->prefix);
}
