#include "sidecar/postgres/declared/pass.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/alarm.h"
#include "postgres/database_name.h"
#include "sidecar/postgres/declared/sql.h"

enum {
    OBSERVE_MS = 10000,
    CHANGE_MS = 610000, /* a little more than statement_timeout */
    MAX_CHANGES = 3,    /* attempts to change one object in one pass */
    SQL_MAX = 65000,    /* below the limit of session_query */
};

/* lock_timeout is short because clients queue behind a statement that waits for a lock. Logging is
 * terse because the CONTEXT of an error can quote statements. */
static const char settings[] =
    "-c lock_timeout=2s -c statement_timeout=10min -c log_error_verbosity=terse" SESSION_SECRET;

struct pass {
    struct pass_spec spec;
    struct source *next;
    struct session *session;
    const char *database;             /* of the session; NULL: postgresql.database */
    char stored_name[4 * LIMIT_NAME]; /* of `database` */
    size_t task_index;
    unsigned changes; /* of the current task */
    size_t granted;   /* memberships that pgvigil had granted, as of the last query */
    bool present;     /* the task's object existed at the last query */
    bool no_ledger;
    bool *skipped; /* by task */
    size_t failures;
    struct text first_failures;
};

static void query_state(struct pass *pass);

static const struct task *current_task(const struct pass *pass)
{
    return &pass->spec.declared->tasks[pass->task_index];
}

static bool only_rechecks(const struct pass *pass)
{
    return pass->spec.states[pass->task_index] == TASK_RECHECKED;
}

static bool is_about_role(const struct task *task)
{
    return task->kind != TASK_DATABASE && task->kind != TASK_EXTENSION;
}

/* Skips the later tasks of a role or database that does not exist; they would only fail too. */
static void skip_dependents(struct pass *pass)
{
    const struct task *task = current_task(pass);
    for (size_t i = pass->task_index + 1; i < pass->spec.declared->n; i++) {
        const struct task *other = &pass->spec.declared->tasks[i];
        if (is_about_role(other) == is_about_role(task) && strcmp(other->name, task->name) == 0)
            pass->skipped[i] = true;
    }
}

static void next_task(struct pass *pass)
{
    pass->task_index++;
    source_trigger(pass->next);
}

static void fail_task(struct pass *pass, const char *cause, const char *remedy)
{
    const struct task *task = current_task(pass);
    auto_text struct text line = text_new(LIMIT_LOG_LINE);
    task_describe(task, &line);
    text_addf(&line, ": %s%s%s", cause, remedy != NULL ? "; " : "", remedy != NULL ? remedy : "");
    text_make_printable(line.data);
    if (pass->spec.log_failures)
        log_warn("roles: %s", text_str(&line));
    if (pass->failures++ == 0)
        text_addf(&pass->first_failures, "%.600s", text_str(&line));
    else if (pass->first_failures.len + 2 + line.len <= pass->first_failures.max)
        text_addf(&pass->first_failures, ". %s", text_str(&line));
    pass->no_ledger |= task->kind == TASK_RECORD_TABLES;
    if ((task->kind == TASK_ROLE || task->kind == TASK_DATABASE) && task->problem == NULL &&
        !pass->present)
        skip_dependents(pass);
    next_task(pass);
}

static void fail_task_with_error(struct pass *pass, const struct session_answer *answer)
{
    const char *cause = answer->err->text;
    if (text_starts_with(cause, "ERROR:  "))
        cause += strlen("ERROR:  ");
    fail_task(pass, cause, declared_sql_remedy(current_task(pass), answer->sqlstate));
}

static void on_change_applied(void *arg, const struct session_answer *answer)
{
    struct pass *pass = arg;
    if (answer->code == ERR_OK)
        query_state(pass);
    else
        fail_task_with_error(pass, answer);
}

static void finish_task(struct pass *pass)
{
    const struct pg_server *server = pass->spec.server;
    const struct task *task = current_task(pass);
    if (pass->changes > 0 && task->password != NULL && server->password_set != NULL)
        server->password_set(server->password_arg, task->name, task->password);
    if (pass->changes > 0) {
        auto_text struct text description = text_new(LIMIT_LOG_LINE);
        task_describe(task, &description);
        text_make_printable(description.data);
        log_info("roles: reconciled %s", text_str(&description));
    }
    /* Every pass checks who owns the records, because their database may have been replaced. */
    pass->spec.states[pass->task_index] =
        task->kind == TASK_RECORD_TABLES ? TASK_RECHECKED : TASK_SETTLED;
    next_task(pass);
}

static void apply_change(struct pass *pass, const json_t *state)
{
    const struct task *task = current_task(pass);
    auto_free char *verifier =
        task->password != NULL ? session_scram_verifier(pass->session, task->name, task->password)
                               : NULL;
    const struct task_facts facts = { state, pass->spec.bootstrap, verifier };
    auto_text struct text sql = text_new(SQL_MAX);
    struct err err;
    pass->present = json_true_at(state, "present");
    size_t granted = json_array_size(json_object_get(state, "granted"));
    if (pass->changes > 0 && granted < pass->granted)
        pass->changes = 1; /* many revocations take several rounds */
    pass->granted = granted;
    if (declared_sql_change(task, &facts, &sql, &err) != ERR_OK)
        fail_task(pass, err.text, NULL);
    else if (sql.overflow)
        fail_task(pass, "too many changes at once", "make them in smaller steps");
    else if (sql.len == 0 || (only_rechecks(pass) && declared_sql_only_records(text_str(&sql))))
        finish_task(pass);
    else if (only_rechecks(pass)) /* the change may be an emergency measure, or part of a restore */
        fail_task(pass, "it was changed or dropped with SQL", NULL);
    else if (pass->changes++ == MAX_CHANGES)
        fail_task(pass, "the change had no effect", "look for another program that reverts it");
    else
        session_run(pass->session, text_str(&sql), CHANGE_MS, on_change_applied, pass);
}

