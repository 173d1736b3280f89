#include "sidecar/guard_client/guard_client_failure.h"

#include <stdio.h>
#include <sys/wait.h>

const char *guard_failure_text(const struct guard_status *status, char ret_text[GUARD_FAILURE_MAX])
{
    int wait_status = status->exit_status;
    if (status->child == GUARD_CHILD_RUNNING || wait_status == 0)
        ret_text[0] = '\0';
    else if (status->failure[0] != '\0')
        (void)snprintf(ret_text, GUARD_FAILURE_MAX, "%s", status->failure);
    else
        (void)snprintf(ret_text, GUARD_FAILURE_MAX, "PostgreSQL %s %d; see the server log",
                       WIFSIGNALED(wait_status) ? "was terminated by signal" : "exited with status",
                       WIFSIGNALED(wait_status) ? WTERMSIG(wait_status) : WEXITSTATUS(wait_status));
    return ret_text;
}
