#pragma once
/* Scans the data directory while no postmaster is running, and once when the sidecar starts beside
 * a running one. */
#include "postgres/controldata.h"
#include "sidecar/postgres/datadir/datadir.h"
#include "sidecar/postgres/server.h"

struct datadir_scan;

/* The result of one scan. */
struct scan_result {
    struct datadir dir;
    bool programs_located; /* PostgreSQL's programs were located during this scan */
    bool wrong_version;    /* the programs are of another major version than the data */
    bool control_known;
    struct controldata control;
    struct timeline timeline;      /* the history up to pg_control's timeline; tli 0: not known */
    struct last_run last_run;      /* all false unless control_known */
    uint32_t newest_history;       /* the highest timeline with a history file */
    struct timeline later_history; /* as in the view */
    bool on_later_history;
    /* the last timeline after pg_control's whose first segment is in pg_wal; 0: none */
    uint32_t later_wal;
};

struct scan_state {
    bool dir_known;            /* `result` is current */
    struct scan_result result; /* the result of the last completed scan */
    char last_error[512];      /* why pg_control could not be read, or "" */
    char *config;              /* the data directory's copy of etcd's /config, or NULL */
};

/* Returns whether recovery has yet to reach the end of a base backup. Until then, the data files
 * may be newer than the control file indicates. */
static inline bool scan_result_in_backup(const struct scan_result *found)
{
    return found->dir.backup_label || (found->control_known && found->control.in_backup);
}

struct datadir_scan_spec {
    const struct pg_server *server;
    /* Gets the result of conf_saved_read(), which is borrowed and may be NULL. */
    void (*inspected)(void *arg, json_t *saved);
    loop_fn *finished; /* called when a scan has a new result */
    void *arg;
};

/* The first scan begins with datadir_rescan. */
struct datadir_scan *datadir_scan_new(const struct datadir_scan_spec *spec);
void datadir_scan_free(struct datadir_scan *scan);
/* Returns the result of the last scan. Later scans update the struct in place. */
const struct scan_state *datadir_scan_state(const struct datadir_scan *scan);
/* Fills the view of a stopped server. */
void datadir_scan_fill_view(const struct datadir_scan *scan, struct pg_view *pg);

/* Invalidates the last result and starts a new scan. */
void datadir_rescan(struct datadir_scan *scan);
/* Scans again, and keeps the last result meanwhile. */
void datadir_refresh(struct datadir_scan *scan);
/* Call after changing the data while the server is down. Rescans, and forgets the WAL checks. */
void datadir_changed(struct datadir_scan *scan);

/* These record, or forget, what pg_waldump has shown about a stopped server's WAL; see pg_view. */
void datadir_set_verified_lsn(struct datadir_scan *scan, lsn_t verified_to);
struct fork_check {
    lsn_t ends_by, continues_at;
    uint32_t searched_for;
    bool files_match, ends_early, delayed;
};
void datadir_set_fork_check_result(struct datadir_scan *scan, struct fork_check result);
void datadir_forget_wal_checks(struct datadir_scan *scan);
