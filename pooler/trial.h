#pragma once
/* Finds out whether PgBouncer accepts its files. RELOAD reports success even for an invalid setting
 * or certificate, so a second PgBouncer is started on them, with nowhere to listen. */
#include "loop/process.h"
#include "pooler/config.h"

struct trial {
    struct process *process;
    bool rejected; /* the last result */
};

/* Replaces a trial that is running. */
void trial_start(struct trial *trial, struct loop *loop, const struct pooler_config *config);
void trial_done(struct trial *trial);
