#pragma once
/* Asks the kernel of a silent leader (N4) or standby (N6) whether its node is still there. A probe is a TCP
 * connection to the REST port, at the address that the leader's requests or the standby's stream came
 * from, so it needs neither DNS nor a running sidecar. A refusal is an answer too. Silence counts only
 * from an address that has answered before.
 *
 * A kernel drops new connections while the port's listen queue is full. So each probe also sends a byte
 * on a connection that was opened earlier, and its acknowledgement is an answer. */
#include "sidecar/core/view/view.h"

struct node_probes;

struct node_probes *node_probes_new(void);
struct node_probes *node_probes_free(struct node_probes *probes);

/* Called in every cycle, once the view has its WAL senders. Collects the answers, starts the probes that
 * are due, and fills each peer's unanswered_probes. It never blocks. */
void node_probes_update(struct node_probes *probes, struct view *view);
