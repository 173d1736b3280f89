#include "sidecar/postgres/slots/slot_advice.h"

#include "base/clean.h"
#include "sidecar/postgres/slots/rules/slot_copies.h"
#include "json/json.h"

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

size_t slot_advise_declaration(const struct slot_input *input, bool kubernetes,
                               struct text *message)
{
    const struct pg_slot_fact *first = NULL;
    size_t n = slot_copies_find_undeclared(input, &first);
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
