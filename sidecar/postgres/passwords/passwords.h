#pragma once
/* Rotation of the superuser, replication and rewind passwords. The primary sets a changed password
 * (core/password_rotation.h decides when). Until a member sees it in force, it falls back to the previous
 * one. This runs on a session of its own, outside plans, so it never delays a failover. */
#include "settings/config.h"
#include "sidecar/core/view.h"
#include "sidecar/postgres/conf/conf.h"

struct postgres;
struct passwords;

struct passwords *passwords_new(struct postgres *postgres);
struct passwords *passwords_free(struct passwords *passwords);

/* Fills previous_password in the logins of `config`. Call it before `config` comes into use. */
void passwords_take_config(struct postgres *postgres, struct config *config);
/* In every cycle, with the filled view. */
void passwords_observe(struct passwords *passwords, const struct view *view);
/* Puts the passwords that are expected to work into the password file. */
void passwords_apply(const struct passwords *passwords, struct conf_files *files);
/* If a tool's output says that a password was refused, the next tool tries the other one. */
void passwords_tool_ended(struct passwords *passwords, const char *output);
/* The data is new or restored, so nothing is known about its passwords. */
void passwords_forget(struct passwords *passwords);
