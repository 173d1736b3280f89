#pragma once
/* Manages the guard's single child and all its descendants, called its tree (G1, G3). The guard is
 * a child subreaper, so orphaned descendants become its own children. ECHILD from wait() therefore
 * proves that the whole tree is gone. */
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "guard/proto.h"

struct child {
    enum proto_child state;
    int pid;
    int exit_status;         /* wait status of the last child that exited */
    uint64_t children;       /* number of children started so far */
    bool killed_by_deadline; /* the last child was killed at the fencing deadline */
    int exec_result_fd;      /* reports the exec result of an unanswered start request, or -1 */
    uint32_t start_id;       /* id of that start request */
    int lock_fd;             /* the locked lock file (G3), or -1 */
    int directory_fd;        /* the locked --lock-dir directory, or -1 */
    struct mono sweep_at;    /* when to repeat the SIGKILLs or SIGSTOPs */
    int64_t sweep_wait_ms;
    bool exiting; /* dying, and neither the child nor a descendant can run code any more */
    bool halted;  /* running, but stopped with SIGSTOP (N2) */
};

void child_init(struct child *child);

static inline bool child_can_run(const struct child *child)
{
    return child->state != PROTO_CHILD_NONE && !child->exiting;
}

/* Acquires the lock file and holds it until the guard exits (G3). The child and tools inherit the
 * descriptor, so the lock is held as long as any of their processes exists. The file names the
 * holder, for another guard's error message. Returns PROTO_REFUSED if the lock is already held
 * elsewhere. */
enum proto_code child_acquire_lock_file(struct child *child, const char *path, char *text,
                                        size_t size);
/* Locks a data directory that is a volume of its own, because another container may mount it
 * without seeing the lock file (G3). Held and inherited like the lock file. `path` may be NULL. */
enum proto_code child_lock_directory(struct child *child, const char *path, char *text,
                                     size_t size);

struct child_program {
    char **argv;
    char **env;
    const char *cwd;
};
/* Starts the child; the state must be NONE. The result of exec arrives later through a pipe
 * (spawn.h). `log_fd` becomes the child's stderr; with -1 it inherits the guard's. */
enum proto_code child_start(struct child *child, const struct child_program *program, int log_fd,
                            char *text, size_t size);

/* Kills all descendants, including a running tool. The state is DYING until child_on_all_reaped. */
void child_kill(struct child *child, struct mono now);
/* While the child and its descendants are being killed, repeats the SIGKILLs when due, and checks
 * whether all of them are exiting. */
void child_continue_killing(struct child *child, struct mono now);
/* Halts or continues a running child and its descendants (N2). While they are halted, call it again
 * at `sweep_at`: a fork that was under way can add a process, and others can send SIGCONT. */
void child_set_halted(struct child *child, bool halted, struct mono now);
/* Call after reaping `pid`. Returns true if it was the child; the state is then DYING. */
bool child_on_reaped(struct child *child, int pid, int status, struct mono now);
/* Call when wait() reports ECHILD. Returns true if the state changed from DYING to NONE. */
bool child_on_all_reaped(struct child *child);
