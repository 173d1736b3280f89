#pragma once
/* Combines the environment of a request with the guard's own, as env_filter.h describes. */
#include <stddef.h>

#include "guard/proto.h"

enum { ENV_INHERITED_MAX = 4096, ENV_PATH_MAX = 8192 };

struct env_merge {
    char *item[PROTO_ENV_MAX + ENV_INHERITED_MAX + 1]; /* NULL-terminated; borrowed */
    size_t n;
    char path[ENV_PATH_MAX];
};

/* `requested` has at most PROTO_ENV_MAX entries. Returns false if part of `own` did not fit. */
bool env_merge(char *const *requested, char *const *own, struct env_merge *ret_merge);
