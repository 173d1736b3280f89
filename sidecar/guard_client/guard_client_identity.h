#pragma once
/* Determines which PostgreSQL instance a guard serves. These functions block, so call them before
 * the event loop runs. */
#include <stdbool.h>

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
/* Call right after guard_client_new. If the guard refuses the client, its status is `fenced`. */
void guard_client_identify(struct guard_client *client, const char *data_dir, const char *prefix);
/* Queries the guard without fencing its sidecar. Older guards store no identity, so their
 * postmaster is inspected instead. */
enum guard_serves guard_serves(const char *socket_path, const struct guard_instance *instance);
bool guard_has_sidecar(const char *socket_path);
