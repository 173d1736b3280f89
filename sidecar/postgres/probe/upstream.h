#pragma once
/* What the upstream of a standby that does not stream is asked: does it accept the standby, and has it
 * still the WAL that comes next?
 * Between the sources of struct postgres only. */
#include <stdbool.h>

#include "base/instant.h"
#include "cluster/lsn.h"
#include "sidecar/core/view_pg.h"

struct postgres;

struct upstream {
    struct tool_call *tool;
    struct source *work;
    struct mono asked_at; /* 0: not since it is stuck */
    lsn_t next;           /* where the WAL goes on that is here */
    lsn_t gone;           /* the upstream has none there any more; LSN_NONE: it has */
    bool wal_missing;
    int64_t changed_s; /* while it starts: of the last wal_end */
    bool needs_wal;    /* replay cannot go on without WAL from `next` on */
    long slot_pid;     /* of the process that was last seen using the slot; 0: none */
    enum upstream_check check;
    char fault[LIMIT_REASON];
};

/* The upstream may have sent that WAL just before it removed it: missing is what has not come here a moment
 * later. An archive takes longer for a segment: then it is what has not come until the next regular look. */
bool upstream_must_ask_again(const struct upstream *upstream, bool archive);
/* After each round of the probe. */
void upstream_look(struct postgres *postgres, bool stuck);
/* What was asked and told was of another upstream, or is not wanted any more. */
void upstream_forget(struct postgres *postgres);
