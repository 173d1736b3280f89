#pragma once
/* Runs a one-shot tool such as pg_basebackup or pg_rewind for the sidecar, in PostgreSQL's image
 * (PROTO_RUN). Output is read one chunk at a time, and only after the previous chunk has been sent
 * to the sidecar. */
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "guard/child.h"
#include "guard/proto.h"

struct tool {
    bool active; /* true from the start until the exit has been reported */
    int pid;     /* 0 once reaped */
    uint32_t id; /* id of the run request; 0 once its sidecar has disconnected */
    int exec_result_fd;
    int output_fd; /* -1 once all output has been read */
    struct mono deadline;
    struct mono retry_at; /* when to repeat SIGKILL if the tool has not exited */
    struct mono drain_by; /* after the exit, when to stop waiting for EOF on the output */
    enum proto_end end;
    int wait_status;
    bool tree_gone; /* no descendant of the tool is known to remain */
};

void tool_init(struct tool *tool);

/* Starts the tool. The result of exec arrives later through a pipe (spawn.h). */
enum proto_code tool_start(struct tool *tool, const struct child_program *program,
                           struct mono deadline, uint32_t id, char *text, size_t size);

/* Kills the tool and its descendants, and keeps the first reason given. If the tool has already
 * exited, discards its remaining output. */
void tool_kill(struct tool *tool, enum proto_end why, struct mono now);
/* Handles the timers: the tool's deadline, repeated SIGKILLs and the wait for EOF. */
void tool_run_timers(struct tool *tool, struct mono now);
/* If the zombie `pid` is the tool, kills its process group while that ID cannot yet be reused. */
void tool_before_reaping(const struct tool *tool, int pid);
void tool_on_reaped(struct tool *tool, int pid, int status, struct mono now);
/* Reads at most `size` bytes. Returns 0 if none are available; at EOF output_fd also becomes -1. */
size_t tool_read(struct tool *tool, char *to, size_t size);
/* Returns true once the tool has exited and all its output has been read. */
bool tool_finished(const struct tool *tool);
void tool_done(struct tool *tool);
struct mono tool_next_wakeup(const struct tool *tool);
