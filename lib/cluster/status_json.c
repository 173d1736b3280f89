#include <string.h>

#include "base/list.h"
#include "cluster/keys.h"
#include "cluster/status.h"
#include "json_kind.h"
#include "json/json.h"

#define PRIMARY "pgvigil_primary"
#define SLOT_SYNC "pgvigil_slot_sync"
#define UNUSABLE "pgvigil_unusable_slots"
#define UNDECLARED "pgvigil_undeclared_slots"

void status_slots_from_json(const json_t *slots, struct status *status)
{
    status->n_slots = 0;
    for (void *pair = json_first_pair(slots); pair != NULL; pair = json_next_pair(slots, pair)) {
        const json_t *lsn = json_object_iter_value(pair);
        struct slot_position slot = { .lsn = (lsn_t)json_integer_value(lsn) };
        if (is_json_nonnegative_int(lsn) &&
            text_copy(slot.name, sizeof(slot.name), json_object_iter_key(pair)))
            *list_append(status->slots, status->n_slots, status->slots_capacity) = slot;
    }
    named_sort(status->slots, status->n_slots, sizeof(*status->slots));
}

static void read_names(const json_t *names, void (*add)(struct status *, const char *),
                       struct status *status)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        const json_t *name = json_array_get(names, i);
        if (is_json_string(name) && json_string_length(name) < LIMIT_NAME)
            add(status, json_string_value(name));
    }
}

static enum err_code read_status_object(const json_t *object, struct status *status,
                                        struct err *err)
{
    struct json_reader reader = { .object = object, .name = KEY_STATUS };
    const json_t *slots, *retain;
    int64_t optime;
    enum err_code code = json_opt_int(reader, "optime", 0, &optime, err);
    if (code == ERR_OK)
        code = json_opt_object(reader, "slots", &slots, err);
    if (code == ERR_OK)
        code = json_opt_array(reader, "retain_slots", &retain, err);
    if (code == ERR_OK && optime < 0)
        code = err_set(err, ERR_PROTOCOL, "status: optime: negative");
    if (code != ERR_OK)
        return code;
    status->optime = (lsn_t)optime;
    (void)text_copy(status->primary, sizeof(status->primary),
                    json_string_or_empty(object, PRIMARY));
    status->slot_sync = json_true_at(object, SLOT_SYNC);
    status_slots_from_json(slots, status);
    status->reports_unusable = json_object_get(object, UNUSABLE) != NULL;
    read_names(json_object_get(object, UNUSABLE), status_mark_unusable, status);
    read_names(json_object_get(object, UNDECLARED), status_add_undeclared, status);
    read_names(retain, status_add_retained, status);
    return ERR_OK;
}

enum err_code status_from_json(const char *bytes, size_t len, struct status *status,
                               struct err *err)
{
    auto_json json_t *json = NULL;
    struct status read = { .optime = LSN_NONE };
    enum err_code code = json_parse(bytes, len, KEY_STATUS, &json, err);
    if (code != ERR_OK)
        return code;
    if (is_json_nonnegative_int(json))
        read.optime = (lsn_t)json_integer_value(json);
    else
        code = read_status_object(json, &read, err);
    if (code != ERR_OK)
        return code;
    status_done(status);
    *status = read;
    return ERR_OK;
}

json_t *status_slots_to_json(const struct status *status)
{
    json_t *slots = json_object();
    for (size_t i = 0; i < status->n_slots; i++)
        json_object_set_new(slots, status->slots[i].name,
                            json_integer((json_int_t)status->slots[i].lsn));
    return slots;
}

static json_t *names_to_json(const struct slot_position *slots, size_t n)
{
    json_t *names = json_array();
    for (size_t i = 0; i < n; i++)
        json_array_append_new(names, json_string(slots[i].name));
    return names;
}

void status_write(struct text *to, const struct status *status)
{
    auto_json json_t *object = json_object();
    json_object_set_new(object, "optime", json_integer((json_int_t)status->optime));
    if (status->primary[0] != '\0')
        json_object_set_new(object, PRIMARY, json_string(status->primary));
    json_set_nonempty(object, "current_site", status->site);
    if (status->n_slots > 0)
        json_object_set_new(object, "slots", status_slots_to_json(status));
    if (status->n_retain > 0) {
        json_t *retain = json_array();
        for (size_t i = 0; i < status->n_retain; i++)
            json_array_append_new(retain, json_string(status->retain[i]));
        json_object_set_new(object, "retain_slots", retain);
    }
    if (status->slot_sync)
        json_object_set_new(object, SLOT_SYNC, json_true());
    if (status->reports_unusable)
        json_object_set_new(object, UNUSABLE, names_to_json(status->unusable, status->n_unusable));
    if (status->n_undeclared > 0)
        json_object_set_new(object, UNDECLARED,
                            names_to_json(status->undeclared, status->n_undeclared));
    json_write(to, object);
}
