#pragma once
/* Notices when a password_file no longer holds the password that the configuration was loaded
 * with. */
#include "loop/loop.h"
#include "settings/config.h"

struct password_watch;

/* `config` is borrowed. `changed` may free the watch. NULL if the configuration names no password
 * file. */
struct password_watch *password_watch_new(struct loop *loop, const struct config *config,
                                          loop_fn *changed, void *arg);
/* Accepts NULL; returns NULL. */
struct password_watch *password_watch_free(struct password_watch *watch);
