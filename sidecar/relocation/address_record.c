#include "sidecar/relocation/address_record.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/url.h"
#include "sidecar/etcd_member/etcd_argv.h"
#include "sidecar/etcd_member/stored_members.h"
#include "sidecar/relocation/json_file.h"

void address_format(const char *url, char ret_address[LIMIT_URL])
{
    struct url parts = { .port = 0 };
    ret_address[0] = '\0';
    if (url == NULL ||
        !(url_has_scheme(url) ? url_parse(url, &parts)
                              : config_split_address(url, 0, parts.host, &parts.port)))
        return;
    auto_text struct text address = text_new(LIMIT_URL - 1);
    url_add_host(&address, parts.host);
    text_addf(&address, ":%d", parts.port);
    (void)text_copy(ret_address, LIMIT_URL, text_str(&address));
}

void addresses_of_config(const struct config *config, struct addresses *ret_addresses)
{
    const struct config_member *self = config_own_member(&config->managed);
    const struct config_etcd *etcd = &config->etcd;
    struct addresses *to = ret_addresses;
    *to = (struct addresses){ .external = etcd->external };
    (void)text_copy(to->name, sizeof(to->name), config->name);
    address_format(config->restapi.connect_address, to->rest);
    address_format(self != NULL ? self->peer_url : NULL, to->peer);
    (void)text_copy(to->prefix, sizeof(to->prefix), config->prefix);
    for (size_t i = 0; i < config->managed.n; i++)
        address_format(config->managed.members[i].peer_url, to->etcd[to->n++]);
    for (size_t i = 0; etcd->external && i < etcd->endpoints.n; i++)
        address_format(etcd->endpoints.item[i], to->etcd[to->n++]);
    if (etcd->external && etcd->srv != NULL)
        (void)text_copy(to->etcd[to->n++], LIMIT_URL, etcd->srv);
}

static void copy_string(char *to, size_t size, const json_t *value)
{
    (void)text_copy(to, size, json_is_string(value) ? json_string_value(value) : "");
}

bool address_record_read(const char *dir, struct addresses *ret_addresses)
{
    auto_json json_t *json = json_file_read(dir, ADDRESS_RECORD_FILE);
    const json_t *etcd = json_object_get(json, "etcd");
    struct addresses *to = ret_addresses;
    if (!json_is_array(etcd))
        return false;
    *to = (struct addresses){ .external = json_true_at(json, "external") };
    copy_string(to->name, sizeof(to->name), json_object_get(json, "name"));
    copy_string(to->rest, sizeof(to->rest), json_object_get(json, "rest"));
    copy_string(to->peer, sizeof(to->peer), json_object_get(json, "peer"));
    copy_string(to->local, sizeof(to->local), json_object_get(json, "local"));
    copy_string(to->prefix, sizeof(to->prefix), json_object_get(json, "prefix"));
    for (; to->n < json_array_size(etcd) && to->n < sizeof(to->etcd) / LIMIT_URL; to->n++)
        copy_string(to->etcd[to->n], LIMIT_URL, json_array_get(etcd, to->n));
    return true;
}

enum err_code address_record_write(const struct config *config, const struct addresses *addresses,
                                   struct err *err)
{
    json_t *etcd = json_array();
    for (size_t i = 0; i < addresses->n; i++)
        json_array_append_new(etcd, json_string(addresses->etcd[i]));
    auto_json json_t *json =
        json_pack("{s:s,s:s,s:s,s:s,s:b,s:s,s:o}", "name", addresses->name, "rest", addresses->rest,
                  "peer", addresses->peer, "local", addresses->local, "external",
                  addresses->external, "prefix", addresses->prefix, "etcd", etcd);
    enum err_code code = json_file_write(config->state_dir, ADDRESS_RECORD_FILE, json, err);
    if (code == ERR_OK && config->managed.marker_dir != NULL)
        code = json_file_write(config->managed.marker_dir, ADDRESS_RECORD_FILE, json, err);
    return code;
}

/* ---- the former addresses ---- */

