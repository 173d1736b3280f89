#pragma once
/* What the files of the Postgres model share. */
#include "tests/sim/sim.h"

/* An event of Postgres itself: lost when its tree dies. */
void pg_event(struct sim *sim, int node, int64_t delay_us, event_fn *fn, int64_t arg);
void pg_move(struct sim *sim, int node, enum pg_state state);
void pg_begin_recovery(struct sim *sim, int node, bool clean);
void pg_standby_consistent(struct sim *sim, int node);
void pg_release_waiters(struct sim *sim, int node, lsn_t up_to);

/* replay.c */
void replay_begin(struct pg *pg); /* at the start of recovery */
void replay_received(struct pg *pg, lsn_t flush);
void replay_tick(struct sim *sim, int node);
/* Holds replay before a record that raises the limits above the server's. Call it when WAL arrives. */
void replay_check_limits(struct sim *sim, int node);
void replay_record_limits(struct sim *sim, int node); /* as the server begins to accept writes */
int64_t replay_remaining_us(const struct pg *pg);
