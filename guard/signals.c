/* Stop requests and signals to the child, for both the main loop and the request handlers. */
#include <signal.h>

#include "guard/guard.h"
#include "guard/os.h"

void guard_begin_stop(struct guard *guard, const char *why)
{
    if (guard->stop.requested)
        return;
    struct mono now = os_now();
    stop_request(&guard->stop, now, guard->options->grace_ms);
    os_log("shutdown requested by %s; waiting up to %lld ms for the handover", why,
           (long long)mono_diff(guard->stop.fast_at, now));
}

bool guard_signal_child(struct guard *guard, int signum)
{
    if (kill(guard->child.pid, signum) != 0)
        return false;
    if (guard->options->no_deadline && (signum == SIGTERM || signum == SIGINT))
        guard->etcd_kill_at =
            mono_min(guard->etcd_kill_at, mono_add(os_now(), ETCD_STOP_TIMEOUT_MS));
    return true;
}
