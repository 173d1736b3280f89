#include "sidecar/postgres/probe/probe_lists.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/list.h"
#include "base/mem.h"
#include "json/json.h"

void probe_lists_done(struct probe_lists *lists)
{
    free(lists->slots);
    free(lists->senders);
    free(lists->settings);
    *lists = (struct probe_lists){ .slots = NULL };
}

/* The name of a role or database may be in another encoding than UTF-8. NULL: unreadable. */
static json_t *parse_rows(const char *json)
{
    json_t *rows = json[0] == '\0' ? json_array() : json_loads(json, 0, NULL);
    if (rows != NULL)
        return rows;
    auto_free char *printable = mem_strdup(json);
    text_make_printable(printable);
    return json_loads(printable, 0, NULL);
}

static const char *string_at(const json_t *row, size_t index)
{
    const char *text = json_string_value(json_array_get(row, index));
    return text != NULL ? text : "";
}

static lsn_t lsn_at(const json_t *row, size_t index)
{
    lsn_t lsn = LSN_NONE;
    return lsn_parse(string_at(row, index), &lsn) ? lsn : LSN_NONE;
}

/* ---- slots ---- */

static void read_slot(const json_t *row, struct pg_slot_fact *slot)
{
    *slot = (struct pg_slot_fact){
        .physical = strcmp(string_at(row, 1), "physical") == 0,
        .active_pid = (int)json_integer_value(json_array_get(row, 2)),
        .restart_lsn = lsn_at(row, 3),
        .lost = strcmp(string_at(row, 4), "lost") == 0,
        .has_xmin = !json_is_null(json_array_get(row, 6)),
        .confirmed_lsn = lsn_at(row, 9),
        .failover = json_is_true(json_array_get(row, 10)),
        .synced = json_is_true(json_array_get(row, 11)),
    };
    slot->active = slot->active_pid != 0;
    slot->stale = json_is_true(json_array_get(row, 5)) && slot->failover && !slot->synced;
    text_copy(slot->name, sizeof(slot->name), string_at(row, 0));
    text_copy(slot->plugin, sizeof(slot->plugin), string_at(row, 7));
    text_copy(slot->database, sizeof(slot->database), string_at(row, 8));
}

enum err_code probe_lists_read_slots(struct probe_lists *lists, const char *json,
                                     struct pg_facts *facts, struct err *err)
{
    auto_json json_t *rows = parse_rows(json);
    if (!json_is_array(rows))
        return err_set(err, ERR_PROTOCOL, "cannot read the list of replication slots");
    facts->n_slots = json_array_size(rows);
    facts->slots = list_reserve(lists->slots, lists->slots_capacity, facts->n_slots);
    for (size_t i = 0; i < facts->n_slots; i++)
        read_slot(json_array_get(rows, i), &facts->slots[i]);
    named_sort(facts->slots, facts->n_slots, sizeof(*facts->slots));
    return ERR_OK;
}

/* ---- senders ---- */

static void read_sender(const json_t *row, struct pg_walsender_fact *fact)
{
    *fact = (struct pg_walsender_fact){
        .pid = (int)json_integer_value(json_array_get(row, 0)),
        .sync_priority = (int)json_integer_value(json_array_get(row, 6)),
    };
    text_copy(fact->usename, sizeof(fact->usename), string_at(row, 1));
    text_copy(fact->application_name, sizeof(fact->application_name), string_at(row, 2));
    text_copy(fact->client_addr, sizeof(fact->client_addr), string_at(row, 3));
    text_copy(fact->state, sizeof(fact->state), string_at(row, 4));
    text_copy(fact->sync_state, sizeof(fact->sync_state), string_at(row, 5));
}

static bool holds_slot(const struct pg_facts *facts, const struct pg_walsender_fact *sender)
{
    char name[LIMIT_NAME];
    member_slot_name(sender->application_name, name);
    const struct pg_slot_fact *slot = named_find(facts->slots, facts->n_slots, name);
    return slot != NULL && slot->physical && slot->active_pid == sender->pid;
}

