#pragma once
/* An operation is the execution of one PostgreSQL step. It is built from thread pool jobs,
 * programs, guard requests, queries and delays. At most one of each kind runs at a time, and
 * freeing the operation cancels them. Private to the implementations of steps. */
#include "sidecar/core/step_op.h"
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/context.h"
#include "sidecar/postgres/datadir/populate.h"
#include "sidecar/postgres/probe/session.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/steps_postgres.h"

struct op_ticket;

typedef void op_after_fn(struct pg_op *op, enum err_code code, const struct err *err);
typedef void op_answer_fn(struct pg_op *op, const struct session_answer *answer);
typedef void op_tool_fn(struct pg_op *op, const struct tool_result *result);
typedef void op_line_fn(struct pg_op *op, const char *line);

/* The data of a thread pool job. It holds copies, because a job must not access the loop's
 * state. */
struct op_job {
    struct pg_op *op; /* may be used only on the loop thread */
    struct pg_paths paths;
    struct conf_files files;
    struct conf_survey *survey; /* output of conf_write; passed to conf_watch.h afterwards */
    struct slot_files slot_files;
    enum conf_signal signal;
    bool starting;
    bool no_server;             /* the guard holds PGDATA's lock and has no child */
    bool refuse_manual_restore; /* fail if the directory was restored by hand */
    bool flag;                  /* a result whose meaning depends on the job */
    enum populate_mode by;      /* how the data directory will be populated */
    char *text;                 /* heap; owned by the job */
    char *recovery;             /* heap; recovery settings for a new cluster */
    char name[LIMIT_NAME];      /* like `flag`, copied to the operation after the work */
    char *trust;                /* heap: see bootstrap_trust_line */
    uint64_t number;
    struct controldata control;
    enum err_code code;
    struct err err;
    enum err_code (*work)(struct op_job *job, struct err *err);
};

struct steps_postgres {
    struct postgres *postgres;
    struct session *admin;    /* superuser, for one operation at a time */
    struct session *probe;    /* for the probe commits of S2 */
    struct source *keepalive; /* timer that keeps the admin session connected */
    struct pg_op *op;         /* the running operation; a plan runs one step at a time */
};

struct pg_op {
    struct step_op base; /* must be first: the owner frees the operation through it */
    struct steps_postgres *steps;
    struct postgres *pg;
    struct step step;
    struct plan_memory *memory;
    struct mono began, deadline;
    bool writes; /* it modifies PGDATA or the staging directory, so it needs the lock (G3) */
    step_done_fn *done;
    void *arg;
    enum err_code code;
    struct err err;

    struct source *finish;
    struct source *timer;
    op_fn *tick;
    struct source *work;
    op_after_fn *after_work;
    struct tool_call *tool;
    op_tool_fn *tool_done;
    op_line_fn *tool_line;
    struct op_ticket *ticket;
    op_answer_fn *answered, *probe_answered;
    op_fn *cleanup; /* called when the operation is freed; may be NULL */

    /* Copied from the view when the operation starts. */
    char host[LIMIT_URL]; /* host of member step.name; "": not known */
    int port;
    bool remote;           /* step.name is a standby cluster's remote; without a host, an archive */
    bool source_recovers;  /* the source may be in recovery, and need not be a primary */
    lsn_t source_position; /* the WAL position that member step.name publishes */
    bool nostream;         /* this member's tag */
    uint64_t system_id;    /* the cluster's system identifier; 0: not known */
    lsn_t confirmed;       /* the cluster's confirmed position (S7) */
    bool reinit;           /* an administrator has requested a reinit */
    bool from_leader;      /* that reinit must use pg_basebackup from the leader */
    struct guard_cookie cookie;
    struct slot_plan slots;
    size_t index;          /* step-specific counter, such as the method being tried */
    enum populate_mode by; /* the way of populating that the data directory was prepared for */
    bool flag;
    char name[LIMIT_NAME];
    struct conf_role previous_role; /* the role to restore if writing the files fails */
    enum conf_signal signal;
    bool starting;
    op_after_fn *checked;      /* continuation of pg_write_checked */
    op_fn *rewrite, *verified; /* continuations of pg_verify_reload */
    unsigned rewrites;
    char loaded_at[LIMIT_NAME]; /* RELOAD: PG_LOAD_TIME before the signal; "": not known */
    op_fn *after_version;       /* continuation of pg_ensure_version and pg_match_source_version */
    int source_major;
    bool old_source; /* see pg_retry_older_source */
    op_fn *restored; /* continuation of restore_run */
    unsigned checks;
    int64_t round_ms, rounds_ms; /* CHECKPOINT: duration of the last one, and of all so far */
};

