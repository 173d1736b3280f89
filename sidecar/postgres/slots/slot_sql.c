#include "sidecar/postgres/slots/slot_sql.h"

#include "base/clean.h"
#include "sidecar/postgres/probe/session.h"

const char *const slot_sql_stop_sync =
    "SELECT pg_terminate_backend(pid) FROM pg_stat_get_activity(NULL)"
    " WHERE wait_event ILIKE 'libpqwalreceiver%' AND pg_is_in_recovery()"
    " AND (backend_type = 'slotsync worker' OR application_name = 'pgvigil_sweep')";

bool slot_may_reserve_wal(const char *slot, const struct pg_facts *facts)
{
    struct names standbys = { .n = 0 };
    int any;
    char name[LIMIT_NAME];
    (void)sync_names_parse(facts->sync_names, &standbys, &any);
    for (size_t i = 0; i < standbys.n; i++) {
        member_slot_name(standbys.name[i], name);
        if (text_equal(name, slot))
            return false;
    }
    return true;
}

static void add_create_slot_sql(struct text *sql, const struct slot_spec *slot,
                                const struct pg_facts *facts)
{
    auto_free char *plugin = session_quote_literal(slot->plugin);
    if (slot->logical)
        text_addf(sql, "SELECT pg_create_logical_replication_slot('%s', %s%s)", slot->name, plugin,
                  facts->server_version >= 170000 ? ", failover => true" : "");
    else
        text_addf(sql, "SELECT pg_create_physical_replication_slot('%s', %s)", slot->name,
                  slot_may_reserve_wal(slot->name, facts) ? "true" : "false");
    text_addf(sql, " WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = '%s')",
              slot->name);
}

static void add_trial_sql(struct text *sql, const struct slot_spec *slot)
{
    auto_free char *plugin = session_quote_literal(slot->plugin);
    text_addf(
        sql,
        "SELECT pg_drop_replication_slot((pg_create_logical_replication_slot('" SLOT_RESERVED_PREFIX
        "trial', %s, temporary => true)).slot_name) WHERE true",
        plugin);
}

/* An invalidated slot is not worth a spare. If the copy fails, the drop does not run. */
void slot_sql_replace_by_spare(struct text *sql, const char *name)
{
    char spare[LIMIT_NAME];
    text_addf(sql,
              "SELECT pg_copy_logical_replication_slot(slot_name, '%s') FROM pg_replication_slots"
              " WHERE slot_name = '%s' AND NOT synced AND pg_is_in_recovery()"
              " AND invalidation_reason IS NULL;"
              "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
              " WHERE slot_name = '%s' AND NOT synced AND pg_is_in_recovery()",
              slot_spare_name(name, spare), name, name);
}

void slot_sql_settle_spare(struct text *sql, const char *name)
{
    char spare[LIMIT_NAME];
    slot_spare_name(name, spare);
    text_addf(
        sql,
        "SELECT pg_copy_logical_replication_slot(slot_name, '%s') FROM pg_replication_slots"
        " WHERE slot_name = '%s' AND wal_status <> 'lost' AND confirmed_flush_lsn IS NOT NULL"
        " AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = '%s' AND NOT temporary);"
        "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
        " WHERE slot_name = '%s'",
        name, spare, name, spare);
}

/* A declaration may change just before or after its database is renamed. The slot therefore stays
 * if it has moved, and the statement fails if the declared database does not exist. */
static void add_drop_slot_sql(struct text *sql, const struct slot_spec *slot)
{
    auto_free char *database = session_quote_literal(slot->database);
    auto_free char *declared = session_quote_literal(slot->declared_database);
    text_addf(sql,
              "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
              " WHERE slot_name = '%s' AND NOT active",
              slot->name);
    if (slot->declared_database[0] != '\0')
        text_addf(sql, " AND database = %s AND has_database_privilege(%s::text, 'CONNECT')",
                  database, declared);
}

/* Advances all slots in one statement, as each scan of pg_replication_slots visits every slot. */
static void add_advance_slots_sql(struct text *sql, const struct slot_tasks *tasks)
{
    char lsn[LSN_TEXT_MAX];
    text_add(sql, SESSION_UNAUDITED
             "SELECT pg_replication_slot_advance(slot_name, target) FROM (VALUES ");
    for (size_t i = 0; i < tasks->n; i++)
        text_addf(sql, "%s('%s'::name, '%s'::pg_lsn)", i > 0 ? ", " : "", tasks->item[i].slot.name,
                  lsn_format(tasks->item[i].lsn, lsn));
    text_addf(sql,
              ") AS wanted (slot_name, target) JOIN pg_replication_slots USING (slot_name)"
              " WHERE NOT active AND %s < target",
              tasks->item[0].slot.logical ? "confirmed_flush_lsn" : "restart_lsn");
}

void slot_sql_add_batch(struct text *sql, const struct slot_tasks *tasks,
                        const struct pg_facts *facts)
{
    const struct slot_task *task = &tasks->item[0];
    const char *name = task->slot.name;
    switch (task->action) {
    case SLOT_CREATE:
        if (task->trial)
            add_trial_sql(sql, &task->slot);
        else
            add_create_slot_sql(sql, &task->slot, facts);
        break;
    case SLOT_SETTLE_SPARE:
        slot_sql_settle_spare(sql, name);
        return;
    case SLOT_DROP:
        add_drop_slot_sql(sql, &task->slot);
        break;
    case SLOT_ADVANCE:
        add_advance_slots_sql(sql, tasks);
        break;
    case SLOT_ENABLE_FAILOVER:
        text_addf(sql,
                  "SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots"
                  " WHERE slot_name = '%s' AND NOT failover AND (NOT active"
                  " OR active_pid IN (SELECT pid FROM pg_stat_replication))",
                  name);
        break;
    case SLOT_WAKE_SYNC:
        /* An idle worker sleeps for up to 30 s, and a failed one is down for 10 s. The function
         * hangs if it runs out of slots. */
        text_addf(sql,
                  "SELECT CASE WHEN EXISTS (SELECT FROM pg_stat_get_activity(NULL)"
                  " WHERE backend_type = 'slotsync worker') THEN pg_reload_conf()::text"
                  " WHEN (SELECT count(*) FROM pg_replication_slots) + %zu"
                  " <= current_setting('max_replication_slots')::int"
                  " THEN pg_sync_replication_slots()::text END WHERE true",
                  task->room);
        break;
    case SLOT_SEED:
    case SLOT_COPY:
    case SLOT_REMOVE_FILES:
    case SLOT_RAISE_ALARM:
        return;
    }
    text_addf(sql, " AND %spg_is_in_recovery();", facts->in_recovery ? "" : "NOT ");
}

void slot_sql_enable_failover(struct text *sql, const char *name)
{
    text_addf(sql, "ALTER_REPLICATION_SLOT \"%s\" (FAILOVER true)", name);
}
