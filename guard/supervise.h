#pragma once
/* Implements `pgvigil-guard --supervise -- COMMAND…`, which serves as PID 1 of a container or as a
 * small supervisor elsewhere. It reaps all processes, forwards stop signals, and restarts a failed
 * sidecar within 100 ms (after 10 starts in a minute, within 5 s).
 *
 * A stop is complete when the sidecar and all its descendants have exited. The sidecar first hands
 * over and stops its own guards. Guards that outlive it are children of the supervisor, which
 * signals them to stop and waits for them. If the sidecar exits with status 0 on its own, it was
 * stopped by other means, and the supervisor stops too. */
#include <stdint.h>

struct supervise_options {
    char *const *argv; /* argv[0] is looked up in PATH unless it has a slash */
    char *const *env;
    int64_t grace_ms; /* time from the stop until all remaining processes are killed */
};

/* Supervises the command until a stop is complete, and returns the exit status. */
int supervise_main(const struct supervise_options *options);