/* These end the operation. The owner is notified from the loop, and `op` must not be used
 * afterwards. */
void op_done(struct pg_op *op);
void op_fail(struct pg_op *op, enum err_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* keeps the text of `err` */
void op_fail_with(struct pg_op *op, enum err_code code, const struct err *err);
op_after_fn op_finish; /* op_done or op_fail_with, depending on the code */

struct op_job *op_job_new(struct pg_op *op); /* pass the job to op_work, which frees it */
void op_work(struct pg_op *op, struct op_job *job,
             enum err_code (*work)(struct op_job *job, struct err *err), op_after_fn *after);

/* Runs a program until the operation's deadline. `args` and `env` are NULL-terminated. */
void op_tool(struct pg_op *op, const char *program, const char *const *args, const char *const *env,
             op_line_fn *line, op_tool_fn *after);
/* Like op_tool, but inherits the user's environment, such as the locale and credentials. For user
 * commands and initdb. */
void op_command(struct pg_op *op, const char *program, const char *const *args,
                const char *const *env, op_line_fn *line, op_tool_fn *after);

void op_signal(struct pg_op *op, int signum, op_after_fn *after);
void op_kill(struct pg_op *op, op_after_fn *after);
void op_report_handed_over(struct pg_op *op, op_after_fn *after);
void op_suspend_fencing(struct pg_op *op,
                        op_after_fn *after); /* suspends the fencing deadline (L8) */
void op_start(struct pg_op *op, const struct guard_start *start, op_after_fn *after);

/* These run a query on the admin session. op_query_prepared uses a prepared statement and expects
 * one row. */
void op_query(struct pg_op *op, const char *sql, enum session_shape shape, int columns,
              op_answer_fn *after);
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
    return guard_client_status(op->pg->parts.guard);
}

/* step_conf.c: writes the configuration files for postgres->role. */
void pg_write_files(struct pg_op *op, enum conf_signal signal, bool starting, op_after_fn *after);
/* Like pg_write_files, and validates the files with `postgres -C`. Rejected parameters are left
 * out, and the files are written again. */
void pg_write_checked(struct pg_op *op, enum conf_signal signal, bool starting, op_after_fn *after);
/* Handles the result of pg_write_files or pg_write_checked. On an error, restores the previous
 * role, fails the operation and returns false. */
bool op_files_written(struct pg_op *op, enum err_code code, const struct err *err);

/* step_verify.c: calls then() once the reload is in effect. If an error in the files blocks the
 * reload, rewrite() (may be NULL) writes them without the cause and reloads again. */
#define PG_LOAD_TIME "extract(epoch FROM pg_conf_load_time())"
void pg_verify_reload(struct pg_op *op, op_fn *rewrite, op_fn *then);

/* step_program.c: the postmaster's arguments, including the program. The caller frees the
 * strings. */
struct argv {
    size_t n;
    char *item[LIMIT_ARGV + 1];
};
/* Calls then() once the version of PostgreSQL's programs is known. The version determines which
 * parameters the files may contain. */
void pg_ensure_version(struct pg_op *op, op_fn *then);
/* pg_match_source_version selects the programs of the major version that member step.name runs and
 * calls then(), or fails if they are not installed. `output` is psql's output for PG_SHOW_VERSION
 * on that member. If it has no version, nothing is checked. */
#define PG_SHOW_VERSION "SHOW server_version_num"
void pg_match_source_version(struct pg_op *op, const char *output, op_fn *then);
/* A server before version 17 rejects the session settings of later versions. Returns true, at most
 * once, if the caller should retry with a connection string for pg_source_version. */
bool pg_retry_older_source(struct pg_op *op, const struct tool_result *result);
int pg_source_version(const struct pg_op *op);
void pg_make_argv(const struct pg_op *op, bool primary, struct argv *ret_argv);
void add_arg(struct argv *argv, const char *format, ...) __attribute__((format(printf, 2, 3)));
