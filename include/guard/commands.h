#pragma once
/* The guard's subcommands, which act on PostgreSQL's processes when SQL is not available. The sidecar
 * may be in another container, so it runs them as a tool (PROTO_RUN) of a guard that reports
 * PROTO_HAS_COMMANDS. Their output is part of the protocol. */

/* The running guard's program, even if its file has been replaced. */
#define GUARD_PROGRAM "/proc/self/exe"

/* Prints a line for each installation of PostgreSQL, with tabs between "path" (it is in PATH) or
 * "other", its directory, and the output of "postgres --version". */
#define GUARD_FIND_PROGRAMS "find-programs"

/* The others take PGDATA as their first argument. */

/* Prints the IDs of the server's processes, including backends that outlived their postmaster. */
#define GUARD_FIND_SERVER "find-server"
/* Prints the same, and stops them: a fast shutdown, and an immediate one after 20 s or without a
 * postmaster. Fails for a single-user session. */
#define GUARD_STOP_SERVER "stop-server"
/* Terminates the WAL senders. Those in the second argument (" 12 34 ") are printed instead. */
#define GUARD_STOP_WALSENDERS "stop-walsenders"
/* Requests a promotion as pg_ctl does. */
#define GUARD_PROMOTE "signal-promotion"
/* Prints the ID of the startup process's child. */
#define GUARD_FIND_RESTORE_COMMAND "find-restore-command"
/* Prints "promoted" once standby.signal is gone, ten samples of the startup process's state ("S":
 * sleeping), and "receiver" and "streaming" as they apply to a WAL receiver. */
#define GUARD_SAMPLE_RECOVERY "sample-recovery"
/* Prints a checksum that changes with the I/O of the startup process. */
#define GUARD_SAMPLE_IO "sample-io"
