#pragma once
/* Notices when a password_file no longer holds the password that the configuration was loaded
 * with. */
#include "loop/loop.h"
#include "settings/config.h"

struct password_watch;

/* Returns NULL if `config`, which is borrowed, has no password file. `changed` may free the
 * watch. */
struct password_watch *password_watch_new(struct loop *loop, const struct config *config,
                                          loop_fn *changed, void *arg);
/* Accepts NULL; returns NULL. */
struct password_watch *password_watch_free(struct password_watch *watch);
