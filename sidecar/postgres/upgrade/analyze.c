#include "sidecar/postgres/upgrade/analyze.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clean.h"

enum {
    FIRST_THAT_KEEPS_STATISTICS = 18,
    LIST_MS = 60000,
    ANALYZE_MS = 24 * 3600 * 1000,
    RETRY_MS = 2000
};

static void find_next_database(struct upgrade_analyze *analyze);

/* A plain ANALYZE ends at the first table that fails. This one leaves its failures in a setting.
 * Warnings are public, and only a message about names or syntax is sure to quote no row. */
static const char each_table_sql[] =
    "DO $$DECLARE name text; failures text[] := '{}'; BEGIN"
    " FOR name IN SELECT oid::regclass FROM pg_class"
    "  WHERE relkind IN ('r', 'm', 'p') AND relpersistence <> 't' LOOP"
    "  BEGIN EXECUTE 'ANALYZE ' || name; EXCEPTION WHEN OTHERS THEN"
    "   IF to_regclass(name) IS NOT NULL THEN"
    "    failures := failures || (name || ': ' || CASE WHEN sqlstate ~ '^(42|3F)' THEN sqlerrm"
    "     ELSE 'SQLSTATE ' || sqlstate || ', whose message is in the PostgreSQL log' END);"
    "    RAISE LOG 'ANALYZE % failed: %', name, sqlerrm; END IF; END;"
    "  COMMIT;"
    " END LOOP;"
    " PERFORM set_config('pgvigil.failures', failures::text, false); END$$";
static const char failures_sql[] = "SELECT unnest(current_setting('pgvigil.failures')::text[])";

static struct session *session_of_pass(const struct upgrade_analyze *analyze)
{
    return analyze->pass == ANALYZE_ROUGHLY ? analyze->rough : analyze->full;
}

static void note_failure(struct upgrade_analyze *analyze, const char *cause)
{
    if (analyze->pass != ANALYZE_FULLY)
        return;
    auto_text struct text line =
        text_newf(LIMIT_FILE,
                  "ANALYZE failed in database \"%s\": %s. Correct that (an index's function "
                  "may need ALTER FUNCTION ... SET search_path), and run ANALYZE there",
                  analyze->database, cause);
    text_make_printable(line.data);
    text_add(&line, "\n");
    upgrade_warnings_add(analyze->warnings, text_str(&line));
    analyze->failed = true;
}

/* Each row is a failure. */
static void on_analyzed(void *arg, const struct session_answer *answer)
{
    struct upgrade_analyze *analyze = arg;
    if (answer->code != ERR_OK)
        note_failure(analyze, answer->err->text);
    for (int row = 0; answer->code == ERR_OK && row < PQntuples(answer->result); row++)
        note_failure(analyze, PQgetvalue(answer->result, row, 0));
    analyze->done_oid = analyze->oid;
    session_close(analyze->rough);
    session_close(analyze->full);
    find_next_database(analyze);
}

static void on_each_table(void *arg, const struct session_answer *answer)
{
    if (answer->code != ERR_OK)
        on_analyzed(arg, answer);
    else
        session_run(session_of_pass(arg), failures_sql, LIST_MS, on_analyzed, arg);
}

static void on_first_attempt(void *arg, const struct session_answer *answer)
{
    if (answer->code == ERR_OK)
        on_analyzed(arg, answer);
    else
        session_run(session_of_pass(arg), each_table_sql, ANALYZE_MS, on_each_table, arg);
}

static void on_next_database(void *arg, const struct session_answer *answer)
{
    struct upgrade_analyze *analyze = arg;
    if (answer->code != ERR_OK) {
        upkeep_schedule_in(&analyze->upkeep, RETRY_MS);
    } else if (PQntuples(answer->result) == 0) {
        analyze->pass++;
        analyze->done_oid = 0;
        session_close(analyze->upkeep.session);
        pg_server_changed(analyze->upkeep.server);
    } else {
        analyze->oid = strtoll(PQgetvalue(answer->result, 0, 0), NULL, 10);
        session_copy_column(answer->result, 1, analyze->database, sizeof(analyze->database));
        session_run(session_of_pass(analyze), "ANALYZE", ANALYZE_MS, on_first_attempt, analyze);
    }
}

static void find_next_database(struct upgrade_analyze *analyze)
{
    char sql[LIMIT_URL];
    (void)snprintf(sql, sizeof(sql),
                   "SELECT oid, datname FROM pg_database WHERE oid > '%" PRId64 "'"
                   " AND datallowconn AND datname <> 'template1' ORDER BY oid LIMIT 1",
                   analyze->done_oid);
    session_run(analyze->upkeep.session, sql, LIST_MS, on_next_database, analyze);
}

void upgrade_analyze_update(struct upgrade_analyze *analyze, struct view *view)
{
    const struct upgrade *record = &view->dcs.upgrade;
    enum task_role role = record->phase == UPGRADE_COMMITTED && !upgrade_is_restore(record)
                              ? declared_objects_task_role(view)
                              : TASK_ROLE_NONE;
    if (upkeep_set_role(&analyze->upkeep, role)) {
        upkeep_cancel(&analyze->upkeep);
        session_close(analyze->rough);
        session_close(analyze->full);
        analyze->pass = record->to < FIRST_THAT_KEEPS_STATISTICS && view->memory.upgrade.running
                            ? ANALYZE_ROUGHLY
                            : ANALYZE_FULLY;
        analyze->done_oid = 0;
        analyze->failed = false;
    }
    if (role != TASK_ROLE_LEAD)
        return;
    view->upgrade.has_statistics = analyze->pass != ANALYZE_ROUGHLY;
    view->upgrade.analyzed = analyze->pass == ANALYZE_DONE;
    view->upgrade.analyze_failed = analyze->failed;
    if (analyze->pass != ANALYZE_DONE && !session_busy(analyze->rough) &&
        !session_busy(analyze->full) && upkeep_is_due(&analyze->upkeep, view->now))
        find_next_database(analyze);
}

/* ANALYZE releases each table's lock only if it is a query's one statement, so SET cannot be used. */
void upgrade_analyze_init(struct upgrade_analyze *analyze, const struct pg_server *server,
                          struct upgrade_warnings *warnings)
{
    struct session_options options = { .database = analyze->database, .audited = true };
    analyze->warnings = warnings;
    analyze->upkeep =
        (struct upkeep){ .server = server, .session = pg_server_session(server, NULL) };
    analyze->full = pg_server_session_with_options(server, options);
    options.settings = "-c default_statistics_target=1 -c vacuum_cost_delay=0";
    analyze->rough = pg_server_session_with_options(server, options);
}

void upgrade_analyze_done(struct upgrade_analyze *analyze)
{
    session_free(analyze->rough);
    session_free(analyze->full);
    upkeep_done(&analyze->upkeep);
}
