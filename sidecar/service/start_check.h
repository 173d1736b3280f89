#pragma once
/* Would this member start with its files as they are now? The check reads them as a start does, and
 * changes nothing. It blocks, and may run in the thread pool. */
#include "base/err.h"
#include "base/limits.h"

struct start_check {
    char config_path[LIMIT_PATH]; /* "": only the environment */
    char state_dir[LIMIT_PATH];   /* the running member's; "": there is none */
    bool witness;
    bool uses_tls; /* etcd and PostgreSQL need the files of pgvigil.tls */
};

struct start_problem {
    char cause[ERR_TEXT_MAX]; /* "": the member would start */
    /* For anonymous replies. The cause may quote the file, in which a mistake can put a password
     * anywhere. */
    char public_cause[ERR_TEXT_MAX];
};

struct start_problem start_check_run(const struct start_check *check);
