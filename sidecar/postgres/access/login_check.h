#pragma once
/* Tests that a new client can work, which the probe's open session does not show (H1). Logs in to
 * the local server every 0.3 ttl, and raises login-failing and database-unavailable. */
#include "sidecar/postgres/server.h"

struct login_check;

/* `database` is borrowed, and kept up to date. */
struct login_check *login_check_new(const struct pg_server *server,
                                    struct pg_database_state *database);
struct login_check *login_check_free(struct login_check *check);

/* Forgets the results. Call it when the postmaster is gone or replaced. */
void login_check_reset(struct login_check *check);
/* Makes the next test due now. */
void login_check_expedite(struct login_check *check);
/* Starts a test if one is due, and sets login_since and restart_repairs in `facts`. */
void login_check_update(struct login_check *check, const struct policy *policy,
                        struct stall_facts *facts);
/* When the latest test began, and whether it has succeeded yet. */
struct mono login_check_began_at(const struct login_check *check);
bool login_check_passed(const struct login_check *check);
