/* The server's settings. It keeps its own copy, because a reload may free the original. */
#include <stdlib.h>

#include "base/mem.h"
#include "server_internal.h"

enum err_code api_settings_from_config(const struct config *config, char host[LIMIT_URL],
                                       struct api_settings *ret_settings, struct err *err)
{
    const struct config_restapi *rest = &config->restapi;
    bool shares = config_rest_shares_certificate(config);
    int port;
    if (!config_split_address(rest->listen, 0, host, &port))
        return err_set(err, ERR_INVALID, "restapi.listen: expected host:port, not \"%s\"",
                       rest->listen);
    *ret_settings = (struct api_settings){
        .host = host,
        .port = port,
        .certfile = shares ? config->tls.cert : rest->certfile,
        .keyfile = shares ? config->tls.key : rest->keyfile,
        .keyfile_password = rest->keyfile_password,
        .cafile = shares ? NULL : rest->cafile,
        .shares_certificate = shares,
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
    return ERR_OK;
}

void api_add_configured_urls(const struct config *config, json_t *urls)
{
    json_array_append_new(urls, json_sprintf("http://%s", config->restapi.connect_address));
    for (size_t i = 0; i < config->managed.n; i++) {
        json_array_append_new(urls, json_string(config->managed.members[i].api_url));
        json_array_append_new(urls, json_string(config->managed.members[i].peer_url));
    }
}

/* Applies `replace` to every string setting, so that copying and freeing share one list. */
static void replace_strings(struct api_settings *settings, char *(*replace)(const char *))
{
    const char **const texts[] = {
        &settings->host,          &settings->certfile,
        &settings->keyfile,       &settings->cafile,
        &settings->ciphers,       &settings->keyfile_password,
        &settings->username,      &settings->password,
        &settings->server_tokens, &settings->previous_password,
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        *texts[i] = replace(*texts[i]);
}

static char *free_string(const char *text)
{
    free((void *)(uintptr_t)text);
    return NULL;
}

static const char *const *copy_list(const char *const *list, size_t n)
{
    const char **copy = mem_array(n + 1, sizeof(copy[0]));
    for (size_t i = 0; i < n; i++)
        copy[i] = mem_strdup(list[i]);
    return copy;
}

static void free_list(const char *const *list, size_t n)
{
    for (size_t i = 0; list != NULL && i < n; i++)
        free((void *)(uintptr_t)list[i]);
    free((void *)(uintptr_t)list);
}

struct api_settings server_settings_copy(const struct api_settings *settings)
{
    struct api_settings copy = *settings;
    replace_strings(&copy, mem_strdup);
    copy.allowlist = copy_list(settings->allowlist, settings->n_allowlist);
    copy.headers = copy_list(settings->headers, settings->n_headers);
    return copy;
}

void server_settings_done(struct api_settings *settings)
{
    replace_strings(settings, free_string);
    free_list(settings->allowlist, settings->n_allowlist);
    free_list(settings->headers, settings->n_headers);
    *settings = (struct api_settings){ 0 };
}
