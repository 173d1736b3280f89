#pragma once
/* Forks and executes a program with default signal dispositions. The result of exec arrives later
 * through a pipe, because a program file on a stalled disk must not delay fencing. */
#include <stdint.h>
#include <sys/types.h>

struct spawn {
    char *const *argv;
    char *const *env;
    const char *cwd;      /* NULL to inherit the guard's */
    int output;           /* becomes standard output and error; -1 to inherit the guard's */
    bool die_with_parent; /* use PR_SET_PDEATHSIG to kill the program if the guard dies */
    bool own_session;
};

/* Returns the pid, or -1 with errno set. `ret_result_fd` is the pipe to pass to spawn_exec_result;
 * the caller closes it. */
pid_t spawn_start(const struct spawn *spawn, int *ret_result_fd);

enum spawn_exec_result { SPAWN_PENDING, SPAWN_RUNS, SPAWN_FAILED };
/* Returns whether exec succeeded. With SPAWN_FAILED, `ret_errno` is the cause and the process is
 * exiting. */
enum spawn_exec_result spawn_exec_result(int result_fd, int *ret_errno);
