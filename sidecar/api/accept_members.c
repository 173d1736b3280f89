#include "sidecar/api/accept_members.h"

#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/keys.h"
#include "cluster/rest.h"
#include "json/json.h"

static void add_failsafe(const struct cluster *cluster, struct known_members *list)
{
    const char *value = cluster_value(cluster, KEY_FAILSAFE);
    auto_json json_t *failsafe = NULL;
    if (value == NULL || json_parse(value, strlen(value), KEY_FAILSAFE, &failsafe, NULL) != ERR_OK)
        return;
    for (void *iter = json_object_iter(failsafe); iter != NULL;
         iter = json_object_iter_next(failsafe, iter)) {
        const char *url = json_string_value(json_object_iter_value(iter));
        known_members_add(list, json_object_iter_key(iter), url != NULL ? url : "");
    }
}

static bool is_witness(const struct cluster *cluster, const char *name)
{
    char key[LIMIT_NAME * 2];
    (void)snprintf(key, sizeof(key), KEY_WITNESS "%s", name);
    return cluster_value(cluster, key) != NULL;
}

static void add_configured(const struct cluster *cluster, const struct config *config,
                           struct known_members *list)
{
    const struct config_managed_etcd *managed = &config->managed;
    for (size_t i = 0; i < managed->n; i++) {
        const struct config_member *member = &managed->members[i];
        char url[LIMIT_URL];
        (void)snprintf(url, sizeof(url), "%s" REST_PATRONI, member->api_url);
        bool self = managed->name != NULL && strcmp(managed->name, member->name) == 0;
        if (!self && !is_witness(cluster, member->name))
            known_members_add(list, member->name, url);
    }
}

/* This member is added first, so that no other source can add it, and is removed at the end. */
void accept_members(const struct machine *machine, const struct cluster *cluster,
                    const struct config *config, const char *own_url, struct known_members *list)
{
    const struct known_members *known = &machine->record.known.members;
    known_members_add(list, config->name, own_url);
    record_add_live_peers(&machine->view->dcs, list);
    add_failsafe(cluster, list);
    for (size_t i = 0; i < known->n; i++)
        known_members_add(list, known->member[i].name, known->member[i].api_url);
    add_configured(cluster, config, list);
    list->n--;
    memmove(&list->member[0], &list->member[1], list->n * sizeof(list->member[0]));
}
