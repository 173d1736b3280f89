#pragma once
/* The parts of a peer's response to GET /patroni that are needed to choose a new leader. */
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "cluster/lsn.h"
#include "sidecar/core/view/view_dcs.h"

struct peer_answer {
    bool in_recovery;
    bool streaming;
    lsn_t position; /* primary: xlog.location; standby: max(received, replayed) */
    lsn_t replayed;
    bool awaits_wal;
    uint32_t timeline;     /* 0: not reported */
    char name[LIMIT_NAME]; /* of the member that answered; "": not reported */
    struct vote vote;
};

/* Parses the response. Returns ERR_PROTOCOL if it is malformed or lacks `xlog`, which means that
 * the peer could not query its PostgreSQL. */
enum err_code peer_answer_parse(const char *bytes, size_t len, struct peer_answer *ret_answer,
                                struct err *err);
