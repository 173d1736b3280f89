#pragma once
/* Runs one pgBackRest command and waits for it. */
#include "loop/process.h"
#include "settings/config.h"

struct pgbackrest_call {
    struct loop *loop;
    const struct config_backup *config;
    const char *const *args;    /* the command and its options; NULL-terminated */
    int64_t timeout_ms;         /* 0: only pgBackRest's own timeouts apply */
    struct text *result;        /* receives the standard output; NULL: treat it as the log */
    process_line_fn *line;      /* each line of the log; may be NULL */
    bool (*proceed)(void *arg); /* called twice a second; returning false kills the command */
    void *arg;
    bool *ended; /* set when the command exits, also while `proceed` runs another; may be NULL */
};

/* Errors: ERR_CANCELLED, ERR_TIMEOUT, ERR_NOT_FOUND (exit status 1, which is how pgBackRest reports
 * a missing file), ERR_REFUSED with pgBackRest's message, ERR_SYSTEM. */
enum err_code pgbackrest_run(const struct pgbackrest_call *call, struct err *err);
