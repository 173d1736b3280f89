#pragma once
/* What the running etcd read at its start, compared with what is configured now. etcd reads its
 * certificate for each connection, but its CA and the names of those files only once. It also
 * outlives the sidecar, so they are recorded in <state_dir>/etcd-started.json. The files are read
 * and written in the thread pool. */
#include "loop/loop.h"
#include "settings/config.h"

struct loaded_files;

struct loaded_difference {
    bool paths;       /* the certificate, the key or the CA has another file name */
    bool authorities; /* the CA file has gained a CA, or has lost one that has not expired */
    bool rejects_own; /* etcd lacks the CA of this member's present certificate */
};

/* `config` is the one with which etcd is started; borrowed. `changed` follows each comparison. */
struct loaded_files *loaded_files_new(struct loop *loop, const struct config *config,
                                      loop_fn *changed, void *arg);
void loaded_files_free(struct loaded_files *loaded);
/* etcd is being started, with or without its TLS files. */
void loaded_files_note_start(struct loaded_files *loaded, bool with_tls);
/* Compares again, because the files may have changed. */
void loaded_files_refresh(struct loaded_files *loaded);
struct loaded_difference loaded_files_difference(const struct loaded_files *loaded);
