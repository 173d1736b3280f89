#pragma once
/* Runs a child process (initdb, pg_rewind, a user's callback) without a shell, with captured output
 * and a deadline. PostgreSQL itself is started by the guard, never here. */
#include <stddef.h>

#include "base/err.h"
#include "base/instant.h"
#include "loop/loop.h"

struct process;

struct process_result {
    int exit_code;      /* -1 if it was killed by a signal */
    int term_signal;    /* 0 if it exited normally */
    bool timed_out;     /* it was killed because the deadline passed */
    const char *output; /* stdout and stderr mixed, the last 64 kB; borrowed during the callback */
};

typedef void process_done_fn(void *arg, const struct process_result *result);
/* Called with every full line of output; may be NULL; must not free the process. */
typedef void process_line_fn(void *arg, const char *line);

struct process_spec {
    const char *const *argv; /* NULL-terminated; argv[0] is looked up in PATH */
    const char *const *env;  /* NULL-terminated; NULL: inherit the environment */
    const char *cwd;         /* NULL: inherit the working directory */
    const char *input;       /* content of its standard input; NULL: /dev/null */
    struct mono deadline;    /* when its process group is killed; may be MONO_NEVER */
    process_line_fn *line;
    process_done_fn *done;
    void *arg;
};

/* Starts the child, copying the spec's strings. On ERR_SYSTEM, `done` is not called. */
enum err_code process_start(struct loop *loop, const struct process_spec *spec,
                            struct process **ret_process, struct err *err);
/* Returns the PID, which is also the process group ID, or 0 once the process has exited. */
int process_id(const struct process *process);
/* Signals the child's process group. Does nothing once the child has exited. */
void process_signal(struct process *process, int signum);
/* Kills the process if it is still running, without calling `done`. Accepts NULL and returns
 * NULL. */
struct process *process_free(struct process *process);
