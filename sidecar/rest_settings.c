#include "sidecar/rest_settings.h"

enum err_code parse_listen(const char *listen, struct listen_address *ret, struct err *err)
{
    if (!config_split_address(listen, 0, ret->host, &ret->port))
        return err_set(err, ERR_INVALID, "restapi.listen: expected host:port, not \"%s\"", listen);
    return ERR_OK;
}

struct api_settings api_settings_of(const struct config *config, const struct listen_address *at)
{
    const struct config_restapi *rest = &config->restapi;
    return (struct api_settings){
        .host = at->host,
        .port = at->port,
        .certfile = rest->certfile,
        .keyfile = rest->keyfile,
        .keyfile_password = rest->keyfile_password,
        .cafile = rest->cafile,
        .ciphers = rest->ciphers,
        .verify_client = rest->verify_client == CONFIG_VERIFY_REQUIRED   ? API_VERIFY_REQUIRED
                         : rest->verify_client == CONFIG_VERIFY_OPTIONAL ? API_VERIFY_OPTIONAL
                                                                         : API_VERIFY_NONE,
        .may_serve_plaintext = config->tls.mode != CONFIG_TLS_OFF,
        .username = rest->username,
        .password = rest->password,
        .previous_password = rest->previous_password,
        .previous_until = rest->previous_until,
        .authenticate_config = rest->authenticate_config,
        .n_allowlist = rest->allowlist.n,
        .allowlist = (const char *const *)rest->allowlist.item,
        .allowlist_include_members = rest->allowlist_include_members,
        .server_tokens = rest->server_tokens,
        .n_headers = rest->headers.n,
        .headers = (const char *const *)rest->headers.item,
    };
}

enum err_code sidecar_rest_reload(struct sidecar *sidecar, struct err *err)
{
    struct listen_address at;
    enum err_code code = parse_listen(sidecar->config->restapi.listen, &at, err);
    if (code != ERR_OK)
        return code;
    const struct api_settings settings = api_settings_of(sidecar->config, &at);
    return api_server_reload(sidecar->server, &settings, err);
}
