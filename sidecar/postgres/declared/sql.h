#pragma once
/* The SQL of a task: a query for the object's state, and the statements that bring that state
 * closer to the declared one. Every name is quoted. Written for sessions with
 * search_path=pg_catalog. No I/O. */
#include "sidecar/postgres/declared/spec.h"

/* Appends a query that returns the current state of the task's object as one JSON value. */
void declared_sql_query_state(const struct task *task, struct text *sql);

struct task_facts {
    const json_t *state;
    bool bootstrap;       /* the cluster is new, and post_bootstrap has not succeeded yet */
    const char *verifier; /* of the task's password */
};

/* Appends the statements that change the object; nothing if it already matches the declaration.
 * Errors: ERR_INVALID, with the remedy. */
enum err_code declared_sql_change(const struct task *task, const struct task_facts *facts,
                                  struct text *sql, struct err *err);
/* Returns advice for the administrator about a server error. */
const char *declared_sql_remedy(const struct task *task, const char *sqlstate);
/* True if that result of declared_sql_change only updates pgvigil's records, as the object matches. */
bool declared_sql_only_records(const char *change);
