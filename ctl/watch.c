/* -w and -W: repeating a subcommand's output. */
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "ctl/ctl.h"

int ctl_watch(struct ctl *ctl, ctl_round_fn *round, void *arg, bool clear)
{
    if (ctl->args.watch_s <= 0)
        return round(ctl, arg);
    for (;;) {
        struct mono next = mono_add(clock_mono(), (int64_t)(ctl->args.watch_s * 1000));
        if (clear && isatty(STDOUT_FILENO)) {
            fputs("\033[H\033[J", stdout);
            fflush(stdout); /* so that a later message on stderr is not erased */
        }
        if (round(ctl, arg) == CTL_USAGE)
            return CTL_USAGE;
        if (fflush(stdout) != 0 || ferror(stdout))
            return CTL_FAILED;
        int64_t left_ms = mono_diff(next, clock_mono());
        loop_run_for(ctl->loop, left_ms > 0 ? left_ms : 0);
    }
}
