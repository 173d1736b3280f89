#pragma once
/* A copy of a data member's /etc/pgvigil, on which "init --from" models a member's folder. It has
 * what administrators have changed since init wrote its directory. These functions block. */
#include <jansson.h>

#include "base/err.h"
#include "base/text.h"

struct model {
    const char *directory; /* borrowed */
    json_t *config;
    char *ca; /* the CAs that the member trusts */
};

/* Errors have the remedy. Call model_done in any case. */
enum err_code model_load(struct model *model, const char *directory, const char *scope,
                         struct err *err);
void model_done(struct model *model);

/* Adds to `folder`, in the form of tree.h, the files in /etc/pgvigil that `config` names and that
 * the folder lacks. It takes no private key. The object `lacking` gets each other file that `config`
 * names, as {path: key}. A password file that the copy should have but lacks is an error. */
enum err_code model_copy_files(const struct model *model, json_t *config, json_t *folder,
                               json_t *lacking, struct err *err);
