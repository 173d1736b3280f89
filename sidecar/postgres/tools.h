#pragma once
/* Runs PostgreSQL's programs (initdb, pg_controldata, pg_basebackup and others) through the guard,
 * in the PostgreSQL image. The guard runs one at a time, so the other calls are queued here. */
#include <stddef.h>

#include "base/err.h"
#include "base/instant.h"
#include "loop/loop.h"
#include "sidecar/guard_client/guard_client.h"

struct config_postgresql;
struct tools;
struct tool_call;

struct tool_result {
    enum err_code code; /* ERR_OK: the program ran (see exit_code); else the guard's error */
    const struct err *err;
    int exit_code;      /* -1: killed by a signal, or did not run */
    const char *output; /* stdout and stderr mixed, the last 64 kB; borrowed during the callback */
    bool cut;           /* the beginning of the output is missing */
};

typedef void tool_line_fn(void *arg, const char *line);
typedef void tool_done_fn(void *arg, const struct tool_result *result);

struct tool_spec {
    const char *program;     /* looked up in bin_dir, unless it contains a '/' */
    const char *const *args; /* NULL-terminated, without the program */
    const char *const *env;  /* "NAME=value" overrides; NULL-terminated, or NULL */
    bool inherits;           /* gets the postmaster's environment, not a tool's (env_filter.h) */
    struct mono deadline;    /* includes the time in the queue */
    tool_line_fn *line;      /* gets each line's first kB; may be NULL; must not free the call */
    tool_done_fn *done;      /* called once, from the loop, and never after tool_call_free */
    void *arg;
};

/* `guard` is borrowed; `bin_dir` is copied. If `bin_dir` is NULL, programs are looked up in PATH
 * until tools_set_bin_dir is called. */
struct tools *tools_new(struct loop *loop, struct guard_client *guard, const char *bin_dir);
struct tools *tools_free(struct tools *tools);

/* Copies postgresql.bin_name, the configured names of PostgreSQL's programs. */
void tools_set_program_names(struct tools *tools, const struct config_postgresql *pg);
/* Sets the directory of PostgreSQL's programs, for the calls that are made from now on. */
void tools_set_bin_dir(struct tools *tools, const char *bin_dir);
const char *tools_bin_dir(const struct tools *tools); /* "": not known yet */
bool tools_is_configured(const struct tools *tools);  /* bin_dir or bin_name is configured */
/* The version of the programs, as programs.h has found it; 0: it must be looked up. */
int tools_version(const struct tools *tools);
void tools_set_version(struct tools *tools, int version);

/* Queues a program to run; never returns NULL. The caller frees the call, even after `done`.
 * Freeing it earlier cancels it. */
struct tool_call *tools_run(struct tools *tools, const struct tool_spec *spec);
struct tool_call *tool_call_free(struct tool_call *call);
/* Returns whether another call waits for this running one. Accepts NULL. */
bool tool_call_delays_others(const struct tool_call *call);
/* Returns whether a program is running or queued. */
bool tools_busy(const struct tools *tools);

/* Returns ERR_OK if the program exited with 0. Otherwise `err` gets the end of its output as one
 * line. */
enum err_code tool_check_result(const struct tool_result *result, const char *program,
                                struct err *err);

/* Stores the first one or two argv entries that run `program`, and returns their number. The
 * postmaster is started in this way, too. */
size_t tools_program_argv(const struct tools *tools, const char *program, char *ret_argv[2]);
/* Stores the environment for the postmaster and for user commands, and returns the number of
 * entries. It has this process's variables and inherits the guard's. The strings are borrowed. */
enum { TOOLS_ENV_MAX = 200 };
size_t tools_environment(const struct tools *tools, const char *ret_env[TOOLS_ENV_MAX]);
