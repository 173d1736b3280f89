#include "sidecar/guard_client/old_guard.h"

#include <string.h>

#include "guard/commands.h"

/* Runs `body` with $pid set, for each process of this server whose title contains `title`. $0 is
 * PGDATA. */
#define EACH_SERVER_PROCESS(title, body)                                                                   \
    "exec 2>/dev/null; for p in /proc/[0-9]*; do [ $p/cwd -ef \"$0\" ] && set -- \"$@\" $p/cmdline; done;" \
    "for p in $(grep -lE '^postgres: (.*: )?" title "' /dev/null \"$@\"); do"                              \
    " p=${p%/*}; pid=${p##*/}; " body "; done; exit 0"

#define TERMINATE_WALSENDERS                                                                       \
    EACH_SERVER_PROCESS("walsender ",                                                              \
                        "case $SPARE in *\" $pid \"*) echo $pid;; *) kill $pid;; esac")

#define FIND_RESTORE_COMMAND                                                                       \
    EACH_SERVER_PROCESS("startup", "grep -lx \"PPid:.$pid\" /proc/[0-9]*/status")

#define SAMPLE_RECOVERY                                                                              \
    "[ -e \"$0/standby.signal\" ] || echo promoted;" EACH_SERVER_PROCESS(                            \
        "(startup|walreceiver)",                                                                     \
        "if grep -q walreceiver $p/cmdline; then echo receiver; grep -ao streaming $p/cmdline; else" \
        " for i in 0 1 2 3 4 5 6 7 8 9; do read -r stat <$p/stat && stat=${stat##*) } && echo ${stat%% *}; sleep 0.03; done; fi")

#define SIGNAL_PROMOTION                                                                           \
    "cd \"$0\" && read -r pid <postmaster.pid && [ /proc/$pid/cwd -ef . ] && { [ ! -e standby.signal ] || { : >promote && kill -USR1 $pid; }; }"

/* Defines the shell function `servers`, which sets $pids to the server processes on this data
 * directory and succeeds if there are any. postmaster.pid would not show backends that have
 * outlived their postmaster. */
#define DEFINE_SERVERS                                                                             \
    "exec 2>/dev/null; servers() { pids=; for p in /proc/[0-9]*; do"                               \
    " [ $p/cwd -ef \"$0\" ] && read -r name <$p/comm &&"                                           \
    " case $name in *postgres | postmaster) pids=\"$pids ${p#/proc/} \";; esac;"                   \
    " done; [ -n \"$pids\" ]; }; [ -e /proc/self/cwd ] || exit 1; servers || exit 0;"

#define FIND_POSTMASTER DEFINE_SERVERS " echo $pids"

#define STOP_POSTMASTER                                                                            \
    DEFINE_SERVERS                                                                                 \
    " read -r first <\"$0/postmaster.pid\"; pid=${first#-}; n=199;"                                \
    " case $pids in *\" $pid \"*) [ \"$first\" = \"$pid\" ] ||"                                    \
    " { echo \"process $pid is a single-user session; exit it first\"; exit 1; };"                 \
    " kill -INT $pid; n=0;; esac; echo $pids; while servers; do n=$((n + 1));"                     \
    " [ $n -ge 200 ] && kill -QUIT $pids; sleep 0.1; done"

static const char sample_script[] = EACH_SERVER_PROCESS(
    "startup", "{ grep -E '^(rchar|read_bytes|write_bytes)' $p/io;"
               " ls -l $p/fd | grep -o '> .*';"
               " grep -q '^State:.D' $p/status && grep ^voluntary $p/status; } | cksum");

static const char list_installations[] =
    "show() { [ -x \"$2/postgres\" ] && [ -x \"$2/pg_controldata\" ] &&"
    " v=$(\"$2/postgres\" --version 2>/dev/null) && printf '%s\\t%s\\t%s\\n' \"$1\" \"$2\" \"$v\"; };"
    "set -f; IFS=:; for d in $PATH; do show path \"$d\"; done; set +f;"
    "for d in /usr/lib/postgresql/*/bin /usr/pgsql-*/bin /usr/libexec/postgresql*"
    " /usr/lib/postgresql[0-9]*/bin /usr/local/pgsql/bin /opt/bitnami/postgresql/bin;"
    " do case :$PATH: in *:\"$d\":*) ;; *) show other \"$d\";; esac; done; exit 0";

static const struct {
    const char *command, *script;
} scripts[] = {
    { GUARD_FIND_PROGRAMS, list_installations },
    { GUARD_FIND_SERVER, FIND_POSTMASTER },
    { GUARD_STOP_SERVER, STOP_POSTMASTER },
    { GUARD_STOP_WALSENDERS, "SPARE=$1; shift;" TERMINATE_WALSENDERS },
    { GUARD_PROMOTE, SIGNAL_PROMOTION },
    { GUARD_FIND_RESTORE_COMMAND, FIND_RESTORE_COMMAND },
    { GUARD_SAMPLE_RECOVERY, SAMPLE_RECOVERY },
    { GUARD_SAMPLE_IO, sample_script },
};

const char *const *old_guard_argv(const char *const *argv, const char *buffer[OLD_GUARD_ARGV_MAX])
{
    for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
        if (strcmp(argv[0], GUARD_PROGRAM) != 0 || strcmp(argv[1], scripts[i].command) != 0)
            continue;
        const char *shell[OLD_GUARD_ARGV_MAX] = { "/bin/sh", "-c", scripts[i].script, argv[2],
                                                  argv[2] != NULL ? argv[3] : NULL };
        return memcpy(buffer, shell, sizeof(shell));
    }
    return argv;
}
