#pragma once
/* The two steps of an upgrade, for the primary's data and for the rehearsal's copy alike.
 * `private_dir` is that of servers_begin(). */
#include "program/subprocess.h"
#include "upgrade/options.h"

/* What must be equal in both clusters. */
struct storage_format {
    bool checksums;
    int segment_mb;
};

/* Begins the command line of an initdb that does not sync. */
void steps_begin_initdb(const char *bin, int major, const char *user, struct storage_format format,
                        struct command_line *command);

enum err_code steps_sync_cluster(const char *data, struct err *err);

/* Initializes and syncs the new directory. The old server may be running. */
enum err_code steps_prepare(const struct upgrade_options *options, struct err *err);

/* Upgrades the stopped old cluster with hard links, carries its inventory over, and syncs. No server is left running. With any
 * result, pg_upgrade may have renamed the old pg_control, but has changed no linked file (U1).
 * ERR_REFUSED: pg_upgrade failed. */
enum err_code steps_run(const struct upgrade_options *options, const char *private_dir,
                        struct err *err);
