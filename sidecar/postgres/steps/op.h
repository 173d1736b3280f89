#pragma once
/* An operation is the execution of one PostgreSQL step. It is built from thread pool jobs,
 * programs, guard requests, queries and delays. At most one of each kind runs at a time, and
 * freeing the operation cancels them. Private to the implementations of steps. */
#include "sidecar/core/plan/step_op.h"
#include "sidecar/postgres/conf/conf_manager.h"

struct pg_op;

typedef void op_fn(struct pg_op *op);
typedef void op_after_fn(struct pg_op *op, enum err_code code, const struct err *err);
typedef void op_answer_fn(struct pg_op *op, const struct session_answer *answer);
typedef void op_tool_fn(struct pg_op *op, const struct tool_result *result);
typedef void op_line_fn(struct pg_op *op, const char *line);

struct pg_op {
    struct step_op base; /* must be first: the owner frees the operation through it */
    struct steps_postgres *steps;

    /* The modules that every step may use. Others are passed as arguments (step_list.h). */
    const struct pg_server *server;
    struct pg_conf *conf;
    struct datadir_scan *scan;
    const struct scan_result *found; /* the result of the last data directory scan */
    struct passwords *passwords;
    struct pg_activity *activity;
    struct session *admin;  /* a superuser session for the step's queries */
    struct session *commit; /* the session for test commits (op_probe_commit) */

    struct step step;
    struct plan_memory *memory;
    struct mono began, deadline;
    bool writes;    /* it modifies PGDATA or the staging directory, so it needs the lock (G3) */
    op_fn *cleanup; /* called when the operation is freed; may be NULL */

    /* Copied from the view when the operation starts. */
    char host[LIMIT_URL]; /* host of member step.name; "": not known */
    int port;
    char api_url[LIMIT_URL];
    bool takes_https;
    char source_lost[LIMIT_REASON]; /* its findings of damage (H2) */
    bool remote;           /* step.name is a standby cluster's remote; without a host, an archive */
    bool source_recovers;  /* the source may be in recovery, and need not be a primary */
    lsn_t source_position; /* the WAL position that member step.name publishes */
    bool nostream;         /* this member's nostream tag */
    uint64_t system_id;    /* the cluster's system identifier; 0: not known */
    lsn_t position;        /* of this member's WAL */
    uint32_t timeline, used_timeline; /* this member's, and the last that may be in use (V3) */
    bool repository;                  /* WAL is archived to the built-in backup repository */
    bool reinit;                      /* an administrator has requested a reinit */
    bool from_leader;                 /* that reinit must use pg_basebackup from the leader */
    uint64_t predecessor;             /* the system identifier before an upgrade; 0: none */
    bool superseded;                  /* the data is from before a restore in place */
    struct guard_cookie cookie;

    /* Set by op.c. */
    step_done_fn *done;
    void *arg;
    enum err_code code;
    struct err err;
    struct op_state *states;
    struct source *finish;
    struct source *timer;
    op_fn *begin, *tick;
    struct source *work;
    void *job;
    struct tool_call *tool;
    op_tool_fn *tool_done;
    op_line_fn *tool_line;
    struct op_ticket *ticket;
    op_answer_fn *answered, *probe_answered;
};

/* Calls `begin` from the loop, once the guard holds the lock if the step needs it. */
void op_begin(struct pg_op *op, const struct step_call *call, op_fn *begin);
/* Cancels whatever is running. */
void op_free(struct pg_op *op);

/* The operation's instance of `type`, a struct in which a step keeps its state between callbacks.
 * It starts zeroed, and lives as long as the operation. */
#define op_state(op, type) ((type *)op_state_named(op, #type, sizeof(type)))
void *op_state_named(struct pg_op *op, const char *name, size_t size);
/* Returns a copy that lives as long as the operation. */
const char *op_keep_text(struct pg_op *op, const char *text);

/* These end the operation. The owner is notified from the loop, and `op` must not be used
 * afterwards. */
