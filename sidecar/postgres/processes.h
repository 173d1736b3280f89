#pragma once
/* Shell scripts that act on the server's processes when SQL is not available: during shutdown and early
 * in recovery. The guard runs them, because the sidecar may be in another PID namespace. $0 is PGDATA. */

/* Runs `body` with $pid set, for each process of this server whose title contains `title`. */
#define EACH_SERVER_PROCESS(title, body)                                                                   \
    "exec 2>/dev/null; for p in /proc/[0-9]*; do [ $p/cwd -ef \"$0\" ] && set -- \"$@\" $p/cmdline; done;" \
    "for p in $(grep -lE '^postgres: (.*: )?" title "' /dev/null \"$@\"); do"                              \
    " p=${p%/*}; pid=${p##*/}; " body "; done; exit 0"

/* Terminates the WAL senders, except those whose PIDs are in $SPARE (" 12 34 "), which it prints. */
#define TERMINATE_WALSENDERS                                                                       \
    EACH_SERVER_PROCESS("walsender ",                                                              \
                        "case $SPARE in *\" $pid \"*) echo $pid;; *) kill $pid;; esac")

/* Prints "/proc/<pid>/status" for the child of the startup process, which is restore_command. */
#define FIND_RESTORE_COMMAND                                                                       \
    EACH_SERVER_PROCESS("startup", "grep -lx \"PPid:.$pid\" /proc/[0-9]*/status")

/* Defines `runs`, which is true while the process in postmaster.pid is a server on this data directory. The
 * file holds a negative number in single-user mode. */
#define READ_POSTMASTER_PID                                                                        \
    "exec 2>/dev/null; read -r first <\"$0/postmaster.pid\"; pid=${first#-};"                      \
    " runs() { [ \"/proc/$pid/cwd\" -ef \"$0\" ] &&"                                               \
    " grep -qxE 'postgres|postmaster' \"/proc/$pid/comm\"; }; runs || exit 0;"

/* Prints the postmaster's process ID, or nothing. */
#define FIND_POSTMASTER READ_POSTMASTER_PID " echo $pid"

/* The same, and stops it: a fast shutdown, and an immediate one after 20 s. */
#define STOP_POSTMASTER                                                                            \
    READ_POSTMASTER_PID                                                                            \
    " [ \"$first\" = \"$pid\" ] ||"                                                                \
    " { echo \"process $pid is a single-user session; exit it first\"; exit 1; };"                 \
    " echo $pid; kill -INT $pid; n=0; while runs; do n=$((n + 1));"                                \
    " [ $n = 200 ] && kill -QUIT $pid; sleep 0.1; done"
