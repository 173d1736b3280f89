#pragma once
/* Runs one getaddrinfo call on a dedicated thread (see loop/detached.h). */
#include <netinet/in.h>

#include "loop/loop.h"

enum { LOOKUP_ADDRESSES = 16, LOOKUP_TEXT_MAX = LOOKUP_ADDRESSES * (INET6_ADDRSTRLEN + 3) };

struct lookup;

struct lookup_result {
    int error;                       /* result of getaddrinfo; 0: success */
    char addresses[LOOKUP_TEXT_MAX]; /* "10.0.0.1,[fd00::1]" */
};

/* Called once, from the loop; must free the look-up. */
typedef void lookup_fn(void *arg, const struct lookup_result *result);

/* Returns NULL if no thread or descriptor is available. */
struct lookup *lookup_start(struct loop *loop, const char *host, lookup_fn *done, void *arg);
/* Does not wait for the thread. Accepts NULL and returns NULL. */
struct lookup *lookup_free(struct lookup *lookup);
