#pragma once
/* PostgreSQL versions in the format of server_version_num: 170004 is 17.4. No I/O. */

#include "base/limits.h"

/* Parses "postgres (PostgreSQL) 17.12 (Debian …)". Returns 0 for any other text. */
int version_parse(const char *text);

/* Returns whether this release obeys synchronous_standby_names from its first commit. Before the
 * minor releases of May 2025, backends might not wait for a short time after a start, so an
 * acknowledged commit could be lost. Those releases are refused in synchronous mode. */
bool version_has_sync_startup_fix(int version);

/* Was this release's source checked for the changes that precede their WAL (W3)? */
bool version_has_known_leftovers(int version);

/* Does a logical slot turn on logical decoding by itself, with wal_level = replica? */
bool version_decodes_at_replica_level(int version);

/* Does pg_sync_replication_slots() go on until every slot is synchronized? */
bool version_retries_slot_sync(int version);

/* Does a promotion wait until each of the server's processes has handled a signal? */
bool version_promotes_with_barrier(int version);

static inline int version_major(int version)
{
    return version / 10000;
}

/* A directory with PostgreSQL's programs. */
struct installation {
    char bin_dir[LIMIT_PATH];
    int version; /* 0: not recognized */
};

/* Chooses from `listing`, which has a line "SOURCE<tab>DIRECTORY<tab>output of postgres --version"
 * for each installation; SOURCE is "path" for a directory of PATH. An installation of `major` (0:
 * any) is preferred, then the first in PATH, then the newest. False: the listing has none. */
bool version_choose(const char *listing, int major, struct installation *ret);
