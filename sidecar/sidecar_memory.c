/* What the volume remembers of the store (S6), and what a person's accept makes of it. */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "sidecar/api/control_accept.h"
#include "sidecar/sidecar_failsafe.h"
#include "sidecar/sidecar_internal.h"
#include "json/json.h"

static void memory_read(void *arg, enum err_code code, const struct store_memory *memory,
                        const struct err *err)
{
    if (code != ERR_OK)
        log_error("state: %s; this member cannot become primary. Repair the state file and "
                  "restart the sidecar",
                  err->text);
    sidecar_send(arg, &(struct machine_event){ MACHINE_RECORD_LOADED,
                                               .loaded = { code == ERR_OK ? memory : NULL } });
}

void sidecar_read_memory(struct sidecar *sidecar)
{
    sidecar->state_file = state_file_new(sidecar->loop, sidecar->config->state_dir);
    state_file_read(sidecar->state_file, memory_read, sidecar);
}

static void memory_written(void *arg, enum err_code code, const struct store_memory *memory,
                           const struct err *err)
{
    struct sidecar *sidecar = arg;
    (void)memory;
    /* A volume that is full or read-only: said once. */
    if (code != ERR_OK && !record_is_failing(&sidecar->machine.record))
        log_error("state: %s; this member cannot become primary until the state file is written. "
                  "Check that its volume is writable and not full",
                  err->text);
    const struct machine_event event = { MACHINE_RECORDED,
                                         .recorded = { loop_now(sidecar->loop), code == ERR_OK } };
    sidecar_send(sidecar, &event);
}

void sidecar_write_memory(struct sidecar *sidecar)
{
    state_file_write(sidecar->state_file, &sidecar->machine.record.writing, memory_written,
                     sidecar);
}

/* --- a person's accept --- */

static void add_failsafe(const struct sidecar *sidecar, struct known_members *list)
{
    const char *value = cluster_value(sidecar->cluster, "failsafe");
    auto_json json_t *failsafe = NULL;
    if (value == NULL || json_parse(value, strlen(value), "failsafe", &failsafe, NULL) != ERR_OK)
        return;
    for (void *iter = json_object_iter(failsafe); iter != NULL;
         iter = json_object_iter_next(failsafe, iter)) {
        const char *url = json_string_value(json_object_iter_value(iter));
        known_members_add(list, json_object_iter_key(iter), url != NULL ? url : "");
    }
}

static bool is_witness(const struct sidecar *sidecar, const char *name)
{
    char key[LIMIT_NAME * 2];
    (void)snprintf(key, sizeof(key), "pgvigil/witness/%s", name);
    return cluster_value(sidecar->cluster, key) != NULL;
}

static void add_configured(const struct sidecar *sidecar, struct known_members *list)
{
    const struct config_managed_etcd *managed = &sidecar->config->managed;
    for (size_t i = 0; i < managed->n; i++) {
        const struct config_member *member = &managed->members[i];
        char url[LIMIT_URL];
        (void)snprintf(url, sizeof(url), "%s/patroni", member->api_url);
        bool self = managed->name != NULL && strcmp(managed->name, member->name) == 0;
        if (!self && !is_witness(sidecar, member->name))
            known_members_add(list, member->name, url);
    }
}

/* Self goes in first, so that it is not added by another way, and out again. */
static void whom_to_ask(void *arg, struct known_members *list)
{
    const struct sidecar *sidecar = arg;
    const struct store_view *store = &sidecar->view->store;
    const struct known_members *known = &sidecar->machine.record.known.members;
    struct member self = { .pause = false };
    sidecar_urls(sidecar, &self);
    known_members_add(list, sidecar->config->name, self.api_url);
    record_add_present(store, list);
    add_failsafe(sidecar, list);
    for (size_t i = 0; i < known->n; i++)
        known_members_add(list, known->member[i].name, known->member[i].api_url);
    add_configured(sidecar, list);
    list->n--;
    memmove(&list->member[0], &list->member[1], list->n * sizeof(list->member[0]));
}

/* S6: a person has looked at the store that is there and trusts it. Where it knows no cluster, that is an order
 * to make it this member's. */
static void accepted(void *arg)
{
    sidecar_send(arg, &(struct machine_event){ .kind = MACHINE_ACCEPT });
}

void sidecar_accept_new(struct sidecar *sidecar)
{
    sidecar->control_accept = control_accept_new(&(struct control_accept_spec){
        .loop = sidecar->loop,
        .http = sidecar->http,
        .tls = sidecar->peer_tls,
        .state = sidecar_api_newest,
        .state_arg = sidecar,
        .members = whom_to_ask,
        .accepted = accepted,
        .arg = sidecar,
    });
    control_accept_install(sidecar->control_accept, &sidecar->control);
}
