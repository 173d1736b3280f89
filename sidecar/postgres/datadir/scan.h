#pragma once
/* Scans the data directory while no postmaster is running, and once when the sidecar starts beside
 * a running one. Private to the sources under sidecar/postgres. */
#include "sidecar/postgres/datadir/controldata.h"
#include "sidecar/postgres/datadir/datadir.h"

struct postgres;

/* The result of one scan. */
struct scan_result {
    struct datadir dir;
    bool programs_located; /* PostgreSQL's programs were located during this scan */
    bool wrong_version;    /* the programs are of another major version than the data */
    bool control_known;
    struct controldata control;
    struct timeline timeline; /* history at the control file's position; tli 0: not known */
};

struct datadir_scan {
    bool wanted;
    bool running;
    unsigned round; /* unused */
    struct source *work;
    struct tool_call *tool;
    struct source *timer; /* repeats the scan while PostgreSQL is down */
    bool dir_known;
    bool scanned;               /* a scan has completed since the sidecar started */
    struct scan_result result;  /* the result of the last completed scan */
    struct scan_result partial; /* partial result of the running scan, hidden from decisions */
    char last_error[512];       /* why pg_control could not be read, or "" */
    char *config;               /* the data directory's copy of etcd's /config, or NULL */
};

/* Returns whether the data directory last ran as a primary. */
static inline bool scan_result_was_primary(const struct scan_result *found)
{
    return found->control_known && !found->dir.backup_label &&
           controldata_was_primary(&found->control);
}

/* Returns whether recovery has yet to reach the end of a base backup. Until then, the data files
 * may be newer than the control file indicates. */
static inline bool scan_result_in_backup(const struct scan_result *found)
{
    return found->dir.backup_label || (found->control_known && found->control.in_backup);
}

void datadir_scan_init(struct postgres *postgres);
void datadir_scan_done(struct postgres *postgres);
/* invalidates the last result and starts a new scan */
void datadir_rescan(struct postgres *postgres);
