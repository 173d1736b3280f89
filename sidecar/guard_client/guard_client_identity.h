#pragma once
/* Which instance a guard serves. These functions block: call them before the loop runs. */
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

/* Resolves the links in the part of an absolute path that exists. */
void guard_canonical_path(const char *path, char ret_path[LIMIT_PATH]);
/* Call right after guard_client_new. If the guard refuses the client, its status is `fenced`. */
void guard_client_identify(struct guard_client *client, const char *data_dir, const char *prefix);
/* Fences nobody. Older guards keep no identity, so their postmaster is inspected. */
enum guard_serves guard_serves(const char *socket_path, const struct guard_instance *instance);
bool guard_has_sidecar(const char *socket_path);
