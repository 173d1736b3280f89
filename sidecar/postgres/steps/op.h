#pragma once
/* One operation of steps_postgres under way, and what operations are made of: work in the thread
 * pool, a tool, a request to the guard, a query, a pause. At most one of each kind runs at a time;
 * freeing the operation drops them. Private to the step_*.c. */
#include "sidecar/core/step_op.h"
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/context.h"
#include "sidecar/postgres/datadir/fill.h"
#include "sidecar/postgres/probe/session.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/steps_postgres.h"

struct op_ticket;

typedef void op_after_fn(struct pg_op *op, enum err_code code, const struct err *err);
typedef void op_answer_fn(struct pg_op *op, const struct session_answer *answer);
typedef void op_tool_fn(struct pg_op *op, const struct tool_result *result);
typedef void op_line_fn(struct pg_op *op, const char *line);

/* What work in the pool may touch: copies, nothing of the loop's. */
struct op_job {
    struct pg_op *op; /* for the loop only */
    struct place place;
    struct conf_files files;
    struct conf_survey *survey; /* of conf_write; goes to conf_watch.h after the work */
    struct slot_files slot_files;
    enum conf_signal signal;
    bool starting;
    bool alone;            /* the guard holds PGDATA's lock and has no child */
    bool spares_restore;   /* refuses a directory that was restored by hand */
    bool flag;             /* of the work's own meaning */
    enum fill_by by;       /* what is to make the data directory */
    char *text;            /* heap; owned by the job */
    char *recovery;        /* the same: settings of a new cluster's recovery */
    char name[LIMIT_NAME]; /* like `flag`, copied to the operation after the work */
    char *trust;           /* heap: see bootstrap_trust_line */
    uint64_t number;
    struct controldata control;
    enum err_code code;
    struct err err;
    enum err_code (*work)(struct op_job *job, struct err *err);
};

struct steps_postgres {
    struct postgres *postgres;
    struct session *admin; /* superuser, for one operation at a time */
    struct session *probe; /* the commits of S2 */
    struct source *rest;   /* looks after the admin session */
    struct pg_op *op;      /* the one under way: a plan runs one step at a time */
};

struct pg_op {
    struct step_op base; /* first: the owner frees by it */
    struct steps_postgres *steps;
    struct postgres *pg;
    struct step step;
    struct plan_memory *memory;
    struct mono began, deadline;
    bool writes; /* in PGDATA or what will become it: all its work needs the lock (G3) */
    step_done_fn *done;
    void *arg;
    enum err_code code;
    struct err err;

    struct source *finish;
    struct source *timer;
    op_fn *tick;
    struct source *work;
    op_after_fn *worked;
    struct tool_call *tool;
    op_tool_fn *tool_done;
    op_line_fn *tool_line;
    struct op_ticket *ticket;
    op_answer_fn *answered, *probe_answered;
    op_fn *cleanup; /* of the step's own; may be NULL */

    /* of the view at the start */
    char host[LIMIT_URL]; /* of step.name; "" not known */
    int port;
    bool remote;           /* step.name is a standby cluster's remote; without a host, an archive */
    bool source_recovers;  /* it need not be a primary */
    lsn_t source_position; /* of step.name as it publishes it */
    bool nostream;         /* this member's tag */
    uint64_t system_id;    /* the cluster's; 0: not told */
    lsn_t confirmed;       /* S7 */
    bool reinit;           /* was ordered, */
    bool from_leader;      /* and by pg_basebackup from the leader */
    struct guard_cookie cookie;
    struct slot_plan slots;
    size_t index;    /* which of several is being tried */
    enum fill_by by; /* what the data directory was prepared for */
    bool flag;
    char name[LIMIT_NAME];
    struct conf_role former; /* to go back to when writing failed */
    enum conf_signal signal;
    bool starting;
    op_after_fn *checked;      /* of pg_write_checked */
    op_fn *rewrite, *verified; /* of pg_verify_reload */
    unsigned rewrites;
    char loaded_at[LIMIT_NAME]; /* RELOAD: PG_LOAD_TIME before the signal; "": not known */
    op_fn *versioned;           /* of pg_ask_version and pg_match_source */
    int source_major;
    bool old_source; /* see pg_retry_older_source */
    op_fn *restored; /* of restore_run */
    unsigned checks;
    int64_t round_ms, rounds_ms; /* CHECKPOINT: the last one took, and all so far */
};

