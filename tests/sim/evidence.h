#pragma once
/* I2: each irreversible action is checked against the simulated world when it takes effect. No check reads the
 * view of the member that acts. */
#include <stdint.h>

#include "sidecar/core/machine.h"
#include "tests/sim/dcs.h"

#define IRREVERSIBLE_ACTIONS(X)                                                                    \
    X(ACCEPT_LOSS, "acquire the key, accepting a loss")                                            \
    X(RESERVE, "reset /sync or reserve a timeline")                                                \
    X(PROMOTE, "promote")                                                                          \
    X(SKIP_ARCHIVE, "promote without the archive")                                                 \
    X(DROP_CONFIRMED, "delete the confirmed position")                                             \
    X(RELEASE, "release the key")                                                                  \
    X(CLEAR_MARK, "clear the fencing mark")                                                        \
    X(REWIND, "rewind")                                                                            \
    X(RECOVER, "run crash recovery")                                                               \
    X(DELETE, "delete a data directory")                                                           \
    X(SET_ASIDE, "move a data directory aside")                                                    \
    X(CLONE, "install a clone")                                                                    \
    X(INITDB, "install a new cluster")
#define IRREVERSIBLE_ENUM(name, text) IRREVERSIBLE_##name,
enum irreversible { IRREVERSIBLE_ACTIONS(IRREVERSIBLE_ENUM) IRREVERSIBLE_MAX };

/* What has happened to one node. It outlasts the node's sidecar. */
struct evidence {
    int64_t failover_rev;   /* of an operator's last request for a failover to it */
    bool reinit;            /* was requested of this sidecar, and has not completed */
    bool cloned;            /* since that request, or by the plan that ran then */
    uint32_t starts_before; /* of its server, at the request for a restart */
    int64_t led_rev;        /* the last revision at which it was seen with the leader key */
    bool loss_accepted;     /* by an operator, for its current promotion */
    bool outside_sync;      /* when it acquired the key, /sync was in force and did not name it */
    bool by_failover;       /* an operator had asked for that after the last leader was lost */
    bool reached;           /* during its current plan, the leader has responded as a primary, */
    int leader_branch;      /* on this branch */
};

struct request;

const char *irreversible_name(enum irreversible action);

void evidence_note_event(struct sim *sim, int node, const struct machine_event *event);
void evidence_note_leader(struct sim *sim, int node, int leader);
/* After a transaction. `before`: the keys that it found. */
void evidence_for_txn(struct sim *sim, const struct request *request, const struct kv *before);

/* Just before the action. */
void evidence_for_promotion(struct sim *sim, int node);
void evidence_for_fetching(struct sim *sim, int node); /* WAL from the repository */
void evidence_for_rewind(struct sim *sim, int node, int source);
void evidence_for_recovery(struct sim *sim, int node);
void evidence_for_removal(struct sim *sim, int node, bool deletes);
void evidence_for_clone(struct sim *sim, int node);
void evidence_for_initdb(struct sim *sim, int node);
/* W3: this primary has crashed with files that its WAL does not describe. */
bool evidence_has_leftovers(const struct sim *sim, int node);
