#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/url.h"
#include "config_sections.h"
#include "json/json.h"

/* ---- managed members ---------------------------------------------------------------- */

const struct config_member *config_own_member(const struct config_managed_etcd *managed)
{
    for (size_t at = 0; managed->name != NULL && at < managed->n; at++) {
        if (strcmp(managed->members[at].name, managed->name) == 0)
            return &managed->members[at];
    }
    return NULL;
}

static enum err_code read_member_field(const json_t *member, size_t i, const char *key,
                                       char **ret_url, struct err *err)
{
    const char *url = json_string_at(member, key);
    if (url == NULL || url[0] == '\0')
        return err_set(err, ERR_INVALID, "pgvigil.etcd.members: member %zu has no %s", i + 1, key);
    if (strcmp(key, "name") != 0 && !text_starts_with(url, "http://") &&
        !text_starts_with(url, "https://"))
        return err_set(err, ERR_INVALID,
                       "pgvigil.etcd.members: member %zu: %s: expected http://host:port, not %s",
                       i + 1, key, url);
    if (strlen(url) >= LIMIT_URL)
        return err_set(err, ERR_INVALID, "pgvigil.etcd.members: member %zu: %s is too long", i + 1,
                       key);
    *ret_url = mem_strdup(url);
    return ERR_OK;
}

static enum err_code read_member(struct config_managed_etcd *managed, const json_t *from,
                                 struct err *err)
{
    struct config_member *member = &managed->members[managed->n];
    size_t i = managed->n++;
    enum err_code code = read_member_field(from, i, "name", &member->name, err);
    if (code == ERR_OK)
        code = read_member_field(from, i, "peer_url", &member->peer_url, err);
    if (code == ERR_OK)
        code = read_member_field(from, i, "client_url", &member->client_url, err);
    if (code == ERR_OK)
        code = read_member_field(from, i, "api_url", &member->api_url, err);
    if (code == ERR_OK && strlen(member->name) >= LIMIT_NAME)
        code =
            err_set(err, ERR_INVALID, "pgvigil.etcd.members: member %zu: name is too long", i + 1);
    return code;
}

/* Rejects two members that share a name or a URL, because etcd could not tell them apart. */
static enum err_code check_members_unique(const struct config_managed_etcd *managed,
                                          struct err *err)
{
    for (size_t i = 0; i < managed->n; i++)
        for (size_t j = 0; j < i; j++) {
            const struct config_member *a = &managed->members[i], *b = &managed->members[j];
            if (strcmp(a->name, b->name) == 0 || strcmp(a->peer_url, b->peer_url) == 0 ||
                strcmp(a->client_url, b->client_url) == 0)
                return err_set(err, ERR_INVALID,
                               "pgvigil.etcd.members: members %zu and %zu share a name or a URL",
                               j + 1, i + 1);
        }
    return ERR_OK;
}

/* Finds the local etcd member. A node that is not listed runs none, which is an error only if
 * pgvigil.etcd.name is set. */
static enum err_code find_local_member(struct config *config, struct err *err)
{
    struct config_managed_etcd *managed = &config->managed;
    const char *name = managed->name != NULL ? managed->name : config->name;
    for (size_t i = 0; i < managed->n; i++)
        if (text_equal(managed->members[i].name, name)) {
            if (managed->name == NULL)
                managed->name = mem_strdup(name);
            if (managed->data_dir == NULL || managed->data_dir[0] != '/')
                return err_set(err, ERR_INVALID, "pgvigil.etcd.data_dir: must be an absolute path");
            return ERR_OK;
        }
    if (managed->name != NULL)
        return err_set(err, ERR_INVALID,
                       "pgvigil.etcd.name: %s is not listed in pgvigil.etcd.members", name);
    return ERR_OK;
}

static enum err_code read_members(struct config *config, struct text *warnings, struct err *err)
{
    struct config_managed_etcd *managed = &config->managed;
    const json_t *member;
    size_t i;
    enum err_code code = ERR_OK;

    if (json_array_size(managed->tree) == 0 || json_array_size(managed->tree) > LIMIT_MEMBERS)
        return err_set(err, ERR_INVALID, "pgvigil.etcd.members: must list 1 to %d members",
                       LIMIT_MEMBERS);
    json_array_foreach (managed->tree, i, member) {
        if (code == ERR_OK)
            code = read_member(managed, member, err);
    }
    if (code == ERR_OK)
        code = check_members_unique(managed, err);
    if (code == ERR_OK)
        code = find_local_member(config, err);
    if (code == ERR_OK && managed->n != 3)
        text_addf(warnings,
                  "pgvigil.etcd.members: %zu members; three are recommended, to tolerate "
                  "the loss of one\n",
                  managed->n);
    return code;
}

/* ---- endpoints ---------------------------------------------------------------------- */

