#pragma once
/* Writes the files of conf_render.h to disk (thread pool only). A file that already has the right
 * content is not touched. Others are replaced atomically and fsynced, never changed in place. */
#include "base/err.h"
#include "sidecar/postgres/conf/conf_render.h"
#include "sidecar/postgres/conf/conf_survey.h"
#include "sidecar/postgres/datadir/paths.h"

/* Prefix of the copies of a postgresql.conf that was edited by hand. */
#define CONF_EDITED "postgresql.conf.edited-"

enum conf_signal {
    CONF_SIGNAL_KEEP,
    CONF_SIGNAL_STANDBY,
    CONF_SIGNAL_HELD,     /* a standby that stays on its timeline (W3) */
    CONF_SIGNAL_RECOVERY, /* keep recovery.signal and its settings: a new cluster's first start */
    CONF_SIGNAL_NONE,
};

struct conf_write {
    const struct pg_paths *paths;
    const struct conf_files *files;
    enum conf_signal signal; /* the signal file for the next start */
    /* No postmaster is running. PGDATA gets a valid mode, socket directories are created, and settings that would override ours
     * are removed from postgresql.auto.conf. */
    bool starting;
    /* No other server can be running on PGDATA: the guard holds its lock (G3) and has no child.
     * PostgreSQL's lock files are then stale, and are removed. */
    bool exclusive;
    /* Only updates postgresql.conf of a running server, without fsync, for temporary values that a
 * later start does not need. */
    bool unsynced;
    struct conf_survey **ret_survey; /* what was written; may be NULL */
};

/* Writes the configuration files; the password file first, as primary_conninfo refers to it. */
enum err_code conf_write(const struct conf_write *write, struct err *err);

/* Creates only the state directory and the password file, which tools need before PGDATA exists. */
enum err_code conf_write_pgpass(const struct pg_paths *paths, const struct conf_files *files,
                                struct err *err);

/* True if the password file, pg_hba.conf, pg_ident.conf or patroni.dynamic.json differs on disk or
 * is unreadable. */
bool conf_auxiliary_files_differ(const struct pg_paths *paths, const struct conf_files *files);

/* A lock that serializes writers of the configuration files. A step that times out leaves its write
 * running in the thread pool. On a hung disk, its retries would fill the pool and finish in any
 * order when the disk returns, so an old configuration could replace a newer one.
 *
 * Call in the thread pool. Waits briefly for an earlier writer. Closing *ret_fd, which may be -1,
 * releases the lock. */
enum err_code write_lock_acquire(const struct pg_paths *paths, int *ret_fd, struct err *err);
