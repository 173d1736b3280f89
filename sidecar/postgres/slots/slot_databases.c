#include "sidecar/postgres/slots/slot_databases.h"

#include <stdlib.h>

#include "base/clean.h"
#include "base/mem.h"
#include "postgres/database_name.h"
#include "sidecar/postgres/upkeep.h"
#include "json/json.h"

enum { QUERY_MS = 3000, PERIOD_MS = 3000 };

struct slot_databases {
    struct upkeep upkeep;
    json_t *names; /* maps each to its stored name, or to null */
    void *at;      /* the entry that is being looked up */
    bool changed;
};

static void look_up(struct slot_databases *databases, void *at);

static void on_answer(void *arg, const struct session_answer *answer)
{
    struct slot_databases *databases = arg;
    void *at = databases->at;
    const char *stored =
        PQntuples(answer->result) > 0 ? PQgetvalue(answer->result, 0, 0) : json_object_iter_key(at);
    if ((answer->code == ERR_OK || text_starts_with(answer->sqlstate, "22")) &&
        !text_equal(json_string_value(json_object_iter_value(at)), stored)) {
        json_object_iter_set_new(databases->names, at, json_string_nocheck(stored));
        databases->changed = true;
    }
    look_up(databases, json_object_iter_next(databases->names, at));
}

static void look_up(struct slot_databases *databases, void *at)
{
    auto_text struct text sql = text_new(LIMIT_FRAME / 2);
    databases->at = at;
    upkeep_schedule_in(&databases->upkeep, PERIOD_MS);
    if (at == NULL && databases->changed)
        pg_server_changed(databases->upkeep.server);
    if (at == NULL)
        return;
    database_name_lookup_sql(json_object_iter_key(at), &sql);
    session_run(databases->upkeep.session, text_str(&sql), QUERY_MS, on_answer, databases);
}

bool slot_databases_update(struct slot_databases *databases)
{
    const struct pg_server *server = databases->upkeep.server;
    if (session_busy(databases->upkeep.session))
        return false;
    bool changed = databases->changed;
    databases->changed = false;
    if (!changed && probe_state(server->probe)->queryable &&
        upkeep_is_due(&databases->upkeep, loop_now(server->loop)))
        look_up(databases, json_object_iter(databases->names));
    return changed;
}

static void translate_entry(struct slot_databases *databases, const json_t *known, json_t *entry)
{
    const char *name = json_string_or_empty(entry, "database");
    json_t *stored = json_object_get(known, name);
    if (!database_name_needs_lookup(name))
        return;
    json_object_set(databases->names, name, stored != NULL ? stored : json_null());
    if (json_is_string(stored))
        json_object_set(entry, "database", stored);
    else
        databases->upkeep.due = (struct mono){ 0 };
}

void slot_databases_translate(struct slot_databases *databases, json_t **ret_slots,
                              json_t **ret_ignored)
{
    const struct settings *settings = databases->upkeep.server->settings;
    auto_json json_t *known = take(databases->names);
    const char *name;
    json_t *entry;
    size_t i;
    if (session_busy(databases->upkeep.session)) {
        upkeep_cancel(&databases->upkeep);
        databases->upkeep.due = (struct mono){ 0 };
    }
    databases->names = json_object();
    *ret_slots = json_deep_copy(settings->slots);
    *ret_ignored = json_deep_copy(settings->ignore_slots);
    json_object_foreach (*ret_slots, name, entry)
        translate_entry(databases, known, entry);
    json_array_foreach (*ret_ignored, i, entry)
        translate_entry(databases, known, entry);
}

bool slot_databases_are_known(const struct slot_databases *databases)
{
    const char *name;
    json_t *stored;
    json_object_foreach (databases->names, name, stored)
        if (json_is_null(stored))
            return false;
    return !databases->changed;
}

struct slot_databases *slot_databases_new(const struct pg_server *server)
{
    struct slot_databases *databases = mem_struct(struct slot_databases);
    databases->upkeep =
        (struct upkeep){ .server = server, .session = pg_server_session(server, NULL) };
    return databases;
}

struct slot_databases *slot_databases_free(struct slot_databases *databases)
{
    if (databases == NULL)
        return NULL;
    upkeep_done(&databases->upkeep);
    json_decref(databases->names);
    free(databases);
    return NULL;
}