/* Keeps one entry for each name. PostgreSQL compares standby names without regard to case. */
static void add_sender(struct pg_view *view, const struct pg_facts *facts,
                       const struct pg_walsender_fact *fact, const json_t *row)
{
    struct walsender sender = {
        .streaming = strcmp(fact->state, "streaming") == 0,
        .only_one = true,
        .holds_slot = holds_slot(facts, fact),
        .sync = strcmp(fact->sync_state, "sync") == 0 || strcmp(fact->sync_state, "quorum") == 0,
        .sync_priority = fact->sync_priority,
        .flush = lsn_at(row, 7),
        .replay = lsn_at(row, 8),
    };
    text_copy(sender.name, sizeof(sender.name), fact->application_name);
    for (size_t i = 0; i < view->n_walsenders; i++) {
        struct walsender *other = &view->walsenders[i];
        if (strcasecmp(other->name, sender.name) != 0)
            continue;
        if (sender.holds_slot)
            *other = sender;
        other->only_one = false;
        return;
    }
    if (view->n_walsenders < LIMIT_MEMBERS)
        view->walsenders[view->n_walsenders++] = sender;
}

static bool is_among(const struct names *names, const char *name)
{
    for (size_t i = 0; i < names->n; i++)
        if (strcasecmp(names->name[i], name) == 0)
            return true;
    return false;
}

enum rank { RANK_MEMBER, RANK_SYNCHRONOUS, RANK_OTHER, RANKS };

static enum rank sender_rank(const char *name, const struct names *members,
                             const struct pg_view *view)
{
    if (is_among(members, name))
        return RANK_MEMBER;
    return is_among(&view->primary.sync_names_list, name) ? RANK_SYNCHRONOUS : RANK_OTHER;
}

enum err_code probe_lists_read_senders(struct probe_lists *lists, const char *json,
                                       const struct names *members, struct pg_facts *facts,
                                       struct pg_view *view, struct err *err)
{
    auto_json json_t *rows = parse_rows(json);
    if (!json_is_array(rows))
        return err_set(err, ERR_PROTOCOL, "cannot read the list of WAL senders");
    facts->walsenders =
        list_reserve(lists->senders, lists->senders_capacity, json_array_size(rows));
    facts->n_walsenders = view->n_walsenders = 0;
    for (enum rank rank = 0; rank < RANKS; rank++) {
        for (size_t i = 0; i < json_array_size(rows); i++) {
            const json_t *row = json_array_get(rows, i);
            if (sender_rank(string_at(row, 2), members, view) != rank)
                continue;
            struct pg_walsender_fact *fact = &facts->walsenders[facts->n_walsenders++];
            read_sender(row, fact);
            add_sender(view, facts, fact, row);
        }
    }
    return ERR_OK;
}

/* ---- parameters ---- */

void probe_lists_keep_settings(struct probe_lists *lists, struct probe_state *state)
{
    list_reserve(lists->settings, lists->settings_capacity, state->n_settings);
    for (size_t i = 0; i < state->n_settings; i++)
        lists->settings[i] = state->settings[i];
    state->settings = lists->settings;
}

void probe_lists_read_settings(struct probe_lists *lists, const char *json,
                               struct probe_state *state)
{
    auto_json json_t *rows = parse_rows(json);
    state->n_settings = json_array_size(rows);
    state->settings = list_reserve(lists->settings, lists->settings_capacity, state->n_settings);
    for (size_t i = 0; i < state->n_settings; i++) {
        const json_t *row = json_array_get(rows, i);
        struct probe_setting *setting = &state->settings[i];
        setting->pending = json_is_true(json_array_get(row, 2));
        text_copy(setting->name, sizeof(setting->name), string_at(row, 0));
        text_copy(setting->value, sizeof(setting->value), string_at(row, 1));
    }
    state->settings_round++;
}
