#pragma once
/* Rotation of the superuser, replication and rewind passwords. The primary sets a changed password
 * (core/upkeep/password_rotation.h decides when). Until a member sees the new password in effect, it falls
 * back to the previous one. This runs in its own session, outside plans, so it never delays a
 * failover. */
#include "sidecar/postgres/conf/conf_manager.h"

struct passwords;

struct passwords *passwords_new(const struct pg_server *server, struct pg_conf *conf);
struct passwords *passwords_free(struct passwords *passwords);

/* Fills previous_password in the logins of `config`. Call it before `config` comes into use. */
void passwords_update_config(struct passwords *passwords, struct config *config);
/* Call in every cycle, once the view is complete. Starts a check of the passwords if one is due. */
void passwords_check_if_due(struct passwords *passwords, const struct view *view);
/* If a tool's output shows that a password was refused, switches between the previous and the new
 * password for the next tool. */
void passwords_tool_exited(struct passwords *passwords, const char *output);
/* Forgets which passwords are in effect. Call after initdb or a restore has created new data. */
void passwords_forget(struct passwords *passwords);
