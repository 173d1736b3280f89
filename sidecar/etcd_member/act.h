#pragma once
/* Carries out decisions about the etcd member, one at a time: on disk, via the guard, or in
 * etcd. */
#include "sidecar/etcd_member/listens.h"
#include "sidecar/etcd_member/observe.h"
#include "sidecar/etcd_member/recover.h"

struct actor;

struct actor_spec {
    const struct member_io *io;
    struct observer *observer;
    struct listens *listens;
    struct recovery *recovery;
    loop_fn *succeeded; /* called when an operation in etcd has succeeded */
    void *arg;
};

/* Borrows everything in `spec`. */
struct actor *actor_new(const struct actor_spec *spec);
void actor_free(struct actor *actor);

/* Fills in the view's counts of earlier attempts, and which rate-limited actions may run again. */
void actor_fill_view(const struct actor *actor, struct member_view *view);
/* Starts the decided action, unless one is in progress or a failed one is waiting for its retry. */
void actor_start_action(struct actor *actor, const struct member_decision *decision);
bool actor_busy(const struct actor *actor);
/* For a shutdown: if this member is the raft leader, begins to move leadership to a healthy voter,
 * preferably a witness. */
void actor_give_up_raft_leadership(struct actor *actor);
bool actor_moves_raft_leadership(const struct actor *actor);
