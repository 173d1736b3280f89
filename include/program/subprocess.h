#pragma once
/* Runs programs and waits for them, without an event loop. A child does not outlive this process. */

#include "base/err.h"
#include "base/limits.h"
#include "base/text.h"

struct command_line {
    size_t n;
    char *args[LIMIT_ARGV + 1];
};

void command_add(struct command_line *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void command_done(struct command_line *command);
#define auto_command __attribute__((cleanup(command_done)))

struct subprocess;

/* Handles a line of the child's output. Returns a signal to send to the child, or 0. */
typedef int subprocess_line_fn(void *arg, const char *line);

struct subprocess_spec {
    const struct command_line *command; /* the program is looked up in PATH */
    const char *input;                  /* standard input, or NULL */
    struct text *output;                /* receives standard output; if NULL, `line` receives it */
    subprocess_line_fn *line;           /* called for each line of standard error */
    void *arg;
    int stop_signal; /* signal that stops the child at once; 0 for SIGTERM */
    /* a running child whose output must be read meanwhile; may be NULL */
    struct subprocess *background_child;
    int input_fd, output_fd; /* used instead of `input` and `output`, unless 0 */
    void (*tick)(void *arg); /* called at least once a second during a wait; may be NULL */
    bool own_group;          /* signals also reach the programs that the child has started */
};

/* From now on SIGTERM, SIGINT and SIGALRM stop the running child and make subprocess_run() return
 * ERR_CANCELLED. */
void subprocess_catch_signals(void);

/* Runs a program and waits for it. `ret_status` is the exit status, or 128 plus the signal. Errors:
 * ERR_SYSTEM, ERR_NOT_FOUND (no such program), ERR_CANCELLED, ERR_LIMIT (of `output`). */
enum err_code subprocess_run(const struct subprocess_spec *spec, int *ret_status, struct err *err);

/* Runs a program. `input` and `output` may be NULL. If it exits with an error, the result is
 * ERR_REFUSED with its messages; other errors are those of subprocess_run(). */
enum err_code subprocess_run_checked(const struct command_line *command, const char *input,
                                     struct text *output, struct err *err);

/* The steps of subprocess_run() as separate calls. `spec` is borrowed. subprocess_wait()
 * also returns once `*until` is true, with a status of -1; `until` may be NULL. */
enum err_code subprocess_start(const struct subprocess_spec *spec, struct subprocess **ret_child,
                               struct err *err);
enum err_code subprocess_wait(struct subprocess *child, const bool *until, int *ret_status,
                              struct err *err);
void subprocess_signal(const struct subprocess *child, int signum);
/* Frees a child that has exited. Returns NULL. */
struct subprocess *subprocess_free(struct subprocess *child);