/* The end, told from the loop; the operation is not used afterwards. */
void op_done(struct pg_op *op);
void op_fail(struct pg_op *op, enum err_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void op_fail_with(struct pg_op *op, enum err_code code, const struct err *err); /* as it is */
op_after_fn op_finish; /* op_done or op_fail_with, depending on the code */

struct op_job *op_job_new(struct pg_op *op); /* new; the work gets it, or op_job_free */
void op_work(struct pg_op *op, struct op_job *job,
             enum err_code (*work)(struct op_job *job, struct err *err), op_after_fn *after);

/* `args` and `env` NULL-terminated; until the operation's deadline. */
void op_tool(struct pg_op *op, const char *program, const char *const *args, const char *const *env,
             op_line_fn *line, op_tool_fn *after);
/* What is the user's own, or made as the user's surroundings say: locale, credentials. */
void op_command(struct pg_op *op, const char *program, const char *const *args,
                const char *const *env, op_line_fn *line, op_tool_fn *after);

void op_signal(struct pg_op *op, int signum, op_after_fn *after);
void op_kill(struct pg_op *op, op_after_fn *after);
void op_handed_over(struct pg_op *op, op_after_fn *after);
void op_lift(struct pg_op *op, op_after_fn *after); /* L8, with op->cookie */
void op_start(struct pg_op *op, const struct guard_start *start, op_after_fn *after);

/* On the admin session; `again` is for one row of the one text that it plans only once. */
void op_query(struct pg_op *op, const char *sql, enum session_shape shape, int columns,
              op_answer_fn *after);
void op_query_again(struct pg_op *op, const char *sql, int columns, op_answer_fn *after);
/* A commit that waits as a user's would, on a session of its own (S2). */
void op_probe_commit(struct pg_op *op, op_answer_fn *after);

/* Runs `fn` after `ms`; the operation's deadline ends it with a timeout instead. */
void op_later(struct pg_op *op, int64_t ms, op_fn *fn);
bool op_is_late(const struct pg_op *op);
int64_t op_elapsed_ms(const struct pg_op *op);

static inline const struct guard_status *op_guard(const struct pg_op *op)
{
    return guard_client_status(op->pg->parts.guard);
}

/* step_conf.c: writes the files for postgres->role; on failure the role goes back to op->former. */
void pg_write_files(struct pg_op *op, enum conf_signal signal, bool starting, op_after_fn *after);
/* The same, and asks the server's binary what it thinks of them: what it does not take is left out and
 * the files are written again. */
void pg_write_checked(struct pg_op *op, enum conf_signal signal, bool starting, op_after_fn *after);
/* The outcome of either; false: the operation has failed, and the role is the former one. */
bool op_files_written(struct pg_op *op, enum err_code code, const struct err *err);

/* step_verify.c: then() once the reload is in effect. If an error in the files blocks it, rewrite() (may be NULL)
 * writes them without the cause and reloads again. */
#define PG_LOAD_TIME "extract(epoch FROM pg_conf_load_time())"
void pg_verify_reload(struct pg_op *op, op_fn *rewrite, op_fn *then);

/* step_program.c: the arguments of the postmaster, program included; the caller frees the texts. */
struct argv {
    size_t n;
    char *item[LIMIT_ARGV + 1];
};
/* then() with the version of the programs that the guard runs known: what may stand in the files depends on it. */
void pg_ask_version(struct pg_op *op, op_fn *then);
/* then() with programs of the major version that member step.name runs; fails if there are none. `output` is
 * psql's, for PG_SHOW_VERSION on that member; without a version in it nothing is checked. */
#define PG_SHOW_VERSION "SHOW server_version_num"
void pg_match_source(struct pg_op *op, const char *output, op_fn *then);
/* A server before 17 rejects the session settings of later versions. True, once: ask again, with a
 * connection string for pg_source_version. */
bool pg_retry_older_source(struct pg_op *op, const struct tool_result *result);
int pg_source_version(const struct pg_op *op);
void pg_make_argv(const struct pg_op *op, bool primary, struct argv *ret_argv);
void add_arg(struct argv *argv, const char *format, ...) __attribute__((format(printf, 2, 3)));
