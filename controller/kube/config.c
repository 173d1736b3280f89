#include "controller/kube/config.h"

#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/clean.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/url.h"
#include "settings/password.h"
#include "settings/yaml.h"
#include "json/json.h"

#define ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount/"

struct kube_config *kube_config_free(struct kube_config *config)
{
    if (config == NULL)
        return NULL;
    free(config->server);
    free(config->ns);
    free(config->ca);
    free(config->cert);
    password_free(config->token);
    password_free(config->key);
    free(config);
    return NULL;
}

static bool same_string(const char *a, const char *b)
{
    return strcmp(a != NULL ? a : "", b != NULL ? b : "") == 0;
}

bool kube_config_equal(const struct kube_config *a, const struct kube_config *b)
{
    return same_string(a->server, b->server) && same_string(a->ns, b->ns) &&
           same_string(a->token, b->token) && same_string(a->ca, b->ca) &&
           same_string(a->cert, b->cert) && same_string(a->key, b->key) &&
           a->insecure == b->insecure;
}

/* Reads a file and strips trailing newlines and spaces. */
static enum err_code read_trimmed_file(const char *path, char **ret_text, struct err *err)
{
    auto_text struct text content = text_new(LIMIT_FILE);
    enum err_code code = file_read(path, &content, err);
    if (code != ERR_OK)
        return code;
    while (content.len > 0 && strchr("\r\n ", content.data[content.len - 1]) != NULL)
        content.data[--content.len] = '\0';
    free(*ret_text);
    *ret_text = text_take(&content);
    return ERR_OK;
}

static enum err_code load_service_account(struct kube_config *config, struct err *err)
{
    const char *host = getenv("KUBERNETES_SERVICE_HOST");
    const char *port = getenv("KUBERNETES_SERVICE_PORT");
    if (host == NULL || port == NULL)
        return err_set(
            err, ERR_INVALID,
            "neither KUBECONFIG nor KUBERNETES_SERVICE_HOST is set; outside a cluster, set KUBECONFIG to a kubeconfig file");
    struct text server = text_newf(LIMIT_URL, "https://");
    url_add_host(&server, host);
    text_addf(&server, ":%s", port);
    config->server = text_take(&server);
    enum err_code code = read_trimmed_file(ACCOUNT "token", &config->token, err);
    if (code == ERR_OK)
        code = read_trimmed_file(ACCOUNT "ca.crt", &config->ca, err);
    if (code == ERR_OK)
        (void)read_trimmed_file(ACCOUNT "namespace", &config->ns, NULL);
    return code;
}

/* ---- kubeconfig ------------------------------------------------------------------------------ */

struct kubeconfig {
    const json_t *tree;
    const char *name;
    const char *directory;
};

/* Finds the entry called `name` in the kubeconfig's `list`, and returns its mapping `inner`. */
static enum err_code find_entry(const struct kubeconfig *kubeconfig, const char *list,
                                const char *inner, const char *name, struct json_reader *ret_entry,
                                struct err *err)
{
    size_t at;
    const json_t *entry;
    json_array_foreach (json_object_get(kubeconfig->tree, list), at, entry) {
        if (!text_equal(json_string_at(entry, "name"), name))
            continue;
        *ret_entry = (struct json_reader){ json_object_get(entry, inner), kubeconfig->name };
        return ERR_OK;
    }
    return err_set(err, ERR_INVALID, "%s: %s has no entry \"%s\"", kubeconfig->name, list, name);
}

static enum err_code decode_base64_field(struct json_reader from, const char *key, const char *data,
                                         char **ret_text, struct err *err)
{
    size_t len = strlen(data);
    auto_free char *bytes = mem_new(len / 4 * 3 + 4);
    auto_free char *compact = mem_new(len + 1);
    size_t n = 0;
    for (size_t i = 0; i < len; i++)
        if (strchr(" \r\n\t", data[i]) == NULL)
            compact[n++] = data[i];
    if (base64_decode(compact, n, bytes, &len, NULL) != ERR_OK)
        return err_set(err, ERR_INVALID, "%s: %s: not base64", from.name, key);
    *ret_text = take(bytes);
    return ERR_OK;
}

/* Reads base64 from the field `key`-data, or else the file that the field `key` names. Leaves the
 * result NULL if neither exists. */
static enum err_code read_pem(const struct kubeconfig *kubeconfig, struct json_reader from,
                              const char *key, char **ret_pem, struct err *err)
{
    auto_text struct text data_key = text_newf(LIMIT_NAME, "%s-data", key);
    const char *data = json_string_at(from.object, text_str(&data_key));
    if (data != NULL)
        return decode_base64_field(from, text_str(&data_key), data, ret_pem, err);
    const char *file = json_string_at(from.object, key);
    if (file == NULL)
        return ERR_OK;
    auto_text struct text path = text_new(LIMIT_PATH);
    if (file[0] != '/')
        text_addf(&path, "%s/", kubeconfig->directory);
    text_add(&path, file);
    return read_trimmed_file(text_str(&path), ret_pem, err);
}