static void add_etcd_address(struct addresses *to, const char *address)
{
    for (size_t i = 0; i < to->n; i++)
        if (strcmp(to->etcd[i], address) == 0)
            return;
    if (to->n < sizeof(to->etcd) / LIMIT_URL)
        (void)text_copy(to->etcd[to->n++], LIMIT_URL, address);
}

struct search {
    const char *name;
    const struct addresses *now;
    struct addresses *former;
    bool unchanged;
    bool named; /* former->peer is from an entry with this member's name */
};

/* Collects former addresses from one member entry in etcd's database. Freed pages can hold older
 * entries too, so any entry with the current address means no change. If none has this member's
 * name, as after a restore under another Helm release name, another member's entry is used. */
static void on_stored_member(void *arg, const char *name, const char *peer_url)
{
    struct search *search = arg;
    char address[LIMIT_URL];
    address_format(peer_url, address);
    if (address[0] == '\0')
        return;
    add_etcd_address(search->former, address);
    search->unchanged |= strcasecmp(address, search->now->peer) == 0;
    if (!search->named)
        memcpy(search->former->peer, address, LIMIT_URL);
    search->named |= strcmp(name, search->name) == 0;
}

/* Sets former->rest to the former etcd peer's host with the REST API's present port. */
static void guess_former_rest_address(const struct addresses *now, struct addresses *former)
{
    const char *port = strrchr(now->rest, ':');
    auto_text struct text rest = text_new(LIMIT_URL - 1);
    text_addf(&rest, "%.*s%s", (int)(strrchr(former->peer, ':') - former->peer), former->peer,
              port != NULL ? port : "");
    (void)text_copy(former->rest, LIMIT_URL, text_str(&rest));
}

static bool infer_addresses_from_etcd_data(const struct config *config, const struct addresses *now,
                                           struct addresses *former)
{
    struct search search = { .name = config->managed.name, .now = now, .former = former };
    char host[LIMIT_URL];
    int port;
    *former = (struct addresses){ .n = 0 };
    (void)stored_members_each(config->managed.data_dir, on_stored_member, &search, NULL);
    if (former->n == 0)
        return false;
    if (!search.unchanged) {
        guess_former_rest_address(now, former);
        return true;
    }
    *former = *now;
    /* etcd listens on a peer URL's IP address, so that was this machine's. */
    if (config_split_address(now->peer, 0, host, &port) &&
        (text_is_address(host) || strchr(host, ':') != NULL))
        memcpy(former->local, host, LIMIT_URL);
    return true;
}

/* True if all data members that state.json remembers are now configured with different addresses.
 * This member is then assumed to have moved with them. */
static bool infer_move_from_state_file(const struct config *config, struct addresses *former)
{
    auto_json json_t *state = json_file_read(config->state_dir, "state.json");
    const json_t *members = json_object_get(state, "members");
    bool found = false;
    for (size_t i = 0; i < config->managed.n; i++) {
        const struct config_member *member = &config->managed.members[i];
        char remembered[LIMIT_URL], configured[LIMIT_URL];
        address_format(json_string_at(members, member->name), remembered);
        address_format(member->api_url, configured);
        if (remembered[0] != '\0' && !relocation_addresses_clearly_differ(remembered, configured))
            return false;
        found |= remembered[0] != '\0';
    }
    *former = (struct addresses){ .rest = FORMER_ADDRESS_UNKNOWN };
    return found;
}

bool former_addresses_find(const struct config *config, const struct addresses *now,
                           struct addresses *ret_former)
{
    struct addresses beside_etcd;
    bool recorded = address_record_read(config->state_dir, ret_former);
    bool etcd_knows = config->managed.name != NULL &&
                      (address_record_read(config->managed.marker_dir, &beside_etcd) ||
                       infer_addresses_from_etcd_data(config, now, &beside_etcd));
    if (etcd_knows && (!recorded || relocation_address_has_changed(&beside_etcd, now, false)))
        *ret_former = beside_etcd;
    /* Only the Helm chart is sure to use the same address in state.json and in the member list. */
    bool may_guess = config->managed.name != NULL || getenv("KUBERNETES_SERVICE_HOST") != NULL;
    return recorded || etcd_knows || (may_guess && infer_move_from_state_file(config, ret_former));
}
