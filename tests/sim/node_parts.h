#pragma once
/* The parts of a sidecar, each in a file of its own. */
#include "sidecar/core/machine.h"
#include "sidecar/core/plan/dcs_step.h"
#include "tests/sim/pg.h"

struct node;

/* observe.c */
/* Fills the view; returns its MACHINE_OBSERVED. */
struct machine_event observe_fill(struct sim *sim, int node);
void observe_dcs(struct sim *sim, int node, int64_t rev);
/* A read at `rev` found no leader key. The other keys stay as the watch last brought them. */
void observe_no_leader(struct sim *sim, int node, int64_t rev);
void observe_heard(struct sim *sim, int node, int64_t sent_us, int64_t rev);
void observe_resync(struct sim *sim, int node);
void observe_poll(struct sim *sim, int node);
void put_name(char to[LIMIT_NAME], int node);
void put_set(struct names *to, node_set set);
void put_timeline(const struct sim *sim, struct timeline *to, int branch);
node_set set_of(const struct names *names);

/* observe_pg.c */
void observe_pg(struct sim *sim, int node);
/* A step has just stopped every unmanaged server. */
void observe_no_unmanaged(struct sim *sim, int node);

/* failsafe.c */
void failsafe_start(struct sim *sim, int node);
void failsafe_cycle(struct sim *sim, int node);
bool failsafe_committed(const struct node *node);

/* short_lease.c */
/* The setting: the least one or the default, in a third of the runs. */
int64_t short_lease_setting_ms(const struct sim *sim, int64_t ttl_ms);
void short_lease_cycle(struct sim *sim, int node);
/* Returns the number of unanswered probes of the leader's node. */
unsigned short_lease_probe(struct sim *sim, int node, int leader);

/* publish.c */
void publish(struct sim *sim, int node);

/* runner.c */
/* Steps the machine and carries out the effects. */
void node_send(struct sim *sim, int node, const struct machine_event *event);
/* The operation under way is forgotten. */
void runner_cancel(struct sim *sim, int node);
/* The operation of the step has ended. */
void runner_op_done(struct sim *sim, int node, uint32_t op, enum err_code code);

/* steps_dcs.c, steps_pg.c: begins the operation half; false: the step is only a condition. */
bool step_dcs(struct sim *sim, int node, const struct step *step);
void step_dcs_plan_began(struct sim *sim, int node);
/* Builds the step from what the node knows, without sending anything. */
enum err_code step_dcs_build(struct sim *sim, int node, const struct step *step,
                             struct keeper *keeper, struct dcs_step *ret_op);
/* What was under way is forgotten; it may have happened. */
void step_dcs_drop(struct sim *sim, int node);
bool step_postgres(struct sim *sim, int node, const struct step *step);
/* The connection to the guard is another one: what was asked on the former fails at once. */
void step_postgres_cut(struct sim *sim, int node);
/* A data directory that was there before the cluster. */
void steps_make_data(struct sim *sim, int node);
void steps_make_standby(struct sim *sim, int node, int primary);
