#include "sidecar/postgres/slots/rules/slot_copies.h"

#include <string.h>

#include "base/clean.h"
#include "json/json.h"

struct slot_copies slot_copies_compare(const struct slot_input *input)
{
    struct slot_copies copies = { "", "" };
    if (!input->use_slots || view_self_leads(input->view) || !input->status->reports_unusable)
        return copies;
    for (size_t i = input->specs->n; i-- > 0;) {
        const struct slot_spec *spec = slot_find_declaration(input, input->specs->item[i].name);
        if (spec == NULL || !spec->logical)
            continue;
        bool has_copy = slot_can_decode(slots_find(input->facts, spec->name));
        bool primary_can_use = !status_is_unusable(input->status, spec->name);
        if (!has_copy && primary_can_use)
            copies.lacks = spec->name;
        if (has_copy && !primary_can_use)
            copies.saves = spec->name;
    }
    return copies;
}

/* A subscriber names the slot of a table's first copy pg_SUBSCRIPTION_sync_TABLE_SYSTEM. */
static bool is_table_synchronization(const char *name)
{
    return text_starts_with(name, "pg_") && name[3] >= '0' && name[3] <= '9' &&
           text_starts_with(name + 3 + strspn(name + 3, "0123456789"), "_sync_");
}

/* A slot whose declaration has been removed is about to be dropped. */
static bool is_undeclared(const struct slot_input *input, const struct pg_slot_fact *slot)
{
    return slot->failover && !slot->lost && json_object_get(input->entries, slot->name) == NULL &&
           !slots_is_managed(input->managed, slot->name) && !slot_fact_is_ignored(input, slot) &&
           !is_table_synchronization(slot->name) &&
           !text_starts_with(slot->name, SLOT_RESERVED_PREFIX);
}

/* Both commands take the entry as JSON, in the shell's single quotes. */
static void add_declaration(struct text *to, const struct pg_slot_fact *slot, bool kubernetes)
{
    auto_text struct text entry = text_new(LIMIT_LOG_LINE);
    auto_json json_t *json = json_pack("{s:s,s:s?,s:s?}", "type", "logical", "database",
                                       slot->database, "plugin", slot->plugin);
    if (json == NULL) { /* a name that is not UTF-8 */
        text_add(to, "add it to the setting \"slots\"");
        return;
    }
    json_write(&entry, json);
    text_addf(to, "run: %sslots.%s=",
              kubernetes ? "helm upgrade RELEASE CHART --reuse-values --set-json 'settings."
                         : "pgvigilctl edit-config --force -s '",
              slot->name);
    for (const char *at = text_str(&entry); *at != '\0'; at++)
        text_addf(to, "%c%s", *at, *at == '\'' ? "\\''" : "");
    text_add(to, "'");
}

size_t slot_copies_find_undeclared(const struct slot_input *input, bool kubernetes,
                                   struct text *message)
{
    const struct pg_slot_fact *first = NULL;
    size_t n = 0;
    if (slots_task_role(input) != TASK_ROLE_LEAD || input->leader_is_standby)
        return 0;
    for (size_t i = 0; i < input->facts->n_slots; i++)
        if (is_undeclared(input, &input->facts->slots[i]) && n++ == 0)
            first = &input->facts->slots[i];
    if (first == NULL)
        return 0;
    text_addf(message, "replication slot %s", first->name);
    if (n > 1)
        text_addf(message, " (and %zu more)", n - 1);
    text_add(message, " asks for failover, but is not declared, so the next switchover or failover "
                      "can lose it. To keep it at its position, ");
    text_add(message, input->use_slots ? "" : "turn on postgresql.use_slots and ");
    add_declaration(message, first, kubernetes);
    return n;
}
