#include "sidecar/relocation/address_record.h"

#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/url.h"
#include "sidecar/etcd_member/etcd_argv.h"
#include "sidecar/relocation/json_file.h"

void address_format(const char *url, char ret_address[LIMIT_URL])
{
    struct url parts = { .port = 0 };
    ret_address[0] = '\0';
    if (url == NULL ||
        !(url_has_scheme(url) ? url_parse(url, &parts)
                              : config_split_address(url, 0, parts.host, &parts.port)))
        return;
    bool v6 = strchr(parts.host, ':') != NULL;
    auto_text struct text address = text_new(LIMIT_URL - 1);
    text_addf(&address, "%s%s%s:%d", v6 ? "[" : "", parts.host, v6 ? "]" : "", parts.port);
    (void)text_copy(ret_address, LIMIT_URL, text_str(&address));
}

void addresses_of_config(const struct config *config, struct addresses *ret_addresses)
{
    const struct config_member *self = etcd_argv_self(&config->managed);
    const struct config_etcd *etcd = &config->etcd;
    struct addresses *to = ret_addresses;
    *to = (struct addresses){ .external = etcd->external };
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
        json_pack("{s:s,s:s,s:s,s:b,s:s,s:o}", "rest", addresses->rest, "peer", addresses->peer,
                  "local", addresses->local, "external", addresses->external, "prefix",
                  addresses->prefix, "etcd", etcd);
    enum err_code code = json_file_write(config->state_dir, ADDRESS_RECORD_FILE, json, err);
    if (code == ERR_OK && config->managed.marker_dir != NULL)
        code = json_file_write(config->managed.marker_dir, ADDRESS_RECORD_FILE, json, err);
    return code;
}