static enum err_code read_cluster(const struct kubeconfig *kubeconfig, const char *name,
                                  struct kube_config *config, struct err *err)
{
    struct json_reader cluster;
    const char *server;
    enum err_code code = find_entry(kubeconfig, "clusters", "cluster", name, &cluster, err);
    if (code == ERR_OK)
        code = json_get_string(cluster, "server", &server, err);
    if (code == ERR_OK)
        code = json_opt_bool(cluster, "insecure-skip-tls-verify", false, &config->insecure, err);
    if (code != ERR_OK)
        return code;
    config->server = mem_strdup(server);
    size_t len = strlen(config->server);
    while (len > 0 && config->server[len - 1] == '/')
        config->server[--len] = '\0';
    return read_pem(kubeconfig, cluster, "certificate-authority", &config->ca, err);
}

static enum err_code read_user(const struct kubeconfig *kubeconfig, const char *name,
                               struct kube_config *config, struct err *err)
{
    struct json_reader user;
    const char *token, *file;
    enum err_code code = find_entry(kubeconfig, "users", "user", name, &user, err);
    if (code == ERR_OK &&
        (json_object_get(user.object, "exec") || json_object_get(user.object, "auth-provider")))
        return err_set(
            err, ERR_INVALID,
            "%s: user \"%s\" uses a credential plugin, which is not supported; use a token or a client certificate",
            kubeconfig->name, name);
    if (code == ERR_OK)
        code = json_opt_string(user, "token", NULL, &token, err);
    if (code == ERR_OK)
        code = json_opt_string(user, "tokenFile", NULL, &file, err);
    if (code != ERR_OK)
        return code;
    config->token = mem_strdup(token);
    if (file != NULL)
        code = read_trimmed_file(file, &config->token, err);
    if (code == ERR_OK)
        code = read_pem(kubeconfig, user, "client-certificate", &config->cert, err);
    if (code == ERR_OK)
        code = read_pem(kubeconfig, user, "client-key", &config->key, err);
    return code;
}

static enum err_code read_context(const struct kubeconfig *kubeconfig, struct kube_config *config,
                                  struct err *err)
{
    struct json_reader top = { .object = kubeconfig->tree, .name = kubeconfig->name };
    struct json_reader context;
    const char *current, *cluster, *user, *ns;
    enum err_code code = json_get_string(top, "current-context", &current, err);
    if (code == ERR_OK)
        code = find_entry(kubeconfig, "contexts", "context", current, &context, err);
    if (code == ERR_OK)
        code = json_get_string(context, "cluster", &cluster, err);
    if (code == ERR_OK)
        code = json_get_string(context, "user", &user, err);
    if (code == ERR_OK)
        code = json_opt_string(context, "namespace", NULL, &ns, err);
    if (code != ERR_OK)
        return code;
    config->ns = mem_strdup(ns);
    code = read_cluster(kubeconfig, cluster, config, err);
    return code == ERR_OK ? read_user(kubeconfig, user, config, err) : code;
}

enum err_code kube_config_parse(const char *bytes, size_t len, const char *name,
                                const char *directory, struct kube_config **ret_config,
                                struct err *err)
{
    auto_json json_t *tree = NULL;
    enum err_code code = yaml_parse(bytes, len, name, &tree, err);
    if (code != ERR_OK)
        return code;
    struct kubeconfig kubeconfig = { .tree = tree, .name = name, .directory = directory };
    struct kube_config *config = mem_struct(struct kube_config);
    code = read_context(&kubeconfig, config, err);
    if (code == ERR_OK)
        *ret_config = config;
    else
        kube_config_free(config);
    return code;
}

static enum err_code load_kubeconfig(const char *list, struct kube_config **ret_config,
                                     struct err *err)
{
    auto_free char *path = mem_strndup(list, strcspn(list, ":"));
    auto_text struct text content = text_new(LIMIT_FILE);
    enum err_code code = file_read(path, &content, err);
    if (code != ERR_OK)
        return code;
    auto_free char *directory = mem_strdup(path);
    char *slash = strrchr(directory, '/');
    if (slash != NULL)
        *slash = '\0';
    return kube_config_parse(text_str(&content), content.len, path, slash != NULL ? directory : ".",
                             ret_config, err);
}

enum err_code kube_config_load(struct kube_config **ret_config, struct err *err)
{
    const char *kubeconfig = getenv("KUBECONFIG");
    if (kubeconfig != NULL && kubeconfig[0] != '\0')
        return load_kubeconfig(kubeconfig, ret_config, err);
    struct kube_config *config = mem_struct(struct kube_config);
    enum err_code code = load_service_account(config, err);
    if (code == ERR_OK)
        *ret_config = config;
    else
        kube_config_free(config);
    return code;
}
