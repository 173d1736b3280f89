#pragma once
/* Determines which PostgreSQL instance a guard serves. These functions block, so call them before
 * the event loop runs. */

#include "base/limits.h"

struct guard_client;

struct guard_instance {
    const char *data_dir;
    const char *prefix; /* namespace and scope */
    const char *scope;
};

enum guard_serves {
    GUARD_SERVES_UNKNOWN, /* no guard, or no postmaster that this process can see */
    GUARD_SERVES_THIS,
    GUARD_SERVES_OTHER_DATA,
    GUARD_SERVES_OTHER_SCOPE,
};

/* Resolves symbolic links in the existing part of an absolute path. */
void guard_canonical_path(const char *path, char ret_path[LIMIT_PATH]);
/* Sets the data directory and scope that the handshake names. Call right after guard_client_new. If
 * the guard serves another instance, the client's status becomes `fenced`. */
void guard_client_set_identity(struct guard_client *client, const char *data_dir,
                               const char *prefix);
/* Returns whether the guard serves `instance`, without displacing its sidecar. A guard that no
 * sidecar has bound accepts any, so only its postmaster proves GUARD_SERVES_THIS (E7). */
enum guard_serves guard_serves(const char *socket_path, const struct guard_instance *instance);
/* True if a guard answers, but with too short a status, or cannot run the subcommands of
 * guard/commands.h. */
bool guard_is_unusable(const char *socket_path);
bool guard_has_sidecar(const char *socket_path);
