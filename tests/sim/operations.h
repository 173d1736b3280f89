#pragma once
/* O1: the outcome in an operation's record is checked against the simulated world. The journal
 * outlasts a sidecar as operations.json does. Its copy in etcd is not modelled. */
#include "sidecar/core/machine.h"

struct sim;

void operation_request_restart(struct sim *sim, int node);
/* The cycle's MACHINE_REPORTED. */
void operation_report(struct sim *sim, int node);
/* Gives a new sidecar the local operations of the last one. */
void operation_load(struct sim *sim, int node, const struct journal *saved);
