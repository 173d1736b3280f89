#include "ctl/init/derive.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/url.h"
#include "ctl/init/configs.h"
#include "settings/config.h"
#include "json/json.h"

#define VOTERS "pgvigil.etcd.members"

/* ---- addresses ---- */

static json_t *with_port(struct text *address, int port)
{
    if (port != 0)
        text_addf(address, ":%d", port);
    return json_string(text_str(address));
}

static void move_connect_address(json_t *section, const struct machine *machine)
{
    auto_text struct text address = text_new(2 * LIMIT_URL);
    char host[LIMIT_URL];
    int port = 0;
    (void)config_split_address(json_string_or_empty(section, "connect_address"), 0, host, &port);
    url_add_host(&address, machine->host);
    json_object_set_new(section, "connect_address", with_port(&address, port));
}

static bool is_wildcard(const char *host)
{
    return host[0] == '\0' || text_equal(host, "*") || text_equal(host, "0.0.0.0") ||
           text_equal(host, "::");
}

/* Keeps the model's choice between all addresses and its own, and its loopback addresses. */
static void move_listen_address(json_t *section, const struct machine *machine)
{
    auto_text struct text address = text_new(2 * LIMIT_URL), loopbacks = text_new(LIMIT_URL);
    char hosts[LIMIT_URL], *rest = hosts;
    bool on_all = false;
    int port;
    if (!config_split_address(json_string_or_empty(section, "listen"), 0, hosts, &port))
        return;
    while (rest != NULL) {
        const char *host = strsep(&rest, ",");
        on_all |= is_wildcard(host);
        if (inventory_is_loopback(host)) {
            text_add(&loopbacks, ",");
            url_add_host(&loopbacks, host);
        }
    }
    url_add_host(&address, on_all ? machine_wildcard(machine) : machine->host);
    if (!on_all)
        text_add(&address, text_str(&loopbacks));
    json_object_set_new(section, "listen", with_port(&address, port));
}

/* ---- the voters ---- */

json_t *derive_find_voter(const json_t *config, const char *name)
{
    json_t *voter;
    size_t i;
    json_array_foreach (json_at_path(config, VOTERS), i, voter)
        if (text_equal(json_string_at(voter, "name"), name))
            return voter;
    return NULL;
}

bool derive_voter_is_at(const json_t *voter, const char *host)
{
    struct url url;
    return url_parse(json_string_or_empty(voter, "api_url"), &url) &&
           strcasecmp(url.host, host) == 0;
}

/* An entry that has the address already stays as it is, because etcd may use a network of its own. */
static void move_vote(json_t *config, const struct machine *machine, const char *predecessor)
{
    static const char *const keys[] = { "peer_url", "client_url", "api_url" };
    json_t *voter = derive_find_voter(config, machine->name);
    if (voter == NULL)
        voter = derive_find_voter(config, predecessor);
    json_object_set_new(voter, "name", json_string(machine->name));
    if (derive_voter_is_at(voter, machine->host))
        return;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        struct url url;
        if (!url_parse(json_string_or_empty(voter, keys[i]), &url))
            continue;
        auto_text struct text moved = text_newf(2 * LIMIT_URL, "%s://", url.scheme);
        url_add_host(&moved, machine->host);
        json_object_set_new(voter, keys[i], with_port(&moved, url.port));
    }
}

/* ---- the configuration ---- */

static void keep_only(json_t *section, const char *const *keys)
{
    const char *key;
    json_t *value;
    void *next;
    json_object_foreach_safe (section, next, key, value) {
        const char *const *kept = keys;
        while (*kept != NULL && !text_equal(*kept, key))
            kept++;
        if (*kept == NULL)
            json_object_del(section, key);
    }
}

/* It is safe only together with the tags. */
static void remove_replay_delay(json_t *parameters)
{
    const char *name;
    json_t *value;
    void *next;
    json_object_foreach_safe (parameters, next, name, value)
        if (strcasecmp(name, "recovery_min_apply_delay") == 0)
            json_object_del(parameters, name);
}

json_t *derive_config(const json_t *model, const struct machine *machine, const char *predecessor)
{
    json_t *config = json_deep_copy(model);
    if (machine->kind == MACHINE_WITNESS) {
        keep_only(config, (const char *const[]){ "scope", "namespace", "name", "log", "restapi",
                                                 "ctl", "pgvigil", NULL });
        keep_only(json_object_get(config, "pgvigil"),
                  (const char *const[]){ "tls", "etcd", "check_addresses", NULL });
    }
    if (!text_equal(json_string_at(model, "name"), machine->name)) {
        json_object_del(config, "tags");
        json_object_del(config, "site");
        remove_replay_delay(json_at_path(config, "postgresql.recovery_conf"));
        remove_replay_delay(json_at_path(config, "postgresql.parameters"));
    }
    json_object_set_new(config, "name", json_string(machine->name));
    json_object_del(json_object_get(config, "postgresql"), "name");
    json_object_del(json_at_path(config, "pgvigil.etcd"), "name");
    json_t *const servers[] = { json_object_get(config, "restapi"),
                                json_object_get(config, "postgresql") };
    for (size_t i = 0; i < sizeof(servers) / sizeof(servers[0]); i++) {
        move_listen_address(servers[i], machine);
        move_connect_address(servers[i], machine);
    }
    move_vote(config, machine, predecessor);
    return config;
}

/* ---- searches ---- */

static void visit_below(const char *path, json_t *json, derive_visit_fn *visit, void *arg)
{
    const char *key;
    json_t *value;
    size_t i;
    if (json_is_string(json))
        visit(arg, path, json_string_value(json));
    json_array_foreach (json, i, value)
        visit_below(path, value, visit, arg);
    json_object_foreach (json, key, value) {
        auto_text struct text below =
            text_newf(LIMIT_PATH, "%s%s%s", path, path[0] != '\0' ? "." : "", key);
        visit_below(text_str(&below), value, visit, arg);
    }
}

void derive_visit_strings(json_t *config, derive_visit_fn *visit, void *arg)
{
    visit_below("", config, visit, arg);
}

struct address_search {
    char host[LIMIT_URL];
    json_t *keys; /* as a set */
};

static bool continues_host(char c)
{
    return isalnum((unsigned char)c) || c == '.' || c == '-';
}

static void find_address(void *arg, const char *key, const char *value)
{
    const struct address_search *search = arg;
    if (text_starts_with(key, VOTERS) || text_starts_with(key, "bootstrap."))
        return;
    for (const char *at = value; (at = strstr(at, search->host)) != NULL; at++)
        if ((at == value || !continues_host(at[-1])) && !continues_host(at[strlen(search->host)]))
            json_object_set_new(search->keys, key, json_true());
}

void derive_list_models_addresses(json_t *config, const json_t *model, struct text *to)
{
    auto_json json_t *keys = json_object();
    struct address_search search = { .keys = keys };
    const char *key;
    json_t *value;
    int port;
    if (text_equal(json_text_at_path(config, "restapi.connect_address"),
                   json_text_at_path(model, "restapi.connect_address")) ||
        !config_split_address(json_text_at_path(model, "restapi.connect_address"), 0, search.host,
                              &port) ||
        search.host[0] == '\0')
        return;
    derive_visit_strings(config, find_address, &search);
    json_object_foreach (keys, key, value)
        text_addf(to, "%s%s", to->len > 0 ? ", " : "", key);
}
