#pragma once
/* <state_dir>/operations.json keeps a member's own operations for its next sidecar process, so that
 * a schedule or an outcome survives a restart, with or without etcd. */
#include "loop/loop.h"
#include "sidecar/core/machine.h"

struct operations_file;

/* Reads the file, which blocks, and sends its entries to the machine. */
struct operations_file *operations_file_new(struct loop *loop, const char *state_dir,
                                            const char *self, const struct journal *journal,
                                            machine_send_fn *send, void *arg);
struct operations_file *operations_file_free(struct operations_file *file);

/* Begins a write if the journal has changed. Returns true if no write is in progress. */
bool operations_file_save(struct operations_file *file);
