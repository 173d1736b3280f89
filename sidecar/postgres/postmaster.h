#pragma once
/* Tracks the postmasters that the guard starts, and derives the state in struct pg_server from the
 * guard's status and the probe. Counts failed starts, and raises the alarm probe-failing. */
#include "sidecar/postgres/conf/conf_manager.h"

struct postmaster;

struct start_history {
    struct mono guard_since;
    uint64_t child;
    bool answered;       /* the current postmaster has answered a query */
    bool stop_requested; /* the sidecar has asked it to stop */
    /* How the last one exited; see pg_view. */
    bool stopped_as_asked, recovery_failed;
    lsn_t shutdown_at; /* LSN of its finished shutdown checkpoint; see pg_view */
    unsigned failures; /* consecutive failed starts */
    unsigned exits;    /* all exits that nobody requested */
    unsigned crashes;  /* of any process of a server that had opened */
    struct mono crashed_at;
};

/* The pointers are borrowed, and must outlive struct postmaster. */
struct postmaster_spec {
    struct pg_server *server;
    struct pg_conf *conf;
    struct datadir_scan *scan;
    struct pg_activity *activity; /* gets the error of a failed start */
    loop_fn *replaced;            /* called when the guard has a new child, or has restarted */
    void *arg;
};

/* Release the result with free(). */
struct postmaster *postmaster_new(const struct postmaster_spec *spec);
const struct start_history *postmaster_start_history(const struct postmaster *postmaster);

/* Applies the guard's latest status. `unmanaged`: probe a server that the guard did not start. */
void postmaster_refresh(struct postmaster *postmaster, bool unmanaged);
void postmaster_on_probe_result(struct postmaster *postmaster);
void postmaster_note_stop_requested(struct postmaster *postmaster);
void postmaster_note_shutdown(struct postmaster *postmaster, lsn_t checkpoint);