static enum err_code add_endpoint(struct config_etcd *etcd, const char *host, struct err *err)
{
    struct text endpoint = text_new(LIMIT_URL - 1);
    char name[LIMIT_URL];
    int port;
    if (url_has_scheme(host)) {
        text_add(&endpoint, host);
    } else if (!config_split_address(host, 2379, name, &port)) {
        return err_set(err, ERR_INVALID, "etcd3: expected host:port, not %s", host);
    } else {
        text_addf(&endpoint, "%s://", etcd->protocol == NULL ? "http" : etcd->protocol);
        url_add_host(&endpoint, name);
        text_addf(&endpoint, ":%d", port);
    }
    if (endpoint.overflow || etcd->endpoints.n == LIMIT_ENDPOINTS) {
        text_done(&endpoint);
        return err_set(err, ERR_INVALID, "etcd3: at most %d endpoints of %d bytes", LIMIT_ENDPOINTS,
                       LIMIT_URL - 1);
    }
    if (endpoint.len > 0 && endpoint.data[endpoint.len - 1] == '/')
        endpoint.data[endpoint.len - 1] = '\0';
    text_list_add(&etcd->endpoints, text_take(&endpoint));
    return ERR_OK;
}

static bool is_dns_name(const char *text, size_t max)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    return strlen(text) <= max && text[strspn(text, allowed)] == '\0';
}

static enum err_code check_srv(struct config_etcd *etcd, struct err *err)
{
    enum { DOMAIN_MAX = 200, SUFFIX_MAX = 46 }; /* these keep the SRV name within DNS limits */
    if (etcd->srv != NULL && etcd->srv[0] == '\0')
        free(take(etcd->srv));
    if (etcd->srv == NULL)
        return ERR_OK;
    if (!is_dns_name(etcd->srv, DOMAIN_MAX) || strstr(etcd->srv, "._tcp.") != NULL)
        return err_set(err, ERR_INVALID,
                       "etcd3.srv: expected a domain such as example.com, without the "
                       "_etcd-client._tcp part, not %s",
                       etcd->srv);
    if (etcd->srv_suffix != NULL && !is_dns_name(etcd->srv_suffix, SUFFIX_MAX))
        return err_set(err, ERR_INVALID, "etcd3.srv_suffix: expected one word, not %s",
                       etcd->srv_suffix);
    return ERR_OK;
}

static enum err_code read_external_etcd(struct config_etcd *etcd, struct err *err)
{
    enum err_code code = ERR_OK;
    if (etcd->protocol != NULL && strcmp(etcd->protocol, "http") != 0 &&
        strcmp(etcd->protocol, "https") != 0)
        return err_set(err, ERR_INVALID, "etcd3.protocol: expected http or https, not %s",
                       etcd->protocol);
    etcd->external = true;
    for (size_t i = 0; i < etcd->hosts.n && code == ERR_OK; i++)
        code = add_endpoint(etcd, etcd->hosts.item[i], err);
    if (etcd->hosts.n == 0 && etcd->host != NULL)
        code = add_endpoint(etcd, etcd->host, err);
    else if (etcd->hosts.n == 0 && etcd->url != NULL)
        code = add_endpoint(etcd, etcd->url, err);
    else if (etcd->hosts.n == 0 && etcd->proxy != NULL)
        code = add_endpoint(etcd, etcd->proxy, err);
    if (code == ERR_OK)
        code = check_srv(etcd, err);
    if (code == ERR_OK && etcd->endpoints.n == 0 && etcd->srv == NULL)
        code = err_set(err, ERR_INVALID,
                       "etcd3: set hosts to a list of host:port, or srv to a domain");
    if (code == ERR_OK && etcd->cert == NULL && etcd->key != NULL)
        code = err_set(err, ERR_INVALID, "etcd3: key requires cert");
    if (code == ERR_OK && (etcd->username == NULL) != (etcd->password == NULL))
        code = err_set(err, ERR_INVALID, "etcd3: set both username and password, or neither");
    return code;
}

static void set_endpoints_from_members(struct config *config)
{
    struct config_etcd *etcd = &config->etcd;
    const struct config_managed_etcd *managed = &config->managed;
    for (size_t i = 0; i < managed->n && i < LIMIT_ENDPOINTS; i++)
        text_list_add(&etcd->endpoints, mem_strdup(managed->members[i].client_url));
    etcd->cacert = mem_strdup(managed->ca);
    etcd->cert = mem_strdup(managed->cert);
    etcd->key = mem_strdup(managed->key);
}

enum err_code config_complete_etcd(struct config *config, struct text *warnings, struct err *err)
{
    bool external = !json_is_null(json_object_get(config->tree, "etcd3")) &&
                    json_object_get(config->tree, "etcd3") != NULL;
    if (external && config->managed.tree != NULL)
        return err_set(err, ERR_INVALID,
                       "etcd3 and pgvigil.etcd: etcd cannot be both external and managed; "
                       "remove one of the two");
    if (external)
        return read_external_etcd(&config->etcd, err) == ERR_OK ? config_complete_tls(config, err)
                                                                : ERR_INVALID;
    if (config->managed.tree == NULL && json_object_get(config->tree, "etcd") != NULL)
        return err_set(err, ERR_INVALID,
                       "etcd is not configured: the section etcd is for the v2 API, which is not "
                       "supported; rename it to etcd3. Keys written through v2 are not visible "
                       "there, so do not mix the two in one cluster");
    if (config->managed.tree == NULL)
        return err_set(err, ERR_INVALID,
                       "etcd is not configured; set etcd3.hosts (external etcd) or "
                       "pgvigil.etcd.members (managed)");
    enum err_code code = read_members(config, warnings, err);
    if (code == ERR_OK)
        code = config_complete_tls(config, err);
    if (code == ERR_OK)
        set_endpoints_from_members(config);
    return code;
}
