#include "sidecar/core/rejoin/former_receiver.h"

/* PostgreSQL first replays the backlog. A new receiver would not start before that either, so until
 * then the former one is the only source of WAL. */
bool former_receiver_must_end(struct former_receiver *former, const struct pg_view *pg, int pid)
{
    if (pid != former->pid)
        *former = (struct former_receiver){ pid, pg->position };
    return pid != 0 && (!pg->standby.streaming || pg->standby.wal_exhausted ||
                        pg->standby.replayed >= former->received);
}
