#pragma once
/* The pooler agent. It applies the members' reports to PgBouncer, reloads the configuration and
 * shuts down gracefully. */
#include "loop/loop.h"
#include "pooler/files.h"

struct agent;

/* Creates and starts the agent. Takes ownership of `config`, even on failure. `path` is borrowed. */
enum err_code agent_new(struct loop *loop, const char *path, struct pooler_config *config,
                        enum pgbouncer_build build, struct agent **ret_agent, struct err *err);
void agent_free(struct agent *agent);

/* Applies changed files now. This also happens every few seconds. */
void agent_reload(struct agent *agent);
/* Stops the loop once PgBouncer has exited. Further calls cut stop_delay and drain_timeout short. */
void agent_stop(struct agent *agent);