void op_done(struct pg_op *op);
void op_fail(struct pg_op *op, enum err_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Fails the operation with `code` and the text of `err`. */
void op_fail_with(struct pg_op *op, enum err_code code, const struct err *err);
/* Fails the operation unless `code` is ERR_OK. Returns whether it has failed. */
bool op_fail_if_error(struct pg_op *op, enum err_code code, const struct err *err);
op_after_fn op_finish; /* op_done or op_fail_with, depending on the code */
op_answer_fn op_finish_query;
op_after_fn op_finish_and_rescan; /* after a change of the data directory */

op_fn op_rescan; /* rescans the data directory; for use as op->cleanup */

/* These publish what the step is doing, until it ends. */
void op_set_activity(struct pg_op *op, enum member_state state);
void op_set_transfer(struct pg_op *op, struct transfer transfer);
void op_set_progress(struct pg_op *op, const char *line, int percent);
void op_set_last_error(struct pg_op *op, const char *text);

/* These run `work` in the thread pool; it must not access the loop's state. `paths` is a copy.
 * `job` holds the other inputs and the results: `after` finds it in op->job, and `drop` then frees
 * it. That also happens if the operation was freed in the meantime. */
typedef enum err_code op_work_fn(const struct pg_paths *paths, struct err *err);
typedef enum err_code op_job_fn(const struct pg_paths *paths, void *job, struct err *err);
void op_work(struct pg_op *op, op_work_fn *work, op_after_fn *after);
void op_work_with_job(struct pg_op *op, void *job, loop_fn *drop, op_job_fn *work,
                      op_after_fn *after);

/* Runs a program until the operation's deadline. `args` and `env` are NULL-terminated. */
void op_run_tool(struct pg_op *op, const char *program, const char *const *args,
                 const char *const *env, op_line_fn *line, op_tool_fn *after);
/* Like op_run_tool, but inherits the user's environment, such as the locale and credentials. For
 * user commands and initdb. */
void op_run_command(struct pg_op *op, const char *program, const char *const *args,
                    const char *const *env, op_line_fn *line, op_tool_fn *after);
/* The same with an earlier deadline, after which the operation can go on. */
void op_run_command_until(struct pg_op *op, struct mono deadline, const char *program,
                          const char *const *args, op_tool_fn *after);

/* Builds the connection string for member step.name, whose address replaces that in `target`. It
 * has the last known hostaddr, unless target.hostaddr is "". */
void op_conninfo(const struct pg_op *op, struct conf_target target, struct text *ret_conninfo);
/* Runs `sql` with psql on the server of member step.name. */
void op_psql(struct pg_op *op, struct conf_target target, const char *sql, op_tool_fn *after);

void op_signal(struct pg_op *op, int signum, op_after_fn *after);
void op_kill(struct pg_op *op, op_after_fn *after);
void op_start_postmaster(struct pg_op *op, const struct guard_start *start, op_after_fn *after);

/* Steps that consist of one request to the guard: report that the handover is complete, and
 * suspend the fencing deadline (L8). */
op_fn op_report_handed_over, op_suspend_fencing;

/* These run a query on the admin session; `columns` is as in session_query. op_query_prepared uses
 * a prepared statement. */
void op_query(struct pg_op *op, const char *sql, int columns, op_answer_fn *after);
void op_query_prepared(struct pg_op *op, const char *sql, int columns, op_answer_fn *after);
/* Makes a commit that waits for synchronous standbys as a client's would, on its own session
 * (S2). */
void op_probe_commit(struct pg_op *op, op_answer_fn *after);

/* Runs `fn` after `ms`. If the deadline comes first, the operation fails with ERR_TIMEOUT. */
void op_run_after(struct pg_op *op, int64_t ms, op_fn *fn);
bool op_deadline_passed(const struct pg_op *op);
int64_t op_elapsed_ms(const struct pg_op *op);

static inline const struct guard_status *op_guard(const struct pg_op *op)
{
    return guard_client_status(op->server->guard);
}

/* True if the guard holds PGDATA's lock and has no child. */
static inline bool op_is_locked_without_server(const struct pg_op *op)
{
    return op_guard(op)->child == GUARD_CHILD_NONE && op_guard(op)->lock_held;
}