static void on_state_queried(void *arg, const struct session_answer *answer)
{
    struct pass *pass = arg;
    auto_json json_t *state = NULL;
    if (answer->code != ERR_OK) {
        fail_task_with_error(pass, answer);
        return;
    }
    const char *value = PQgetvalue(answer->result, 0, 0);
    if (json_parse(value, strlen(value), "state", &state, NULL) == ERR_OK)
        apply_change(pass, state);
    else
        fail_task(pass, "the catalog has text that is not valid UTF-8", "correct it with SQL");
}

static void query_state(struct pass *pass)
{
    auto_text struct text sql = text_new(SQL_MAX);
    text_add(&sql, SESSION_UNAUDITED);
    declared_sql_query_state(current_task(pass), &sql);
    session_query(pass->session,
                  &(struct session_query){
                      .sql = text_str(&sql),
                      .columns = 1,
                      .deadline = mono_add(loop_now(pass->spec.server->loop), OBSERVE_MS),
                      .done = on_state_queried,
                      .arg = pass,
                  });
}

/* Switches the only connection to `database`; an open one blocks its use as a template. */
static void use_database(struct pass *pass, const char *database)
{
    if (pass->session != NULL && text_equal(pass->database, database))
        return;
    const struct session_options options = { .database =
                                                 database != NULL ? pass->stored_name : NULL,
                                             .converts = true,
                                             .creates_objects = true,
                                             .audited = true,
                                             .application_name = "pgvigil_roles",
                                             .settings = settings };
    session_free(pass->session);
    pass->session = pg_server_session_with_options(pass->spec.server, options);
    pass->database = database;
}

static void enter_database(struct pass *pass, const char *stored_name)
{
    text_copy(pass->stored_name, sizeof(pass->stored_name), stored_name);
    use_database(pass, current_task(pass)->name);
    query_state(pass);
}

static void on_stored_name(void *arg, const struct session_answer *answer)
{
    struct pass *pass = arg;
    if (answer->code != ERR_OK && !text_starts_with(answer->sqlstate, "22"))
        fail_task_with_error(pass, answer);
    else
        enter_database(pass, PQntuples(answer->result) > 0 ? PQgetvalue(answer->result, 0, 0)
                                                           : current_task(pass)->name);
}

static void begin_extension_task(struct pass *pass)
{
    const char *name = current_task(pass)->name;
    auto_text struct text sql = text_new(SQL_MAX);
    if (text_equal(pass->database, name)) {
        query_state(pass);
    } else if (!database_name_needs_lookup(name)) {
        enter_database(pass, name);
    } else {
        use_database(pass, NULL);
        text_add(&sql, SESSION_UNAUDITED);
        database_name_lookup_sql(name, &sql);
        session_run(pass->session, text_str(&sql), OBSERVE_MS, on_stored_name, pass);
    }
}

static void start_current_task(void *arg)
{
    struct pass *pass = arg;
    while (pass->task_index < pass->spec.declared->n &&
           pass->spec.states[pass->task_index] == TASK_SETTLED)
        pass->task_index++;
    if (pass->task_index == pass->spec.declared->n) {
        pass->spec.done(pass->spec.arg, pass->failures, text_str(&pass->first_failures));
        return;
    }
    const struct task *task = current_task(pass);
    bool needs_ledger = is_about_role(task) && task->kind != TASK_ROLE;
    pass->changes = 0;
    pass->present = false;
    if (task->problem != NULL) {
        fail_task(pass, task->problem, NULL);
    } else if (pass->spec.bootstrap && task_bool_option(task, "after_bootstrap", false)) {
        skip_dependents(pass);
        next_task(pass);
    } else if (pass->skipped[pass->task_index] || (needs_ledger && pass->no_ledger)) {
        next_task(pass);
    } else if (task->kind == TASK_EXTENSION) {
        begin_extension_task(pass);
    } else {
        use_database(pass, NULL);
        query_state(pass);
    }
}

size_t pass_select_for_recheck(const struct declared_spec *spec, size_t from,
                               enum task_state *states)
{
    size_t next = 0, databases = 0;
    const char *last = NULL;
    for (size_t i = 0; i < spec->n; i++) {
        const struct task *task = &spec->tasks[i];
        bool extension = task->kind == TASK_EXTENSION;
        if (extension && i >= from && !text_equal(last, task->name)) {
            last = task->name;
            next = ++databases == RECHECK_DATABASES + 1 ? i : next;
        }
        if (states[i] == TASK_SETTLED && (!extension || (i >= from && next == 0)))
            states[i] = TASK_RECHECKED;
    }
    return next;
}

struct pass *pass_new(const struct pass_spec *spec)
{
    struct pass *pass = mem_struct(struct pass);
    pass->spec = *spec;
    pass->skipped = mem_array(spec->declared->n + 1, sizeof(bool));
    pass->first_failures = text_new(ALARM_TEXT_MAX - 128);
    pass->next = loop_defer(spec->server->loop, start_current_task, pass);
    source_trigger(pass->next);
    return pass;
}

struct pass *pass_free(struct pass *pass)
{
    if (pass == NULL)
        return NULL;
    session_free(pass->session);
    source_free(pass->next);
    text_done(&pass->first_failures);
    free(pass->skipped);
    free(pass);
    return NULL;
}
