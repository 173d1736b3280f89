#pragma once
/* The sidecar and its cycle of observe, decide, publish, plan and act (docs/internals/design.md).
 * It is one process with one event loop. A witness has no PostgreSQL: it keeps a lease, reports the
 * cluster's state, and manages its etcd member. */

#include "base/err.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/service/systemd.h"

struct sidecar;

struct sidecar_options {
    const char *config_path; /* read again at SIGHUP; borrowed */
    const char *guard_path;  /* the executable for guards that the sidecar starts; borrowed */
    const char *former_name; /* see rename_check; borrowed */
    struct systemd systemd;
    bool witness;
    bool cpu_limited; /* the cgroup has a CPU limit, whatever the configuration says */
};

/* Takes ownership of `config`. Work begins when the loop runs. Errors: ERR_INVALID, ERR_SYSTEM;
 * both are fatal. */
enum err_code sidecar_new(struct loop *loop, const struct sidecar_options *options,
                          struct config *config, struct sidecar **ret_sidecar, struct err *err);
struct sidecar *sidecar_free(struct sidecar *sidecar);

/* Handles SIGTERM. With a configured guard socket, only this process exits, unless the guard has
 * reported a stop. If the sidecar started its own guards, the whole node stops as in a switchover.
 * The loop stops when that is done. */
void sidecar_stop(struct sidecar *sidecar);
/* Valid after the loop has stopped. EXIT_SUCCESS means that the exit was requested. The supervisor
 * treats it as a deliberate stop of the node, and restarts the sidecar after any other status. */
int sidecar_exit_status(const struct sidecar *sidecar);
/* Rereads the configuration and certificates, and reloads PostgreSQL. Returns false if it has refused
 * a file, or if a restart would fail. `report`, which must be empty, gets the cause or a note. */
bool sidecar_reload(struct sidecar *sidecar, struct text *report);
/* Handles SIGHUP: reloads, and passes the outcome to a waiting "systemctl reload". */
void sidecar_reload_and_report(struct sidecar *sidecar);
