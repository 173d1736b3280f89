#pragma once
/* Finds and kills processes by their ancestry in /proc. Nothing is allocated or cached: each
 * process is killed as soon as it is identified. A pass can miss processes that are forked
 * meanwhile, so callers repeat it until wait() reports ECHILD (G1). */

/* Returns false if /proc belongs to another PID namespace, whose PIDs are not valid for kill(). */
bool proc_in_own_pid_namespace(void);

/* Signals the direct children of `child`, using the kernel's list of children. This reaches a
 * hundred backends in the time that a scan of /proc needs for a few. */
void proc_signal_children_fast(int child, int signum);

/* Signals every descendant of `root`. Returns their number, or -1 if /proc is unusable. */
int proc_signal_descendants(int root, int signum);

/* Sends SIGKILL to every descendant of this process and returns their number. Returns -1 if /proc
 * is unusable; PID 1 then falls back to kill(-1). */
int proc_kill_descendants(void);

/* Sends SIGKILL to all descendants of `root`, then to its process group and to `root` itself. */
void proc_kill_tree(int root);

/* Signals every direct child of this process. Returns their number, or -1 if /proc is unusable. */
int proc_signal_children(int signum);

/* Calls `visit` for every process and counts its true results; -1 if /proc is unreadable. */
typedef bool proc_visit_fn(int pid, const void *arg);
int proc_for_each(proc_visit_fn *visit, const void *arg);

/* Returns the parent's pid, or -1 if the process no longer exists. */
int proc_parent(int pid);
