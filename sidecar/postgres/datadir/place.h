#pragma once
/* Where the local Postgres lives: its directories and files, worked out once from the configuration, and
 * its address, which is that of the server that runs: a new one takes effect with the next start.
 *
 * Nothing of ours lies inside PGDATA (design part 6): state_dir holds our state, and
 * <data>.new is where a data directory is made: our mark, then `data` in it, then the word that it is
 * complete. initdb and pg_basebackup want an empty directory, so that the mark cannot lie beside
 * their files. A data directory that cannot be renamed has that directory inside it while it is made. */
#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"
#include "settings/config.h"

/* In PGDATA: the last `config` that was seen (patroni-compat 1.1). Patroni reads and writes it as well. */
#define DATADIR_DYNAMIC "patroni.dynamic.json"

#define PLACE_STAGING "pgvigil.new"

struct place {
    char data[LIMIT_PATH]; /* PGDATA, without a slash at its end */
    char parent[LIMIT_PATH];
    bool fixed;                /* it cannot be renamed: see data_dir_is_fixed */
    char conf_dir[LIMIT_PATH]; /* postgresql.conf, pg_hba.conf, pg_ident.conf */
    char state_dir[LIMIT_PATH];
    char pgpass[LIMIT_PATH];
    char fresh[LIMIT_PATH];          /* <data>.new, or <data>/pgvigil.new if it is fixed */
    char fresh_data[LIMIT_PATH];     /* <data>.new/data */
    char fresh_mark[LIMIT_PATH];     /* <data>.new/pgvigil: ours to delete */
    char fresh_done[LIMIT_PATH];     /* <data>.new/complete: "initdb" or "clone" */
    char rewinding[LIMIT_PATH];      /* <state_dir>/rewinding: pg_rewind has begun and not ended */
    char post_bootstrap[LIMIT_PATH]; /* <state_dir>/post_bootstrap: it has not ended yet */
    char slots[LIMIT_PATH];          /* <state_dir>/slots: the slots that we made */
    char local_host[LIMIT_URL];      /* where we connect: a socket directory or an address */
    int port;
};

enum { PLACE_MAX_PATH = LIMIT_PATH - 64 };

/* Looks at the disk, so it is called before the loop runs. Errors: ERR_INVALID with the key's name. */
enum err_code place_init(const struct config *config, struct place *ret_place, struct err *err);
/* Where a server that is started with this configuration is reached. False: `listen` is no address. */
bool place_take_address(const struct config *config, struct place *place);

/* Where files wait that must outlast the contents of the data directory. */
static inline const char *place_outside(const struct place *place)
{
    return place->fixed ? place->state_dir : place->parent;
}

/* An existing directory on the volume of the data. */
static inline const char *place_volume(const struct place *place)
{
    return place->fixed ? place->data : place->parent;
}

/* The name that our own server's certificate has for `address`: localhost, as Patroni connects, unless it
 * listens elsewhere. Anything but a loopback address is returned as it is. */
const char *place_host_name(const char *address);
