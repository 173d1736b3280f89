#pragma once
/* "init --from": the folder of a member that is added to a cluster or replaces one, modeled on the
 * present files of a data member. */
#include "ctl/init/model.h"
#include "ctl/init/site.h"

struct successor {
    struct model model;
    const struct machine *machine; /* in the site's inventory */
    struct machine predecessor;    /* its name is "" if the machine is an addition */
    json_t *config;
    json_t *lacking; /* see model_copy_files */
};

struct successor_request {
    const char *from;     /* the model's directory */
    const char *argument; /* NAME or NAME=ADDRESS */
    const char *replaces; /* the predecessor, if it has another name; else NULL */
};

/* Prepares the folder and changes the inventory, in memory. Call successor_done in any case. */
enum err_code successor_prepare(struct successor *successor, struct site *site,
                                const struct successor_request *request, struct err *err);
void successor_done(struct successor *successor);
