#pragma once
/* <state_dir>/state.json, in which a data member records the identity of etcd (S6):
 * {"etcd_cluster_id": "…", "sync_revision": n, "members": {name: api_url}}.
 * It is written atomically and fsynced, in the thread pool. */
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "loop/loop.h"
#include "sidecar/core/election/record.h"

struct state_file;

/* Runs once, from the loop. On failure `memory` is not meaningful. */
typedef void state_file_done_fn(void *arg, enum err_code code, const struct dcs_memory *memory,
                                const struct err *err);

/* `state_dir` is copied. */
struct state_file *state_file_new(struct loop *loop, const char *state_dir);
struct state_file *state_file_free(struct state_file *file);

/* Requests run in order. A read fails with ERR_PROTOCOL if the file is malformed, which needs
 * manual repair, or with ERR_SYSTEM. A missing file is ERR_OK with exists = false. */
void state_file_read(struct state_file *file, state_file_done_fn *done, void *arg);
void state_file_write(struct state_file *file, const struct dcs_memory *memory,
                      state_file_done_fn *done, void *arg);
