#include "upgrade/slots.h"

#include "base/clean.h"
#include "base/file.h"
#include "cluster/upgrade.h"
#include "upgrade/tool.h"

#define LOGICAL_SLOTS " FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary"

static const char ignored_sql[] = TOOL_READ_ONLY
    "SELECT 'slots', format('Logical slot %I will be lost, because pg_upgrade keeps slots only from"
    " PostgreSQL 17 on.', slot_name)" LOGICAL_SLOTS;

/* A consumer must confirm the end of WAL within 15 s, twice: one that confirms once a minute could
 * pass a single round by chance. pg_recvlogical confirms every 10 s, and at once at a shutdown. */
static const char unconfirmed_sql[] = TOOL_READ_ONLY
    "DO $$DECLARE goal pg_lsn; behind name[]; slow name[] := '{}'; BEGIN FOR round IN 1..2 LOOP"
    " goal := CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn() END;"
    " FOR attempt IN 1..150 LOOP"
    "  behind := ARRAY(SELECT slot_name" LOGICAL_SLOTS " AND active AND slot_name <> ALL (slow)"
    "   AND coalesce(confirmed_flush_lsn, '0/0') < goal);"
    "  EXIT WHEN behind = '{}'; PERFORM pg_sleep(0.1);"
    " END LOOP; slow := slow || behind;"
    " END LOOP; PERFORM set_config('pgvigil.slow', slow::text, true); END$$;"

    "SELECT slot_name, CASE WHEN NOT active THEN 'idle'"
    " WHEN slot_name = ANY (current_setting('pgvigil.slow')::name[]) THEN 'slow' END" LOGICAL_SLOTS;

static void judge_slot(struct findings *findings, const char *name, const char *state)
{
    const char *risk = NULL;
    if (text_equal(state, "idle"))
        risk = "and it has no consumer; start that, or drop the slot";
    else if (text_equal(state, "slow"))
        risk =
            "and its consumer did not confirm the end of WAL within 15 s; see docs/operate/major-upgrade.md#logical-slots";
    else if (upgrade_options_accept(findings->options, "slots"))
        risk =
            "although its consumer keeps up now; without this consent, the upgrade would be undone instead";
    if (risk != NULL)
        findings_note(
            findings, "slots",
            "Logical slot %s will be lost if it has unconfirmed changes at the pause, %s.", name,
            risk);
}

enum err_code slots_predict_losses(const char *bin, int major, struct findings *findings,
                                   bool *ret_slow, struct err *err)
{
    auto_text struct text values = text_new(LIMIT_FILE);
    if (major < UPGRADE_KEEPS_SLOTS_FROM)
        return findings_query(findings, bin, ignored_sql, err);
    enum err_code code = tool_query(bin, unconfirmed_sql, &values, err);
    for (const char *name, *state = NULL; (name = tool_next_value(&values, state)) != NULL &&
                                          (state = tool_next_value(&values, name)) != NULL;) {
        judge_slot(findings, name, state);
        *ret_slow |= text_equal(state, "slow");
    }
    return code;
}

/* pg_upgrade's own test, which works only in the slot's database. */
static enum err_code find_refused(const char *bin, struct text *lost, struct err *err)
{
    auto_text struct text names = text_new(LIMIT_FILE);
    enum err_code code = tool_query(bin, "SELECT DISTINCT database" LOGICAL_SLOTS, &names, err);
    for (const char *name = NULL;
         code == ERR_OK && (name = tool_next_value(&names, name)) != NULL;) {
        tool_use_database(name);
        code = tool_query(bin,
                          "SELECT slot_name FROM (SELECT *" LOGICAL_SLOTS
                          " AND database = current_database() OFFSET 0) s"
                          " WHERE CASE WHEN invalidation_reason IS NOT NULL THEN true"
                          " ELSE NOT binary_upgrade_logical_slot_has_caught_up(slot_name) END",
                          lost, err);
    }
    return code;
}

enum err_code slots_find_losses(const char *bin, struct inventory *inventory, struct text *lost,
                                struct err *err)
{
    enum err_code code = inventory->scope.from < UPGRADE_KEEPS_SLOTS_FROM
                             ? tool_query(bin, "SELECT slot_name" LOGICAL_SLOTS, lost, err)
                             : find_refused(bin, lost, err);
    for (const char *name = NULL; (name = tool_next_value(lost, name)) != NULL;)
        inventory_warn(
            inventory,
            "logical slot %s did not survive the upgrade; its consumer lacks what it had "
            "not received, and every change until the slot is created again",
            name);
    return code;
}

enum err_code slots_set_aside(const char *data, const struct text *lost, const char *directory,
                              struct err *err)
{
    char slots[LIMIT_PATH], from[LIMIT_PATH], to[LIMIT_PATH];
    enum err_code code = dir_make(directory, 0700, err);
    path_join(slots, data, "pg_replslot");
    for (const char *name = NULL; code == ERR_OK && (name = tool_next_value(lost, name)) != NULL;)
        code = dir_rename(path_join(from, slots, name), path_join(to, directory, name), err);
    return code;
}
