#pragma once
/* A look at the directory while no postmaster runs, and once after taking one over. For struct postgres
 * and its steps only. */
#include "sidecar/postgres/datadir/controldata.h"
#include "sidecar/postgres/datadir/datadir.h"

struct postgres;

/* What one look has found. */
struct findings {
    struct datadir dir;
    bool looked_up;     /* the programs were looked up for these findings */
    bool wrong_version; /* of pg_view */
    bool control_known;
    struct controldata control;
    struct timeline timeline; /* of the control file's position; tli 0: not known */
};

struct look {
    bool wanted;
    bool running;
    unsigned round; /* tells an answer to an older question */
    struct source *work;
    struct tool_call *tool;
    struct source *timer; /* looks again while Postgres is down */
    bool dir_known;
    bool looked;            /* at least once since the sidecar started */
    struct findings found;  /* by the last look that came to its end */
    struct findings coming; /* by the one that is under way: decisions need all of it at once */
    char trouble[512];      /* why pg_control could not be read; "" */
    char *config;           /* what the directory keeps of the store's `config`; NULL: nothing */
};

/* These data ended as a primary's. */
static inline bool findings_was_primary(const struct findings *found)
{
    return found->control_known && !found->dir.backup_label &&
           controldata_was_primary(&found->control);
}

/* Their files may be newer than the control file says, until recovery reaches the end of the backup. */
static inline bool findings_in_backup(const struct findings *found)
{
    return found->dir.backup_label || (found->control_known && found->control.in_backup);
}

void look_begin(struct postgres *postgres);
void look_end(struct postgres *postgres);
void look_again(struct postgres *postgres); /* what is known may be wrong now */
