#pragma once
/* What the sidecar tells systemctl. Outside a unit, nothing is sent.
 *
 * "systemctl status" shows the text that is sent to NOTIFY_SOCKET. "systemctl reload" runs
 * "pgvigil-sidecar --reload PID", which sends the supervisor SIGHUP, and waits for the outcome at a
 * socket in RUNTIME_DIRECTORY. Both messages are datagrams, which are dropped if nobody takes them. */
#include <stdint.h>
#include <sys/types.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/text.h"

struct systemd {
    char notify_socket[LIMIT_PATH]; /* "": none */
    char reload_socket[LIMIT_PATH]; /* likewise */
};

/* Call it before any thread starts. It removes NOTIFY_SOCKET from the environment, because systemd
 * would take PostgreSQL's or etcd's notifications for the member's. */
struct systemd systemd_from_environment(pid_t supervisor);
/* "" removes the text. */
void systemd_set_status(const struct systemd *systemd, const char *text);
/* The same for a process that is about to exit. It waits up to a second, because systemd cannot
 * attribute the message of a process that is gone. */
void systemd_set_last_status(const struct systemd *systemd, const char *text);
void systemd_report_reload(const struct systemd *systemd, bool applied, const char *report);

/* The client. Appends the sidecar's report. Errors: ERR_REFUSED if it has not applied everything,
 * ERR_TIMEOUT, ERR_SYSTEM. */
enum err_code systemd_request_reload(pid_t supervisor, int timeout_ms, struct text *report,
                                     struct err *err);
