#pragma once
/* Waits for an operation (cluster/operation.h), and prints its progress. */
#include "cluster/operation.h"
#include "ctl/ctl.h"

/* True if the response is a record. Patroni ignores QUERY_ASYNC. */
bool ctl_operation_from_answer(const struct ctl_answer *answer, struct operation *ret_operation);

/* The records that a member knows (new reference), or NULL. */
json_t *ctl_operation_list(struct ctl *ctl, const char *api_url);

/* The value of --timeout, or else `default_s`, in milliseconds; 0 after printing an error. */
int64_t ctl_timeout_ms(const struct ctl_args *args, int64_t default_s);

struct ctl_wait {
    const char *api_url;               /* the member to ask first */
    const struct ctl_cluster *cluster; /* whose members are asked next; may be NULL */
    int64_t timeout_ms;
    int64_t phase_timeout_ms; /* the limit for one phase; 0: none */
    bool to_stdout;           /* otherwise, progress goes to standard error */
};

/* Updates `operation` until it has an outcome, and returns true if it has succeeded. An ID that no
 * member knows becomes OPERATION_LOST. If the wait ends first, the outcome stays OPERATION_PENDING
 * and the reason says how to follow the operation. */
bool ctl_operation_wait(struct ctl *ctl, const struct ctl_wait *wait, struct operation *operation);
