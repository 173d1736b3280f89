#pragma once
/* Rotation of the superuser, replication and rewind passwords. The primary sets a changed password
 * (core/password_rotation.h decides when). Until a member sees the new password in effect, it falls
 * back to the previous one. This runs in its own session, outside plans, so it never delays a
 * failover. */
#include "settings/config.h"
#include "sidecar/core/view.h"
#include "sidecar/postgres/conf/conf.h"

struct postgres;
struct passwords;

struct passwords *passwords_new(struct postgres *postgres);
struct passwords *passwords_free(struct passwords *passwords);

/* Fills previous_password in the logins of `config`. Call it before `config` comes into use. */
void passwords_update_config(struct postgres *postgres, struct config *config);
/* Call in every cycle, once the view is complete. */
void passwords_observe(struct passwords *passwords, const struct view *view);
/* Puts the passwords that are expected to work into the password file. */
void passwords_apply(const struct passwords *passwords, struct conf_files *files);
/* If a tool's output shows that a password was refused, switches between the previous and the new
 * password for the next tool. */
void passwords_tool_exited(struct passwords *passwords, const char *output);
/* Call after initdb or a restore, when nothing is known about the passwords in the data. */
void passwords_forget(struct passwords *passwords);
